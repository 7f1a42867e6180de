/// The date form of HTTP fields.
package enum HTTPDate {
  private static let months = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
  ]

  /// Formats a time as an IMF-fixdate (RFC 9110 §5.6.7), like `Sun, 06 Nov 1994 08:49:37 GMT`.
  /// Times before 1970 become the start of 1970.
  package static func text(unixSeconds: Int64) -> String {
    let time = CivilTime(secondsSince1970: Int(max(unixSeconds, 0)))
    // 1970-01-01 was a Thursday.
    let weekday = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"][time.date.daysSince1970 % 7]
    let month = months[time.date.month - 1]
    func two(_ value: Int) -> String { value < 10 ? "0\(value)" : "\(value)" }
    return "\(weekday), \(two(time.date.day)) \(month) \(time.date.year) "
      + "\(two(time.hour)):\(two(time.minute)):\(two(time.second)) GMT"
  }

  /// Reads a date in any of the three forms of RFC 9110 §5.6.7. A year of two digits is 20xx.
  package static func unixSeconds(_ text: String) -> Int64? {
    var words = text.utf8.split { " ,-:".utf8.contains($0) }.dropFirst()
      .map { String(decoding: $0, as: UTF8.self) }
    // `Sun Nov  6 08:49:37 1994`
    if words.count == 6 { words = [words[1], words[0], words[5]] + words[2...4] + ["GMT"] }
    guard words.count == 7, words[6] == "GMT", let month = months.firstIndex(of: words[1]) else {
      return nil
    }
    let all = [0, 2, 3, 4, 5].compactMap { UInt16(words[$0]).map(Int.init) }
    guard all.count == 5, all[1] <= 9999, all[2] < 24, all[3] < 60, all[4] <= 60,
      let date = CivilDate(year: all[1] + (all[1] < 100 ? 2000 : 0), month: month + 1, day: all[0])
    else { return nil }
    return Int64(date.daysSince1970 * 86_400 + all[2] * 3600 + all[3] * 60 + all[4])
  }

  /// Returns the time that a field `Retry-After` asks to wait, at most an hour (RFC 9110 §10.2.3).
  /// `date` is the response's field `Date`, which is read from the same clock; it wins over `now`.
  package static func delay(retryAfter: String, date: String?, now: Int64) -> Duration? {
    let seconds =
      Int64(retryAfter) ?? unixSeconds(retryAfter).map { $0 - (date.flatMap(unixSeconds) ?? now) }
    return seconds.map { .seconds(min(max($0, 0), 3600)) }
  }
}
