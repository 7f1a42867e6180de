/// The time of day after a date, as far as it decides the day.
enum WrittenTime: Equatable {
  /// The date has no time, or a time without a zone.
  case local
  /// The time is 24:00 without a zone, which is the start of the next day.
  case endOfDay
  /// The time has a zone, and lies this many seconds after the written day began in UTC.
  case utc(second: Int)
  /// The time is followed by something other than an offset. Abbreviations such as CST are
  /// ambiguous.
  case unknown

  /// Reads a text such as ` 23:30:00.5+00`, `T23:30Z` or ` 11:30 PM UTC-5`. `offset` applies
  /// to a time without a zone.
  init(_ written: ArraySlice<UInt8>, offset usual: Int? = nil) {
    var text: ArraySlice<UInt8> = written.drop { !$0.isDigit }
    var clock: [Int] = Self.removeClock(&text)
    if text.first.map(".,".utf8.contains) == true { text = text.dropFirst().drop(while: \.isDigit) }
    let isAfternoon: Bool = Self.remove("pm", from: &text)
    if isAfternoon || Self.remove("am", from: &text), !clock.isEmpty {
      clock[0] = clock[0] % 12 + (isAfternoon ? 12 : 0)
    }
    let hasZone: Bool = !text.allSatisfy(\.isBlank)
    guard hasZone || usual != nil && !clock.isEmpty else {
      self = clock.first == 24 ? .endOfDay : .local
      return
    }
    // A leap second belongs to the day that it ends.
    if clock.count == 3, clock[2] == 60 { clock[2] = 59 }
    guard clock.count >= 2, let second = Self.seconds(clock),
      let offset = hasZone ? Self.offset(text) : usual
    else {
      self = .unknown
      return
    }
    self = .utc(second: second - offset)
  }

  /// Returns the seconds by which a zone such as `+01:00` or `UTC-5` is ahead of UTC.
  static func offset(_ written: ArraySlice<UInt8>) -> Int? {
    var text: ArraySlice<UInt8> = written
    let isNamed: Bool = ["utc", "gmt", "z"].contains { remove($0, from: &text) }
    if isNamed, text.allSatisfy(\.isBlank) || text.first == UInt8(ascii: "[") { return 0 }
    let isWest: Bool = remove("-", from: &text) || remove("\u{2212}", from: &text)
    guard isWest || remove("+", from: &text) else { return nil }
    let isJoined: Bool = text.prefix(while: \.isDigit).count > 2
    var parts: [Int] = removeNumbers(&text)
    if isJoined, parts.count == 1 { parts = [parts[0] / 100, parts[0] % 100] }
    // The name of the zone may follow.
    guard text.first.map(" [(".utf8.contains) ?? true else { return nil }
    return seconds(parts).map { isWest ? -$0 : $0 }
  }

  /// Converts hours and optional minutes and seconds to seconds.
  private static func seconds(_ parts: [Int]) -> Int? {
    guard let hours = parts.first, hours <= 24, parts.dropFirst().allSatisfy({ $0 < 60 }) else {
      return nil
    }
    return zip(parts, [3600, 60, 1]).reduce(0) { $0 + $1.0 * $1.1 }
  }

  /// Removes a time such as `02:30`, or `023000` in the basic form of ISO 8601.
  private static func removeClock(_ text: inout ArraySlice<UInt8>) -> [Int] {
    let digits: [Int] = text.prefix(7).prefix(while: \.isDigit).map { Int($0 - 0x30) }
    guard digits.count == 4 || digits.count == 6 else { return removeNumbers(&text) }
    text = text.dropFirst(digits.count)
    return stride(from: 0, to: digits.count, by: 2).map { 10 * digits[$0] + digits[$0 + 1] }
  }

  /// Removes up to three numbers that colons separate.
  private static func removeNumbers(_ text: inout ArraySlice<UInt8>) -> [Int] {
    var found: [Int] = []
    while found.count < 3, case let digits = text.prefix(4).prefix(while: \.isDigit),
      !digits.isEmpty
    {
      found.append(digits.reduce(0) { $0 * 10 + Int($1 - 0x30) })
      text = text.dropFirst(digits.count)
      guard text.first == UInt8(ascii: ":") else { break }
      text = text.dropFirst()
    }
    return found
  }

  /// Removes a word in any letter case, and the spaces before it.
  private static func remove(_ word: String, from text: inout ArraySlice<UInt8>) -> Bool {
    let rest: ArraySlice<UInt8> = text.drop(while: \.isBlank)
    guard rest.starts(with: word.utf8, by: { ($0 &- 0x41 < 26 ? $0 | 0x20 : $0) == $1 }) else {
      return false
    }
    text = rest.dropFirst(word.utf8.count)
    return true
  }
}
