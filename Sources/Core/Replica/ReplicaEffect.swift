package import Evidence
package import LedgerRecords
package import Bytes
package import Raft
import SegmentLog

/// An event for the node's log file.
package enum ReplicaNote: Hashable, Sendable {
  /// The role, the term or the known leader changed.
  case roleChanged(RaftRole, term: Term, leader: NodeID?)
  /// Entries from this index on conflicted with the leader's and were removed.
  case truncated(from: LogIndex)
  /// A peer's events or batches were refused.
  case peerRefused(NodeID, reason: String)
  /// A leadership transfer ended.
  case transferEnded(succeeded: Bool)
  /// This leader begins to transfer its role, because this part of it lags behind the others.
  case resigning(NodePart)
  /// This follower ignores its leader, which commits nothing, so that another one can be elected.
  case leavingLeader(NodeID)
  /// The members changed with the entry at this index.
  case membersChanged(Membership, at: LogIndex)
  /// This node is no longer a member.
  case removed
  /// The peer refuses to communicate with this node.
  case refused(PeerRefusal, by: NodeID)
  /// A peer proved a key, and neither the log nor the configuration has one for it. This first key
  /// is accepted from now on.
  case keyTaken(of: NodeID, [UInt8])
  /// This node's data directory is an old copy: a node has run on a newer state of it. This node
  /// abstains from votes.
  case oldCopy
  /// This node's log is empty, and a member that has a ledger refuses it.
  case ledgerElsewhere(NodeID)
  /// A peer that claims to be the leader has another batch at an index that is committed here. This
  /// node abstains from votes.
  case contradicted(by: NodeID, at: LogIndex)
  /// The same contradiction while this node is the leader or knows another one. It is logged and
  /// otherwise ignored.
  case contradictionDenied(by: NodeID, at: LogIndex)
  /// The contradiction ended: a leader's batches continue this node's log, or the peer stopped
  /// repeating it.
  case contradictionOver(by: NodeID)
  /// A peer's ledger differs from this node's at that index.
  case ledgerDiffers(NodeID, at: LogIndex)
  /// The log has a higher feature level now.
  case levelRaised(Int64)
  /// This node cannot log an event of its own of this kind, because it needs this feature level.
  case levelMissing(Int64, kind: String)
  /// The change of members that this node must write as the leader does not fit into a record.
  case membersUnfit
  /// The last batch of a segment was applied.
  case segmentClosed(first: LogIndex, last: LogIndex)
}

/// What the runtime must do, in the order given.
package enum ReplicaEffect: Sendable {
  /// Carry out a storage command, after all earlier ones.
  case store(StorageCommand)
  /// Let the batch stage build this batch, and return it as ``ReplicaInput/built(_:)``.
  case build(BatchWork)
  /// Let the ledger stage apply these batches, and return them as ``ReplicaInput/applied(_:)``.
  case apply(LedgerWork)
  /// Search for a payment that may be old, and return the work as ``ReplicaInput/searched(_:)``.
  case search(SubmissionSearch)
  /// Send this message now.
  case send(PeerMessage, to: NodeID)
  /// Send this message after all storage commands given before are durable.
  case sendAfterStore(PeerMessage, to: NodeID)
  /// The batches that the follower needs are no longer in memory. Read the batches after `previous`
  /// from the segments, as many of those named as one append can carry, and report them with
  /// ``ReplicaInput/loaded(_:_:for:)``.
  case readAndSend(AppendRequest, to: NodeID)
  /// Answer a client's submission.
  case settle(SubmissionAnswer)
  /// Answer a client's read request: the client may read now, or it is refused.
  case answerRead(ReadAnswer)
  /// Answer an operator.
  case answerOperator(OperatorAnswer)
  /// The members changed: communicate with these nodes only.
  case membersChanged([ClusterMember])
  /// The log has reached a point at which the nodes sign a checkpoint. `endsSegment`: the
  /// checkpoint is for the last batch of a segment.
  case checkpoint(LogCheckpoint, endsSegment: Bool, members: MembershipChange?)
  /// Write a line to the node's log file.
  case note(ReplicaNote)
  /// The segment that starts at this index is damaged. No more batches are applied until it is
  /// repaired. Repeated until then.
  case suspect(LogIndex)
  /// Stop the process, because continuing would break a guarantee.
  case halt(reason: String)
}
