import LedgerRecords
import Books
import Testing

@Suite struct ZoneFileTests {
  /// RFC 8536 §3.3.1, and the two forms of POSIX that count the days of the year.
  @Test(arguments: [
    ("AAA0BBB,0/0,J365/25", "2023-12-31 2024-01-01 2024-12-31", ""),
    ("AAA0BBB,J60,J300", "2023-03-01 2024-03-01 2024-10-26", "2024-02-29 2024-10-27"),
    ("AAA0BBB,59,299", "2023-03-01 2024-02-29 2023-10-26", "2024-02-28 2024-10-26"),
  ])
  func `a rule may count the days of the year`(rule: String, summer: String, winter: String) throws
  {
    var block = Array("TZif3".utf8) + [UInt8](repeating: 0, count: 49)
    block[39] = 1
    block[43] = 4
    let zone = try #require(ZoneFile.zone(named: "Test", block + block + "\n\(rule)\n".utf8))
    for (days, ahead) in [(summer, 1), (winter, 0)] {
      for text in days.split(separator: " ") {
        let day = try #require(Day(text: text.utf8))
        #expect(zone.day(at: (day + 1).start - 1) == day + ahead, "\(text)")
      }
    }
  }
}
