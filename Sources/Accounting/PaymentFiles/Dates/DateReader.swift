import LedgerRecords

/// Reads the dates of one payment file or one file of balances, all in the same way.
struct DateReader {
  /// How a date was read, if the user should know it.
  enum Remark {
    /// The day was taken as it is written, although its time has an offset.
    case ignoredOffset([UInt8])
    /// The time was taken as local to the books, although its column names another zone.
    case ignoredZone(String)
  }

  /// The most days that a date may lie in the future.
  private static let aheadDayCountMax: Int = 366

  private let options: ReadingOptions
  private let lastDay: Day
  private var proof: DateOrderProof
  /// The order that the option gives, or that the proof has shown once a date needed it.
  private(set) var order: DateOrder?
  /// Whether a date needed the order before ``learn(from:line:)`` had seen any.
  private(set) var lacksProof: Bool = false
  private(set) var hasLearned: Bool = false
  /// The first date that shows whether the file writes the day or the month first.
  private(set) var firstDate: (order: DateOrder, line: Int, text: [UInt8])?
  private var isInSeconds: Bool?
  /// The most recent date without its time, and its day. Most files are sorted by date.
  private var lastWritten: (text: [UInt8], day: Day)?

  init(_ options: ReadingOptions) {
    self.options = options
    let today: Day? = options.today.flatMap { Day(text: $0.utf8) }
    lastDay = today.map { $0 + Self.aheadDayCountMax } ?? .last
    proof = DateOrderProof(.through(lastDay))
    order = options.dateOrder
  }

  /// Notes what a date says about the order of the others.
  mutating func learn(from text: [UInt8], line: Int) {
    hasLearned = true
    guard order == nil, case let date = WrittenDate.withoutTime(text), Day(text: date) == nil,
      WrittenDate.isWellFormed(date),
      WrittenDate.onlyDay(date) == nil || WrittenDate.order(shownBy: date) != nil
    else { return }
    proof.take(date, line: line)
  }

  /// Returns the day of a date, which may have a time. `zone` is that of its column.
  mutating func day(_ text: [UInt8], line: Int, zone: ColumnZone? = nil) throws(FileFault)
    -> (day: Day, remark: Remark?)
  {
    let seconds: Int? = WrittenDate.secondsSince1970(text)
    isInSeconds = isInSeconds ?? (seconds != nil)
    guard isInSeconds == (seconds != nil) else {
      throw FileFault(
        line: line,
        "the date \(text.shown) is unlike the others, as only some are seconds since 1970.")
    }
    let date: [UInt8] = WrittenDate.withoutTime(text)
    let day: Day =
      if let seconds { Day(seconds / 86_400) } else { try writtenDay(date, line: line) }
    guard day <= lastDay else {
      throw FileFault(
        line: line,
        "the date \(text.shown) is read as \(day), which is more than "
          + "\(Self.aheadDayCountMax) days ahead.")
    }
    let offset: Int? = if case .offset(let offset) = zone { offset } else { nil }
    switch seconds.map({ .utc(second: $0 % 86_400) })
      ?? WrittenTime(text.dropFirst(date.count), offset: offset)
    {
    case .local: return (day, date.count < text.count ? remark(on: zone) : nil)
    case .endOfDay: return (options.isHistory ? day + 1 : day, nil)
    case _ where !options.isHistory: return (day, .ignoredOffset(text))
    case .unknown:
      throw FileFault(
        line: line, "the time zone in \(text.shown) is ambiguous. Write its offset, like +01:00.")
    case .utc(let second):
      guard let books = options.zone else {
        throw FileFault(
          line: line,
          "\(text.shown) cannot be converted, because this host has no data for the time "
            + "zone of the books. Install tzdata.")
      }
      return (books.day(at: day.start + Int64(second) * 1_000_000_000), nil)
    }
  }

  private func remark(on zone: ColumnZone?) -> Remark? {
    guard options.isHistory, case .named(let name) = zone, name != options.zone?.name else {
      return nil
    }
    return .ignoredZone(name)
  }

  private mutating func writtenDay(_ date: [UInt8], line: Int) throws(FileFault) -> Day {
    if let lastWritten, lastWritten.text == date { return lastWritten.day }
    let day: Day = if let plain = Day(text: date) { plain } else { try otherDay(date, line: line) }
    lastWritten = (date, day)
    return day
  }

  private mutating func otherDay(_ date: [UInt8], line: Int) throws(FileFault) -> Day {
    guard WrittenDate.isWellFormed(date),
      DateOrder.allCases.contains(where: { WrittenDate.day(date, $0) != nil })
    else {
      throw FileFault(
        line: line, "the date \(date.shown) is invalid or before 1970: write it like 2026-11-30.")
    }
    if options.dateOrder == nil, let day = WrittenDate.onlyDay(date) {
      try requireOneOrder(date, line: line)
      return day
    }
    guard order != nil || hasLearned else {
      lacksProof = true
      throw FileFault(line: line, "the date \(date.shown) is ambiguous: pass --date-order.")
    }
    if order == nil { order = try proof.order() }
    guard let day = WrittenDate.day(date, order ?? .dmy) else {
      throw FileFault(
        line: line,
        "\(date.shown) is not a date in the order \((order ?? .dmy).rawValue), which "
          + (options.dateOrder == nil ? "the other dates have." : "--date-order states."))
    }
    return day
  }

  private mutating func requireOneOrder(_ text: [UInt8], line: Int) throws(FileFault) {
    guard let order = WrittenDate.order(shownBy: text) else { return }
    firstDate = firstDate ?? (order, line, text)
    guard let first = firstDate, first.order != order else { return }
    throw FileFault(
      line: line,
      "the date \(text.shown) has its day and month in another order than \(first.text.shown) in"
        + " line \(first.line). Write all dates like 2026-11-30.")
  }
}
