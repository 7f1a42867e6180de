import HybridTime

/// Dates as people write them.
enum WrittenDate {
  private static let months = "jan feb mar apr may jun jul aug sep oct nov dec".split(
    separator: " ")

  /// The earliest date that a text may mean, as 2026-01-02; nil if it is none.
  static func earliest(_ text: [UInt8]) -> String? {
    var parts = text.prefix(40).split { "-./, ".utf8.contains($0) }.prefix(3).map {
      Array($0).text.lowercased()
    }
    if let first = parts.first?.prefix(while: \.isNumber), first.count == 8 {
      parts = [first.prefix(4), first.dropFirst(4).prefix(2), first.suffix(2)].map(String.init)
    }
    guard parts.count == 3 else { return nil }
    let named = parts.firstIndex { months.contains($0.prefix(3)) }
    let numbers = parts.compactMap { part in
      months.firstIndex(of: part.prefix(3)).map { $0 + 1 }
        ?? UInt16(part.prefix(while: \.isNumber)).map(Int.init)
    }
    guard numbers.count == 3 else { return nil }
    // The places of the year, the month and the day.
    var orders = text.contains(0x2e) && named == nil ? [[2, 1, 0]] : [[2, 1, 0], [2, 0, 1]]
    if parts[0].count == 4, named != 0 { orders = [[0, 1, 2]] }
    let days = orders.filter { named ?? $0[1] == $0[1] }.compactMap { order in
      let year = numbers[order[0]]
      return CivilDate(
        year: year + (year < 70 ? 2000 : 0), month: numbers[order[1]], day: numbers[order[2]])?
        .daysSince1970
    }
    guard let first = days.min(), (0..<100_000).contains(first) else { return nil }
    return String(TimeText.text(nanoseconds: Int64(first) * 86_400_000_000_000).prefix(10))
  }
}
