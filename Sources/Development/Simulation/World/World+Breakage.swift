import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// One thing goes wrong in a cluster that has settled, and stays wrong. While a majority of the
/// nodes can work and reach each other, payments must go on.
extension World {
  static let hangCheckInterval: Int64 = 100 * Span.millisecond
  /// The longest time from a breakage until payments go on.
  static let resumeNanosecondsMax: Int64 = 10 * Span.second
  private static let paymentInterval: Int64 = 150 * Span.millisecond

  func endure(_ breakage: Breakage) {
    let membership: Membership = membershipHistory.current
    let voters: [SimulatedHost] = membership.voters.compactMap(host(of:))
    // A connection that the earlier faults have broken would be a second breakage.
    let end: Int64 = now + 2 * Self.silenceNanosecondsMax
    defer { mendAndSettle() }
    run { areConnected(voters) || now > end }
    let states: [RuntimeStatus] = voters.compactMap { $0.process?.node.snapshot() }
    guard !membership.isJoint, voters.count >= 3, states.count == membership.voters.count,
      !voters.contains(where: \.isGhost),
      states.allSatisfy({ $0.obstacle == nil && !$0.isAbstaining && $0.membership == membership }),
      let leader = zip(voters, states).first(where: { $1.role == .leader })?.0
    else { return }
    let followers: [SimulatedHost] = voters.filter { $0 !== leader }
    let follower: SimulatedHost = faultRandom.pick(followers)
    let victim: SimulatedHost = faultRandom.chance(750) ? leader : follower
    trace.note(now, "breakage: \(breakage.rawValue)")
    statistics.breakageCount += 1
    switch breakage {
    case .hungDisk, .crawlingDisk, .hungLedger: stall(victim, by: breakage, among: voters)
    case .oneWayLinks: cutOneWay(of: victim, among: voters)
    case .narrowLink:
      setBandwidth(2000, between: leader, and: follower)
      checkPaymentsResume(at: voters)
    case .narrowLeader:
      // A heartbeat has about 30 bytes.
      let needed: Int64 =
        30 * Span.second / Self.tickNanoseconds / Int64(leader.options.heartbeatTicks)
      let rate: Int64 = faultRandom.span(needed / 3...needed * 9 / 10)
      for other in followers { setBandwidth(rate, between: leader, and: other) }
      checkPaymentsResume(at: followers, pause: Span.second)
    case .slowDisks: slowDownAll(voters)
    case .crossingVotes: crossVotes(of: followers, after: leader)
    case .slowReturn: bringBack(follower, to: leader, among: voters)
    case .hungAtTransfer:
      ask(.transferLeadership(to: followers.first { $0 !== follower }?.id), at: leader)
      stall(follower, by: .hungDisk, among: voters)
    case .hungAmongSlowDisks:
      slowDownElections(of: voters, payingAt: leader)
      if victim !== leader { ask(.transferLeadership(to: victim.id), at: leader) }
      stall(victim, by: .hungDisk, among: voters)
    case .hungDuringOutage: hang(leader, duringOutageOf: followers)
    case .hungBesideCut: hangBesideCut(of: leader, from: followers)
    case .growingDelay: endureGrowingDelay(among: voters)
    }
  }

  private func areConnected(_ voters: [SimulatedHost]) -> Bool {
    voters.allSatisfy { one in
      voters.allSatisfy { other in
        one === other
          || network[side: one.position, other.position].connection != nil
            && network[side: one.position, other.position].connection
              == network[side: other.position, one.position].connection
      }
    }
  }

  /// Makes all disks slow, unless tiny batches or windows could then not keep up with the payments.
  private func slowDownElections(of voters: [SimulatedHost], payingAt leader: SimulatedHost) {
    let hasCapacity: Bool = voters.allSatisfy {
      $0.options.batchEventsMax >= 64 && $0.options.inFlightMessagesMax >= 8
        && $0.options.answerTicksMax >= 300
    }
    guard hasCapacity else { return }
    let delay: Int64 = faultRandom.span(50 * Span.millisecond...200 * Span.millisecond)
    for host in voters { host.diskDelay = delay }
    for _ in 0..<15 { pay(at: leader) }
  }

  private func stall(_ victim: SimulatedHost, by breakage: Breakage, among voters: [SimulatedHost])
  {
    if breakage == .crawlingDisk {
      victim.diskDelay = faultRandom.span(3 * Span.second...8 * Span.second)
    } else {
      victim.hungPart = breakage == .hungDisk ? .disk : .ledger
    }
    // The event loop applies small batches itself, unless a reader has the ledger.
    if breakage == .hungLedger, let work = victim.process?.node.lendLedger() {
      apply(work, at: victim)
    }
    checkPaymentsResume(at: voters.filter { $0 !== victim }) {
      let status: RuntimeStatus? = victim.process?.node.snapshot()
      return status?.stalledPart != nil && status?.role != .leader
    }
  }

  private func hang(_ leader: SimulatedHost, duringOutageOf followers: [SimulatedHost]) {
    let away: ArraySlice<SimulatedHost> = followers.dropFirst((followers.count + 1) / 2)
    for host in away { stop(host) }
    leader.hungPart = .disk
    pay(at: leader)
    run(for: faultRandom.span(Span.second...15 * Span.second))
    for host in away {
      host.lostReason = nil
      start(host)
    }
    stall(leader, by: .hungDisk, among: followers + [leader])
  }

  private func hangBesideCut(of leader: SimulatedHost, from followers: [SimulatedHost]) {
    let keptCount: Int = (followers.count + 1) / 2
    for host in followers.dropFirst(keptCount) {
      network.cut(leader.position, host.position)
      network.cut(host.position, leader.position)
    }
    run(for: Span.second)
    // The followers that work must still be a majority.
    let hasSpare: Bool = followers.count - 1 > keptCount
    let victim: SimulatedHost = hasSpare && faultRandom.chance(500) ? followers[0] : leader
    victim.hungPart = .disk
    checkPaymentsResume(at: followers.filter { $0 !== victim })
  }

  private func cutOneWay(of victim: SimulatedHost, among voters: [SimulatedHost]) {
    let others: [SimulatedHost] = voters.filter { $0 !== victim }
    let isOutgoing: Bool = faultRandom.chance(500)
    for other in faultRandom.chance(500) ? others : [faultRandom.pick(others)] {
      let ends: [Int] =
        isOutgoing ? [victim.position, other.position] : [other.position, victim.position]
      network.cut(ends[0], ends[1])
    }
    checkPaymentsResume(at: voters)
  }

  /// Checks that a payment is acknowledged in time which was sent a second after the breakage, and
  /// after the cluster has reacted to it.
  private func checkPaymentsResume(
    at healthy: [SimulatedHost], pause: Int64 = 0,
    hasReacted: () -> Bool = { true }
  ) {
    var began: Int64 = now
    var calls: [Int] = []
    var isCounting: Bool = false
    while violation == nil, !calls.contains(where: isAcknowledged) {
      // Clocks that were wrong during the faults may still be stepped, which refuses payments too.
      if healthy.contains(where: \.isWaitingForClocks) {
        stepLogTime()
        began = max(began, min(now, options.activeNanoseconds + 3 * Self.settlingNanosecondsMax))
      }
      guard now - began < Self.resumeNanosecondsMax else {
        return fail(
          "payments go on while a majority works",
          (isCounting ? "" : "the broken node leads, or is ready; ") + restlessness)
      }
      isCounting = isCounting || now - began >= Span.second && hasReacted()
      let call: Int = pay(at: faultRandom.pick(healthy))
      if isCounting { calls.append(call) }
      if pause > 0 { run(for: pause) }
    }
    statistics.resumedAfterMax = now - began
  }

  func isAcknowledged(_ call: Int) -> Bool {
    if case .stands = workload.calls[call].answer { true } else { false }
  }

  /// Sends a new payment once, and lets some time pass. Returns the number of its call.
  @discardableResult private func pay(at host: SimulatedHost) -> Int {
    let payment: Int = workload.begin(client: 0, isPlain: true, isExtra: true)
    send([payment], to: host.position)
    workload.finish(payment)
    run(for: Self.paymentInterval)
    return workload.operations[payment].calls[0]
  }

  private func slowDownAll(_ voters: [SimulatedHost]) {
    // Otherwise a batch could be flushed quickly on some nodes, and slowly on the leader.
    run {
      voters.allSatisfy {
        $0.process?.isStoring != true && $0.process?.environment.waiting.isEmpty != false
      }
    }
    let delay: Int64 = faultRandom.span(Span.second...4 * Span.second)
    for host in voters { host.diskDelay = delay }
    let before: Int = statistics.resignationCount
    for _ in 0..<3 * delay / Self.paymentInterval { pay(at: faultRandom.pick(voters)) }
    if statistics.resignationCount > before {
      fail("no leader resigns while all disks are equally slow", "a flush takes \(delay) ns")
    }
  }

  private func crossVotes(of followers: [SimulatedHost], after leader: SimulatedHost) {
    guard followers.count == 2, options.network.transport == .stream else {
      stop(leader)
      return checkPaymentsResume(at: followers)
    }
    let term: Term = leader.term ?? .zero
    let one: Int = followers[0].position
    let other: Int = followers[1].position
    network.cut(one, other)
    network.cut(other, one)
    stop(leader)
    run(for: Int64(followers.map(\.options.electionTicksMax).max() ?? 0) * Self.tickNanoseconds)
    run(for: Self.paymentInterval)
    mendLinks()
    let elections: Int = statistics.electionCount
    let end: Int64 = now + Self.resumeNanosecondsMax
    run { statistics.electionCount > elections || now > end }
    if followers.contains(where: { $0.term ?? .zero > term.next }) {
      fail("pre-votes that cross cost no election", "the term after \(term.rawValue) had no leader")
    }
    checkPaymentsResume(at: followers)
  }

  private func bringBack(
    _ follower: SimulatedHost, to leader: SimulatedHost, among voters: [SimulatedHost]
  ) {
    let known: Int = follower.log.count
    stop(follower)
    for _ in 0..<30 { pay(at: leader) }
    let byteCount: Int = leader.log.dropFirst(known).reduce(0) {
      $0 + BatchHeader.byteCount + $1.records.count
    }
    for host in voters where host !== follower {
      setBandwidth(4000 + Int64(byteCount), between: host, and: follower)
    }
    follower.diskDelay = 50 * Span.millisecond
    follower.sentBatchCount = 0
    follower.lostReason = nil
    start(follower)
    let elections: Int = statistics.electionCount
    let due: Int = leader.log.count
    let end: Int64 = now + Self.settlingNanosecondsMax
    let sizeMax: Int = leader.log.map { BatchHeader.byteCount + $0.records.count + 64 }.max() ?? 0
    let appendMax: Int = leader.options.appendByteCountMax
    run {
      let inFlight: Int =
        leader.process?.node.snapshot().progress.map(\.inFlightByteCount).max() ?? 0
      if inFlight > 2 * appendMax + max(appendMax, sizeMax) {
        fail("unanswered appends are limited in bytes", "\(inFlight) bytes are in flight")
      }
      return follower.log.count >= due || now > end
    }
    run(for: Span.second)
    // Messages that overtake each other are refused, and a new leader begins again.
    guard options.network.transport == .stream, statistics.electionCount == elections else {
      return
    }
    let missed: Int = leader.log.count - known
    if follower.sentBatchCount > 3 * missed + 10 {
      fail(
        "a node that returns is sent its backlog about once",
        "node \(follower.id.rawValue) was sent \(follower.sentBatchCount) batches for \(missed)")
    }
  }

  private func setBandwidth(_ rate: Int64?, between one: SimulatedHost, and other: SimulatedHost) {
    network[link: one.position, other.position].bytesPerSecond = rate
    network[link: other.position, one.position].bytesPerSecond = rate
  }

  func mendLinks() {
    for (frame, time) in network.mendAll(now: now) {
      schedule(.frame(frame, life: hosts[frame.to].life), in: time - now)
    }
  }

  /// Ends the breakage. The nodes must recover by themselves.
  private func mendAndSettle() {
    mendLinks()
    for host in hosts {
      for other in hosts { setBandwidth(nil, between: host, and: other) }
      host.diskDelay = 0
      host.hungPart = nil
      if host.lostReason == Self.stoppedReason {
        host.lostReason = nil
        start(host)
      }
    }
    let firstTime: Int64 = statistics.settledAfterMax
    isSettled = false
    settling = (.max, now - options.activeNanoseconds)
    awaitRest()
    run { isSettled }
    statistics.settledAfterMax = firstTime
  }
}

extension SimulatedHost {
  var isWaitingForClocks: Bool {
    switch process?.node.snapshot().obstacle {
    case .clockAhead?, .logAhead?, .clockUnfit?, .leaderRefuses(.clockAhead)?: true
    default: false
    }
  }
}
