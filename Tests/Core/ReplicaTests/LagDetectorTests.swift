import Bytes
import Testing

@testable import Replica

@Suite struct LagDetectorTests {
  /// The ticks at which a part lags that gets one index at tick 0. The others reach that index at
  /// tick `others`, and the part itself at tick `own`.
  private func laggingTicks(others: Int, own: Int) -> [Int] {
    var detector = LagDetector(patienceTicks: 200)
    return (0..<2000).filter { tick in
      detector.tick(
        tick, reached: LogIndex(tick < own ? 0 : 1), due: LogIndex(1),
        others: LogIndex(tick < others ? 0 : 1))
      return detector.isLagging
    }
  }

  @Test func `a part lags from the limit on, until it has caught up`() {
    #expect(laggingTicks(others: 1, own: 500) == Array(203..<500))
    #expect(laggingTicks(others: 1, own: 203).isEmpty)
  }

  @Test func `work that is slow everywhere is no lag`() {
    #expect(laggingTicks(others: 400, own: 1300).isEmpty)
    #expect(laggingTicks(others: .max, own: .max).isEmpty)
  }

  @Test(arguments: [(true, 1503), (false, 3800)])
  func `others that were held up count as fast once they pass a new index`(
    hasNewIndex: Bool, expected: Int
  ) {
    var detector = LagDetector(patienceTicks: 200)
    let first = (0..<5000).first { tick in
      let due = LogIndex(hasNewIndex && tick >= 1300 ? 2 : 1)
      detector.tick(tick, reached: .zero, due: due, others: tick < 1200 ? .zero : due)
      return detector.isLagging
    }
    #expect(first == expected)
  }

  @Test func `a part that crawls under load lags without a break`() {
    var detector = LagDetector(patienceTicks: 200)
    for tick in 0..<2000 {
      let due = LogIndex(UInt64(tick + 1))
      detector.tick(tick, reached: LogIndex(UInt64(tick / 300 * 300)), due: due, others: due)
      #expect(detector.isLagging == (tick >= 200))
    }
  }
}
