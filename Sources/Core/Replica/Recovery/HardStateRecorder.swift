import Bytes
import Raft

/// The fields of the hard state on disk besides term and vote, and when to update them.
struct HardStateRecorder {
  /// The commit index in the hard state. Recovery never truncates the log at or before it.
  private(set) var commit: LogIndex
  /// Whether the hard state says that the log may lack acknowledged batches at its end.
  private var isTailSuspect: Bool
  /// Ticks between two checks whether the hard state is out of date.
  private let intervalTicks: Int

  /// The fields that were on disk at the start.
  init(commit: LogIndex, isTailSuspect: Bool, intervalTicks: Int) {
    self.commit = commit
    self.isTailSuspect = isTailSuspect
    self.intervalTicks = intervalTicks
  }

  /// Writes term and vote together with the current other fields. `applied`: the index up to which
  /// the log is committed and durable here.
  mutating func record(
    _ votingState: VotingState, applied: LogIndex, isTailSuspect: Bool
  ) -> StorageCommand {
    commit = max(commit, applied)
    self.isTailSuspect = isTailSuspect
    return .hardState(votingState, commit: commit, isTailSuspect: isTailSuspect)
  }

  /// Writes the hard state if the commit index or the suspect flag changed; checks every
  /// `intervalTicks` ticks. Returns nil if there is nothing to write. Recovery uses the commit
  /// index to know which part of the log may have been acknowledged: that part is never classified
  /// as torn and never truncated.
  mutating func recordIfDue(
    _ votingState: VotingState, applied: LogIndex, isTailSuspect: Bool, tick: Int
  ) -> StorageCommand? {
    guard tick.isMultiple(of: intervalTicks),
      applied > commit || isTailSuspect != self.isTailSuspect
    else { return nil }
    return record(votingState, applied: applied, isTailSuspect: isTailSuspect)
  }
}
