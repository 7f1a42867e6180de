import LedgerRecords
package import Bytes
import HybridTime
package import SegmentLog

/// Log matching: two logs that hold an entry with the same index and term hold the same entry and,
/// because the hash is chained, the same log before it (Raft figure 3).
package struct LogMatching {
  private struct Name: Hashable {
    let index: LogIndex
    let term: Term
  }

  private var hashes: [Name: Digest256] = [:]

  /// Starts without known batches.
  package init() {}

  /// Checks a batch in a node's log. Returns true if no node held it before.
  package mutating func holds(_ batch: BatchHeader) throws(Violation) -> Bool {
    let name = Name(index: batch.index, term: batch.term)
    guard let known = hashes[name] else {
      hashes[name] = batch.hash
      return true
    }
    guard known == batch.hash else {
      throw Violation(
        "log matching",
        "two batches at index \(batch.index.rawValue) of term \(batch.term.rawValue)")
    }
    return false
  }
}

/// The committed history, in the order in which the nodes reported it. It checks four properties:
///
/// - A committed batch stays: no node ever commits another batch at that index.
/// - Leader completeness: the leader of a later term holds all committed batches (Raft figure 3).
/// - The commit index never decreases while a process runs (checked by the world).
/// - Closed time: no event is as old as the hybrid time that an earlier batch has closed.
package struct CommittedLog {
  /// One committed batch.
  package struct Entry: Sendable {
    /// The committed batch.
    package let batch: Batch
    /// The term in which it was first known to be committed.
    package let term: Term
  }

  /// All committed batches, from index 1.
  package private(set) var entries: [Entry] = []
  /// The greatest hybrid time that they have closed.
  private var closed = HybridTimestamp.zero

  /// Starts with no committed batch.
  package init() {}

  /// The last committed index.
  package var last: LogIndex { LogIndex(UInt64(entries.count)) }

  /// The committed batch at an index, or nil.
  package subscript(index: LogIndex) -> Batch? {
    index > .zero && index <= last ? entries[Int(index.rawValue) - 1].batch : nil
  }

  /// Checks that a node in `term` may commit everything from `first` through `commit` of its `log`.
  /// Returns the batches that were not known to be committed before.
  package mutating func commits(
    _ node: NodeID, from first: LogIndex, through commit: LogIndex, of log: [Batch], in term: Term
  ) throws(Violation) -> ArraySlice<Entry> {
    guard commit.rawValue <= UInt64(log.count) else {
      throw Violation(
        "committed entries stay",
        "node \(node.rawValue) commits index \(commit.rawValue), but its log has "
          + "\(log.count) batches"
      )
    }
    let known = entries.count
    var index = first
    while index <= commit {
      let batch = log[Int(index.rawValue) - 1]
      if index <= last {
        let agreed = entries[Int(index.rawValue) - 1].batch
        guard agreed.header.hash == batch.header.hash else {
          throw Violation(
            "committed entries stay",
            "node \(node.rawValue) commits another batch at index \(index.rawValue): of term "
              + "\(batch.term.rawValue), not \(agreed.term.rawValue)")
        }
      } else {
        try checkClosedTime(batch)
        entries.append(Entry(batch: batch, term: term))
      }
      index = index.next
    }
    return entries[known...]
  }

  private mutating func checkClosedTime(_ batch: Batch) throws(Violation) {
    defer { closed = max(closed, batch.header.closed) }
    guard closed > .zero else { return }
    let records = batch.records
    var cursor = RecordCursor(records.span.bytes)
    while let record = try? cursor.next(in: records.span.bytes) {
      guard let stamp = try? record.stamp(in: records.span.bytes), stamp.hybrid <= closed else {
        continue
      }
      throw Violation(
        "closed time",
        "batch \(batch.index.rawValue) has an event of kind \(record.kindNumber) from node "
          + "\(stamp.node.rawValue) that is not later than the closed time")
    }
  }

  /// Checks leader completeness for a node that becomes leader in `term` with `log`.
  package func leads(_ node: NodeID, in term: Term, with log: [Batch]) throws(Violation) {
    for (position, entry) in entries.enumerated() where entry.term < term {
      guard position < log.count, log[position].header.hash == entry.batch.header.hash else {
        throw Violation(
          "leader completeness",
          "node \(node.rawValue) leads in term \(term.rawValue) without the batch at index "
            + "\(position + 1), committed in term \(entry.term.rawValue)")
      }
    }
  }
}

/// State machine safety: all nodes that have applied up to an index have the same chain hash and
/// the same ledger digest there, also after restarts.
package struct StateMachineSafety {
  private struct State: Equatable {
    let hash: Digest256
    let ledger: Digest256
  }

  private var states: [LogIndex: State] = [:]

  /// Starts with no applied batch.
  package init() {}

  /// Checks the state of a node that has applied up to an index.
  package mutating func applied(
    _ node: NodeID, through index: LogIndex, hash: Digest256, ledger: Digest256
  ) throws(Violation) {
    let state = State(hash: hash, ledger: ledger)
    guard let known = states[index] else {
      states[index] = state
      return
    }
    guard known == state else {
      throw Violation(
        "state machine safety",
        "after index \(index.rawValue), node \(node.rawValue) has another "
          + "\(known.hash == hash ? "ledger" : "log") than an earlier node")
    }
  }
}
