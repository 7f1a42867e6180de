import Logging
import Testing

@testable import NodeServer

@Suite struct StartProgressTests {
  private let progress = StartProgress(
    writesSnapshots: false, logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })

  @Test(arguments: [false, true])
  func `a start with little processor time has stalled only if it makes no progress`(
    rebuildsIDs: Bool
  ) {
    progress.begin(byteCount: 1000)
    for second in 0..<20 {
      if rebuildsIDs {
        progress.rebuiltIDs(UInt64(second), of: 1000)
      } else {
        progress.advance(to: UInt64(second))
      }
      progress.sampleActivity(processorTime: 10_000 * second)
      #expect(progress.report.stalledSeconds == nil)
    }
    for second in 20..<25 { progress.sampleActivity(processorTime: 10_000 * second) }
    #expect(progress.report.stalledSeconds == 5)
  }

  @Test func `a stage without a measure has stalled only if it uses no processor time`() {
    for second in 1...10 { progress.sampleActivity(processorTime: 500_000 * second) }
    #expect(progress.report.stalledSeconds == nil)
    for _ in 1...5 { progress.sampleActivity(processorTime: 5_000_000) }
    #expect(progress.report.stalledSeconds == 5)
  }
}
