import Bytes
import ClockSync
import HybridTime
import Testing

private let base: Int64 = 1_790_000_000_000_000_000
private let second: Int64 = 1_000_000_000
private let millisecond: Int64 = 1_000_000

/// One node under test. Its raw time is `base` + monotonic + `rawOffset`. The test sets the offset
/// of each source.
private struct Bench {
  var clock: NodeClock
  var now: Int64 = 0
  var rawOffset: Int64 = 0

  init(peers: Int = 0, servers: Int = 0) {
    var configuration = ClockConfiguration(node: NodeID(1))
    configuration.peers = (0..<peers).map { NodeID(UInt16($0 + 2)) }
    configuration.servers = (0..<servers).map {
      ClockServer(number: UInt16($0), name: "time\($0)")
    }
    clock = NodeClock(
      configuration: configuration, rawNanoseconds: base, monotonicNanoseconds: 0)
  }

  var reading: ClockReading {
    clock.reading(rawNanoseconds: base + now + rawOffset, monotonicNanoseconds: now)
  }

  var report: ClockSnapshot {
    clock.snapshot(rawNanoseconds: base + now + rawOffset, monotonicNanoseconds: now)
  }

  func verdict(_ source: ClockSource) -> ClockVerdict? {
    report.sources.first { $0.source == source }?.verdict
  }

  mutating func poll(after span: Int64) {
    now += span
    clock.poll(rawNanoseconds: base + now + rawOffset, monotonicNanoseconds: now)
  }

  /// Records an exchange of 1 ms with a source whose clock is `offset` ahead of `base` + monotonic.
  mutating func hear(
    _ source: ClockSource, offset: Int64, claim: PeerClockClaim? = nil, sentBefore: Int64? = nil,
    delay: Int64 = millisecond
  ) throws {
    let sent = now - (sentBefore ?? delay + 100_000)
    let remote = base + offset + now - 100_000 - delay / 2
    let sample = try ClockSample(
      sentMonotonicNanoseconds: sent, receiveNanoseconds: remote,
      transmitNanoseconds: remote + 100_000, monotonicNanoseconds: now,
      rawNanoseconds: base + now + rawOffset, claim: claim)
    clock.record(sample, from: source)
  }
}

private func claim(
  correction: Int64 = 0, bound: Int64 = millisecond, _ reference: ClockReference = .cluster,
  direct: Bool = false, status: ClockStatus = .synchronized
) -> PeerClockClaim {
  PeerClockClaim(
    correctionNanoseconds: correction, boundNanoseconds: bound, status: status,
    reference: reference, isDirect: direct)
}

private let node2 = ClockSource.peer(NodeID(2))
private let node3 = ClockSource.peer(NodeID(3))
private let node4 = ClockSource.peer(NodeID(4))

@Suite struct NodeClockTests {
  @Test func `without samples corrected time is raw time with the host's bound`() {
    var bench = Bench()
    bench.poll(after: second)
    let reading = bench.reading
    #expect(reading.correctionNanoseconds == 0 && reading.boundNanoseconds == second)
    #expect(reading.status == .unsynchronized && reading.reference == .local)
    #expect(!bench.report.hasSynchronized)
  }

  /// It is unknown which of the two is right until a third member responds.
  @Test func `two of three clocks that disagree give no synchronized time`() throws {
    let unsynchronized = claim(bound: second, .local, status: .unsynchronized)
    for offset in [2 * second, -3600 * second] {
      var bench = Bench(peers: 2)
      bench.poll(after: 100 * millisecond)
      try bench.hear(node2, offset: offset, claim: unsynchronized)
      bench.poll(after: millisecond)
      let reading = bench.reading
      #expect(reading.status == .unsynchronized)
      #expect(reading.boundNanoseconds >= offset.magnitude)
      // The earlier one is used, because hybrid time can move forward but not back.
      #expect(abs(reading.correctionNanoseconds - min(offset, 0)) <= millisecond)
      guard case .disputed(let apart) = bench.verdict(node2) else {
        Issue.record("\(String(describing: bench.verdict(node2)))")
        return
      }
      #expect(abs(apart - abs(offset)) <= millisecond)
      try bench.hear(node3, offset: 10 * millisecond, claim: unsynchronized)
      bench.poll(after: 1)
      #expect(bench.reading.status == .synchronized && bench.reading.reference == .cluster)
      let median = offset > 0 ? 10 * millisecond : 0
      #expect(abs(bench.reading.correctionNanoseconds - median) <= millisecond)
    }
  }

  @Test func `a node that starts takes cluster time from a peer that has it`() throws {
    var bench = Bench(peers: 2)
    bench.poll(after: 100 * millisecond)
    try bench.hear(node2, offset: 2 * second, claim: claim())
    bench.poll(after: millisecond)
    #expect(bench.reading.status == .synchronized)
    #expect(abs(bench.reading.correctionNanoseconds - 2 * second) <= millisecond)
    #expect(bench.reading.boundNanoseconds > millisecond, "its own error comes on top")
  }

  @Test func `without a majority of members there is no cluster time`() throws {
    var bench = Bench(peers: 4)
    bench.poll(after: 100 * millisecond)
    try bench.hear(node2, offset: 2 * second, claim: claim())
    for _ in 0..<14 { bench.poll(after: 250 * millisecond) }
    #expect(bench.reading.status == .unsynchronized)
    #expect(bench.verdict(node2) == .noQuorum(heard: 2, of: 5))
  }

  /// An operator who sets the date cannot move corrected time.
  @Test(arguments: [-3600, 3600] as [Int64])
  func `setting the system clock moves the correction, not corrected time`(by hours: Int64) throws {
    var bench = Bench(peers: 2)
    bench.poll(after: 100 * millisecond)
    func hearBoth(_ bench: inout Bench) throws {
      try bench.hear(node2, offset: 3 * millisecond, claim: claim())
      try bench.hear(node3, offset: -3 * millisecond, claim: claim())
    }
    try hearBoth(&bench)
    bench.poll(after: 1)
    let before = bench.reading
    #expect(before.status == .synchronized)
    bench.rawOffset = hours * second
    bench.poll(after: 250 * millisecond)
    let during = bench.reading
    #expect(during.status == .disrupted && during.epoch > before.epoch)
    let elapsed = 250 * millisecond
    #expect(during.correctedNanoseconds == before.correctedNanoseconds + elapsed)
    #expect(during.correctionNanoseconds == before.correctionNanoseconds - hours * second)
    #expect(bench.report.stepCount == 1 && bench.report.lastStepNanoseconds == hours * second)
    // A forward step may have been a suspend, so the bound includes it until the peers respond.
    #expect(during.boundNanoseconds >= max(hours, 0) * second)
    #expect(during.boundNanoseconds < max(hours, 0) * second + 10 * millisecond)
    bench.now += 2 * millisecond
    try hearBoth(&bench)
    bench.poll(after: 1)
    let after = bench.reading
    #expect(after.status == .synchronized && after.epoch > during.epoch)
    #expect(abs(after.correctedNanoseconds - base - bench.now) <= 5 * millisecond)
    #expect(after.boundNanoseconds < 10 * millisecond)
    // The node's own clock is now the outlier among the members.
    guard case .outlier = bench.verdict(.host) else {
      Issue.record("\(String(describing: bench.verdict(.host)))")
      return
    }
  }

  @Test func `setting the date does not move corrected time on a node without sources`() {
    var bench = Bench()
    bench.poll(after: second)
    bench.rawOffset = 86_400 * second
    bench.poll(after: 250 * millisecond)
    #expect(bench.reading.status == .disrupted)
    #expect(bench.reading.correctedNanoseconds == base + bench.now)
    #expect(bench.reading.boundNanoseconds == 86_401 * second)
    for _ in 0..<13 { bench.poll(after: 250 * millisecond) }
    #expect(bench.reading.status == .unsynchronized)
  }

  @Test func `a pause is marked, and samples requested before its end are rejected`() throws {
    var bench = Bench(servers: 1)
    bench.poll(after: second)
    try bench.hear(.server(0), offset: 0)
    bench.poll(after: millisecond)
    #expect(bench.reading.status == .synchronized && bench.reading.reference == .external)
    bench.poll(after: 2500 * millisecond)
    #expect(bench.reading.status == .disrupted && bench.report.pauseCount == 1)
    #expect(bench.clock.nextPolls(monotonicNanoseconds: bench.now) == [.server(0)])
    bench.now += 100 * millisecond
    try bench.hear(.server(0), offset: 0, sentBefore: 200 * millisecond)
    bench.poll(after: millisecond)
    #expect(bench.reading.status == .disrupted)
    #expect(bench.report.sources[1].lastFailure == .sample(.beforeDisruption))
    bench.now += 50 * millisecond
    try bench.hear(.server(0), offset: 0)
    bench.poll(after: millisecond)
    #expect(bench.reading.status == .synchronized)
  }

  @Test func `the bound grows by the rate's error in holdover, which expires in the end`() throws {
    var bench = Bench(servers: 1)
    // Half an hour of samples determines the rate.
    for _ in 0..<112 {
      for _ in 0..<8 { bench.poll(after: 2 * second) }
      try bench.hear(.server(0), offset: 40 * millisecond)
      bench.poll(after: millisecond)
    }
    let start = bench.reading
    let heard = bench.now
    let epoch = start.epoch
    #expect(abs(start.correctionNanoseconds - 40 * millisecond) <= 2 * millisecond)
    var statuses: [ClockStatus] = []
    while bench.now < heard + 3800 * second {
      bench.poll(after: second)
      if statuses.last != bench.reading.status { statuses.append(bench.reading.status) }
      if bench.reading.status == .holdover {
        let grown = bench.reading.boundNanoseconds - start.boundNanoseconds
        let age = (bench.now - heard) / second
        // 15 ppm of wander, plus the rate error that 1 ms of delay over a quarter of an hour
        // leaves.
        #expect((15_000 * age...18_000 * age).contains(grown + 20_000), "\(age) s: \(grown)")
        #expect(bench.reading.reference == .external)
      }
    }
    #expect(statuses == [.synchronized, .holdover, .unsynchronized])
    #expect(bench.reading.epoch == epoch + 2)
    #expect(bench.reading.reference == .local)
    // Corrected time continues. The host's bound is about raw time, which is 40 ms away.
    #expect(abs(bench.reading.correctionNanoseconds - 40 * millisecond) <= 2 * millisecond)
    #expect(bench.reading.boundNanoseconds == second + abs(bench.reading.correctionNanoseconds))
    guard case .stale = bench.verdict(.server(0)) else {
      Issue.record("not stale")
      return
    }
  }

  /// For a distant server, the network path adds more error than the age of a sample does.
  @Test func `a more distant server is polled less often, within the limits`() throws {
    func pace(delay: Int64) throws -> Int64 {
      var bench = Bench(servers: 1)
      for _ in 0..<400 {
        bench.now += 16 * second
        guard !bench.clock.nextPolls(monotonicNanoseconds: bench.now).isEmpty else { continue }
        try bench.hear(.server(0), offset: 0, delay: delay)
      }
      return bench.report.sources[1].pollIntervalNanoseconds / second
    }
    #expect(try pace(delay: 200_000) == 16)
    #expect((64...512).contains(try pace(delay: 20 * millisecond)))
    #expect(try pace(delay: 200 * millisecond) == 1024)
  }

  @Test func `a server that was set is polled again soon, even after a long interval`()
    throws
  {
    var bench = Bench(servers: 1)
    for _ in 0..<400 {
      bench.now += 16 * second
      guard !bench.clock.nextPolls(monotonicNanoseconds: bench.now).isEmpty else { continue }
      try bench.hear(.server(0), offset: 0, delay: 200 * millisecond)
    }
    while bench.clock.nextPolls(monotonicNanoseconds: bench.now).isEmpty { bench.now += second }
    try bench.hear(.server(0), offset: 900 * second, delay: 200 * millisecond)
    #expect(bench.report.sources[1].contradictionCount > 0)
    let next = try #require(bench.clock.nextPollMonotonicNanoseconds)
    #expect(next - bench.now <= 16 * second)
  }

  @Test func `a falseticker is not followed when the other servers fall silent`() throws {
    var bench = Bench(servers: 3)
    bench.poll(after: second / 2)
    for server: UInt16 in [1, 2] { try bench.hear(.server(server), offset: 0) }
    for _ in 0..<1_200 {
      try bench.hear(.server(0), offset: 900 * second)
      bench.poll(after: second / 2)
    }
    #expect(bench.reading.status == .holdover && bench.reading.boundNanoseconds < second)
    #expect(abs(bench.reading.correctedNanoseconds - base - bench.now) < 2 * millisecond)
    #expect(bench.verdict(.server(0)) == .noMajority(largest: 1, of: 3))
    for server: UInt16 in [1, 2] { try bench.hear(.server(server), offset: 0) }
    bench.poll(after: millisecond)
    #expect(bench.reading.status == .synchronized)
  }

  @Test func `a false server that responds first does not set the clock`() throws {
    var bench = Bench(servers: 3)
    for _ in 0..<16 {
      bench.poll(after: second / 2)
      try bench.hear(.server(0), offset: 900 * second)
      #expect(bench.reading.status != .synchronized)
    }
    #expect(bench.verdict(.server(0)) == .settling)
    for server: UInt16 in [1, 2] { try bench.hear(.server(server), offset: 0) }
    bench.poll(after: millisecond)
    #expect(bench.reading.status == .synchronized)
    #expect(abs(bench.reading.correctedNanoseconds - base - bench.now) < 2 * millisecond)
  }

  @Test func `a single server of three is followed after the others were asked again`() throws {
    var bench = Bench(servers: 3)
    var requestCount = 0
    while bench.reading.status != .synchronized {
      try #require(bench.now < 14 * second)
      #expect(bench.clock.isSettling(monotonicNanoseconds: bench.now))
      requestCount += bench.clock.nextPolls(monotonicNanoseconds: bench.now).count {
        $0 == .server(1)
      }
      bench.poll(after: second / 2)
      try bench.hear(.server(0), offset: 5 * second)
    }
    #expect(requestCount == 7)
    #expect(
      abs(bench.reading.correctedNanoseconds - base - bench.now - 5 * second) < 2 * millisecond)
  }

  @Test func `after a pause the wait for silent servers starts again`() throws {
    var bench = Bench(servers: 3)
    for pause in [0, 30 * second] {
      bench.poll(after: pause)
      for _ in 0..<16 {
        bench.poll(after: second / 2)
        try bench.hear(.server(0), offset: 900 * second)
        #expect(bench.reading.status != .synchronized)
      }
    }
  }

  @Test func `the last of the agreeing servers is followed without a break`() throws {
    var bench = Bench(servers: 3)
    bench.poll(after: second / 2)
    for server: UInt16 in [0, 1, 2] { try bench.hear(.server(server), offset: 0) }
    for _ in 0..<600 {
      bench.poll(after: second / 2)
      try bench.hear(.server(0), offset: 0)
      #expect(bench.reading.status == .synchronized)
    }
    #expect(bench.verdict(.server(1)) != .selected)
  }

  @Test func `the kernel's estimate is a time source if it is enabled`() throws {
    var configuration = ClockConfiguration(node: NodeID(1))
    configuration.usesKernel = true
    var clock = NodeClock(
      configuration: configuration, rawNanoseconds: base, monotonicNanoseconds: 0)
    #expect(clock.nextPolls(monotonicNanoseconds: second) == [.kernel])
    let sample = try ClockSample(
      sentMonotonicNanoseconds: second, receiveNanoseconds: base + second,
      transmitNanoseconds: base + second, monotonicNanoseconds: second,
      rawNanoseconds: base + second, remoteErrorNanoseconds: 700_000)
    clock.record(sample, from: .kernel)
    clock.poll(rawNanoseconds: base + second, monotonicNanoseconds: second)
    let reading = clock.reading(rawNanoseconds: base + second, monotonicNanoseconds: second)
    #expect(reading.reference == .external && reading.status == .synchronized)
    #expect(reading.correctionNanoseconds == 0)
    #expect((700_000...700_010).contains(reading.boundNanoseconds))
    #expect(clock.discipline.isDirect)
  }

  @Test func `a peer replaces a time server only if time servers synchronize it`() throws {
    var bench = Bench(peers: 2)
    bench.poll(after: 100 * millisecond)
    // Node 2's raw clock is 2 s ahead, and node 2 reports that.
    try bench.hear(
      node2, offset: 2 * second, claim: claim(correction: -2 * second, .external, direct: true))
    try bench.hear(node3, offset: 9 * second, claim: claim(correction: 0, .external))
    bench.poll(after: 1)
    #expect(bench.reading.reference == .external)
    #expect(abs(bench.reading.correctionNanoseconds) <= millisecond)
    #expect(bench.verdict(node2) == .selected && bench.verdict(node3) == .superseded)
    #expect(!bench.report.isDirect)
    let answer = bench.clock.discipline.answer(
      nonce: 1, receivedRawNanoseconds: base + bench.now,
      receivedMonotonicNanoseconds: bench.now, monotonicNanoseconds: bench.now + 1000)
    #expect(answer.claim.reference == .external && !answer.claim.isDirect)
    #expect(answer.transmitNanoseconds - answer.receiveNanoseconds == 1000)
  }

  @Test func `without a majority of time sources cluster time is used and reported`() throws {
    var bench = Bench(peers: 2, servers: 2)
    bench.poll(after: 100 * millisecond)
    try bench.hear(.server(0), offset: 0)
    try bench.hear(.server(1), offset: 5 * second)
    try bench.hear(node2, offset: 0, claim: claim())
    try bench.hear(node3, offset: millisecond, claim: claim())
    bench.poll(after: 1)
    #expect(bench.reading.reference == .cluster)
    #expect(bench.verdict(.server(0)) == .noMajority(largest: 1, of: 2))
    #expect(bench.verdict(node2) == .selected)
  }

  @Test func `a member that stops responding keeps its position in the median`() throws {
    var bench = Bench(peers: 2)
    bench.poll(after: 100 * millisecond)
    try bench.hear(node2, offset: 0, claim: claim())
    try bench.hear(node3, offset: 30 * millisecond, claim: claim())
    bench.poll(after: 1)
    let epoch = bench.reading.epoch
    for _ in 0..<10 {
      bench.poll(after: second)
      try bench.hear(node2, offset: 0, claim: claim())
    }
    bench.poll(after: 1)
    guard case .stale(let age) = bench.verdict(node3) else {
      Issue.record("not stale")
      return
    }
    #expect(age > 8 * second)
    #expect(bench.reading.epoch == epoch)
    #expect(bench.reading.status == .synchronized)
  }

  @Test func `sources are polled in a fast burst first, then at their interval`() {
    var bench = Bench(peers: 1, servers: 1)
    var asked: [ClockSource: [Int64]] = [:]
    while bench.now <= 30 * second {
      for source in bench.clock.nextPolls(monotonicNanoseconds: bench.now) {
        asked[source, default: []].append(bench.now / millisecond)
      }
      bench.now += 10 * millisecond
    }
    #expect(asked[node2]?.prefix(7) == [0, 100, 200, 300, 400, 1400, 2400])
    #expect(asked[.server(0)] == [0, 2000, 4000, 6000, 8000, 24_000])
    #expect(bench.clock.nextPollMonotonicNanoseconds == 30_400 * millisecond)
  }

  // RFC 5905 §7.4: RATE must slow the client down, DENY and RSTR must stop it.
  @Test func `kiss-o'-death codes are obeyed`() {
    var bench = Bench(servers: 2)
    _ = bench.clock.nextPolls(monotonicNanoseconds: 0)
    bench.clock.recordFailure(.kissOfDeath(.rate), from: .server(0))
    bench.clock.recordFailure(.kissOfDeath(.deny), from: .server(1))
    bench.poll(after: millisecond)
    #expect(bench.verdict(.server(1)) == .refused(.deny))
    #expect(bench.report.sources[1].pollIntervalNanoseconds == 32 * second)
    var asked: [Int64] = []
    for at in stride(from: second, through: 100 * second, by: 1_000_000_000) {
      for source in bench.clock.nextPolls(monotonicNanoseconds: at) {
        #expect(source == .server(0))
        asked.append(at / second)
      }
    }
    #expect(asked == [2, 34, 66, 98])
  }

  @Test func `reach and failures are counted`() throws {
    var bench = Bench(peers: 1)
    bench.poll(after: second)
    try bench.hear(node2, offset: 0, claim: claim())
    bench.clock.recordFailure(.timeout, from: node2)
    try bench.hear(node2, offset: 0, claim: claim())
    bench.clock.recordFailure(.timeout, from: node3)
    let source = bench.report.sources[1]
    #expect(source.reach == 0b101 && source.sampleCount == 2 && source.failureCount == 1)
    #expect(source.lastFailure == .timeout && source.delayNanoseconds == millisecond)
    #expect(source.usedCount == 2 && source.spikeCount == 0)
  }
}

@Suite struct LoneClockTests {
  private func run(_ bench: inout Bench, seconds: Int) {
    for _ in 0..<4 * seconds { bench.poll(after: 250 * millisecond) }
  }

  @Test(arguments: [86_400 * second, 300 * millisecond, -3600 * second])
  func `a lone node follows its host's clock within a minute`(step: Int64) {
    var bench = Bench()
    run(&bench, seconds: 5)
    bench.rawOffset = step
    run(&bench, seconds: 20)
    #expect(abs(bench.reading.correctionNanoseconds + step) < millisecond)
    run(&bench, seconds: 25)
    #expect(abs(bench.reading.correctionNanoseconds) < millisecond)
    #expect(bench.reading.status == .unsynchronized && bench.reading.reference == .local)
  }

  @Test func `a clock that is wrong for a moment, or set back a little, causes no step`() {
    var (bench, last) = (Bench(), Int64.min)
    for (offset, seconds) in [(0, 5), (3600 * second, 10), (0, 60), (-200 * millisecond, 500)] {
      bench.rawOffset = offset
      for _ in 0..<seconds {
        run(&bench, seconds: 1)
        let corrected = bench.reading.correctedNanoseconds
        #expect(corrected > last && abs(corrected - base - bench.now) < second)
        last = corrected
      }
    }
    #expect(abs(bench.reading.correctionNanoseconds) < millisecond)
  }

  @Test func `a node with peers does not follow its own clock alone`() {
    var bench = Bench(peers: 2)
    bench.rawOffset = 3600 * second
    run(&bench, seconds: 60)
    #expect(bench.reading.correctionNanoseconds == -3600 * second)
  }
}
