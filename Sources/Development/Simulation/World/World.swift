import LedgerRecords
import Audit
import Bytes
import ClockSync
import Evidence
import HybridTime
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// A whole cluster in one thread, driven by one seed: real nodes over simulated disks, clocks,
/// network and clients, with all checkers active.
///
/// It reads no real clock, no real file and no global random generator, and never depends on hash
/// table order. The same options therefore produce the same sequence of events.
package final class World {
  /// The options drawn from the seed.
  package let options: SimulationOptions
  /// True time since the start of the world, nanoseconds.
  var now: Int64 = 0
  private var queue = EventQueue<WorldEvent>()
  let hosts: [SimulatedHost]
  var network: SimulatedNetwork
  let servers: [TimeServer]
  var workload: Workload
  var trace: Trace
  var statistics = SimulationStatistics()
  var checks = Checks()
  /// The first violated property. It ends the run.
  private(set) var violation: Violation?
  /// Whether the phase with faults and clients is over.
  var isSettling = false
  /// Whether the cluster has settled after the faults.
  var isSettled = false
  /// The smallest number of batches that the members were behind after the faults, all together,
  /// and when it was reached, nanoseconds after the end of the faults.
  var settling: (lag: UInt64, since: Int64) = (.max, 0)
  var faultRandom: SeededGenerator
  var clockRandom: SeededGenerator
  var nodeRandom: SeededGenerator
  var levelRandom: SeededGenerator
  var opener = BatchOpener()
  /// Answers given during the current call. They are compared with the log when the call returns.
  var answersToCheck: [(call: Int, result: SubmissionResult)] = []
  /// Time at which each event was first known to be committed, nanoseconds, indexed by sequence.
  /// Element 0 belongs to the initial balances and is before all other times.
  var commitTimes: [Int64] = [-1]
  /// Number of operator requests so far. The newest value identifies the next request.
  var operatorRequestCount: UInt64 = 0
  /// Configurations and node numbers of the cluster.
  var membershipHistory: MembershipHistory
  /// All linearizable reads, including those granted during the current call.
  var reads = ReadHistory()
  /// The payment that must succeed after the faults end.
  var probe = 0
  /// The checker that replaces ``checks`` once a majority is restored; nil before.
  var liveHistory: LiveHistory?

  /// Creates a world at its start.
  package init(_ options: SimulationOptions, keepsTrace: Bool = false) {
    self.options = options
    trace = Trace(isKept: keepsTrace)
    var clocks = SeededGenerator(seed: options.seed, concern: .clock)
    var disks = SeededGenerator(seed: options.seed, concern: .disk)
    let first = (1...UInt16(options.nodeCount)).map { MembershipHistory.member(NodeID($0)) }
    membershipHistory = MembershipHistory(first)
    hosts = (0..<options.nodeCount + options.spareCount).map { position in
      SimulatedHost(
        position: position, id: position < first.count ? first[position].id : NodeID(0),
        clock: SimulatedClock(options.clock, canary: options.canary, &clocks),
        options: options.node, diskSeed: disks.next())
    }
    servers = (0..<options.clock.serverCount).map { number in
      TimeServer(
        isFalse: number < options.clock.falseServerCount,
        declaredError: options.clock.serverErrorNanoseconds,
        latencyMax: options.clock.serverLatencyMax, &clocks)
    }
    var versions = SeededGenerator(seed: options.seed, concern: .levels)
    for host in hosts {
      if versions.chance(options.levels.earlierPermille) {
        host.level = FeatureLevel.base
      }
      host.isSpare = host.position >= first.count
      host.configured = first
    }
    network = SimulatedNetwork(
      count: hosts.count, options: options.network, seed: options.seed)
    workload = Workload(options.workload, seed: options.seed)
    levelRandom = versions
    faultRandom = SeededGenerator(seed: options.seed, concern: .faults)
    nodeRandom = SeededGenerator(seed: options.seed, concern: .nodes)
    clockRandom = clocks
    workload.newPaymentPermille = options.levels.newPaymentPermille
    if options.canary == .fsyncSkipped {
      for host in hosts { host.disk.faults.ignoresSync = true }
    }
  }

  /// Runs the world to its end.
  package func run() -> SimulationResult { SignatureCache.using(runToEnd) }

  private func runToEnd() -> SimulationResult {
    begin()
    run { isSettled }
    if violation == nil, let breakage = options.breakage { endure(breakage) }
    if violation == nil { check { () throws(Violation) in try checkEnd() } }
    if violation == nil, options.losesMajority { loseMajority() }
    if violation == nil, options.restoresMajority, !options.losesMajority { restoreMajority() }
    statistics.virtualNanoseconds = now
    statistics.operationCount = workload.operations.count
    statistics.messageCount = network.sentCount
    statistics.diskFaultHits = hosts.reduce(0) { $0 + $1.disk.hitCount }
    let result = SimulationResult(
      options: options, violation: violation, traceHash: trace.hash, trace: trace.lines,
      statistics: statistics, files: violation == nil ? [] : files())
    // A process references its host. Without this, the reference cycle would keep the memory of
    // every world.
    for host in hosts {
      host.process = nil
      host.repair = nil
    }
    return result
  }

  /// Handles events until the first violation, or until `isOver`.
  func run(until isOver: () -> Bool) {
    while violation == nil, !isOver(), let (time, event) = queue.pop() {
      now = time
      dispatch(event)
    }
  }

  /// Handles the events of so many nanoseconds, or until the first violation.
  func run(for nanoseconds: Int64) {
    let end: Int64 = now + nanoseconds
    run { now >= end }
  }

  /// Schedules an event `delay` nanoseconds from now.
  func schedule(_ event: WorldEvent, in delay: Int64) {
    queue.push(event, at: now + max(delay, 0))
  }

  /// Runs a check that assumes one history, unless a restore has begun a second one.
  func check(_ body: () throws(Violation) -> Void) {
    if liveHistory == nil { checkAlways(body) }
  }

  /// Runs a check. The first violation ends the run.
  func checkAlways(_ body: () throws(Violation) -> Void) {
    guard violation == nil else { return }
    do throws(Violation) {
      try body()
    } catch {
      violation = error
      trace.note(now, "VIOLATION \(error)")
    }
  }

  /// Records that a property is violated.
  func fail(_ property: String, _ detail: @autoclosure () -> String) {
    checkAlways { () throws(Violation) in throw Violation(property, detail()) }
  }

  private func begin() {
    for host in hosts where !host.isSpare {
      schedule(.start(host.position), in: faultRandom.span(0...200 * Span.millisecond))
    }
    for one in hosts.indices {
      for other in hosts.indices where one < other { schedule(.dial(one, other), in: 0) }
    }
    for client in 0..<options.workload.clientCount {
      schedule(.begin(client: client), in: workload.thinkTime())
    }
    planFaults()
    schedule(.silenceCheck, in: Self.silenceCheckInterval)
    schedule(.activeEnds, in: options.activeNanoseconds)
  }

  static let silenceCheckInterval = 500 * Span.millisecond

  private func dispatch(_ event: WorldEvent) {
    if let position = event.addressee {
      if hosts[position].pausedUntil > now {
        queue.push(event, at: hosts[position].pausedUntil)
        return
      }
      trace.mix(UInt64(position))
    }
    trace.mix(UInt64(bitPattern: now) ^ event.kind << 56)
    statistics.eventCount += 1
    handle(event)
  }

  private func handle(_ event: WorldEvent) {
    switch event {
    case .tick(let position, let life): tick(hosts[position], life)
    case .pump(let position, let life): pump(hosts[position], life)
    case .stored(let position, let life): finishStorage(hosts[position], life)
    case .built(let position, let life, let work): finish(work, at: hosts[position], life)
    case .applied(let position, let life): finishLedgerWork(hosts[position], life)
    case .searched(let position, let life, let work): finish(work, at: hosts[position], life)
    case .readDone(let position, let life, let request, let peer):
      finishRead(request, for: peer, at: hosts[position], life)
    case .rangeRead(let position, let life, let range, let ends, let peer):
      finishRead(range, ends, for: peer, at: hosts[position], life)
    case .repairTick(let position, let life): tickRepair(hosts[position], life)
    case .snapshotDue(let position, let life): finishSnapshot(hosts[position], life)
    case .scrubTick(let position, let life): tickScrub(hosts[position], life)
    case .scrubDue(let position, let life): finishScrub(hosts[position], life)
    case .frame(let frame, let life): deliver(frame, life)
    case .dial(let one, let other): dial(one, other)
    case .connected(let one, let other, let connection, let lives):
      connect(one, other, connection, lives)
    case .closed(let owner, let peer, let connection): close(owner, peer, connection)
    case .peerNotice(let owner, let life, let notice): notify(hosts[owner], life, notice)
    case .silenceCheck: checkSilence()
    case .serverAsked(let server, let datagram, let position, let life):
      answerFromServer(server, datagram, position, life)
    case .serverAnswered(let server, let datagram, let position, let life):
      act(hosts[position], life) { node, time in
        node.timeServerAnswered(UInt16(server), datagram: datagram, at: time)
      }
    case .start(let position): start(hosts[position])
    case .fault(let kind): strike(kind)
    case .faultEnds(let end): endFault(end)
    case .flap(let links, let span): flap(links, span)
    case .strikeLeader(let position, let life): strikeLeader(hosts[position], life)
    case .begin(let client): beginOperation(client)
    case .calls(let calls): deliver(calls)
    case .lookup(let position, let operation): lookUp(operation, at: hosts[position])
    case .answer(let call): takeAnswer(call)
    case .read(let read): deliverRead(read)
    case .readResult(let read): reads.finish(read, now: now)
    case .timedOut(let operation, let attempt): expectTimeout(operation, attempt)
    case .activeEnds: beginSettling()
    case .settleCheck: checkSettled()
    }
  }
}
