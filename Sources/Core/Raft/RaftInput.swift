package import Bytes

/// An event that the node must process.
package enum RaftInput: Hashable, Sendable {
  /// One tick of time has passed.
  ///
  /// HAZARD: leases depend on exact ticks. A leader that skips ticks keeps its lease too long. A
  /// follower that processes overdue ticks after a leader's message ends its promise to that leader
  /// too early. So step one tick for each unit that passed, also after a pause of the process, and
  /// step overdue ticks before any message that arrived after them.
  case tick
  /// The storage may have lost entries that this node acknowledged, in terms up to that of the next
  /// leader that it receives a message from. See ``RaftNode/voteRestriction``.
  case restrictVote
  /// A message arrived. Requests are accepted from any node, because the configuration that names
  /// the sender may not have arrived here yet (Raft §6). Answers from nodes that are not members
  /// are ignored.
  case receive(RaftMessage, from: NodeID)
  /// The caller wants to append `count` entries of the leader's term from `last.index + 1` on.
  ///
  /// The proposal is accepted unless the effects contain ``RaftEffect/proposalDropped(count:)``.
  /// Then the caller writes the entries locally after all writes of earlier effects, and reports
  /// the write with ``persisted(_:)``. Precondition: `count >= 0`.
  case propose(count: Int)
  /// The caller wants to append one entry with this configuration at `last.index + 1`. The
  /// configuration must come from ``RaftNode/membershipChange(voters:learners:)`` or
  /// ``RaftNode/membershipDue`` in this same state. Accepted or dropped like a proposal.
  case proposeMembership(Membership)
  /// The caller's storage made all entries up to and including this one durable, in the order of
  /// the effects. Ignored if the log no longer contains the entry.
  case persisted(EntryID)
  /// The caller has carried out a ``RaftEffect/sendEntries(_:to:)``. The request has the entries
  /// that were sent, which may be only the first ones, but at least one. Entries that could not be
  /// read are reported as sent, and count as lost. See ``RaftConfiguration/inFlightByteCountMax``.
  case sent(AppendRequest, byteCount: Int, to: NodeID)
  /// Transfer leadership to `to`, or if nil to the most caught-up voter that is reachable. Ends
  /// with ``RaftEffect/transferEnded(succeeded:)``; abandoned after `electionTicksMin` ticks.
  case transferLeadership(to: NodeID?)
  /// A learner is in this term, later than this leader's, and would never follow it. The leader
  /// asks for votes in a still later term at once. Other nodes ignore this.
  case outgrow(Term)
  /// A client requests a linearizable read. The result is ``RaftEffect/readReady(context:index:)``
  /// or ``RaftEffect/readFailed(context:)``. If a message is lost there is no result: ask again
  /// with another context. `ticksOverdue`: ticks that have passed but were not stepped yet. They
  /// count against the lease, which must not outlive a pause of the process.
  case read(context: UInt64, ticksOverdue: Int)
  /// The connection to a member broke: messages sent to it are probably lost.
  case unreachable(NodeID)
}
