import Bytes
import LedgerRecords
import NodeRuntime
import Raft
import Replica

/// The links of one node become slower and slower, and lose nothing. Payments must go on at the
/// other nodes, and every node that stays ready must answer.
extension World {
  /// The timeouts of a shipped configuration, in ticks.
  private struct Timeouts {
    let heartbeat: Int
    let election: ClosedRange<Int>
    var answer: Int = 500
    var resend: Int = 100
  }

  /// The defaults, `configs/fast-failover`, `configs/wan`, and a set between them.
  private static let timeoutSets: [Timeouts] = [
    Timeouts(heartbeat: 5, election: 30...60), Timeouts(heartbeat: 2, election: 10...25),
    Timeouts(heartbeat: 20, election: 200...400, answer: 1500, resend: 300),
    Timeouts(heartbeat: 10, election: 100...200),
  ]

  func endureGrowingDelay(among voters: [SimulatedHost]) {
    // Without the order of a stream, a growing delay would not be the only fault.
    guard options.network.transport == .stream else { return }
    let timeouts: Timeouts = faultRandom.pick(Self.timeoutSets)
    let drawn: [NodeOptions] = voters.map(\.options)
    defer {
      for (host, own) in zip(voters, drawn) {
        setDelay(0, of: host)
        stop(host)
        host.options = own
      }
    }
    guard let leader = restart(voters, with: timeouts) else { return }
    let victim: SimulatedHost = faultRandom.chance(600) ? leader : faultRandom.pick(voters)
    let healthy: [SimulatedHost] = voters.filter { $0 !== victim }
    let delay: Int64 =
      faultRandom.chance(400) ? 3 * Span.second : faultRandom.span(0...3 * Span.second)
    let count: Int = faultRandom.pick([1, 100])
    trace.note(now, "the delay of node \(victim.id.rawValue) grows to \(delay) ns")
    for step: Int64 in 1...60 {
      setDelay(delay * step / 60, of: victim)
      if step % 10 == 1 { payTogether(count, at: faultRandom.pick(healthy)) }
      run(for: 100 * Span.millisecond)
    }
    // A leader needs two late rounds, and the others hear it for one more delay.
    let limit: Int64 =
      Self.resumeNanosecondsMax + 3 * Int64(timeouts.election.upperBound) * Self.tickNanoseconds
    checkBatchesResume(count, at: healthy, within: limit)
    run(for: limit)
    if violation == nil { checkReadyNodesAnswer(voters, ticks: timeouts.answer) }
  }

  /// Restarts the nodes with the limits of a real cluster. Returns the leader once all are ready.
  private func restart(_ voters: [SimulatedHost], with timeouts: Timeouts) -> SimulatedHost? {
    let roundTrip: Int64 = 2 * (options.network.latencyMax + options.network.jitterMax)
    let shortest: Int = max(timeouts.election.lowerBound, Int(3 * roundTrip / Self.tickNanoseconds))
    for host in voters {
      stop(host)
      host.options.heartbeatTicks = timeouts.heartbeat
      host.options.electionTicksMin = shortest
      host.options.electionTicksMax = shortest + timeouts.election.count - 1
      host.options.answerTicksMax = timeouts.answer
      host.options.resendTicks = timeouts.resend
      host.options.batchEventsMax = 8192
      host.options.batchesInFlightMax = 2
      host.options.inFlightMessagesMax = 64
      host.options.entriesPerMessageMax = 256
      host.options.appendByteCountMax = 1 << 20
      host.options.segmentByteCountMax = 1 << 20
    }
    for host in voters {
      host.lostReason = nil
      start(host)
    }
    let end: Int64 = now + Self.settlingNanosecondsMax
    while violation == nil, now < end, !voters.allSatisfy(\.isReady) { run(for: Span.second) }
    guard voters.allSatisfy(\.isReady) else { return nil }
    return voters.first { $0.process?.node.snapshot().role == .leader }
  }

  private func setDelay(_ delay: Int64, of host: SimulatedHost) {
    for other in hosts {
      network[link: host.position, other.position].delay = delay
      network[link: other.position, host.position].delay = delay
    }
  }

  /// Sends new payments in one request, and returns the number of the last one's call.
  @discardableResult private func payTogether(_ count: Int, at host: SimulatedHost) -> Int {
    let payments: [Int] = (0..<count).map { _ in workload.beginLong() }
    send(payments, to: host.position)
    for payment in payments { workload.finish(payment) }
    return workload.calls.count - 1
  }

  /// Checks that a request is acknowledged within the 4 seconds that a client waits for a node.
  private func checkBatchesResume(_ count: Int, at healthy: [SimulatedHost], within limit: Int64) {
    let began: Int64 = now
    var calls: [Int] = []
    while violation == nil, !calls.suffix(4).contains(where: isAcknowledged) {
      if healthy.contains(where: \.isWaitingForClocks) { return }
      guard now - began < limit else {
        return fail("payments go on while a majority works", "behind slow links; " + restlessness)
      }
      calls.append(payTogether(count, at: faultRandom.pick(healthy)))
      run(for: Span.second)
    }
    statistics.resumedAfterMax = now - began
  }

  private func checkReadyNodesAnswer(_ voters: [SimulatedHost], ticks: Int) {
    let elections: Int = statistics.electionCount
    var asked: [(host: SimulatedHost, call: Int, read: Int)] = voters.filter(\.isReady).map {
      let call: Int = payTogether(1, at: $0)
      let draft: PaymentDraft = workload.operations[workload.calls[call].operation].draft
      return ($0, call, beginRead(of: draft, at: $0.position))
    }
    for _ in 0...ticks / 10 {
      run(for: 10 * Self.tickNanoseconds)
      asked.removeAll {
        !$0.host.isReady || isAcknowledged($0.call) && reads.reads[$0.read].readBalance != nil
      }
      if asked.isEmpty { return }
    }
    guard let (host, call, _) = asked.first, statistics.electionCount == elections else { return }
    fail(
      "a node that stays ready answers",
      "a \(isAcknowledged(call) ? "read" : "payment") fails at node \(host.id.rawValue)")
  }
}

extension SimulatedHost {
  fileprivate var isReady: Bool { process.map { $0.node.snapshot().obstacle == nil } ?? false }
}
