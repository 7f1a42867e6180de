import HybridTime
import LedgerRecords

/// The order of day, month and year in a date. A year of four digits at the beginning decides
/// alone.
package enum DateOrder: String, CaseIterable, Sendable {
  case dmy, mdy, ymd

  /// The places of the year, the month and the day.
  fileprivate var places: [Int] {
    self == .dmy ? [2, 1, 0] : self == .mdy ? [2, 0, 1] : [0, 1, 2]
  }

  /// Returns whether people write such a text in this order: the day first before a point, and a
  /// short year first only before a hyphen.
  func isUsual(for text: [UInt8]) -> Bool {
    let hasName = text.contains { $0 >= 0x41 }
    return switch self {
    case .dmy: true
    case .mdy: hasName || !text.contains(0x2e)
    case .ymd: !hasName && text.contains(0x2d)
    }
  }
}

/// Dates as people write them.
enum WrittenDate {
  /// Returns whether a text begins with a date in any order.
  static func isDate(_ text: [UInt8]) -> Bool { days(text).contains { (0..<100_000).contains($0) } }

  /// Returns the number that a text of 9 or 10 digits is, without its fraction.
  static func secondsSince1970(_ text: [UInt8]) -> Int? {
    let whole: ArraySlice<UInt8> = text.prefix(while: \.isDigit)
    let rest: ArraySlice<UInt8> = text.dropFirst(whole.count)
    guard (9...10).contains(whole.count), whole.first != 0x30,
      rest.isEmpty || rest.first == 0x2e && rest.dropFirst().allSatisfy(\.isDigit),
      let seconds = Int(Array(whole).text), seconds / 86_400 <= Day.last.number
    else { return nil }
    return seconds
  }

  /// Returns the day that a text means in an order, or nil if there is none.
  static func day(_ text: [UInt8], _ order: DateOrder) -> Day? {
    days(text, order).first { (0...Day.last.number).contains($0) }.map { Day($0) }
  }

  /// Returns the order of a date such as 30/11/2026, in which only the size of the day shows it.
  static func order(shownBy text: [UInt8]) -> DateOrder? {
    guard !text.prefix(3).allSatisfy(\.isDigit), case let date = withoutTime(text),
      DateOrder.mdy.isUsual(for: date)
    else { return nil }
    let possible: [DateOrder] = [.dmy, .mdy].filter { day(date, $0) != nil }
    return possible.count == 1 ? possible[0] : nil
  }

  /// Returns whether a text has the digits of a date, and at most the name of a month besides.
  static func mayBeDay(_ text: [UInt8]) -> Bool {
    guard text.count(where: \.isDigit) >= 3, case let date = withoutTime(text) else { return false }
    return date.count { $0 >= 0x41 } <= 9 && text.prefix(11).contains(where: \.isDigit)
      || date.count <= 30 && isWellFormed(date)
  }

  static func withoutTime(_ text: [UInt8]) -> [UInt8] {
    let date = text.prefix { $0 != UInt8(ascii: ":") }
    guard date.count < text.count else {
      // The basic form of ISO 8601 has no colon, as in 20260301T0230Z.
      let mark: Int? = text.indices.dropFirst(8).first {
        text[$0] | 0x20 == 0x74 && text[$0 - 1].isDigit
      }
      return mark.map { Array(text[..<$0]) } ?? text
    }
    return Array(date[..<(date.lastIndex { " Tt".utf8.contains($0) } ?? 0)])
  }

  /// Returns whether a text is nothing but a day, a month and a year.
  static func isWellFormed(_ date: [UInt8]) -> Bool {
    var parts: [String] = parts(of: date)
    if parts.count == 1, let joined = Self.parts(ofJoined: parts[0], .dmy),
      joined.joined() == parts[0]
    {
      parts = joined
    }
    let digitCounts: [Int] = parts.filter { $0.utf8.allSatisfy(\.isDigit) }.map(\.utf8.count)
    let nameCount: Int = parts.count { MonthNames.month($0) != nil }
    return date.count <= 40 && parts.count == 3 && digitCounts.count + nameCount == 3
      && nameCount < 2
      && (digitCounts.contains(4) || digitCounts.last == 2 || digitCounts.first == 2)
  }

  /// Returns the day of a well-formed date, if no order is needed to read it.
  static func onlyDay(_ date: [UInt8]) -> Day? {
    // A short year may also come first, unless points or a month's name show the order.
    let digitCounts: [Int] = date.split { !$0.isDigit }.map(\.count)
    guard
      digitCounts.contains(4) || digitCounts == [8]
        || digitCounts.last == 2 && date.contains(where: { $0 == 0x2e || $0 >= 0x41 })
    else { return nil }
    let meant: Set<Int> = Set(days(date))
    guard meant.count == 1, let day = meant.first, (0...Day.last.number).contains(day) else {
      return nil
    }
    return Day(day)
  }

  private static func parts(of text: [UInt8]) -> [String] {
    text.prefix(40).split { "-./, ".utf8.contains($0) }.map { Vocabulary.key(Array($0)) }
      .filter { $0 != "de" }
  }

  /// Splits a date without separators, such as 20251003 or 03oct25. A date of digits only needs a
  /// given order if its year has two digits or comes last.
  private static func parts(ofJoined text: String, _ order: DateOrder?) -> [String]? {
    let digits: Substring = text.prefix(while: \.isNumber)
    let month: Substring = text.dropFirst(digits.count).prefix(while: \.isLetter)
    let year: Substring = text.dropFirst(digits.count + month.count)
    if (1...4).contains(digits.count), MonthNames.month(String(month)) != nil,
      year.first?.isNumber == true
    {
      return [digits, month, year].map(String.init)
    }
    guard digits.count == 8 || digits.count == 6 && order != nil else { return nil }
    let beginsWithYear: Bool =
      order == nil
      || ["19", "20"].contains(digits.prefix(2)) && digits.dropFirst(4).prefix(2) <= "12"
    let count: Int = digits.count == 8 && beginsWithYear ? 4 : 2
    return [digits.prefix(count), digits.dropFirst(count).prefix(2), digits.dropFirst(count + 2)]
      .map(String.init)
  }

  /// Returns the days since 1970 that the beginning of a text may mean.
  private static func days(_ text: [UInt8], _ order: DateOrder? = nil) -> [Int] {
    var parts: [String] = Array(parts(of: text).prefix(3))
    if let first = parts.first, let joined = Self.parts(ofJoined: first, order) { parts = joined }
    guard parts.count == 3 else { return [] }
    let named = parts.firstIndex { MonthNames.month($0) != nil }
    let numbers = parts.compactMap { part in
      MonthNames.month(part)
        ?? UInt16(part.prefix(while: \.isNumber)).map(Int.init)
    }
    guard numbers.count == 3 else { return [] }
    // The places of the year, the month and the day.
    var orders = text.contains(0x2e) && named == nil ? [[2, 1, 0]] : [[2, 1, 0], [2, 0, 1]]
    if let order, named == nil || order == .ymd && named == 1 && parts[2].count <= 2 {
      orders = [order.places]
    }
    if parts[0].count == 4, named != 0 { orders = [[0, 1, 2]] }
    return orders.filter { named ?? $0[1] == $0[1] }.compactMap { order in
      let year = numbers[order[0]]
      return CivilDate(
        year: year + (year < 70 && parts[order[0]].prefix(while: \.isNumber).count <= 2 ? 2000 : 0),
        month: numbers[order[1]], day: numbers[order[2]])?
        .daysSince1970
    }
  }
}
