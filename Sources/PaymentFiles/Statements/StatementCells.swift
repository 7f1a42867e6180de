import LedgerRecords

/// Reads the amounts, currencies and dates of a bank's CSV file, all in the same way.
struct StatementCells {
  typealias Row = StatementTable.Row

  /// What a word beside an amount says.
  private enum Side {
    case debit, credit, unmarked

    private static let debitWords: Set = [
      "d", "dr", "db", "deb", "dbit", "debit", "débit", "debet", "debe", "s", "soll", "belastung",
      "af", "out",
      "withdrawal", "-",
    ]
    private static let creditWords: Set = [
      "c", "cr", "cre", "crdt", "credit", "crédit", "h", "haben", "haber", "gutschrift", "bij",
      "in", "deposit", "+",
    ]

    init?(_ text: [UInt8]) {
      let word = text.count > 12 ? "?" : text.text.lowercased()
      guard word.isEmpty || Self.debitWords.contains(word) || Self.creditWords.contains(word) else {
        return nil
      }
      self = word.isEmpty ? .unmarked : Self.debitWords.contains(word) ? .debit : .credit
    }
  }

  /// What a symbol means if nothing names the currency.
  private static let usualCurrencies = ["$": "USD", "US$": "USD", "€": "EUR", "£": "GBP"]

  private let columns: StatementColumns
  private var mark: DecimalMark?
  /// The currency of rows that name none.
  private var currency: String?
  /// The columns of debits and of credits whose amounts are mostly negative.
  private var negativeColumns: Set<StatementField> = []
  /// The column that says which amounts are debits.
  private var signPlace: Int?
  /// Whether only credits are marked, as on the statements of cards.
  private var areUnmarkedDebits = false
  private var order = DateOrder.dmy
  private var days: [[UInt8]: Day] = [:]

  init(_ all: some Sequence<Row>, _ columns: StatementColumns, _ options: BankFileOptions)
    throws(FileFault)
  {
    (self.columns, mark) = (columns, options.decimalMark)
    let places = columns.places
    var (symbol, signs, dates) = (columns.unit?.symbol, [StatementField: Int](), [[UInt8]: Int]())
    var (rows, sides) = ([(row: Row, isNegative: Bool)](), Set<Side>())
    for row in all where hasAmount(row) {
      let written = [.date, .valueDate].map { row[places[$0]] }.filter(WrittenDate.mayBeDay)
      guard !written.isEmpty else { continue }
      for date in written.map(WrittenDate.withoutTime) { dates[date] = dates[date] ?? row.line }
      for field in [StatementField.amount, .debit, .credit, .balance] {
        guard let (text, side) = Self.amount(row[places[field]]) else { continue }
        mark = mark ?? text.mark
        if symbol == nil, !text.symbol.isEmpty { symbol = text.symbol }
        if !text.isZero { signs[field, default: 0] += text.isNegative ? 1 : -1 }
        guard field == .amount else { continue }
        rows.append((row, text.isNegative))
        sides.insert(text.isNegative ? .debit : side)
      }
    }
    negativeColumns = Set(signs.filter { $0.value > 0 }.keys)
    order = if let given = options.dateOrder { given } else { try Self.order(of: dates) }
    currency = columns.unit?.code ?? Self.currency(of: symbol, given: options.currency)
    areUnmarkedDebits = sides == [.credit, .unmarked]
    for place in [places[.sign]].compactMap(\.self) + columns.texts where signPlace == nil {
      try takeSigns(
        from: place, rows, isSigned: sides.contains(.debit), options)
    }
  }

  /// Takes a column as that of the signs if its words say so, and the amounts do not.
  private mutating func takeSigns(
    from place: Int, _ rows: [(row: Row, isNegative: Bool)], isSigned: Bool,
    _ options: BankFileOptions
  ) throws(FileFault) {
    var (sides, unsignedCount, other) = (Set<Side>(), 0, Row?.none)
    for (row, isNegative) in rows {
      guard let side = Side(row[place]) else {
        guard place == columns.places[.sign] else { return }
        other = other ?? row
        continue
      }
      sides.insert(side)
      if side == .debit { unsignedCount += isNegative ? -1 : 1 }
    }
    let marksCredits = sides == [.credit, .unmarked] && !isSigned && other == nil
    guard unsignedCount >= 0 && sides.contains(.debit) || marksCredits else { return }
    guard unsignedCount > 0 || marksCredits || options.columns[.sign] != nil else {
      throw FileFault(
        "as many debits are negative as positive. If column \(place + 1) gives their signs, say"
          + " --column sign=\(place + 1); otherwise --ignore-column \(place + 1).")
    }
    if let other {
      throw FileFault(
        line: other.line,
        "the amounts have no signs, and \(other[place].shown) is neither debit nor credit. Name the"
          + " column that says so with --column sign=NAME, or say --ignore-column \(place + 1).")
    }
    (signPlace, areUnmarkedDebits) = (place, marksCredits)
  }

  private static func currency(of symbol: String?, given: String?) -> String? {
    guard let symbol else { return given }
    if let given, CurrencySymbols.isSymbol(symbol, of: given) { return given }
    if (try? Currency(iso4217: symbol.uppercased())) != nil { return symbol.uppercased() }
    return usualCurrencies[symbol] ?? given
  }

  /// The only order of day and month under which all are dates. `dates`: with their first lines.
  private static func order(of dates: [[UInt8]: Int]) throws(FileFault) -> DateOrder {
    let sorted = dates.sorted { ($0.value, $0.key.text) < ($1.value, $1.key.text) }
    let readings = DateOrder.allCases.map { order in
      (
        order: order,
        days: sorted.map { order.isUsual(for: $0.key) ? WrittenDate.day($0.key, order) : nil }
      )
    }
    let whole = readings.filter { !$0.days.contains(nil) }
    guard let first = whole.first else {
      // The reader of the rows names the date that does not fit.
      return readings.min { $0.days.count { $0 == nil } < $1.days.count { $0 == nil } }?.order
        ?? .dmy
    }
    guard let other = whole.first(where: { $0.days != first.days }),
      let place = sorted.indices.first(where: { first.days[$0] != other.days[$0] })
    else { return first.order }
    let cures = [first, other].map {
      "--date-order \($0.order.rawValue) reads \($0.days[place] ?? .first)"
    }
    throw FileFault(
      line: sorted[place].value,
      "the date \(sorted[place].key.shown) is ambiguous, and no other decides:"
        + " \(cures.joined(separator: ", and ")).")
  }

  mutating func day(_ text: [UInt8], line: Int) throws(FileFault) -> Day {
    let date = WrittenDate.withoutTime(text)
    if let known = days[date] { return known }
    guard let day = WrittenDate.day(date, order) else {
      throw FileFault(
        line: line, "\(text.shown) is no date in the order of the others: write it like 2026-11-30."
      )
    }
    days[date] = day
    return day
  }

  func hasAmount(_ row: Row) -> Bool {
    [.amount, .debit, .credit].contains { row[columns.places[$0]].contains(where: \.isDigit) }
  }

  func currency(_ row: Row) throws(FileFault) -> String? {
    let cell = row[columns.places[.currency]]
    guard !cell.isEmpty, !WrittenDate.mayBeDay(cell) else { return currency }
    let text = cell.text.uppercased()
    if let currency, CurrencySymbols.isSymbol(text, of: currency) { return currency }
    guard Self.usualCurrencies[text] != nil || Currency(code: text.utf8, exponent: 0) != nil else {
      throw FileFault(
        line: row.line, "\(cell.shown) is no currency: write its code, or give --currency.")
    }
    return Self.usualCurrencies[text] ?? text
  }

  /// An amount, and what a word after it, such as DR, says.
  private static func amount(_ cell: [UInt8]) -> (AmountText, Side)? {
    guard !cell.isEmpty else { return nil }
    let word = Array(cell.reversed().prefix { ($0 | 0x20) &- 0x61 < 26 }.reversed())
    let side = word.isEmpty ? .unmarked : Side(word)
    return AmountText(Array(cell.dropLast(side == nil ? 0 : word.count))).map {
      ($0, side ?? .unmarked)
    }
  }

  /// Nil for a cell that is empty, or has a dash.
  func number(_ field: StatementField, _ row: Row) throws(FileFault) -> BankAmount? {
    let cell = row[columns.places[field]]
    if cell.count <= 3, ["", "-", "--", "–", "—"].contains(cell.text) { return nil }
    guard let (text, side) = Self.amount(cell) else {
      throw FileFault(line: row.line, "\(cell.shown) is no amount: write it like 1250.50.")
    }
    let code = try currency(row)
    let number: [UInt8]
    do { number = try text.number(in: code ?? "an unnamed currency", mark: mark) } catch {
      throw FileFault(line: row.line, error.message)
    }
    let amount = try BankAmount(number, line: row.line)
    if field == .debit || field == .credit {
      return negativeColumns.contains(field) ? -amount : amount
    }
    guard field == .amount, side == .unmarked else {
      return side == .debit ? -amount.magnitude : amount
    }
    let marked = Side(row[signPlace])
    return marked == .debit || marked == .unmarked && areUnmarkedDebits ? -amount : amount
  }

  /// The signed amount of a row; nil if it has none.
  func amount(_ row: Row) throws(FileFault) -> BankAmount? {
    let (debit, credit) = (try number(.debit, row), try number(.credit, row))
    return debit ?? credit == nil ? try number(.amount, row) : (credit ?? .zero) - (debit ?? .zero)
  }
}
