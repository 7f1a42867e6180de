package import Bytes

/// What the caller must do, in the order given.
///
/// Writes (``persistVotingState(_:)``, ``truncate(from:)``, ``append(_:)``, and the caller's own
/// write of an accepted proposal) reach storage in order: when a later write is durable, all
/// earlier ones are.
package enum RaftEffect: Hashable, Sendable {
  /// Make this state durable. All later writes come after it.
  case persistVotingState(VotingState)
  /// Delete the entries at this index and after it: they conflict with the leader's log. The index
  /// is always above the commit index.
  case truncate(from: LogIndex)
  /// Store these entries of the append request being processed.
  case append(LogIndexRange)
  /// Send this message. It may be sent at once.
  case send(RaftMessage, to: NodeID)
  /// Send this message after every write emitted before it is durable, including the writes of
  /// proposals accepted earlier.
  case sendAfterPersist(RaftMessage, to: NodeID)
  /// Send this append request with the payloads of the entries from `previous.index + 1` on. It may
  /// be sent before the local write is durable (thesis §10.2.1).
  case sendEntries(AppendRequest, to: NodeID)
  /// All entries up to this index are committed. The index may be higher than what is durable
  /// locally, because a majority of other nodes can commit an entry.
  case commit(LogIndex)
  /// The role, its term, or the known leader changed. A node that becomes leader must at once
  /// receive a proposal of one no-op entry: only entries of its own term commit by counting copies
  /// (Raft §5.4.2, §8).
  case roleChanged(RaftRole, term: Term, leader: NodeID?)
  /// The proposal was refused: this node is not the leader, or it is transferring leadership.
  case proposalDropped(count: Int)
  /// The configuration in use changed: the log contains a new one, or a truncation restored an
  /// earlier one.
  case membershipChanged(MembershipEntry)
  /// A node that has applied the log up to `index` may now answer the read `context` from its
  /// state.
  case readReady(context: UInt64, index: LogIndex)
  /// The read cannot be answered now: no leader is known, this node lost leadership, or too many
  /// reads are waiting.
  case readFailed(context: UInt64)
  /// The requested leadership transfer ended. `succeeded`: the target is known to be the leader.
  case transferEnded(succeeded: Bool)
}

/// Counts of messages that the node ignored because a correct peer never sends them, by kind, since
/// its start.
///
/// They are errors of peers, so they never stop this node; the caller reports them to the operator.
package struct RaftFaults: Hashable, Sendable {
  /// Messages with this node's own number as sender: two nodes run with the same number.
  package internal(set) var ownNumber: UInt64 = 0
  /// Messages whose terms or indices are impossible.
  package internal(set) var malformed: UInt64 = 0
  /// Appends from leaders whose log lacks an entry that this node knows is committed. HAZARD: some
  /// node of the cluster lost entries it had acknowledged, or belongs to another cluster; this node
  /// falls behind.
  package internal(set) var conflictAtCommit: UInt64 = 0
  /// Messages from a second leader in one term. HAZARD: some node lost its vote.
  package internal(set) var secondLeader: UInt64 = 0
  /// Commit or match indices beyond the end of the log they refer to. HAZARD: a node lost
  /// acknowledged entries.
  package internal(set) var beyondLog: UInt64 = 0

  /// All counts 0.
  package init() {}
}
