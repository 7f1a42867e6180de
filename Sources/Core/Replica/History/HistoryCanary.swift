/// Deliberate faults in the handling of restores, which the simulator injects to test its checkers.
package enum HistoryCanary: Sendable {
  /// A retry gets the outcome in this node's ledger without a confirmation by the leader.
  case confirmsRetriesAlone
  /// The restore marks of peers are not compared with this node's.
  case ignoresRestoreMarks
  /// A node that is known to be outdated still takes part in consensus.
  case letsOutdatedNodesVote
  /// An append without batches confirms a restore mark by its index and term alone.
  case trustsIndexOfMark
  /// An append without batches is ignored if no hash proves the entry before it.
  case ignoresUnprovenAppends
}
