import TerminalKit
import Audit
import Testing

@testable import CommandKit

@Suite struct ProgressTests {
  @Test func `a line shows the rate and the time left`() {
    var progress = ProgressMeter.Progress()
    progress.done = 250_000_000
    #expect(Terminal.line("read", progress, after: .seconds(2)) == "read 250 MB, 125 MB/s")
    progress.total = 1_000_000_000
    #expect(
      Terminal.line("read", progress, after: .seconds(2))
        == "read 250 of 1000 MB, 125 MB/s, 6 s left")
    #expect(Terminal.line("read", progress, after: .zero) == "read 250 of 1000 MB")
    progress.done = 1_000_000_000
    #expect(
      Terminal.line("read", progress, after: .seconds(4)) == "read 1000 of 1000 MB, 250 MB/s")
    (progress.total, progress.isEstimated, progress.verb) = (1_500_000_000, true, "sorted")
    #expect(
      Terminal.line("read", progress, after: .seconds(4))
        == "sorted 1000 of about 1500 MB, 250 MB/s, 2 s left")
    // The estimate was too low.
    progress.total = 900_000_000
    #expect(Terminal.line("read", progress, after: .seconds(4)) == "sorted 1000 MB, 250 MB/s")
  }
}
