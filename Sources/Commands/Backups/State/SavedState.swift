package import LedgerRecords
package import SegmentLog
package import Trust

/// A node's state in a backup, with which a restore replays only the end of the log.
package protocol SavedState {
  /// Puts the files of a state that fits a log which ends at `end` into a data directory. Throws
  /// ``Audit/BackupProblem/unreachable(_:)`` if the store is away, which is no fault of the state.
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
