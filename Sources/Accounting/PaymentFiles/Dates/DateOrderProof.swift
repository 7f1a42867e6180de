import LedgerRecords

/// Finds the only order of day, month and year under which all dates of a file are valid.
struct DateOrderProof {
  /// When a year of two digits may come first, although few people write it so.
  enum YearFirst {
    /// The dates lie close together, as in a bank statement, so it must not spread them.
    case unlessSpread
    /// The dates may span many years, so only a day after this one rules it out.
    case through(Day)
  }

  /// The dates under one order.
  private struct Reading {
    /// The number of dates that are invalid, or that people do not write in this order.
    var oddCount: Int = 0
    var isValid: Bool = true
    var first: Int = .max
    var last: Int = 0

    var span: Int { max(last - first, 0) }
  }

  private struct Difference {
    let line: Int
    let text: [UInt8]
    let days: [Day]
  }

  private static let seenCountMax: Int = 50_000

  private let yearFirst: YearFirst
  private var readings: [DateOrder: Reading] = [:]
  /// For each pair of orders, the first date that they read differently.
  private var differences: [[DateOrder]: Difference] = [:]
  private var hasPoints: Bool = false
  private var seen: Set<[UInt8]> = []

  init(_ yearFirst: YearFirst) { self.yearFirst = yearFirst }

  /// Takes a date without its time.
  mutating func take(_ text: [UInt8], line: Int) {
    guard !seen.contains(text) else { return }
    if seen.count < Self.seenCountMax, text.count <= 40 { seen.insert(text) }
    hasPoints = hasPoints || text.contains(UInt8(ascii: "."))
    var earlier: [(order: DateOrder, day: Day)] = []
    for order in DateOrder.allCases {
      // Only an option can say that a short year stands before the name of a month.
      let day: Day? = WrittenDate.day(text, text.contains { $0 >= 0x41 } ? .dmy : order)
      var reading: Reading = readings[order] ?? Reading()
      defer { readings[order] = reading }
      if day == nil || !order.isUsual(for: text) { reading.oddCount += 1 }
      guard let day else {
        reading.isValid = false
        continue
      }
      reading.first = min(reading.first, day.number)
      reading.last = max(reading.last, day.number)
      for other in earlier where other.day != day && differences[[other.order, order]] == nil {
        differences[[other.order, order]] = Difference(
          line: line, text: text, days: [other.day, day])
      }
      earlier.append((order, day))
    }
  }

  /// Returns the order, or nil if all possible ones give the same days. If none is possible, it
  /// returns the best one, and the invalid date is reported when its row is read.
  func order() throws(FileFault) -> DateOrder? {
    let possible: [DateOrder] = possibleOrders
    guard let first = possible.first else {
      return DateOrder.allCases.min { self[$0].oddCount < self[$1].oddCount }
    }
    for other in possible {
      guard let difference = differences[[first, other]] else { continue }
      let cures: [String] = zip([first, other], difference.days).map {
        "--date-order \($0.rawValue) reads \($1)"
      }
      throw FileFault(
        line: difference.line,
        "the date \(difference.text.shown) is ambiguous, and no other date shows the order "
          + "of day and month: \(cures.joined(separator: ", and ")).")
    }
    return possible.count == 1 ? first : nil
  }

  private subscript(order: DateOrder) -> Reading { readings[order] ?? Reading() }

  private var possibleOrders: [DateOrder] {
    let usual: [DateOrder] = [.dmy, .mdy].filter { self[$0].oddCount == 0 }
    let own: Reading = self[.ymd]
    let isPossible: Bool =
      switch (yearFirst, usual.first.map { self[$0].span }) {
      case (_, nil): own.oddCount == 0
      case (.through(let last), _): own.isValid && own.last <= last.number
      case (.unlessSpread, let span?):
        // With points it is rare, so it is considered only if the other order spreads the dates.
        own.oddCount == 0
          || own.isValid && (hasPoints ? span > own.span + 300 : own.span < span + 300)
      }
    return usual + (isPossible ? [.ymd] : [])
  }
}
