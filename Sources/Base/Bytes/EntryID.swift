/// Identifies one log entry: its index and the term of the leader that created it.
///
/// If two logs contain an entry with the same ID, they are identical up to that entry (Log
/// Matching, Raft §5.3).
package struct EntryID: Hashable, Sendable {
  /// The entry's index in the log; ``LogIndex/zero`` is the position before the first entry.
  package var index: LogIndex
  /// The term of the leader that created the entry; ``Term/zero`` for the position before the
  /// first.
  package var term: Term

  /// The ID of the entry of `term` at `index`.
  package init(index: LogIndex, term: Term) {
    self.index = index
    self.term = term
  }

  /// The position before the first entry. Every log contains it.
  package static var zero: EntryID { EntryID(index: .zero, term: .zero) }

  /// Whether a log that ends with this entry is at least as up to date as one that ends with
  /// `other`: the later term wins, then the longer log (Raft §5.4.1).
  package func isAtLeastAsUpToDate(as other: EntryID) -> Bool {
    term > other.term || (term == other.term && index >= other.index)
  }
}
