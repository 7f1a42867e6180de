import LedgerRecords

/// A row of a bank's CSV file, with its numbers as they are written.
struct TableLine {
  let row: StatementTable.Row
  var date, valueDate: Day?
  var amount, debit, credit, fee, balance: BankAmount?
  /// Whether a word after ``amount``, such as CR, has given the row's sign.
  var isMarked: Bool = false
  /// Whether a word stands for the row's date or its balance, and says that it is not booked.
  var isPending: Bool = false
  var account, currency: String?
  var label: BankWords.Label = .plain
  var labelPlace: Int?

  var labelText: String { BankWords.label(row[labelPlace]) }
  var hasAmount: Bool { amount != nil || debit != nil || credit != nil }

  var isBalanceOrSkipped: Bool {
    switch label {
    case .opening, .closing: true
    case .stated(let meaning): meaning != .entry
    case .plain, .total, .balance: false
    }
  }

  /// Whether the row may be an entry, and so can show how the file writes entries.
  var mayBeEntry: Bool { hasAmount && date != nil && !isBalanceOrSkipped }
}

/// Reads the amounts, currencies and dates of a bank's CSV file, all in the same way.
struct StatementCells {
  typealias Row = StatementTable.Row

  /// What a symbol means if nothing names the currency.
  private static let usualCurrencies = ["$": "USD", "US$": "USD", "€": "EUR", "£": "GBP"]

  private let columns: StatementColumns
  private var mark: DecimalMark?
  /// The currency of rows that name none.
  private(set) var currency: String?
  /// The order of day, month and year, or nil if every order gives the same dates.
  private var order: DateOrder?
  /// Whether all dates are seconds since 1970. Their days are those of UTC.
  private var isInSeconds: Bool = true
  private var days: [[UInt8]: Day] = [:]
  private let words: BankWords
  private let isReversed: Bool

  init(_ all: [Row], _ columns: StatementColumns, _ options: BankFileOptions) throws(FileFault) {
    self.columns = columns
    mark = options.decimalMark
    words = BankWords(options)
    isReversed = options.signs == .reversed
    let places = columns.places
    let unit: AmountUnit? = columns.unit(of: [.amount, .debit, .credit, .balance])
    var symbol: String? = unit?.symbol
    var proof = DateOrderProof(.unlessSpread)
    for row in all where hasAmount(row) {
      let written = [.date, .valueDate].map { row[places[$0]] }.filter(WrittenDate.mayBeDay)
      guard !written.isEmpty else { continue }
      for date in written.map(WrittenDate.withoutTime) {
        isInSeconds = isInSeconds && WrittenDate.secondsSince1970(date) != nil
        if !isInSeconds { proof.take(date, line: row.line) }
      }
      for field in [StatementField.amount, .debit, .credit, .balance] {
        guard let (text, _) = Self.parseAmount(row[places[field]]) else { continue }
        mark = mark ?? text.mark
        if symbol == nil, !text.symbol.isEmpty { symbol = text.symbol }
      }
    }
    order = if let given = options.dateOrder { given } else { try proof.order() }
    currency = unit?.code ?? Self.currency(of: symbol, given: options.currency)
    if let code = unit?.unknownCode, unit?.isMereWord == false,
      !CurrencySymbols.isSymbol(code, of: currency ?? "")
    {
      currency = code
    }
    if let symbol = unit?.symbol, currency != nil || AmountUnit.isScale(symbol) {
      try AmountUnit.require(symbol, of: currency ?? "the account's currency")
    }
  }

  func state(in layout: inout BankFileOptions) {
    layout.decimalMark = mark
    layout.dateOrder = order
  }

  mutating func line(_ row: Row) throws(FileFault) -> TableLine {
    var line = TableLine(row: row)
    let hasAmount: Bool = hasAmount(row)
    (line.label, line.labelPlace) = words.label(of: row, hasAmount: hasAmount)
    let dates: [[UInt8]?] = [.date, .valueDate].map { row[columns.places[$0]] }
      .map { WrittenDate.mayBeDay($0) ? $0 : nil }
    guard line.label != .stated(.skip),
      dates != [nil, nil] || hasAmount || line.isBalanceOrSkipped
    else { return line }
    line.isPending = [.date, .balance].contains {
      BankWords.mentionsUnbooked(row[columns.places[$0]])
    }
    if dates == [nil, nil], line.label == .plain, row[columns.places[.date]].isEmpty {
      // A bank gives a purchase its own date at once, and the posting date when it books it.
      let isMade: Bool = columns.texts.contains {
        columns.isDate($0) && WrittenDate.isDate(row[$0])
      }
      if isMade || words.states("", as: .unbooked) == true { line.isPending = true }
    }
    let account: String = row[columns.places[.account]].bankText()
    line.account = account.isEmpty ? nil : account
    line.currency = try currency(row)
    line.debit = try parseNumber(.debit, line)?.value
    line.credit = try parseNumber(.credit, line)?.value
    if line.debit ?? line.credit == nil, let (value, isMarked) = try parseNumber(.amount, line) {
      line.amount = value
      line.isMarked = isMarked
    }
    line.fee = try parseNumber(.fee, line)?.value
    if !line.hasAmount, line.fee ?? .zero != .zero { line.amount = .zero }
    if row[columns.places[.balance]].contains(where: \.isDigit),
      let (value, isMarked) = try parseNumber(.balance, line)
    {
      line.balance = isReversed && !isMarked ? -value : value
    }
    guard line.hasAmount else { return line }
    // A row with an id, or with an amount and another balance, is an entry whatever it is called.
    let amounts: [BankAmount] = [line.amount, line.debit, line.credit].compactMap { $0?.magnitude }
    let isMoving: Bool = line.balance.map { !amounts.contains($0.magnitude) } ?? false
    let hasID: Bool = row[columns.places[.id]].contains(where: \.isDigit)
    switch line.label {
    case .opening, .closing:
      let party: Int? = columns.places[.party]
      if hasID || party != line.labelPlace && !row[party].isEmpty, dates != [nil, nil] {
        line.label = .balance(isAlone: true)
      }
      if isMoving, dates != [nil, nil] { line.label = .plain }
    case .balance: if isMoving || hasID, dates != [nil, nil] { line.label = .plain }
    case .total: if hasID { line.label = .plain }
    case .plain, .stated: break
    }
    guard line.label != .opening, line.label != .closing else { return line }
    if let text = dates[1] { line.valueDate = try day(text, line: row.line) }
    if let text = dates[0] ?? dates[1] { line.date = try day(text, line: row.line) }
    return line
  }

  /// Returns a row as an entry, without its amount.
  func entry(_ line: TableLine) -> BankEntry {
    let row: Row = line.row
    var entry = BankEntry(line: row.line)
    entry.date = line.date ?? .first
    entry.valueDate = line.valueDate
    entry.bankReference = BankDetails.id(row[columns.places[.id]]) ?? ""
    entry.details.add(reference: row[columns.places[.reference]])
    entry.add(code: row[columns.places[.code]])
    entry.details.add(party: row[columns.places[.party]])
    // Short numbers count rows, and differ between two downloads.
    for text in columns.texts.map({ row[$0] }) where text.count > 4 || text.wholeNumber == nil {
      entry.details.add(text: text)
    }
    entry.accountTexts = columns.accountTexts.map { row[$0].bankText() }
    return entry
  }

  private static func currency(of symbol: String?, given: String?) -> String? {
    guard let symbol else { return given }
    if let given, CurrencySymbols.isSymbol(symbol, of: given) { return given }
    if (try? Currency(iso4217: symbol.uppercased())) != nil { return symbol.uppercased() }
    return usualCurrencies[symbol] ?? given
  }

  private mutating func day(_ text: [UInt8], line: Int) throws(FileFault) -> Day {
    let date = WrittenDate.withoutTime(text)
    if isInSeconds, let seconds = WrittenDate.secondsSince1970(date) {
      return Day(seconds / 86_400)
    }
    if let known = days[date] { return known }
    guard let day = WrittenDate.day(date, order ?? .dmy) else {
      throw FileFault(
        line: line,
        "\(text.shown) is not a date in the same format as the others: write it like "
          + "2026-11-30."
      )
    }
    days[date] = day
    return day
  }

  private func hasAmount(_ row: Row) -> Bool {
    [.amount, .debit, .credit].contains { row[columns.places[$0]].contains(where: \.isDigit) }
  }

  private func currency(_ row: Row) throws(FileFault) -> String? {
    let cell = row[columns.places[.currency]]
    guard !cell.isEmpty, !WrittenDate.mayBeDay(cell) else { return currency }
    let text = cell.text.uppercased()
    if let currency, CurrencySymbols.isSymbol(text, of: currency) { return currency }
    guard Self.usualCurrencies[text] != nil || Currency(code: text.utf8, exponent: 0) != nil else {
      throw FileFault(
        line: row.line, "\(cell.shown) is not a currency: write its code, or pass --currency.")
    }
    return Self.usualCurrencies[text] ?? text
  }

  /// Parses an amount, and the direction that a suffix such as DR gives it.
  private static func parseAmount(_ cell: [UInt8]) -> (AmountText, isDebit: Bool?)? {
    guard !cell.isEmpty else { return nil }
    let word = Array(cell.reversed().prefix { ($0 | 0x20) &- 0x61 < 26 }.reversed())
    let isDebit: Bool? = word.isEmpty ? nil : Vocabulary.isDebit(Vocabulary.key(word))
    return AmountText(Array(cell.dropLast(isDebit == nil ? 0 : word.count))).map { ($0, isDebit) }
  }

  /// Parses the number in a cell, or returns nil if the cell is empty or a dash.
  private func parseNumber(_ field: StatementField, _ line: TableLine) throws(FileFault)
    -> (value: BankAmount, isMarked: Bool)?
  {
    let row = line.row
    let code = line.currency
    let cell: [UInt8] = AmountText.text(row[columns.places[field]], without: code ?? "")
    // The label of a total may stand in any column.
    if cell.isEmpty || columns.places[field] == line.labelPlace && AmountText(cell) == nil {
      return nil
    }
    if cell.count <= 3, ["", "-", "--", "–", "—"].contains(cell.text) { return nil }
    guard let (text, isDebit) = Self.parseAmount(cell) else {
      throw FileFault(line: row.line, "\(cell.shown) is not an amount: write it like 1250.50.")
    }
    let number: [UInt8]
    do { number = try text.number(in: code ?? "an unnamed currency", mark: mark) } catch {
      throw FileFault(line: row.line, error.message)
    }
    let amount = try BankAmount(number, line: row.line)
    guard let isDebit, field != .debit, field != .credit else { return (amount, false) }
    return (isDebit ? -amount.magnitude : amount.magnitude, true)
  }
}
