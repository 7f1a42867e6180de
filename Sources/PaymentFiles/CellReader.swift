import Ledger
import PlainText

/// Turns the cells of a row into a payment.
struct CellReader {
  let options: ReadingOptions
  /// The first amount of the file that can be read under one decimal mark only.
  private(set) var evidence: (mark: DecimalMark, line: Int, text: [UInt8])?

  init(_ options: ReadingOptions) { self.options = options }

  var mark: DecimalMark? { options.decimalMark ?? evidence?.mark }

  /// Takes the decimal mark from a row, if it shows one and none is known.
  mutating func learnMark(from row: FileRow) {
    guard mark == nil, let cell = row[.amount], cell.isText, !cell.bytes.allSatisfy(\.isDigit),
      let mark = AmountText(cell.bytes)?.mark
    else { return }
    evidence = (mark, row.line, cell.bytes)
  }

  /// The payment of a row; without an id if the row has none.
  func payment(_ written: FileRow) throws(FileFault) -> ReadPayment {
    var row = written
    do throws(FileFault) {
      let isExported = row.isExported
      row[.transactionID] = try id(try text(row[.transactionID], isExported: isExported))
      row[.sender] = try sender(try name(row[.sender], isExported: isExported))
      row[.receiver] = try name(row[.receiver], isExported: isExported)
      row[.reference] = try text(row[.reference], isExported: isExported)
      row[.currency] = currency(row[.currency])
      var code: String { row[.currency]?.bytes.text ?? Currency.usd.code }
      if let symbol = row.symbol { try AmountUnit.require(symbol, of: code) }
      let number = try amount(row[.amount], in: code)
      row[.amount] = number
    } catch {
      throw FileFault(line: row.line, error.message)
    }
    return ReadPayment(row: row)
  }

  /// Whether a cell of CSV begins as a formula with a guard does.
  static func looksGuarded(_ cell: Cell) -> Bool {
    cell.bytes.first == UInt8(ascii: "'") && cell.kind != .string && Escaping.isFormula(cell.bytes)
  }

  private func text(_ cell: Cell?, isExported: Bool) throws(FileFault) -> Cell? {
    guard var cell, !cell.bytes.isEmpty else { return nil }
    guard Self.looksGuarded(cell), options.isTextGuarded ?? isExported else { return cell }
    // An export quotes every guard. This one is older, or a spreadsheet has saved it.
    guard options.isTextGuarded != nil || cell.kind == .quoted else {
      throw FileFault(
        "\(cell.bytes.shown) is ambiguous: its first apostrophe may be a part of the text"
          + " (--raw-text), or the guard that an export puts before a formula (--guarded-text).")
    }
    cell.bytes.removeFirst()
    return cell
  }

  /// The name of an account. The ledger of an export has the names as they are.
  private func name(_ written: Cell?, isExported: Bool) throws(FileFault) -> Cell? {
    guard let cell = try text(written, isExported: isExported) else { return nil }
    guard cell.isText, !isExported else { return cell }
    let name = cell.trimmed
    if !options.allowsSpreadsheetIDs, SpreadsheetIDs.isScientific(name) {
      throw FileFault(
        "the account \(name.shown) looks like a long number whose last digits a spreadsheet has"
          + " dropped. Take it from the original file, or say --allow-spreadsheet-ids if it"
          + " is meant."
      )
    }
    guard options.compactsIBANs || !options.allowsSimilarNames,
      name.contains(where: { $0 < 0x30 || $0 > 0x5a }), let iban = IBAN(name), iban.isValid,
      iban.hasItsLength
    else { return cell }
    guard !options.compactsIBANs else { return Cell(bytes: iban.compact) }
    throw FileFault(
      "\(name.shown) would be another account than \(iban.compact.shown). Say --compact-ibans for"
        + " that one, or --allow-similar-names for the name as it is written.")
  }

  private func id(_ cell: Cell?) throws(FileFault) -> Cell? {
    guard let cell, cell.kind != .other else { return cell }
    let id = cell.trimmed
    if !options.allowsSpreadsheetIDs, let damage = SpreadsheetIDs.damage(of: id) {
      throw FileFault(
        "the id \(id.shown) looks like \(damage) that a spreadsheet has made of another id. Under"
          + " it, the payment would be made again. Take the ids from the original file, or say"
          + " --allow-spreadsheet-ids if this one is meant.")
    }
    guard cell.isText || id.allSatisfy(\.isDigit) else { return cell }
    return id.isEmpty ? nil : Cell(bytes: id)
  }

  private func sender(_ cell: Cell?) throws(FileFault) -> Cell? {
    guard let name = options.sender else { return cell }
    let given = Cell(bytes: Array(name.utf8))
    guard let cell, !cell.isBlank, cell.trimmed != given.trimmed else { return given }
    throw FileFault(
      "the sender is \(cell.bytes.shown), and --from says '\(name)'. Leave out --from, or say"
        + " --ignore-column sender.")
  }

  private func currency(_ cell: Cell?) -> Cell? {
    guard let cell, !cell.isBlank else {
      return options.currency.map { Cell(bytes: Array($0.utf8)) }
    }
    guard cell.isText, !cell.bytes.allSatisfy({ $0 &- 0x41 < 26 }) else { return cell }
    return Cell(bytes: cell.trimmed.map { (0x61...0x7a).contains($0) ? $0 - 0x20 : $0 })
  }

  private func amount(_ cell: Cell?, in code: @autoclosure () -> String) throws(FileFault) -> Cell?
  {
    guard let cell, !cell.isBlank else { return nil }
    guard cell.isText else { return cell }
    if AmountText.isPlain(cell.bytes, mark: mark) { return Cell(bytes: cell.bytes) }
    guard let amount = AmountText(cell.bytes) else {
      throw FileFault("the amount \(cell.bytes.shown) is not a number: write it like 1250.50.")
    }
    if let evidence, let own = amount.mark, own != evidence.mark {
      throw FileFault(
        "the amount \(cell.bytes.shown) is written for a decimal \(own), and \(evidence.text.shown)"
          + " in line \(evidence.line) for a decimal \(evidence.mark). Write all in one way.")
    }
    return Cell(bytes: try amount.number(in: code(), mark: mark))
  }
}
