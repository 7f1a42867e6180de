package import Bytes

/// Why a requested change of members is refused.
package enum MembershipRefusal: Error, Hashable, Sendable {
  /// This node is not the leader, is transferring leadership, or has not committed an entry of its
  /// term yet.
  case notReady
  /// An earlier change is still in progress.
  case changing
  /// A list names a node twice, a node is both voter and learner, or a list is too long.
  case malformed
  /// The new configuration has no voters.
  case noVoters
  /// The node is not a member yet. A node must be a learner before it becomes a voter, so that it
  /// does not have to catch up while its vote is needed (thesis §4.2.1).
  case notLearner(NodeID)
  /// The learner does not answer, or lacks so many entries that it would delay commits.
  case behind(NodeID, entryCount: UInt64)
  /// Too few of the new voters are reachable and hold an entry of this term: the cluster could stop
  /// committing.
  case wouldStop
  /// The requested configuration equals the current one.
  case unchanged
}
