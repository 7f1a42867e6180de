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
  private static let monthNames = """
    january february march april may june july august september october november december
    """.split(separator: " ")
  private static let months = monthNames.map { $0.prefix(3) }

  private static let monthWords: Set<String> = Set((monthNames + months).map(String.init))

  static func isMonth(_ word: String) -> Bool { monthWords.contains(word) }

  /// Returns the earliest date that a text may mean, as 2026-01-02, or nil if it is none.
  static func earliest(_ text: [UInt8]) -> String? {
    guard let first = days(text).min(), (0..<100_000).contains(first) else { return nil }
    return Day(first).description
  }

  /// Parses a value date. If `today` is given, a date too far after it is refused.
  static func day(_ text: [UInt8], today: String?) throws(FileFault) -> Day {
    let day = if let plain = Day(text: text) { plain } else { try unambiguousDay(by: text) }
    if let today = today.flatMap({ Day(text: $0.utf8) }), day > today + 366 {
      throw FileFault(
        "the date \(text.shown) is read as \(day), which is more than 366 days ahead.")
    }
    return day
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
    text.count(where: \.isDigit) >= 3 && withoutTime(text).count { $0 >= 0x41 } <= 9
      && text.prefix(11).contains(where: \.isDigit)
  }

  static func withoutTime(_ text: [UInt8]) -> [UInt8] {
    let date = text.prefix { $0 != UInt8(ascii: ":") }
    guard date.count < text.count else { return text }
    return Array(date[..<(date.lastIndex { " Tt".utf8.contains($0) } ?? 0)])
  }

  /// Returns the one day that a text means. A time of day may follow it.
  private static func unambiguousDay(by text: [UInt8]) throws(FileFault) -> Day {
    let date = withoutTime(text)
    let parts = date.split { "-./, ".utf8.contains($0) }.map { Array($0).text.lowercased() }
    let numbers = parts.filter { $0.utf8.allSatisfy(\.isDigit) }.map(\.utf8.count)
    let names = parts.count { part in part.count >= 3 && monthNames.contains { $0.hasPrefix(part) }
    }
    // A short year may also come first, unless points or a month's name show the order.
    let hasYear = numbers.contains(4) || numbers.last == 2 && (names == 1 || date.contains(0x2e))
    let isWhole =
      parts.count == 3
      ? numbers.count + names == 3 && names < 2 && hasYear : numbers == [8] && parts.count == 1
    let meant = Set(isWhole ? days(date) : []).sorted()
    guard let first = meant.first, (0...Day.last.number).contains(first) else {
      throw FileFault(
        "the date \(text.shown) is invalid, before 1970, or has an ambiguous year: write "
          + "it like 2026-11-30."
      )
    }
    guard meant.count == 1 else {
      throw FileFault(
        "the date \(text.shown) is ambiguous: write it as \(Day(first)) or as \(Day(meant[1])).")
    }
    return Day(first)
  }

  /// Splits a date without separators, such as 20251003 or 03oct25. A date of digits only needs a
  /// given order if its year has two digits or comes last.
  private static func parts(ofJoined text: String, _ order: DateOrder?) -> [String]? {
    let digits: Substring = text.prefix(while: \.isNumber)
    let month: Substring = text.dropFirst(digits.count).prefix(while: \.isLetter)
    let year: Substring = text.dropFirst(digits.count + month.count)
    if (1...4).contains(digits.count), isMonth(String(month)), year.first?.isNumber == true {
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
    var parts = text.prefix(40).split { "-./, ".utf8.contains($0) }.prefix(3).map {
      Array($0).text.lowercased()
    }
    if let first = parts.first, let joined = Self.parts(ofJoined: first, order) { parts = joined }
    guard parts.count == 3 else { return [] }
    let named = parts.firstIndex { months.contains($0.prefix(3)) }
    let numbers = parts.compactMap { part in
      months.firstIndex(of: part.prefix(3)).map { $0 + 1 }
        ?? UInt16(part.prefix(while: \.isNumber)).map(Int.init)
    }
    guard numbers.count == 3 else { return [] }
    // The places of the year, the month and the day.
    var orders = text.contains(0x2e) && named == nil ? [[2, 1, 0]] : [[2, 1, 0], [2, 0, 1]]
    if let order, named == nil { orders = [order.places] }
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
