package import Bytes

/// The terms of a log's entries, stored as runs: memory grows with the number of terms, not of
/// entries. The consensus core knows nothing else about the log.
package struct RaftLogTerms: Hashable, Sendable {
  /// Consecutive entries of one term.
  package struct Run: Hashable, Sendable {
    /// The term of all entries in the run.
    package let term: Term
    /// The index of the first entry.
    package let firstIndex: LogIndex

    /// The entries of `term` from `firstIndex` up to the next run.
    package init(term: Term, firstIndex: LogIndex) {
      self.term = term
      self.firstIndex = firstIndex
    }
  }

  /// The runs. Invariants: terms and first indices ascend strictly; the first run starts at index
  /// 1.
  package private(set) var runs: [Run]
  /// The last entry; ``EntryID/zero`` if the log is empty. Invariant: its term is the last run's.
  package private(set) var last: EntryID

  /// An empty log.
  package init() {
    runs = []
    last = .zero
  }

  /// The log that consists of `runs` and ends at `last`.
  ///
  /// Preconditions: the invariants of ``runs``; `last` is not before the start of the last run.
  package init(runs: [Run], last: LogIndex) {
    precondition(
      (runs.first?.firstIndex ?? .zero.next) == .zero.next, "the first run starts at index 1")
    precondition(
      zip(runs, runs.dropFirst()).allSatisfy {
        $0.term < $1.term && $0.firstIndex < $1.firstIndex
      }, "terms and indices of runs must ascend")
    precondition((runs.first?.term ?? .zero.next) > .zero, "entries have a term")
    precondition(last >= (runs.last?.firstIndex ?? .zero), "the log ends in its last run")
    precondition(!runs.isEmpty || last == .zero, "a log without runs is empty")
    self.runs = runs
    self.last = EntryID(index: last, term: runs.last?.term ?? .zero)
  }

  /// The term of the entry at `index`: ``Term/zero`` at index 0, nil beyond the end.
  package func term(at index: LogIndex) -> Term? {
    guard index <= last.index else { return nil }
    guard index > .zero else { return .zero }
    return runs[runPosition(holding: index)].term
  }

  /// The first index of the run that contains `index`.
  ///
  /// Precondition: the log has an entry at `index`.
  package func firstIndex(ofRunHolding index: LogIndex) -> LogIndex {
    precondition(index > .zero && index <= last.index, "no entry at this index")
    return runs[runPosition(holding: index)].firstIndex
  }

  /// The last entry at or before `index` whose term is at most `term`; ``EntryID/zero`` if there is
  /// none.
  package func lastEntry(atOrBefore index: LogIndex, termMax term: Term) -> EntryID {
    var end = min(index, last.index)
    guard end > .zero else { return .zero }
    var position = runPosition(holding: end)
    while runs[position].term > term {
      guard position > 0 else { return .zero }
      end = runs[position].firstIndex.previous
      position -= 1
    }
    return EntryID(index: end, term: runs[position].term)
  }

  /// The terms of the `count` entries from `first` on.
  ///
  /// Precondition: the log contains them.
  package func terms(from first: LogIndex, count: Int) -> [Term] {
    guard count > 0 else { return [] }
    let end = first.advanced(by: count)
    precondition(first > .zero && end.previous <= last.index, "no entries at these indices")
    var position = runPosition(holding: first)
    if position == runs.count - 1 || end <= runs[position + 1].firstIndex {
      return [Term](repeating: runs[position].term, count: count)
    }
    var terms: [Term] = []
    terms.reserveCapacity(count)
    var index = first
    while index < end {
      if position + 1 < runs.count && runs[position + 1].firstIndex <= index { position += 1 }
      terms.append(runs[position].term)
      index = index.next
    }
    return terms
  }

  /// Appends `count` entries of `term`.
  ///
  /// Precondition: `term` is not 0 and not before the last entry's term.
  package mutating func append(term: Term, count: Int) {
    precondition(term >= last.term && term > .zero, "terms never decrease along a log")
    guard count > 0 else { return }
    if term > last.term { runs.append(Run(term: term, firstIndex: last.index.next)) }
    last = EntryID(index: last.index.advanced(by: count), term: term)
  }

  /// Removes the entries at `index` and after it.
  ///
  /// Precondition: the log has an entry at `index`.
  package mutating func truncate(from index: LogIndex) {
    precondition(index > .zero && index <= last.index, "no entry to delete at this index")
    while let run = runs.last, run.firstIndex >= index { runs.removeLast() }
    last =
      runs.last.map { EntryID(index: index.previous, term: $0.term) } ?? .zero
  }

  /// The position in `runs` of the run that contains `index`. Tries the last run first, then binary
  /// search. Precondition: the log has an entry at `index`.
  private func runPosition(holding index: LogIndex) -> Int {
    var low = 0
    var high = runs.count - 1
    if runs[high].firstIndex <= index { return high }
    while high - low > 1 {
      let middle = (low + high) / 2
      if runs[middle].firstIndex <= index { low = middle } else { high = middle }
    }
    return low
  }
}
