import LedgerRecords
import Bytes
import Raft
import SegmentLog

/// The transaction ids in the batches that a node has not applied.
///
/// A node that restarts or loses its leader may not know that its last batches were committed. It
/// may even have acknowledged their operations, so it must not refuse a retry of them.
struct UnappliedIDs {
  let applied: LogIndex
  let last: EntryID
  let ids: Set<TransactionID>
}

extension Replica {
  /// Returns the unapplied ids, but only while no leader continues this log. With a leader they
  /// change too often, and the leader decides their outcome.
  mutating func stuckIDs() -> Set<TransactionID> {
    if raft.leader != nil, historyObstacle == nil {
      unapplied = nil
    } else if unapplied?.applied != state.last.index || unapplied?.last != raft.last {
      unapplied = UnappliedIDs(applied: state.last.index, last: raft.last, ids: idsInFlight())
    }
    return unapplied?.ids ?? []
  }
}
