import HybridTime
import Testing

/// One grammar for HTTP queries and all commands.
@Suite struct TimeTextTests {
  @Test(
    arguments: [
      ("0", 0), ("1727123456.789012345", 1_727_123_456_789_012_345), ("0000000001", 1_000_000_000),
      ("-1.5", -1_500_000_000), ("1,5", 1_500_000_000), ("1.0000000019", 1_000_000_001),
      ("9223372036.854775807", .max), ("-9223372036.854775808", .min),
      ("1970-01-01T00:00:00Z", 0), ("1970-01-01t00:00:00.5z", 500_000_000),
      ("1969-12-31T23:59:59.999999999Z", -1), ("1970-01-01 00:00:01Z", 1_000_000_000),
      ("2026-01-02", 1_767_312_000_000_000_000), ("2026-01-02T03:04:05", 1_767_323_045_000_000_000),
      ("2000-02-29T00:00", 951_782_400_000_000_000), ("1970-01-01T00:00:00,5Z", 500_000_000),
      ("2024-09-23T22:30:56.789+02:00", 1_727_123_456_789_000_000),
      ("2024-09-23T18:00:56-02:30", 1_727_123_456_000_000_000),
      ("1970-01-01T02:00:01 02:00", 1_000_000_000),
      ("1970-01-01T01:00:00+0100", 0), ("1970-01-01T01:00+01", 0), ("1970-01-01 01:30 +0130", 0),
      ("1970-01-01 00:00 UTC", 0), ("20260102", 1_767_312_000_000_000_000),
      ("86400", 86_400_000_000_000), ("100000", 100_000_000_000_000),
      ("2016-12-31T23:59:60Z", 1_483_228_800_000_000_000),
      ("2262-04-11T23:47:16.854775807Z", .max), ("1677-09-21T00:12:43.145224192Z", .min),
    ] as [(String, Int64)])
  func `RFC 3339, dates and seconds since 1970 are times`(text: String, nanoseconds: Int64) throws {
    #expect(try TimeText.nanoseconds(text) == nanoseconds)
    let written = TimeText.text(nanoseconds: nanoseconds, decimals: 9)
    #expect(try TimeText.nanoseconds(written) == nanoseconds)
  }

  @Test(arguments: [
    "", "-", ".", "1.", ".5", "1e9", "+1", "--1", "- 1", "T", "yesterday", "12x", "1 ",
    "2024-02-30T00:00:00Z", "2023-02-29T00:00:00Z", "2024-13-01T00:00:00Z", "2024-1-01",
    "2024-01-01T24:00:00Z", "2024-01-01T00:60:00Z", "2024-01-01T00:00:61Z", "2024-01-01T",
    "2024-01-01T00:00:00.Z", "2024-01-01T00:00:00+24:00", "2024-01-01T00:00:00+00:60",
    "2024-01-01T00:00:00+000", "2024-01-01T00:00:00Zx", "2026-01-02T03:04:05Z ", "-2024-01-01",
    "2024-09-23T10:00+2",
  ])
  func `other text is malformed`(text: String) {
    #expect(throws: TimeTextError.malformed) { try TimeText.nanoseconds(text) }
    #expect(TimeTextError.malformed.sentence(text).hasPrefix("'\(text)' is not a time: write "))
  }

  @Test(arguments: [
    "2099", "12.2099", "1.2099", "2099.12", "27.12", "209912", "122099", "261227", "31122099",
    "20991332",
  ])
  func `a part of a date is not taken for seconds`(text: String) {
    #expect(throws: TimeTextError.likeDate) { try TimeText.nanoseconds(text) }
  }

  @Test(arguments: [
    "9223372036.854775808", "-9223372036.854775809", "9999999999.5", "9999999999999999999",
    "1234567890123456789012345678901234567890", "2262-04-11T23:47:16.854775808Z",
    "9999-01-01T00:00:00Z", "0000-01-01", "0001-01-01",
  ])
  func `a time beyond 64 bits is out of range, and the message names the range`(text: String) {
    #expect(throws: TimeTextError.outOfRange) { try TimeText.nanoseconds(text) }
    #expect(
      TimeTextError.outOfRange.sentence(text)
        == "'\(text)' is out of range: times are from 1677-09-21T00:12:43Z to 2262-04-11T23:47:16Z")
  }
}
