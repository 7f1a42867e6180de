import PlainText
import Testing

@Suite struct ReportTextTests {
  @Test(arguments: [
    (11_218_969, "11.219 ms", "11.218 ms"), (11_218_000, "11.218 ms", "11.218 ms"),
    (999_999_001, "1.000 s", "999.999 ms"), (1_000_000_001, "1.001 s", "1.000 s"),
    (-11_218_969, "-11.218 ms", "-11.219 ms"), (999_999, "999.999 µs", "999.999 µs"),
    (Int64.max, "9223372036.854 s", "9223372036.854 s"),
  ])
  func `a bound is rounded up, and a lower limit down`(
    nanoseconds: Int64, upper: String, lower: String
  ) {
    #expect(ReportText.bound(nanoseconds) == upper)
    #expect(ReportText.bound(nanoseconds, isLower: true) == lower)
    var text: [UInt8] = []
    ReportText.appendBound(nanoseconds, to: &text)
    #expect(String(decoding: text, as: UTF8.self) == upper)
  }
}
