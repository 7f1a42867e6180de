package import Bytes

/// Settings of a Raft node, fixed at its start. Times are in ticks; the caller defines the length
/// of a tick.
package struct RaftConfiguration: Sendable {
  /// This node's number.
  package let id: NodeID
  /// The configuration in use until the log contains another. It is the same on every node that
  /// starts a cluster, and ``Membership/none`` on a node that will be added to one.
  package let initial: Membership
  /// Ticks between two heartbeats of a leader, and between two rounds of pre-vote requests.
  package let heartbeatTicks: Int
  /// Fewest ticks without a message from a leader before a follower campaigns. Also the time for
  /// which a node refuses votes after a message from its leader, the time within which a leader
  /// must receive answers from a majority, and the time limit of a leadership transfer.
  package let electionTicksMin: Int
  /// Most ticks without a message from a leader before a follower campaigns. Each timeout is drawn
  /// at random between the two limits.
  package let electionTicksMax: Int
  /// Most unanswered appends with entries per follower.
  package let inFlightMessagesMax: Int
  /// The size of the unanswered appends at which a follower gets no further one. Only the caller
  /// knows sizes, so it must then report each append with ``RaftInput/sent(_:byteCount:to:)``. Nil
  /// if there is no such limit.
  package var inFlightByteCountMax: Int?
  /// Most entries in one append.
  package let entriesPerMessageMax: Int
  /// Length of a leader's lease: for this many ticks after it sent a heartbeat round that a
  /// majority answered, the leader assumes that there is no other leader (thesis §6.4.1). 0
  /// disables leases: every read asks a majority.
  ///
  /// HAZARD: leases are safe only if no node's clock runs so much faster than another's that the
  /// difference exceeds `electionTicksMin - leaseTicks`. Otherwise a read may return old data.
  package let leaseTicks: Int
  /// For how many ticks after a leader's message this node helps nobody else to be elected, so that
  /// the leader can hold a lease. 0 if leases are disabled.
  var promisedTicks: Int { leaseTicks > 0 ? electionTicksMin : 0 }
  /// The longest lasting round trip between a leader and its majority. A request at a follower
  /// takes up to three of them, so it is at most 1.5 seconds unless elections take longer too.
  package var roundTripTicksMax: Int { min(3 * electionTicksMin, max(electionTicksMin, 150)) }
  /// Faults injected by the simulator; empty everywhere else.
  package var canary: RaftCanary = []

  /// Creates a configuration and checks it.
  ///
  /// Preconditions: `1 <= heartbeatTicks`, `2 * heartbeatTicks <= electionTicksMin <
  /// electionTicksMax` (one lost heartbeat must not depose a leader; with equal limits, random
  /// timeouts would not resolve split votes, Raft §5.2); `inFlightMessagesMax` and
  /// `entriesPerMessageMax` at least 1; `0 <= leaseTicks < electionTicksMin`.
  package init(
    id: NodeID, initial: Membership, heartbeatTicks: Int, electionTicksMin: Int,
    electionTicksMax: Int, inFlightMessagesMax: Int, entriesPerMessageMax: Int,
    leaseTicks: Int = 0
  ) {
    precondition(heartbeatTicks >= 1, "heartbeatTicks must be at least 1")
    precondition(
      electionTicksMin >= 2 * heartbeatTicks, "one lost heartbeat must not depose a leader")
    precondition(electionTicksMax > electionTicksMin, "electionTicksMax must exceed the minimum")
    precondition(inFlightMessagesMax >= 1, "inFlightMessagesMax must be at least 1")
    precondition(entriesPerMessageMax >= 1, "entriesPerMessageMax must be at least 1")
    precondition(leaseTicks >= 0 && leaseTicks < electionTicksMin, "leaseTicks out of range")
    self.id = id
    self.initial = initial
    self.leaseTicks = leaseTicks
    self.heartbeatTicks = heartbeatTicks
    self.electionTicksMin = electionTicksMin
    self.electionTicksMax = electionTicksMax
    self.inFlightMessagesMax = inFlightMessagesMax
    self.entriesPerMessageMax = entriesPerMessageMax
  }
}
