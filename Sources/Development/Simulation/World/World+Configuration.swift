import LedgerRecords
import Ledger
import Bytes
import ClockSync
import NodeRuntime
import Raft
import Replica
import SegmentLog

extension World {
  static let cluster = ClusterID(name: "simulation")

  func replicaConfiguration(_ host: SimulatedHost) -> ReplicaConfiguration {
    let node = host.options
    var configuration = ReplicaConfiguration(
      cluster: Self.cluster,
      raft: RaftConfiguration(
        id: host.id,
        initial: host.isJoining ? .none : Membership(voters: host.configured.map(\.id)),
        heartbeatTicks: node.heartbeatTicks,
        electionTicksMin: node.electionTicksMin, electionTicksMax: node.electionTicksMax,
        inFlightMessagesMax: node.inFlightMessagesMax,
        entriesPerMessageMax: node.entriesPerMessageMax,
        leaseTicks: node.hasLease ? node.electionTicksMin - node.heartbeatTicks : 0))
    plantCanary(in: &configuration)
    configuration.appendByteCountMax = node.appendByteCountMax
    configuration.raft.inFlightByteCountMax = 2 * node.appendByteCountMax
    configuration.features = features(of: host)
    if host.level == FeatureLevel.current, options.seed % 4 != 0 {
      configuration.firstRules = options.seed % 4 == 1 ? .safe : .lenient
    }
    configuration.members = host.configured
    configuration.founding = options.canary == .secondLedger ? .atOnce : host.founding
    configuration.publicKey = publicKey(of: host)
    configuration.batchEventsMax = node.batchEventsMax
    configuration.batchesInFlightMax = node.batchesInFlightMax
    configuration.segmentByteCountMax = node.segmentByteCountMax
    configuration.heldTransactionsMax = node.heldTransactionsMax
    configuration.cacheByteCountMax = node.cacheByteCountMax
    configuration.inlineByteCountMax = node.inlineByteCountMax
    configuration.answerTicksMax = node.answerTicksMax
    configuration.resendTicks = node.resendTicks
    configuration.recordCommitTicks = node.recordCommitTicks
    return configuration
  }

  /// Turns on the deliberate bug, if it is one of consensus, the replica or the ledger.
  private func plantCanary(in configuration: inout ReplicaConfiguration) {
    switch options.canary {
    case .commitOfEarlierTerm: configuration.raft.canary = .commitsEarlierTerms
    case .deduplicationOff: configuration.ledgerCanary = .appliesAgain
    case .ceilingUnchecked: configuration.ledgerCanary = .ignoresCeilings
    case .groupAppliedInPart: configuration.ledgerCanary = .appliesPartOfGroup
    case .expiredEarly: configuration.ledgerCanary = .expiresEarly
    case .refundedAgain: configuration.ledgerCanary = .refundsAgain
    case .datedIntoClosedDay: configuration.ledgerCanary = .datesIntoClosedDays
    case .oldIDsForgotten: configuration.ledgerCanary = .forgetsOldIDs
    case .wrongFileSearched: configuration.ledgerCanary = .searchesWrongFile
    case .retryConfirmedAlone: configuration.historyCanary = .confirmsRetriesAlone
    case .restoreMarkIgnored: configuration.historyCanary = .ignoresRestoreMarks
    case .outdatedNodeVotes: configuration.historyCanary = .letsOutdatedNodesVote
    case .stalledLeaderStays: configuration.stallCanary = .keepsStalledLeader
    case .slowLeaderResigns: configuration.stallCanary = .ignoresOtherDisks
    case .votesSplit: configuration.raft.canary = .splitsVotes
    case .backlogRepeated: configuration.raft.canary = .repeatsProbes
    case .bytesUnlimited: configuration.raft.canary = .ignoresBytesInFlight
    case .lateLeaderStays: configuration.raft.canary = .countsLateAnswers
    case .anyDelayExcused: configuration.raft.canary = .excusesAnyDelay
    case .slowFollowerReady: configuration.stallCanary = .ignoresRoundTrip
    case .slowReadsDropped: configuration.stallCanary = .dropsSlowReads
    case .electionHurried: configuration.stallCanary = .hurriesElections
    case .hungNodeCampaigns: configuration.stallCanary = .campaignsWithoutDisk
    case .slowStartRemembered: configuration.stallCanary = .remembersSlowStart
    case .idleLeaderFollowed: configuration.stallCanary = .followsIdleLeader
    case .digestsIgnored: configuration.stallCanary = .ignoresDigests
    case .unprovenAppendIgnored: configuration.historyCanary = .ignoresUnprovenAppends
    case .markCommittedByIndex: configuration.historyCanary = .trustsIndexOfMark
    case .answeredBeforeCommit: configuration.appliesUncommitted = true
    case .none, .voteNotPersisted, .fsyncSkipped, .damageTakenForAbsence, .lostDiskAdmitted,
      .secondLedger, .presenceCountsAlone, .boundTooSmall, .downMemberCounted, .levelNotAwaited:
      break
    }
  }

  func clockConfiguration(_ host: SimulatedHost) -> ClockConfiguration {
    var configuration = ClockConfiguration(node: host.id)
    configuration.peers = host.configured.map(\.id).filter { $0 != host.id }
    configuration.stepoutNanoseconds = options.clock.stepoutNanoseconds
    configuration.servers = servers.indices.map {
      ClockServer(number: UInt16($0), name: "server\($0)")
    }
    if options.canary == .boundTooSmall {
      configuration.driftAllowancePartsPerBillion = 0
      configuration.frequencyErrorPartsPerBillionMax = 0
    }
    return configuration
  }

  /// Applies the canary to storage work. `voteNotPersisted` removes the vote from the hard state.
  func canaried(_ work: StorageWork) -> StorageWork? {
    guard options.canary == .voteNotPersisted,
      case .command(.hardState(let state, let commit, let isTailSuspect)) = work
    else { return work }
    return .command(
      .hardState(
        VotingState(term: state.term, vote: nil), commit: commit, isTailSuspect: isTailSuspect))
  }

  /// All files of all nodes, ordered by node, then by path.
  func files() -> [(path: String, bytes: [UInt8])] {
    hosts.flatMap { host in
      host.disk.paths.compactMap { path in
        host.disk.bytes(path).map {
          ("node\(host.id.rawValue)" + path.dropFirst(SimulatedHost.directory.count), $0)
        }
      }
    }
  }
}

extension SimulatedClock {
  /// Maximum oscillator drift, parts per billion. It is within the limit that
  /// ``ClockConfiguration`` allows for.
  private static let driftMax: Int64 = 200_000

  init(_ options: ClockOptions, canary: Canary, _ random: inout SeededGenerator) {
    self.init(
      monotonicStart: random.span(0...1_000_000 * Span.second),
      monotonicDrift: random.span(-Self.driftMax...Self.driftMax),
      rawOffset: random.span(-options.rawOffsetMax...options.rawOffsetMax),
      rawDrift: random.span(-Self.driftMax...Self.driftMax))
  }
}
