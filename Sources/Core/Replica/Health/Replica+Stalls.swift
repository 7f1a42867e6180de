import Bytes
import Raft

/// A part of a node that can stall while the node still exchanges heartbeats.
package enum NodePart: String, CaseIterable, Sendable {
  case disk, ledger
}

/// Deliberate faults in the handling of stalls, which the simulator injects to test its checkers.
package enum StallCanary: Sendable {
  /// A leader keeps its role although its disk or its ledger lags.
  case keepsStalledLeader
  /// A leader gives up its role when its disk is slow, even if all disks are.
  case ignoresOtherDisks
  /// A node compares its disk only with the commit index, and not with the peers' digests.
  case ignoresDigests
  /// A node asks for pre-votes and grants them although its disk hangs.
  case campaignsWithoutDisk
  /// A node that the others have passed late waits twice as long again, however fast they are now.
  case remembersSlowStart
  /// A node gives an election on slow disks no more time than any other.
  case hurriesElections
  /// A follower stays with a leader that commits nothing.
  case followsIdleLeader
  /// A follower stays ready however long its round trip to the leader is.
  case ignoresRoundTrip
  /// A follower forgets a read's request after an election timeout, and so misses a slow answer.
  case dropsSlowReads
}

/// What a node knows of the progress of its own parts.
struct Stalls {
  var disk: LagDetector
  var ledger: LagDetector
  var leader: LeaderWatch
  /// The last index that each peer has reported as applied.
  var appliedByPeers: [NodeID: LogIndex] = [:]
  /// Since when this node has led while a part of it lags, and how many transfers it has started.
  var resigning: (sinceTick: Int, transferCount: Int)?
  /// The newest term that is not durable yet, and since when the disk has owed a term.
  var unstoredTerm: (term: Term, sinceTick: Int)?
  /// The least time by which a part must be later than the others to lag: two seconds, or two
  /// election timeouts if that is longer.
  let patienceTicks: Int

  init(_ configuration: ReplicaConfiguration) {
    patienceTicks = max(200, 2 * configuration.raft.electionTicksMax)
    disk = LagDetector(
      patienceTicks: patienceTicks, measuresAgain: configuration.stallCanary != .remembersSlowStart)
    ledger = LagDetector(patienceTicks: patienceTicks)
    leader = LeaderWatch(patienceTicks: patienceTicks)
  }

  mutating func noteWritten(_ term: Term, at tick: Int) {
    unstoredTerm = (term, unstoredTerm?.sinceTick ?? tick)
  }

  mutating func noteStored(_ term: Term, at tick: Int) {
    guard let unstored = unstoredTerm, unstored.term <= term else { return }
    unstoredTerm = nil
    // A cluster that starts on slow disks writes no batch before it has elected a leader.
    disk.noteTurn(ticks: tick - unstored.sinceTick)
  }

  var laggingPart: NodePart? { disk.isLagging ? .disk : ledger.isLagging ? .ledger : nil }
}

/// Stalled disks and ledgers (<doc:0016-a-stalled-leader-resigns>).
extension Replica {
  /// The part of this node that lags behind the other nodes, or a disk whose flush takes very long
  /// in any case; nil if there is none.
  package var stalledPart: NodePart? {
    flushTicks >= 5 * stalls.patienceTicks ? .disk : stalls.laggingPart
  }

  /// The age of the oldest write to the log that is not durable yet; 0 if there is none.
  package var flushTicks: Int { stalls.disk.waitedTicks(at: tick) }

  /// Compares this node's progress with that of the others. A node that lags does not want to lead.
  mutating func reviewStalls(into effects: inout [ReplicaEffect]) {
    // What is committed and not durable here is durable on a majority of the others. A follower
    // that acknowledges nothing may learn of commits only from their digests.
    let isWaiting: Bool = raft.durable < raft.last.index
    let usesDigests: Bool = isWaiting && configuration.stallCanary != .ignoresDigests
    let committed: LogIndex =
      isWaiting ? max(raft.commit, usesDigests ? appliedByOthers : .zero) : .zero
    let isDeaf: Bool = configuration.stallCanary == .ignoresOtherDisks
    stalls.disk.tick(
      tick, reached: raft.durable, due: raft.last.index,
      others: isDeaf ? raft.last.index : committed)
    let due: LogIndex = ledgerDue
    let others: LogIndex = due > state.last.index ? appliedByOthers : .zero
    stalls.ledger.tick(tick, reached: state.last.index, due: due, others: others)
    raft.writeTicks = min(stalls.disk.usualTicks, stalls.patienceTicks)
    if configuration.stallCanary == .hurriesElections { raft.writeTicks = 0 }
    // If no other node is elected, this one may have the only log that can win. It cannot campaign
    // without its disk, which gets no new work meanwhile and stops lagging as soon as it responds.
    let isNeeded: Bool = leaderlessSince.map { tick - $0 >= stalls.patienceTicks * 2 } ?? false
    raft.isWithdrawn = isFenced || lacksDiskForElection || stalls.ledger.isLagging && !isNeeded
    reviewLeader(into: &effects)
    if isLedgerStalled { resubmitUnasked(into: &effects) }
    if let part = stalls.laggingPart, raft.role == .leader {
      resign(because: part, into: &effects)
    } else {
      stalls.resigning = nil
    }
  }

  /// Whether the disk lags, or still has to store this node's term, which is the only sign of a
  /// stall without a leader. Such a node neither asks for pre-votes nor grants them. It could store
  /// no vote, so the campaign would only end an election that the others can win.
  var lacksDiskForElection: Bool {
    guard configuration.stallCanary != .campaignsWithoutDisk else { return false }
    let waitedTicks: Int = stalls.unstoredTerm.map { tick - $0.sinceTick } ?? 0
    return stalls.disk.isLagging || waitedTicks > configuration.raft.heartbeatTicks
  }

  /// Whether the ledger stage has the ledger, and is not expected to return it soon.
  var isLedgerStalled: Bool { isLedgerAway && stalls.ledger.isLagging }

  /// The index that the ledger is expected to reach next.
  private var ledgerDue: LogIndex {
    // A ledger that waits for the repair of a file has its own way to hand over.
    guard tick - unreadableTick > Self.unreadableTicksMax else { return .zero }
    let ready: LogIndex = min(raft.commit, raft.durable)
    // A follower that catches up may be far behind, so it only has to advance.
    return raft.role == .leader ? ready : min(ready, state.last.index.next)
  }

  private var appliedByOthers: LogIndex {
    let ids: [NodeID] = raft.voterSet.ids
    return raft.voterSet.agreedIndex { stalls.appliedByPeers[ids[$0]] ?? .zero }
  }

  /// Transfers leadership, which needs neither this node's disk nor a new entry.
  ///
  /// One transfer follows the other without a gap, so that a slow successor can reach the end of
  /// the log. If nobody takes the role, the leader pauses them, and goes on as well as it can.
  private mutating func resign(because part: NodePart, into effects: inout [ReplicaEffect]) {
    guard configuration.stallCanary != .keepsStalledLeader else { return }
    let (since, count) = stalls.resigning ?? (tick, 0)
    let isPause: Bool = (tick - since) / (2 * stalls.patienceTicks) % 2 == 1
    guard !raft.isTransferring, !isPause else { return }
    if count == 0 { effects.append(.note(.resigning(part))) }
    stalls.resigning = (since, count + 1)
    // The best successor comes first. It may be unable to campaign, so the others get their turns.
    let others: [NodeID] = raft.membership.voters.filter { $0 != id }
    let target: NodeID? = count == 0 || others.isEmpty ? nil : others[count % others.count]
    raft.step(.transferLeadership(to: target), into: &raftEffects)
  }
}
