package import LedgerRecords

/// A row of the file that says what the balances of an imported history must be.
package struct StatedBalance: Sendable {
  package static let columns: [String] = ["date", "account", "currency", "balance"]
  /// The maximum number of rows of a file.
  package static let countMax: Int = 2_000_000

  package let line: Int
  /// The balance includes this day.
  package let day: Day
  package let account: AccountKey
  /// A JSON number, which may have more decimals than the currency.
  package let balance: String

  /// Returns whether the balance has the same value as an amount in minor units.
  package func equals(_ minorUnits: Int128) -> Bool {
    let text: String = Amount.text(minorUnits: minorUnits, currency: account.currency)
    if balance == text { return true }
    let areZero: Bool = minorUnits == 0
    return (areZero || (balance.first == "-") == (minorUnits < 0))
      && Amount.areEqual(String(balance.trimmingPrefix("-")), String(text.trimmingPrefix("-")))
  }

  /// Reads all balances from a CSV file that comes from the same program as a history.
  package static func all(in input: FileInput, _ options: ReadingOptions) throws(FileFault)
    -> [StatedBalance]
  {
    func reopened() throws(FileFault) -> NamedColumns {
      try NamedColumns(
        TextSource(input, encoding: options.encoding), columns, required: columns.map { [$0] })
    }
    var marks = DecimalMarks(options)
    var rows: NamedColumns = try reopened()
    // A balance belongs to the day as it is written, whatever time follows it.
    var plain = ReadingOptions()
    plain.dateOrder = options.dateOrder
    var dates = DateReader(plain)
    while let row = try rows.next() {
      marks.learn(from: row.cells[3], currency: row.cells[2], line: row.line)
      dates.learn(from: Cell(bytes: row.cells[0]).trimmed, line: row.line)
    }
    rows = try reopened()
    var all: [StatedBalance] = []
    while case (let line, var cells, let isComplete)? = try rows.next() {
      guard all.count < countMax else { throw FileFault(line: line, "the file has too many rows.") }
      guard isComplete else {
        throw FileFault(line: line, "the row has more or fewer fields than there are columns.")
      }
      let mark: DecimalMark? = marks.mark(currency: cells[2])
      cells[2] = options.withoutSymbol(Cell(bytes: cells[2]).trimmed)
      if cells[2].isEmpty { cells[2] = Array((options.currency ?? "").utf8) }
      let day: Day = try dates.day(Cell(bytes: cells[0]).trimmed, line: line).day
      do {
        all.append(try StatedBalance(cells, line: line, day: day, mark: mark, options.currencies))
      } catch {
        throw FileFault(line: line, error.message)
      }
    }
    guard !all.isEmpty else { throw FileFault("the file has no balances.") }
    return all
  }

  private init(_ cells: [[UInt8]], line: Int, day: Day, mark: DecimalMark?, _ defined: CurrencyList)
    throws(FileFault)
  {
    let texts: [[UInt8]] = cells.map { Cell(bytes: $0).trimmed }
    let code: String = texts[2].text.uppercased()
    guard let currency = defined[code: code.utf8] ?? (try? Currency(iso4217: code)) else {
      throw FileFault("the ledger has no currency \(texts[2].shown).")
    }
    guard let name = try? NameText.accountName(texts[1]) else {
      throw FileFault("\(texts[1].shown) is not the name of an account.")
    }
    guard let amount = AmountText(AmountText.text(texts[3], without: code)) else {
      throw FileFault("the balance \(texts[3].shown) is not a number: write it like -1250.50.")
    }
    self.line = line
    account = AccountKey(name: name, currency: currency)
    self.day = day
    balance = try amount.number(in: code, decimals: currency.exponent, mark: mark).text
  }
}
