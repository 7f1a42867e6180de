import LedgerRecords
import PlainText

/// Turns the cells of a row into a payment.
struct CellReader {
  var options: ReadingOptions
  private(set) var marks: DecimalMarks
  /// The currency's cell of the current row, as it is written.
  private var writtenCurrency: [UInt8] = []
  private(set) var dates: DateReader
  /// The most recent date cell, and the day that it means.
  private var lastDate: (text: [UInt8], day: [UInt8]) = ([], [])

  init(_ options: ReadingOptions) {
    self.options = options
    marks = DecimalMarks(options)
    dates = DateReader(options)
  }

  private var mark: DecimalMark? { marks.mark(currency: writtenCurrency) }

  /// Takes the decimal mark from a row, if it shows one and none is known.
  mutating func learnMark(from row: FileRow) {
    for case let cell? in [row.amount, row.debit, row.credit] where cell.isText {
      marks.learn(from: cell.bytes, currency: row.currency?.bytes ?? [], line: row.line)
    }
  }

  mutating func learnDateOrder(from row: FileRow) {
    if let date = row.date, !date.isBlank { dates.learn(from: date.trimmed, line: row.line) }
  }

  /// Returns the payment of a row; without an id if the row has none. Most cells stay as they are,
  /// so they are changed in place.
  mutating func payment(_ written: consuming FileRow) throws(FileFault) -> ReadPayment {
    var row = consume written
    let line = row.line
    let isExported = row.isExported
    var kept: [UInt8]?
    if options.isHledger {
      writtenCurrency = row.currency?.bytes ?? []
      try HledgerExport.translate(&row, options)
    }
    if options.isJournal, let cell = row.currency {
      row.currency?.bytes = options.withoutSymbol(cell.trimmed)
    }
    do throws(FileFault) {
      try text(&row.id, isExported, &kept)
      try text(&row.sender, isExported, &kept)
      try text(&row.receiver, isExported, &kept)
      try text(&row.reference, isExported, &kept)
      try id(&row.id)
      // An export has the account names exactly as the ledger does.
      if !isExported {
        try name(&row.sender)
        try name(&row.receiver)
      }
      if options.sender != nil { row.sender = try sender(row.sender) }
      row.keptGuard = kept
      row.isCurrencyBlank = row.currency?.isBlank
      if row.currency?.bytes.allSatisfy({ $0 &- 0x41 < 26 }) != true || row.isCurrencyBlank == true
      {
        row.currency = currency(row.currency)
      }
      if let symbol = row.symbol, !row.isSymbolMereWord || row.currency == nil,
        !options.hasMinorUnits || !AmountUnit.isMinorUnit(symbol)
      {
        try AmountUnit.require(symbol, of: row.code, mayBeMinor: true)
      }
      row.amount = try amount(row.amount, in: row.code)
      if options.isJournal {
        row.debit = try side(row.debit, in: row.code)
        row.credit = try side(row.credit, in: row.code)
        if row.sign != nil || !options.isDebit.isEmpty { try applySign(of: &row) }
      } else if options.isSigned, row.amount?.bytes.first == UInt8(ascii: "-") {
        row.amount?.bytes.removeFirst()
        row.sender = exchange(&row.receiver, with: row.sender)
        row.isReversed = true
      }
    } catch {
      var fault = FileFault(line: line, error.message)
      fault.mayLackCurrency = (try? Currency(iso4217: row.code)) == nil
      throw fault
    }
    try readDate(of: &row)
    if !options.isJournal { row.date = row.date ?? statedDate }
    return ReadPayment(row: row, currencies: options.currencies)
  }

  /// The date of rows that have none.
  var statedDate: Cell? { options.date.map { Cell(bytes: Array($0.description.utf8)) } }

  /// Makes the amount of a journal's line its debit or its credit, as its word says.
  private func applySign(of row: inout FileRow) throws(FileFault) {
    guard row.movesMoney else { return }
    guard row.debit ?? row.credit == nil else {
      throw FileFault(
        "the line has a debit or a credit, and a word for its sign needs one column of amounts.")
    }
    let key: String = Vocabulary.key(row.sign?.bytes ?? [])
    guard let isDebit = options.isDebit[key] else {
      throw FileFault(
        "the sign \((row.sign?.bytes ?? []).shown) may mean a debit or a credit. Pass --word "
          + "'debit=\(key)' or --word 'credit=\(key)'.")
    }
    if !isDebit { row.credit = row.amount.take() }
  }

  /// Replaces a row's date with its day, as 2026-01-02.
  private mutating func readDate(of row: inout FileRow) throws(FileFault) {
    if let day = row.transfer?.day, options.datesTransfers {
      row.date = Cell(bytes: Array(day.utf8))
    }
    guard let date = row.date else { return }
    guard !date.isBlank else { return row.date = nil }
    let text: [UInt8] = date.trimmed
    if text != lastDate.text {
      let (day, remark) = try dates.day(text, line: row.line, zone: row.dateColumn?.zone)
      row.dateRemark = remark
      lastDate = (text, Array(day.description.utf8))
    }
    row.date = Cell(bytes: lastDate.day)
  }

  /// Returns whether a CSV cell starts with the apostrophe that exports put before a formula.
  private static func looksGuarded(_ cell: Cell) -> Bool {
    cell.bytes.first == UInt8(ascii: "'") && cell.kind != .string && Escaping.isFormula(cell.bytes)
  }

  private func text(_ given: inout Cell?, _ isExported: Bool, _ kept: inout [UInt8]?)
    throws(FileFault)
  {
    guard let first = given?.bytes.first else { return given = nil }
    guard first == UInt8(ascii: "'"), let cell = given, Self.looksGuarded(cell) else { return }
    guard options.isTextGuarded ?? isExported else { return kept = kept ?? cell.bytes }
    // An export quotes every such apostrophe, so this file is an older export or was saved by a
    // spreadsheet.
    guard options.isTextGuarded != nil || cell.kind == .quoted else {
      throw FileFault(
        "\(cell.bytes.shown) is ambiguous: its first apostrophe may be a part of the text "
          + "(--raw-text), or the escape that an export puts before a formula (--guarded-text).")
    }
    given?.bytes.removeFirst()
  }

  private func name(_ given: inout Cell?) throws(FileFault) {
    // The name is neither a number nor an IBAN.
    if given.map({ $0.bytes.count < 15 && ($0.bytes[0] | 0x20) &- 0x61 < 26 }) ?? true { return }
    guard let cell = given, cell.isText else { return }
    let name = cell.trimmed
    if !options.allowsSpreadsheetIDs,
      SpreadsheetIDs.isScientific(name) || SpreadsheetIDs.isDecimal(name)
    {
      throw FileFault(
        "the account \(name.shown) looks like a whole number that a spreadsheet has rounded, or "
          + "saved with decimals. Take it from the original file, or pass --allow-spreadsheet-ids "
          + "if it is correct.")
    }
    guard options.compactsIBANs || !options.allowsSimilarNames,
      name.contains(where: { $0 < 0x30 || $0 > 0x5a }), let iban = IBAN(name), iban.isValid,
      iban.hasItsLength
    else { return }
    guard !options.compactsIBANs else { return given = Cell(bytes: iban.compact) }
    throw FileFault(
      "\(name.shown) would be another account than \(iban.compact.shown). Pass "
        + "--compact-ibans to use the latter, or --allow-similar-names to keep the name as it "
        + "is written.")
  }

  private func id(_ given: inout Cell?) throws(FileFault) {
    guard let cell = given, cell.kind != .other else { return }
    let id = cell.trimmed
    if !options.allowsSpreadsheetIDs, let damage = SpreadsheetIDs.damage(of: id) {
      throw FileFault(
        "the id \(id.shown) looks like \(damage) that a spreadsheet has converted from "
          + "another id, so the payment could be made twice. Take the ids from the original "
          + "file, or pass --allow-spreadsheet-ids if this one is correct.")
    }
    guard cell.isText ? id.count < cell.bytes.count : id.allSatisfy(\.isDigit) else { return }
    given = id.isEmpty ? nil : Cell(bytes: id)
  }

  private func sender(_ cell: Cell?) throws(FileFault) -> Cell? {
    guard let name = options.sender else { return cell }
    let given = Cell(bytes: Array(name.utf8))
    guard let cell, !cell.isBlank, cell.trimmed != given.trimmed else { return given }
    throw FileFault(
      "the sender is \(cell.bytes.shown), and --from says '\(name)'. Omit --from, or pass "
        + "--ignore-column sender.")
  }

  private func currency(_ cell: Cell?) -> Cell? {
    guard let cell, !cell.isBlank else {
      return options.currency.map { Cell(bytes: Array($0.utf8)) }
    }
    guard cell.isText else { return cell }
    return Cell(bytes: cell.trimmed.map { (0x61...0x7a).contains($0) ? $0 - 0x20 : $0 })
  }

  /// Reads a debit or a credit. Spreadsheets write a dash for none.
  private func side(_ cell: Cell?, in code: String) throws(FileFault) -> Cell? {
    guard let text = cell?.trimmed, text.count > 3 || !["-", "–", "—"].contains(text.text) else {
      return nil
    }
    return try amount(cell, in: code)
  }

  private func amount(_ cell: Cell?, in code: @autoclosure () -> String) throws(FileFault) -> Cell?
  {
    guard let cell, !cell.isBlank else { return nil }
    let isNumber: Bool = !cell.isText || AmountText.isPlain(cell.bytes, mark: mark)
    let number: Cell = isNumber ? cell : try number(cell, in: code())
    guard options.hasMinorUnits else { return number }
    guard let units = Int128(number.bytes.text), units.magnitude <= Amount.minorUnitsMax else {
      throw FileFault("the amount \(cell.bytes.shown) is not a whole number of minor units.")
    }
    guard let currency = options.currencies[code: code().utf8] ?? (try? Currency(iso4217: code()))
    else {
      throw FileFault("the ledger has no currency \(code()), so its minor unit is not known.")
    }
    return Cell(bytes: Array(Amount.text(minorUnits: units, currency: currency).utf8))
  }

  private func number(_ cell: Cell, in code: String) throws(FileFault) -> Cell {
    guard let amount = AmountText(AmountText.text(cell.bytes, without: code)) else {
      throw FileFault("the amount \(cell.bytes.shown) is not a number: write it like 1250.50.")
    }
    if let evidence = marks.evidence(currency: writtenCurrency), let own = amount.mark,
      own != evidence.mark
    {
      throw FileFault(
        "the amount \(cell.bytes.shown) is written for a decimal \(own), and "
          + "\(evidence.text.shown) in line \(evidence.line) for a decimal \(evidence.mark). "
          + "Use the same decimal mark for all amounts.")
    }
    let decimals = options.currencies[code: code.utf8]?.exponent
    return Cell(bytes: try amount.number(in: code, decimals: decimals, mark: mark))
  }
}

extension FileRow {
  fileprivate var code: String { currency?.bytes.text ?? Currency.usd.code }
}

extension ReadingOptions {
  /// Journals often have a symbol instead of a code. Returns the code for it, or a blank if it is a
  /// symbol of ``currency``. Other texts stay as they are.
  func withoutSymbol(_ text: [UInt8]) -> [UInt8] {
    guard text.contains(where: { $0 == 0x24 || $0 >= 0x80 }) else { return text }
    if let currency, CurrencySymbols.isSymbol(text.text, of: currency) { return [] }
    return CurrencySymbols.onlyCurrency(of: text.text).map { Array($0.utf8) } ?? text
  }
}
