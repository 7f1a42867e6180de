import LedgerRecords
import Bytes
import HybridTime
import Testing

@testable import Audit
@testable import ClockAudit

/// Reports on clocks whose true errors are known.
@Suite struct KnownClockTests {
  /// A system clock that is set by `step` after `stepSecond`. All values are in nanoseconds.
  private struct Truth {
    var offset: Int64 = 0, driftPerSecond: Int64 = 0, step: Int64 = 0, stepSecond: Int64 = 100

    func error(after seconds: Int64) -> Int64 {
      offset + driftPerSecond * seconds + (seconds >= stepSecond ? step : 0)
    }
  }

  private static let bound: Int64 = 400_000

  /// One beacon a second from each node, whose correction is off by up to its bound.
  private func log(_ truths: [Truth], _ random: inout SeededGenerator) throws -> TestCluster {
    var cluster = TestCluster(nodeCount: 1, clocks: [TestClock(offset: 0, correction: 0)])
    for second in 0..<60 as Range<Int64> {
      for (place, truth) in truths.enumerated() {
        let time = TestCluster.start + second * 1_000_000_000
        let error = truth.error(after: second)
        let noise = Int64.random(in: -Self.bound...Self.bound, using: &random)
        let reading = ClockReading(
          rawNanoseconds: time + error, correctionNanoseconds: noise - error,
          boundNanoseconds: Self.bound,
          epoch: UInt32(1 + min(max(second - truth.stepSecond + 1, 0), 2)),
          status: second == truth.stepSecond ? .disrupted : .synchronized, reference: .external)
        let hybrid = HybridTimestamp(wallNanoseconds: reading.correctedNanoseconds, logical: 0)
        let stamp = Stamp(reading: reading, hybrid: hybrid, node: NodeID(UInt16(place + 1)))
        try cluster.append([.beacon(Beacon(stamp: stamp))])
      }
    }
    try cluster.writeAll()
    return cluster
  }

  @Test(arguments: [1, 3], 1...6 as ClosedRange<UInt64>)
  func `every figure contains the truth, and no healthy clock is blamed`(count: Int, seed: UInt64)
    throws
  {
    var random = SeededGenerator(seed: seed)
    let truths = (0..<count).map { place -> Truth in
      guard (place + Int(seed)) % 3 != 0 else { return Truth() }
      return Truth(
        offset: .random(in: -3_000_000_000...3_000_000_000, using: &random),
        driftPerSecond: .random(in: -200_000...200_000, using: &random),
        step: .random(in: 1...5, using: &random) * (seed % 2 == 0 ? 700_000_000 : -700_000_000),
        stepSecond: .random(in: 10...50, using: &random))
    }
    let cluster = try log(truths, &random)
    let report = try openLog(cluster.all).skew(SkewOptions())
    #expect(report.summary.count < 15 && report.nodes.count == count)
    for (node, truth) in zip(report.nodes, truths) {
      let errors = (0..<60).map(truth.error(after:))
      #expect(abs(node.offset.min - (errors.min() ?? 0)) <= Self.bound)
      #expect(abs(node.offset.max - (errors.max() ?? 0)) <= Self.bound)
      let drift = try #require(node.driftPartsPerBillion)
      let driftBound = try #require(node.driftBoundPartsPerBillion)
      #expect(abs(drift - truth.driftPerSecond) <= driftBound && driftBound < 60_000)
      let blamed = report.verdict.clocks.filter { $0.nodes == [node.node] }.map(\.leastNanoseconds)
      #expect(blamed.count == (truth.step == 0 ? 0 : 1))
      #expect(blamed.allSatisfy { $0 <= errors.map(abs).max() ?? 0 })
      let steps = report.syncLog.events.compactMap { event -> Int64? in
        if event.node == node.node, case .step(let size) = event.kind { size } else { nil }
      }
      #expect(
        steps.count == blamed.count && steps.allSatisfy { abs($0 - truth.step) < 3 * Self.bound })
    }
  }

  @Test func `a period has only its own stamps and its own verdict`() throws {
    var random = SeededGenerator(seed: 1)
    let cluster = try log([Truth(), Truth(step: 2_000_000_000, stepSecond: 40)], &random)
    func report(_ from: Int64, _ to: Int64) throws -> SkewReport {
      var options = SkewOptions()
      let start = TestCluster.start - 500_000_000
      options.period = start + from * 1_000_000_000..<start + to * 1_000_000_000
      return try openLog(cluster.all).skew(options)
    }
    #expect(
      try report(10, 30).nodes.map(\.count) == [20, 20] && report(10, 30).verdict.clocks.isEmpty)
    #expect(try report(45, 99).verdict.clocks.map(\.nodes) == [[NodeID(2)]])
    #expect(try report(30, 50).summary.contains { $0.contains("Node 2's system clock was set by") })
    #expect(try report(70, 80).nodes.isEmpty)
  }

  @Test func `a period measures a step against the stamp before it, also outside the period`()
    throws
  {
    var cluster = TestCluster(nodeCount: 1, clocks: [TestClock(offset: 0, correction: 0)])
    let day: Int64 = 86_400_000_000_000
    // Corrected time is a day ahead in the second epoch, and the system clock ever since.
    for (epoch, raw, corrected) in [(1, 0, 0), (2, day, day), (3, day, 0)]
      as [(UInt32, Int64, Int64)]
    {
      let time = TestCluster.start + Int64(epoch) * 1_000_000_000
      let reading = ClockReading(
        rawNanoseconds: time + raw, correctionNanoseconds: corrected - raw, boundNanoseconds: 1000,
        epoch: epoch, status: .synchronized, reference: .external)
      let hybrid = HybridTimestamp(wallNanoseconds: time + raw, logical: 0)
      let stamp = Stamp(reading: reading, hybrid: hybrid, node: NodeID(1))
      try cluster.append([.beacon(Beacon(stamp: stamp))])
    }
    try cluster.writeAll()
    var options = SkewOptions()
    let whole = try openLog(cluster.all).skew(options).syncLog.events
    options.period = .min..<TestCluster.start + day / 2
    let part = try openLog(cluster.all).skew(options).syncLog.events
    #expect(part.count == 2 && part == whole.filter { $0.epoch != 2 })
  }

  @Test(arguments: [nil, 0, -5_000_000_000] as [Int64?])
  func `a jump of the offset is blamed on a host only if its journal shows it`(set: Int64?) {
    var log = SyncLog(hostSteps: set.map { [1: 0, 2: $0] } ?? [:])
    for (epoch, correction) in [(1, 0), (2, 5_000_000_000)] as [(UInt32, Int64)] {
      let reading = ClockReading(
        rawNanoseconds: TestCluster.start + Int64(epoch), correctionNanoseconds: correction,
        boundNanoseconds: 1000, epoch: epoch, status: .synchronized, reference: .external)
      log.take(
        SkewSample(
          Stamp(reading: reading, hybrid: .zero, node: NodeID(1)), sequence: .zero, isPayment: false
        ))
    }
    let expected: SyncEvent.Kind =
      set.map { $0 == 0 ? .correction(nanoseconds: 5_000_000_000) : .step(nanoseconds: $0) }
      ?? .jump(nanoseconds: -5_000_000_000)
    #expect(log.events.last?.kind == expected)
  }
}
