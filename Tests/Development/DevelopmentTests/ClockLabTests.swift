import ClockSync
import HybridTime
import Simulation
import Testing

@Suite struct ClockLabTests {
  /// The default scenario of chrony's own tests, with its limits (ANCHORS, Time).
  /// `tools/test_slow.sh worlds` runs 1,000 seeds.
  @Test(arguments: 1...3 as ClosedRange<UInt64>)
  func `a clock keeps chrony's limits, and every bound contains true time`(seed: UInt64) {
    var options = ClockLabOptions(seed: seed)
    options.seconds = 1500
    var lab = ClockLab(options)
    let result = lab.run()
    #expect(result.violation == nil)
    #expect(result.insideCount > 1490)
    #expect(result.synchronizedSeconds.map { $0 <= 120 } ?? false)
    #expect(result.errorMax <= 1_000_000 && result.errorRootMeanSquare <= 300_000)
    // The bound must not be large: it is half of the round trip plus the drift allowance for 16 s.
    #expect(result.boundMedian < 500_000)
  }

  @Test(arguments: 1...3 as ClosedRange<UInt64>)
  func `two false servers of five are classified as falsetickers`(seed: UInt64) {
    var options = ClockLabOptions(seed: seed)
    options.seconds = 600
    options.serverCount = 5
    options.falseServerCount = 2
    var lab = ClockLab(options)
    let result = lab.run()
    #expect(result.falseVerdictCount == 2 && result.violation == nil)
  }

  /// Proves that the check of the bounds detects a bound that is too small.
  @Test func `an oscillator that drifts more than the settings allow is detected`() {
    var options = ClockLabOptions(seed: 1)
    options.seconds = 1500
    options.wander = 2_000
    options.wanderMax = 200_000
    var lab = ClockLab(options)
    #expect(lab.run().violation != nil)
  }

  /// The time between two answers is known more precisely afterwards than it was when the clock was
  /// read.
  @Test(arguments: 1...12 as ClosedRange<UInt64>)
  func `smoothing gives narrower bounds that contain true time, also in gaps without answers`(
    seed: UInt64
  ) throws {
    var options = seed < 3 ? ClockLabOptions(seed: seed) : ClockLabOptions.drawn(seed: seed)
    options.seconds = 3_000
    options.outage = 1_000..<2_200
    options.keepsHistory = true
    var lab = ClockLab(options)
    let result = lab.run()
    let smoothing = ClockSmoothing(result.points)
    var (inside, narrower, gap, gapNarrower) = (0, 0, 0, 0)
    for moment in result.moments {
      guard let interval = smoothing.interval(atMonotonic: moment.monotonic) else { continue }
      let truth = moment.trueNanoseconds - moment.monotonic
      try #require(interval.low <= truth && truth <= interval.high, "seed \(seed)")
      inside += 1
      let reading = moment.reading
      guard reading.reference == .external, reading.status != .unsynchronized else { continue }
      let corrected = reading.correctedNanoseconds - moment.monotonic
      let reach = max(interval.high - corrected, corrected - interval.low)
      if reach < reading.boundNanoseconds { narrower += 1 }
      guard reading.status == .holdover else { continue }
      gap += 1
      if reach < reading.boundNanoseconds * 9 / 10 { gapNarrower += 1 }
    }
    try #require(inside > 2_900 && narrower > 1_000, "seed \(seed): \(inside), \(narrower)")
    try #require(seed >= 3 || gap > 500 && gapNarrower > gap / 2, "\(gapNarrower) of \(gap)")
  }

  @Test func `the same seed gives the same result`() {
    var options = ClockLabOptions.drawn(seed: 77)
    options.seconds = 300
    var (first, second) = (ClockLab(options), ClockLab(options))
    let (one, other) = (first.run(), second.run())
    #expect(one.bounds == other.bounds && one.errorMax == other.errorMax)
    #expect(one.packetCount == other.packetCount)
  }
}
