package import Evidence
package import LedgerRecords
import SegmentLog
package import Trust

/// A node's state in a backup, with which a restore replays only the end of the log.
package protocol SavedState {
  /// Copies a saved state into a data directory. The state must be usable with a log that ends at
  /// `end`. Throws ``Audit/BackupProblem/unreachable(_:)`` if the store cannot be reached, which
  /// does not mean that the state is corrupted.
  func copy(to directory: String, for end: LogCheckpoint, under trust: MemberTrust) throws
    -> StateList

  /// Replays the directory's log after that state, and compares the ledger with `end`.
  func replay(_ list: StateList, in directory: String, to end: LogCheckpoint) throws -> ClusterFacts
}

/// What a restore did with a ``SavedState``.
package enum StateUse: Sendable {
  /// The saved state was used. The cluster facts are those at the end of the log.
  case used(StateList, ClusterFacts)
  /// The whole log was replayed, for this reason.
  case refused(String)
}
