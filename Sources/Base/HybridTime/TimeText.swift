/// Why text is not a time.
package enum TimeTextError: Error, Hashable, Sendable {
  /// Not in any of the forms that ``TimeText/nanoseconds(_:)-(String)`` reads.
  case malformed
  /// A time that 64 bits of nanoseconds since 1970 cannot hold.
  case outOfRange
  /// A number that is more likely a year, a month or a day than seconds since 1970.
  case likeDate

  /// What is wrong, for the text `written` that a person gave.
  package func sentence(_ written: String) -> String {
    switch self {
    case .malformed:
      "'\(written)' is not a time: write 2026-01-02T03:04:05Z, 2026-01-02, or seconds since 1970"
    case .likeDate:
      "'\(written)' looks like a date, but would be seconds since 1970: write it like 2026-01-02"
    case .outOfRange:
      """
      '\(written)' is out of range: times are from \
      \(TimeText.text(nanoseconds: .min, decimals: 0)) to \
      \(TimeText.text(nanoseconds: .max, decimals: 0))
      """
    }
  }
}

/// Times as text. They are written as RFC 3339 in UTC, without leap seconds, and read in the
/// formats that people and programs use.
///
/// HTTP queries and all commands read times with this one grammar.
package enum TimeText {
  /// Appends a time as `2026-01-02T03:04:05.678901Z`, the fraction cut off after `decimals` digits.
  ///
  /// `nanoseconds` are since 1970. Precondition: `decimals` is 0 to 9.
  package static func append(
    nanoseconds: Int64, decimals: Int, to text: inout [UInt8]
  ) {
    precondition((0...9).contains(decimals))
    let time = CivilTime(nanosecondsSince1970: nanoseconds)
    // The array makes room only once, because a response has a time in each of its entries.
    text.append(addingCapacity: "0000-00-00T00:00:00.000000000Z".utf8.count) { text in
      appendDigits(time.date.year, 4, before: "-", to: &text)
      appendDigits(time.date.month, 2, before: "-", to: &text)
      appendDigits(time.date.day, 2, before: "T", to: &text)
      appendDigits(time.hour, 2, before: ":", to: &text)
      appendDigits(time.minute, 2, before: ":", to: &text)
      appendDigits(time.second, 2, before: decimals > 0 ? "." : "Z", to: &text)
      guard decimals > 0 else { return }
      var fraction: Int = time.nanosecond
      for _ in decimals..<9 { fraction /= 10 }
      appendDigits(fraction, decimals, before: "Z", to: &text)
    }
  }

  /// A time as text.
  package static func text(nanoseconds: Int64, decimals: Int = 6) -> String {
    var bytes: [UInt8] = []
    append(nanoseconds: nanoseconds, decimals: decimals, to: &bytes)
    return String(decoding: bytes, as: UTF8.self)
  }

  /// A time with all nine decimals, as JSON has it.
  package static func exact(_ nanoseconds: Int64) -> String {
    text(nanoseconds: nanoseconds, decimals: 9)
  }

  /// Reads a time as nanoseconds since 1970.
  ///
  /// - RFC 3339 §5.6: `2026-01-02T03:04:05.5+02:00`. A space may replace the `T`, and the
  ///   `+` of an offset, because form decoders convert `+` to a space. A comma may replace the
  ///   point. Missing seconds are `:00`; a missing offset is UTC. An offset may also be `+0200`,
  ///   `+02` or `UTC`, and may follow a space.
  /// - A date, `2026-01-02` or `20260102`: its midnight in UTC.
  /// - Seconds since 1970, `1727123456.789`, negative before. Numbers that look like a part of a
  ///   date, such as `2026` and `12.2026`, are refused.
  ///
  /// Decimals after the ninth are cut off. A leap second, `:60`, counts as the second after it.
  package static func nanoseconds(_ text: String) throws(TimeTextError) -> Int64 {
    try nanoseconds(Array(text.utf8))
  }

  /// Reads a time from UTF-8.
  package static func nanoseconds(_ utf8: [UInt8]) throws(TimeTextError) -> Int64 {
    var dateScanner = TimeScanner(utf8)
    if let time = dateScanner.dateTime(), dateScanner.isAtEnd { return try joined(time) }
    var secondsScanner = TimeScanner(utf8)
    guard let time = secondsScanner.seconds(), secondsScanner.isAtEnd else { throw .malformed }
    guard !isLikeDate(utf8) else { throw .likeDate }
    return try joined(time)
  }

  /// Whether a number has the form of a year, of a month with its year or day, or of a date
  /// without separators. As seconds, all these are before 1974.
  private static func isLikeDate(_ number: [UInt8]) -> Bool {
    func has(_ digits: ArraySlice<UInt8>, _ count: Int, _ range: ClosedRange<Int>) -> Bool {
      digits.count == count && range.contains(Int(String(decoding: digits, as: UTF8.self)) ?? -1)
    }
    let isYear = { (digits: ArraySlice<UInt8>) in has(digits, 4, TimeScanner.years) }
    let parts = number.split { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: ",") }
    guard let whole = parts.first, let last = parts.last, whole.first != UInt8(ascii: "-") else {
      return false
    }
    guard parts.count == 1 else {
      return (whole.count <= 2 && isYear(last)) || (isYear(whole) && last.count <= 2)
        || (has(whole, 2, 1...31) && has(last, 2, 1...31))
    }
    guard [4, 6, 8].contains(whole.count) else { return false }
    return isYear(whole.prefix(4)) || isYear(whole.suffix(4))
      || (whole.count == 6 && has(whole.dropFirst(2).prefix(2), 2, 1...12))
  }

  private static func joined(
    _ time: (seconds: Int, nanoseconds: Int)
  ) throws(TimeTextError) -> Int64 {
    // In 128 bits: the first second of the range begins before the range does.
    let sum = Int128(time.seconds) * 1_000_000_000 + Int128(time.nanoseconds)
    guard let nanoseconds = Int64(exactly: sum) else { throw .outOfRange }
    return nanoseconds
  }

  /// Appends the last `width` digits of a number that is not negative, and an ASCII character.
  @inline(__always)
  private static func appendDigits(
    _ value: Int, _ width: Int, before mark: Unicode.Scalar, to text: inout OutputSpan<UInt8>
  ) {
    var rest: UInt32 = UInt32(value)
    text.append(repeating: UInt8(ascii: mark), count: width + 1)
    for place in 0..<width {
      text[text.count - 2 - place] = UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: rest % 10)
      rest /= 10
    }
  }
}

/// Reads the parts of a time from left to right.
private struct TimeScanner {
  /// Most digits that are added up; a longer number is out of range.
  private static let secondsDigitCountMax = 18
  /// What is taken for a year in a number without separators.
  static let years = 1900...2999
  private let bytes: [UInt8]
  private var offset = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  var isAtEnd: Bool { offset == bytes.count }

  /// A date and its time, or the date alone: seconds since 1970, and nanoseconds.
  mutating func dateTime() -> (seconds: Int, nanoseconds: Int)? {
    let isCompact = bytes.count == 8
    guard let year = digits(4), isCompact ? Self.years.contains(year) : take("-"),
      let month = digits(2), isCompact || take("-"),
      let day = digits(2), let date = CivilDate(year: year, month: month, day: day)
    else { return nil }
    let midnight = date.daysSince1970 * 86_400
    if isAtEnd { return (midnight, 0) }
    guard take("T") || take("t") || take(" "), let hour = digits(2), take(":"),
      let minute = digits(2), hour < 24, minute < 60, let second = second(), second <= 60,
      let fraction = fraction(), let zone = zone()
    else { return nil }
    return (midnight + hour * 3600 + minute * 60 + second - zone, fraction)
  }

  /// Seconds since 1970.
  mutating func seconds() -> (seconds: Int, nanoseconds: Int)? {
    let isNegative = take("-")
    guard var whole = digits(upTo: Self.secondsDigitCountMax) else { return nil }
    while digit() != nil { whole = .max }
    guard let fraction = fraction() else { return nil }
    return isNegative ? (-whole, -fraction) : (whole, fraction)
  }

  private mutating func take(_ letter: Unicode.Scalar) -> Bool {
    guard offset < bytes.count, bytes[offset] == UInt8(ascii: letter) else { return false }
    offset += 1
    return true
  }

  private mutating func digit() -> Int? {
    guard offset < bytes.count, bytes[offset] &- UInt8(ascii: "0") < 10 else { return nil }
    offset += 1
    return Int(bytes[offset - 1] - UInt8(ascii: "0"))
  }

  /// A number of one to `countMax` digits; later digits are not read.
  private mutating func digits(upTo countMax: Int) -> Int? {
    guard var value = digit() else { return nil }
    var count = 1
    while count < countMax, let digit = digit() {
      value = value * 10 + digit
      count += 1
    }
    return value
  }

  /// A number of exactly `count` digits.
  private mutating func digits(_ count: Int) -> Int? {
    let start = offset
    guard let value = digits(upTo: count), offset - start == count else { return nil }
    return value
  }

  /// `:` and the second; 0 if there is none.
  private mutating func second() -> Int? { take(":") ? digits(2) : 0 }

  /// A point and decimals as nanoseconds; 0 if there is no point.
  private mutating func fraction() -> Int? {
    guard take(".") || take(",") else { return 0 }
    let start = offset
    guard var value = digits(upTo: 9) else { return nil }
    for _ in (offset - start)..<9 { value *= 10 }
    while digit() != nil {}
    return value
  }

  /// Z, UTC, ±hh:mm, ±hhmm, ±hh or nothing, in seconds east of UTC.
  private mutating func zone() -> Int? {
    if isAtEnd || take("Z") || take("z") { return 0 }
    let isSpaced = take(" ")
    if bytes[offset...].elementsEqual("UTC".utf8) {
      offset = bytes.count
      return 0
    }
    let isWest = take("-")
    guard isWest || take("+") || take(" ") || isSpaced, let hour = digits(2),
      let minute = take(":") || !isAtEnd ? digits(2) : 0, hour < 24, minute < 60
    else { return nil }
    let seconds = hour * 3600 + minute * 60
    return isWest ? -seconds : seconds
  }
}
