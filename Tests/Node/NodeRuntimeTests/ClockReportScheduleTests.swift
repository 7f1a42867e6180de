import HybridTime
import Testing

@testable import NodeRuntime

/// When a node writes clock reports and beacons to the log.
@Suite struct ClockReportScheduleTests {
  private func reading(epoch: UInt32 = 1, correction: Int64 = 0) -> ClockReading {
    ClockReading(
      rawNanoseconds: 0, correctionNanoseconds: correction, boundNanoseconds: 1_000, epoch: epoch,
      status: .synchronized, reference: .cluster)
  }

  /// The ticks up to `last` at which a report is due.
  private func due(
    _ schedule: inout ClockReportSchedule, _ ticks: ClosedRange<Int>, _ reading: ClockReading
  ) -> [Int] {
    ticks.filter { schedule.isReportDue(reading, tick: $0) }
  }

  @Test func `reports become less frequent while nothing changes, and resume after a change`() {
    var schedule = ClockReportSchedule(NodeTiming())
    #expect(due(&schedule, 1...4_000, reading()) == [1, 101, 301, 701, 1501, 2501, 3501])
    #expect(due(&schedule, 4_001...4_100, reading(correction: 1_000)) == [])
    #expect(due(&schedule, 4_101...4_301, reading(correction: 1_001)) == [4_101, 4_201])
    #expect(due(&schedule, 4_302...4_401, reading(epoch: 2)) == [4_302])
  }

  @Test func `a beacon is due only while others pay and this node has stamped nothing`() {
    var schedule = ClockReportSchedule(NodeTiming())
    func isDue(_ appliedCount: UInt64, _ tick: Int) -> Bool {
      schedule.isBeaconDue(appliedCount: appliedCount, tick: tick)
    }
    #expect(!isDue(0, 1_000))
    schedule.stamped(at: 950)
    #expect(!isDue(5, 1_000))
    #expect(isDue(5, 1_050))
    #expect(!isDue(5, 2_000), "no payment since the last beacon")
    #expect(!isDue(6, 1_149))
    #expect(isDue(6, 1_150))
  }
}
