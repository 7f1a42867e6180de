package import LedgerRecords
package import Bytes
package import ClockSync
package import HybridTime
package import Ledger
package import Raft
package import Replica

/// A node's state and its view of its peers at one instant, for status pages.
package struct RuntimeStatus: Sendable {
  /// The node's id.
  package var id: NodeID
  /// Time of this status.
  package var time: HostTime
  /// The node's role in consensus.
  package var role: RaftRole
  /// The node's term.
  package var term: Term
  /// The leader known to this node, if any.
  package var leader: NodeID?
  /// Highest committed index.
  package var commit: LogIndex
  /// Highest index on this node's stable storage.
  package var durable: LogIndex
  /// The last entry of its log.
  package var last: EntryID
  /// The last entry applied.
  package var applied: EntryID
  /// Chain hash at the last applied entry.
  package var appliedHash: Digest256
  /// The ledger's running digest at the last applied entry.
  package var ledgerDigest: Digest256
  /// The ledger's counts at the last applied entry.
  package var counts: LedgerCounts
  /// Number of steps that moved money, up to the last applied entry.
  package var movementCount: UInt64
  /// Number of payments that wait for their answer.
  package var pendingCount: Int
  /// Voters and learners according to the log.
  package var membership: Membership
  /// Index of the log entry that defines the membership; ``LogIndex/zero`` if the configuration
  /// files define it.
  package var membershipIndex: LogIndex
  /// The members with their addresses.
  package var members: [ClusterMember]
  /// The policy that all nodes follow.
  package var policy: ClusterPolicy
  /// ``ClusterFacts/markedIDsAfter``.
  package var markedIDsAfter: EventSequence?
  /// What the node reports to its peers about its log's restore marks.
  package var history: PeerHistory
  /// The restore marks that are applied.
  package var restores: RestoreLineage
  /// What principals may do.
  package var access: AccessTable
  /// How long the node has known no leader; `nil` if it knows one. `.max` until it has caught up
  /// after its start.
  package var leaderlessNanoseconds: Int64?
  /// Counts of peers' messages that no correct peer sends.
  package var faults: RaftFaults
  /// Number of stamps of other nodes that were refused since the start, because they were too far
  /// ahead.
  package var stampRefusals: [NodeID: ClockAheadCount]
  /// Whether the node abstains from votes, because its disk lost entries that it had acknowledged.
  package var isAbstaining: Bool
  /// Whether its log is empty, and it may not begin a ledger.
  package var isBarredFromFounding: Bool
  /// The first members that it cannot reach while its log is empty.
  package var awaitedFounders: [NodeID]
  /// Why the node accepts no payments now; `nil` if it accepts them.
  package var obstacle: PaymentObstacle?
  /// The part of the node that has stalled; nil if none has.
  package var stalledPart: NodePart?
  /// The age of the oldest write to the log that is not durable yet; 0 if there is none.
  package var flushNanoseconds: Int64
  /// The ledger's time, by which holds expire and windows are measured.
  package var ledgerTime: LedgerTime
  /// The transactions that are no longer in the ledger's memory; `nil` if there are none.
  package var oldTransactions: OldTransactionFiles?
  /// The last change of members applied on this node; zero if there is none.
  package var membersSequence: EventSequence
  /// The known public keys of members.
  package var publicKeys: [NodeID: [UInt8]]
  /// The feature levels of the members, as far as they are known now.
  package var featureLevels: [NodeID: Int64]
  /// The followers' progress, if this node is the leader.
  package var progress: [PeerProgress]
  /// The peers' liveness.
  package var peers: [PeerLiveness]
  /// The newest round trip to each peer that has answered.
  package var roundTripNanoseconds: [NodeID: Int64]
  /// The clock and its sources.
  package var clock: ClockSnapshot
}

extension ReplicaDriver {
  /// The node's present status.
  package func snapshot() -> RuntimeStatus {
    let now = environment.hostTime()
    return RuntimeStatus(
      id: replica.id, time: now, role: replica.raft.role, term: replica.raft.term,
      leader: replica.raft.leader, commit: replica.raft.commit, durable: replica.raft.durable,
      last: replica.raft.last, applied: replica.state.last, appliedHash: replica.state.lastHash,
      ledgerDigest: replica.state.ledgerDigest, counts: replica.state.counts,
      movementCount: replica.state.movementCount,
      pendingCount: replica.pendingCount,
      membership: replica.raft.membership,
      membershipIndex: replica.raft.memberships.current.index, members: replica.members,
      policy: replica.state.cluster.policy, markedIDsAfter: replica.state.cluster.markedIDsAfter,
      history: replica.history, restores: replica.state.cluster.restores,
      access: replica.state.cluster.access,
      leaderlessNanoseconds: replica.leaderlessTicks.map { ticks in
        let (time, isLonger) = Int64(ticks).multipliedReportingOverflow(by: timing.tickNanoseconds)
        return isLonger ? .max : time
      },
      faults: replica.raft.faults,
      stampRefusals: replica.stampRefusals,
      isAbstaining: replica.raft.isAbstaining, isBarredFromFounding: replica.isBarredFromFounding,
      awaitedFounders: replica.awaitedFounders,
      obstacle: replica.obstacle(clock.reading(now)), stalledPart: replica.stalledPart,
      flushNanoseconds: Int64(replica.flushTicks) * timing.tickNanoseconds,
      ledgerTime: replica.state.time,
      oldTransactions: replica.state.oldTransactions,
      membersSequence: replica.membersSequence, publicKeys: replica.publicKeys,
      featureLevels: featureLevels, progress: replica.raft.progress, peers: peers.peers,
      roundTripNanoseconds: clock.roundTrips.newest, clock: clock.snapshot(now))
  }

  private var featureLevels: [NodeID: Int64] {
    var levels: [NodeID: Int64] = [:]
    for node in replica.raft.membership.members { levels[node] = replica.featureLevel(of: node) }
    return levels
  }

  /// Updates only the fields that change with every batch, and those that decide requests.
  package func updateProgress(of snapshot: inout RuntimeStatus) {
    snapshot.commit = replica.raft.commit
    snapshot.durable = replica.raft.durable
    snapshot.last = replica.raft.last
    snapshot.applied = replica.state.last
    snapshot.appliedHash = replica.state.lastHash
    snapshot.ledgerDigest = replica.state.ledgerDigest
    snapshot.counts = replica.state.counts
    snapshot.movementCount = replica.state.movementCount
    snapshot.access = replica.state.cluster.access
    snapshot.policy = replica.state.cluster.policy
    snapshot.markedIDsAfter = replica.state.cluster.markedIDsAfter
    snapshot.history = replica.history
    snapshot.restores = replica.appliedMarks
    snapshot.pendingCount = replica.pendingCount
  }
}
