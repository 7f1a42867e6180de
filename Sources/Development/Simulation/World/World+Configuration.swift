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
    if options.canary == .commitOfEarlierTerm {
      configuration.raft.canary = .commitsEarlierTerms
    }
    if options.canary == .deduplicationOff { configuration.ledgerCanary = .appliesAgain }
    if options.canary == .ceilingUnchecked { configuration.ledgerCanary = .ignoresCeilings }
    if options.canary == .groupAppliedInPart { configuration.ledgerCanary = .appliesPartOfGroup }
    if options.canary == .expiredEarly { configuration.ledgerCanary = .expiresEarly }
    if options.canary == .refundedAgain { configuration.ledgerCanary = .refundsAgain }
    if options.canary == .datedIntoClosedDay { configuration.ledgerCanary = .datesIntoClosedDays }
    if options.canary == .oldIDsForgotten { configuration.ledgerCanary = .forgetsOldIDs }
    if options.canary == .wrongFileSearched { configuration.ledgerCanary = .searchesWrongFile }
    if options.canary == .equalIndexTrusted { configuration.historyCanary = .trustsEqualIndexes }
    if options.canary == .retryConfirmedAlone {
      configuration.historyCanary = .confirmsRetriesAlone
    }
    if options.canary == .restoreMarkIgnored { configuration.historyCanary = .ignoresRestoreMarks }
    if options.canary == .outdatedNodeVotes { configuration.historyCanary = .letsOutdatedNodesVote }
    if options.canary == .stalledLeaderStays { configuration.stallCanary = .keepsStalledLeader }
    if options.canary == .slowLeaderResigns { configuration.stallCanary = .ignoresOtherDisks }
    if options.canary == .votesSplit { configuration.raft.canary = .splitsVotes }
    if options.canary == .backlogRepeated { configuration.raft.canary = .repeatsProbes }
    if options.canary == .bytesUnlimited { configuration.raft.canary = .ignoresBytesInFlight }
    if options.canary == .lateLeaderStays { configuration.raft.canary = .countsLateAnswers }
    configuration.appendByteCountMax = node.appendByteCountMax
    configuration.raft.inFlightByteCountMax = 2 * node.appendByteCountMax
    configuration.appliesUncommitted = options.canary == .answeredBeforeCommit
    configuration.features = features(of: host)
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
