import LedgerRecords
package import Bytes
import Ledger
import Raft
import Replica
import SegmentLog
import Synchronization

/// The ledger digest after every committed batch, from one replay of the log from its start. A node
/// that started from a snapshot must reach the same digests.
package struct ReferenceLedger {
  /// Copies of the checker share this object, because ledger tables cannot be copied. Only one of
  /// the copies may be used.
  private final class Replay {
    let past = Past()
    var state: AppliedState

    init() {
      var ledger = LedgerState(seed: 1)
      ledger.readOriginals(from: past)
      state = AppliedState(ledger: ledger)
    }
  }

  /// The records of the replayed events, for refunds.
  private final class Past: TransactionHistory {
    let batches = Mutex<[Batch]>([])

    var searchableThrough: EventSequence { .zero }

    func find(_ id: TransactionID, at sequence: EventSequence) -> LoggedTransaction? {
      let found = batches.withLock { $0.last { $0.header.firstSequence <= sequence } }
      guard let found, case let bytes = found.records else { return nil }
      var cursor = RecordCursor(bytes.span.bytes)
      for _ in found.header.firstSequence.rawValue..<sequence.rawValue {
        _ = try? cursor.next(in: bytes.span.bytes)
      }
      return try? cursor.next(in: bytes.span.bytes).flatMap {
        try LoggedTransaction(id, $0, in: bytes.span.bytes)
      }
    }
  }

  private let replay = Replay()
  /// The digest after each batch, from index 1.
  private var digests: [Digest256] = []

  /// Starts without a replay. The first check begins it.
  package init() {}

  /// Checks the ledger of a node after the batch at `index`, which must be committed.
  package mutating func check(
    _ node: NodeID, through index: LogIndex, ledger: Digest256, of committed: CommittedLog
  ) throws(Violation) {
    guard index > .zero else { return }
    while UInt64(digests.count) < index.rawValue {
      guard let batch = committed[LogIndex(UInt64(digests.count) + 1)] else {
        throw Violation(
          "only committed batches are applied",
          "node \(node.rawValue) applied batch \(digests.count + 1)")
      }
      do throws(LedgerError) { _ = try replay.state.apply(batch) } catch {
        throw Violation("committed records can be applied", "\(error)")
      }
      replay.past.batches.withLock { $0.append(batch) }
      digests.append(replay.state.ledger.digest)
    }
    guard digests[Int(index.rawValue) - 1] == ledger else {
      throw Violation(
        "a start from a snapshot gives the log's ledger",
        "the ledger of node \(node.rawValue) differs after batch \(index.rawValue)")
    }
  }
}
