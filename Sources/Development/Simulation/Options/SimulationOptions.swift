import Bytes

/// How the network delivers messages.
package enum Transport: String, Sendable {
  /// Like TCP: in order within a connection. A partition delays messages; they are lost only when
  /// the connection is lost.
  case stream
  /// Each message is independent: it can be lost, duplicated, delayed or reordered. Raft must
  /// tolerate this.
  case messages
}

/// Configuration of one node. It may change when the node restarts.
package struct NodeOptions: Sendable {
  /// Interval between heartbeats, in ticks of 10 ms.
  package var heartbeatTicks: Int
  /// Shortest election timeout, ticks.
  package var electionTicksMin: Int
  /// Longest election timeout, ticks.
  package var electionTicksMax: Int
  /// Maximum number of unacknowledged appends to one follower.
  package var inFlightMessagesMax: Int
  /// Maximum size of one append, bytes. A follower may have twice that unacknowledged.
  package var appendByteCountMax: Int
  /// Whether a leader serves reads under a lease, without asking a majority.
  package var hasLease: Bool
  /// Maximum number of entries in one append.
  package var entriesPerMessageMax: Int
  /// Maximum number of events in one batch.
  package var batchEventsMax: Int
  /// Maximum number of uncommitted batches.
  package var batchesInFlightMax: Int
  /// Maximum size of a segment, bytes.
  package var segmentByteCountMax: Int
  /// Maximum number of transaction ids the ledger keeps in memory. Older ones are looked up in the
  /// log.
  package var heldTransactionsMax: Int
  /// Maximum size of the records that a node's loop builds and applies itself, bytes.
  package var inlineByteCountMax: Int
  /// Maximum size of the batches kept in memory, bytes.
  package var cacheByteCountMax: Int
  /// Ticks until a payment without an outcome is answered as "in doubt".
  package var answerTicksMax: Int
  /// Ticks until a forwarded payment is sent again.
  package var resendTicks: Int
  /// Ticks between two writes of the commit index to the hard state.
  package var recordCommitTicks: Int
  /// Minimum number of events between two ledger snapshots. 0 disables snapshots.
  package var snapshotEventsMin: Int

  /// Copies the heartbeat and election timeouts from `other`, because they must suit the network.
  mutating func keepTimeouts(of other: NodeOptions) {
    heartbeatTicks = other.heartbeatTicks
    electionTicksMin = other.electionTicksMin
    electionTicksMax = other.electionTicksMax
  }

  init(_ random: inout SeededGenerator) {
    heartbeatTicks = random.number(2...8)
    electionTicksMin = max(2 * heartbeatTicks, random.number(8...40))
    electionTicksMax = electionTicksMin + random.number(4...40)
    inFlightMessagesMax = random.pick([1, 2, 8, 64])
    entriesPerMessageMax = random.pick([1, 3, 16, 256])
    hasLease = random.chance(500)
    batchEventsMax = random.pick([1, 4, 64, 8192])
    batchesInFlightMax = random.number(1...4)
    segmentByteCountMax = random.pick([1 << 10, 4 << 10, 16 << 10])
    cacheByteCountMax = random.pick([0, 2 << 10, 64 << 10])
    answerTicksMax = random.pick([100, 300, 500])
    resendTicks = random.pick([20, 50, 100])
    recordCommitTicks = random.pick([5, 30, 100])
    snapshotEventsMin = random.pick([0, 5, 20, 100, 400])
    heldTransactionsMax = random.pick([1, 10, 60, 1 << 20])
    inlineByteCountMax = random.pick([0, 150, 16 << 10])
    // It follows from other options, so that a seed keeps the rest of its options.
    appendByteCountMax = [512, 4 << 10, 1 << 20][electionTicksMax % 3]
  }
}

/// Properties of the simulated network.
package struct NetworkOptions: Sendable {
  /// How messages are delivered.
  package var transport: Transport
  /// Upper limit of a link's minimum latency, nanoseconds. The latency is drawn per direction.
  package var latencyMax: Int64
  /// Maximum random delay added to the latency of each message, nanoseconds.
  package var jitterMax: Int64
  /// Lost messages, permille; at most 300. Only with ``Transport/messages``.
  package var lossPermille: Int
  /// Duplicated messages, permille; at most 500. Only with ``Transport/messages``.
  package var repeatPermille: Int

  init(_ random: inout SeededGenerator) {
    transport = random.chance(550) ? .stream : .messages
    latencyMax = random.pick([200 * Span.microsecond, 2 * Span.millisecond, 15 * Span.millisecond])
    jitterMax = random.pick([50 * Span.microsecond, Span.millisecond, 20 * Span.millisecond])
    lossPermille = random.pick([0, 10, 50, 300])
    repeatPermille = random.pick([0, 20, 100, 500])
  }
}

/// Properties of the system clocks and the time servers.
package struct ClockOptions: Sendable {
  /// Number of time servers. At most a minority of them is false.
  package var serverCount: Int
  /// Number of false time servers. Their error is larger than any exchange can hide.
  package var falseServerCount: Int
  /// Maximum error that a correct server declares, nanoseconds.
  package var serverErrorNanoseconds: Int64
  /// Upper limit of the minimum latency to a server and back, each way, nanoseconds.
  package var serverLatencyMax: Int64
  /// Maximum error of a system clock at the start, nanoseconds.
  package var rawOffsetMax: Int64
  /// Maximum error of a system clock that is far off after a start, nanoseconds. 0 disables such
  /// clocks.
  package var wildOffsetMax: Int64
  /// Share of starts with such a clock, permille.
  package var wildPermille: Int
  /// How long a node's time must differ from its sources before it is stepped, nanoseconds.
  package var stepoutNanoseconds: Int64

  init(_ random: inout SeededGenerator) {
    serverCount = random.pick([0, 1, 3, 4, 5])
    falseServerCount = serverCount >= 3 && random.chance(400) ? 1 : 0
    serverErrorNanoseconds = random.pick([20 * Span.microsecond, Span.millisecond])
    serverLatencyMax = random.pick([200 * Span.microsecond, 20 * Span.millisecond])
    rawOffsetMax = random.pick([
      0, Span.millisecond, 100 * Span.millisecond, 400 * Span.millisecond,
    ])
    wildOffsetMax = random.pick([0, 0, 0, 3600 * Span.second, 86_400 * Span.second])
    wildPermille = random.pick([100, 400, 900])
    stepoutNanoseconds = random.pick([1, 5, 15]) * Span.second
  }
}

/// Behaviour of the clients.
package struct WorkloadOptions: Sendable {
  /// Number of clients. Each has one payment in progress at a time.
  package var clientCount: Int
  /// Number of accounts. With few accounts, many payments touch the same one.
  package var accountCount: Int
  /// Mean time between two payments of one client, nanoseconds.
  package var thinkNanoseconds: Int64
  /// How long a client waits for an answer before it asks another node, nanoseconds.
  package var patienceNanoseconds: Int64
  /// Payments sent to two nodes at once under one id, permille.
  package var twicePermille: Int
  /// How often a client sends several payments together, per thousand.
  package var togetherPermille: Int
  /// Payments that reuse an id with other contents, permille.
  package var changedPermille: Int
  /// Operations that are not plain payments, permille. They set limits and states.
  package var otherPermille: Int

  init(_ random: inout SeededGenerator) {
    clientCount = random.number(1...8)
    accountCount = random.pick([2, 5, 40])
    thinkNanoseconds = random.pick([50, 100, 400]) * Span.millisecond
    patienceNanoseconds = random.pick([300, 1000, 3000]) * Span.millisecond
    twicePermille = random.pick([0, 50, 300])
    togetherPermille = random.pick([0, 50, 400])
    changedPermille = random.pick([0, 30])
    otherPermille = random.pick([0, 50, 300])
  }
}

/// Everything that the seed determines before the simulation starts.
package struct SimulationOptions: Sendable {
  /// The seed of all random streams.
  package let seed: UInt64
  /// The deliberate bug, if any.
  package private(set) var canary: Canary
  /// Number of initial voters, 1 to 7.
  package var nodeCount: Int
  /// Number of additional machines on which new members can start.
  package var spareCount: Int
  /// Duration of the phase with faults and clients, nanoseconds.
  package var activeNanoseconds: Int64
  /// Initial configuration of every node.
  package var node: NodeOptions
  /// Properties of the network.
  package var network: NetworkOptions
  /// Properties of clocks and time servers.
  package var clock: ClockOptions
  /// Behaviour of the clients.
  package var workload: WorkloadOptions
  /// Rates of the faults.
  package var faults: FaultRates
  /// The versions that the machines run.
  package var levels: LevelOptions
  /// Whether calls that arrive within 50 µs of each other share one flush.
  package var gathersCalls: Bool
  /// Whether running nodes scrub their sealed segments.
  package var hasScrub: Bool
  /// Whether nodes sign checkpoints.
  package var isSigning: Bool

  /// Whether the backup of a restore ends with a term, and the first restored leader is cut off, so
  /// that a node with the abandoned history may be elected.
  package var isRestoreContested: Bool
  /// What goes wrong after the world has settled; nil if nothing does.
  package var breakage: Breakage?
  /// Whether a majority loses its disks after the world has settled.
  package var losesMajority: Bool
  /// Whether a majority is otherwise restored from an earlier backup.
  package var restoresMajority: Bool

  /// Draws the options from a seed.
  package init(seed: UInt64, canary: Canary = .none) {
    self.seed = seed
    self.canary = canary
    var random = SeededGenerator(seed: seed, concern: .options)
    nodeCount = random.pick([1, 2, 3, 3, 3, 3, 4, 5, 5, 7])
    spareCount = random.pick([0, 1, 2])
    activeNanoseconds = Int64(random.number(10...30)) * Span.second
    node = NodeOptions(&random)
    network = NetworkOptions(&random)
    clock = ClockOptions(&random)
    workload = WorkloadOptions(&random)
    faults = FaultRates(&random)
    gathersCalls = random.chance(500)
    hasScrub = random.chance(700)
    isSigning = random.chance(150)
    losesMajority = random.chance(250)
    restoresMajority = random.chance(500)
    breakage = random.pick(Breakage.allCases)
    isRestoreContested = random.chance(300)
    var versions = SeededGenerator(seed: seed, concern: .levelOptions)
    levels = LevelOptions(&versions)
    if levels.earlierPermille > 0 { faults.upgradeMean = versions.pick([1, 2, 4]) * Span.second }
    if faults.membersMean == 0 {
      spareCount = 0
      faults.wipeMean = 0
    }
    adapt()
  }

  /// The same options without the deliberate bug. If such a world has a violation too, the bug was
  /// not its cause.
  package var control: SimulationOptions {
    var options: SimulationOptions = self
    options.canary = .none
    return options
  }

  /// Disables all faults, for tests of the simulator itself.
  package mutating func calm() {
    faults = .none
    breakage = nil
    (losesMajority, restoresMajority) = (false, false)
    levels = LevelOptions()
    network.lossPermille = 0
    network.repeatPermille = 0
    network.latencyMax = min(network.latencyMax, 2 * Span.millisecond)
    network.jitterMax = min(network.jitterMax, Span.millisecond)
    spareCount = 0
  }

  /// Raises the timeouts to suit the drawn network, and applies the settings of the canary.
  private mutating func adapt() {
    let roundTrip = 2 * (network.latencyMax + network.jitterMax)
    let ticks = Int(3 * roundTrip / (10 * Span.millisecond))
    node.electionTicksMin = max(node.electionTicksMin, ticks)
    node.electionTicksMax = max(node.electionTicksMax, node.electionTicksMin + 4)
    provoke()
  }

  /// Sets the options so that the checkers find the canary's bug within 500 seeds.
  private mutating func provoke() {
    guard canary != .none else { return }
    nodeCount = random(3...5)
    (levels, faults.upgradeMean) = (LevelOptions(), 0)
    breakage = nil
    switch canary {
    case .none: break
    case .stalledLeaderStays: useOnly(.hungDisk)
    case .slowLeaderResigns: useOnly(.slowDisks)
    case .votesSplit: useOnly(.crossingVotes)
    case .backlogRepeated, .bytesUnlimited: useOnly(.slowReturn)
    case .lateLeaderStays: useNarrowLeader()
    case .anyDelayExcused, .slowFollowerReady, .slowReadsDropped: useOnly(.growingDelay)
    case .electionHurried, .hungNodeCampaigns: useSlowElection()
    case .slowStartRemembered: useOnly(.hungDuringOutage)
    case .idleLeaderFollowed: useOnly(.hungBesideCut)
    case .digestsIgnored: useOnly(.hungAtTransfer)
    case .unprovenAppendIgnored: useLostAcknowledgements()
    case .markCommittedByIndex: useManyTermsBeforeRestore()
    case .secondLedger: losesMajority = true
    case .retryConfirmedAlone, .restoreMarkIgnored, .outdatedNodeVotes:
      (losesMajority, restoresMajority) = (false, true)
    case .voteNotPersisted:
      nodeCount = 3
      useShortElections()
      network.lossPermille = 200
      faults.crashAfterVotePermille = 400
      faults.strikeLeaderPermille = 300
    case .commitOfEarlierTerm, .presenceCountsAlone: useShortLeaderships()
    case .fsyncSkipped: faults.crashMean = 2 * Span.second
    case .expiredEarly:
      (workload.otherPermille, clock.serverCount) = (600, 3)
      clock.serverErrorNanoseconds = 20 * Span.millisecond
    case .groupAppliedInPart, .refundedAgain, .datedIntoClosedDay: workload.otherPermille = 600
    case .ceilingUnchecked: (workload.otherPermille, workload.accountCount) = (300, 5)
    case .deduplicationOff: workload.twicePermille = 300
    case .oldIDsForgotten, .wrongFileSearched:
      workload.twicePermille = 300
      node.heldTransactionsMax = 1
    case .damageTakenForAbsence: faults.damageMean = 3 * Span.second
    case .lostDiskAdmitted:
      nodeCount = 3
      useShortElections()
      faults.membersMean = 0
      faults.wipeMean = Span.second
      faults.strikeLeaderPermille = 600
      faults.strikeLeaderWithin = 500 * Span.millisecond
    case .answeredBeforeCommit:
      nodeCount = 3
      useShortElections()
      faults.strikeLeaderPermille = 600
      faults.strikeLeaderWithin = 500 * Span.millisecond
    case .downMemberCounted, .levelNotAwaited: useFastUpgrade()
    case .boundTooSmall:
      clock.serverCount = 3
      clock.serverErrorNanoseconds = 20 * Span.microsecond
      clock.serverLatencyMax = 200 * Span.microsecond
    }
  }

  /// Leaders are struck before they have sent all their entries, as in Raft figure 8.
  private mutating func useShortLeaderships() {
    nodeCount = 3
    useShortElections()
    activeNanoseconds = 30 * Span.second
    network.latencyMax = 40 * Span.millisecond
    node.electionTicksMin = 20
    node.electionTicksMax = 28
    node.entriesPerMessageMax = 1
    node.inFlightMessagesMax = 1
    node.batchEventsMax = 1
    node.batchesInFlightMax = 4
    faults.strikeLeaderPermille = 900
    faults.strikeLeaderWithin = 100 * Span.millisecond
    faults.partitionMean = 0
    faults.crashMean = 0
  }

  /// Settings with which three nodes soon meet a breakage, and no other fault.
  private mutating func useOnly(_ wanted: Breakage) {
    calm()
    nodeCount = 3
    activeNanoseconds = 2 * Span.second
    network.transport = .stream
    breakage = wanted
  }

  /// Heartbeats are so frequent that appends still cross a link which is too narrow for them.
  private mutating func useNarrowLeader() {
    useOnly(.narrowLeader)
    node.heartbeatTicks = 2
  }

  /// An election takes several of its timeouts, and the slow disks keep up with the payments.
  private mutating func useSlowElection() {
    useOnly(.hungAmongSlowDisks)
    node.heartbeatTicks = 2
    node.electionTicksMin = 8
    node.electionTicksMax = 12
    node.batchEventsMax = 64
    node.inFlightMessagesMax = 64
    node.answerTicksMax = 500
  }

  /// The only follower often loses its connection, and the one unanswered append is often lost.
  private mutating func useLostAcknowledgements() {
    calm()
    nodeCount = 2
    activeNanoseconds = 5 * Span.second
    faults.disconnectMean = Span.second
    node.heartbeatTicks = 2
    node.electionTicksMin = 60
    node.electionTicksMax = 80
    workload.clientCount = 8
    node.inFlightMessagesMax = 1
    network.transport = .messages
    network.lossPermille = 300
  }

  /// The log has many terms, and messages are often lost after the restore.
  private mutating func useManyTermsBeforeRestore() {
    calm()
    nodeCount = 3
    activeNanoseconds = 3 * Span.second
    restoresMajority = true
    isRestoreContested = true
    isSigning = false
    faults.transferMean = 500 * Span.millisecond
    network.transport = .messages
    network.lossPermille = 300
  }

  /// Settings with which all machines are upgraded soon, while clients ask for the new level.
  private mutating func useFastUpgrade() {
    nodeCount = 3
    levels.earlierPermille = 1000
    levels.newPaymentPermille = 200
    faults.upgradeMean = 500 * Span.millisecond
  }

  /// Settings that cause many elections, with independent messages.
  private mutating func useShortElections() {
    network.transport = .messages
    network.latencyMax = 2 * Span.millisecond
    network.jitterMax = Span.millisecond
    network.lossPermille = 20
    node.heartbeatTicks = 7
    node.electionTicksMin = 14
    node.electionTicksMax = 18
    node.hasLease = false
    faults.partitionMean = 2 * Span.second
    faults.crashMean = 3 * Span.second
    faults.damageMean = 0
    workload.clientCount = 8
    workload.thinkNanoseconds = 50 * Span.millisecond
  }

  private func random(_ range: ClosedRange<Int>) -> Int {
    range.lowerBound + Int(seed % UInt64(range.count))
  }
}
