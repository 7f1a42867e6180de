import LedgerRecords

/// Reads the amounts, currencies and dates of a bank's CSV file, all in the same way.
struct StatementCells {
  typealias Row = StatementTable.Row

  private static let debitWords: Set = [
    "d", "dr", "db", "dbit", "debit", "débit", "debet", "s", "soll", "belastung", "af", "out",
    "withdrawal", "-",
  ]
  private static let creditWords: Set = [
    "c", "cr", "crdt", "credit", "crédit", "h", "haben", "gutschrift", "bij", "in", "deposit", "+",
  ]
  /// What a symbol means if nothing names the currency.
  private static let usualCurrencies = ["$": "USD", "US$": "USD", "€": "EUR", "£": "GBP"]

  private let columns: StatementColumns
  private var mark: DecimalMark?
  /// The currency of rows that name none.
  private var currency: String?
  /// Whether the column of debits has them as negative amounts.
  private var areDebitsSigned = false
  private var signPlace: Int?
  private var order = DateOrder.dmy
  private var days: [[UInt8]: Day] = [:]

  init(_ rows: some Sequence<Row>, _ columns: StatementColumns, _ options: BankFileOptions)
    throws(FileFault)
  {
    (self.columns, mark) = (columns, options.decimalMark)
    let places = columns.places
    var (symbol, signs, hasNegative) = (columns.unit?.symbol, 0, false)
    var (dates, words) = ([[UInt8]: Int](), [String: Int]())
    for row in rows where hasAmount(row) {
      let written = [.date, .valueDate].map { row[places[$0]] }.filter(WrittenDate.mayBeDay)
      guard !written.isEmpty else { continue }
      for field in [StatementField.amount, .debit, .credit, .balance] {
        guard let (text, isDebit) = Self.amount(row[places[field]]) else { continue }
        mark = mark ?? text.mark
        if symbol == nil, !text.symbol.isEmpty { symbol = text.symbol }
        if field == .amount, text.isNegative || isDebit { hasNegative = true }
        if field == .debit, !text.isZero { signs += text.isNegative ? 1 : -1 }
      }
      for date in written.map(WrittenDate.withoutTime) { dates[date] = dates[date] ?? row.line }
      if words.count < 64 {
        let word = row[places[.sign]].bankText().lowercased()
        words[word] = words[word] ?? row.line
      }
    }
    areDebitsSigned = signs > 0
    order = if let given = options.dateOrder { given } else { try Self.order(of: dates) }
    currency = columns.unit?.code ?? Self.currency(of: symbol, given: options.currency)
    guard let place = places[.sign], places[.amount] != nil, !hasNegative,
      options.columns[.sign] != nil || words.keys.contains(where: Self.debitWords.contains)
    else { return }
    signPlace = place
    let others = words.filter {
      !Self.debitWords.contains($0.key) && !Self.creditWords.contains($0.key)
    }
    guard let (word, line) = others.min(by: { $0.value < $1.value }) else { return }
    throw FileFault(
      line: line,
      "the amounts have no signs, and '\(word)' is neither debit nor credit. Name the column that"
        + " says so with --column sign=NAME, or say --ignore-column \(place + 1).")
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

  func currency(_ row: Row) -> String? {
    let cell = row[columns.places[.currency]]
    guard !cell.isEmpty, !WrittenDate.mayBeDay(cell) else { return currency }
    let text = cell.bankText().uppercased()
    if let currency, CurrencySymbols.isSymbol(text, of: currency) { return currency }
    return Self.usualCurrencies[text] ?? text
  }

  /// An amount, and whether a word after it, such as DR, makes it a debit.
  private static func amount(_ cell: [UInt8]) -> (AmountText, isDebit: Bool)? {
    guard !cell.isEmpty else { return nil }

    let word = Array(cell.reversed().prefix { ($0 | 0x20) &- 0x61 < 26 }.reversed()).text
      .lowercased()
    let isDebit = debitWords.contains(word)
    let number = cell.dropLast(isDebit || creditWords.contains(word) ? word.utf8.count : 0)
    return AmountText(Array(number)).map { ($0, isDebit) }
  }

  /// Nil for a cell that is empty, or has a dash.
  func number(_ cell: [UInt8], _ row: Row) throws(FileFault) -> BankAmount? {
    if cell.count <= 3, !cell.contains(where: { $0.isDigit || $0 == UInt8(ascii: "#") }) {
      return nil
    }
    guard let (text, isDebit) = Self.amount(cell) else {
      throw FileFault(line: row.line, "\(cell.shown) is no amount: write it like 1250.50.")
    }
    let code = currency(row)
    let number: [UInt8]
    do { number = try text.number(in: code ?? "an unnamed currency", mark: mark) } catch {
      throw FileFault(line: row.line, error.message)
    }
    let amount = try BankAmount(number, line: row.line)
    return isDebit && !amount.isNegative ? -amount : amount
  }

  /// The signed amount of a row; nil if it has none.
  func amount(_ row: Row) throws(FileFault) -> BankAmount? {
    if let place = columns.places[.amount] {
      let isDebit = Self.debitWords.contains(row[signPlace].bankText().lowercased())
      return try number(row[place], row).map { isDebit ? -$0 : $0 }
    }
    let debit = try number(row[columns.places[.debit]], row).map { areDebitsSigned ? $0 : -$0 }
    let credit = try number(row[columns.places[.credit]], row)
    return debit ?? credit == nil ? nil : (debit ?? .zero) + (credit ?? .zero)
  }
}
