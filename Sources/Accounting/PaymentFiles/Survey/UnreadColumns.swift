import LedgerRecords

/// Collects the columns of a payment file that are not read although they have values.
///
/// Any of them may say that a row has failed, or goes the other way. No list of such words is
/// complete, so the file is refused until an option names each column.
struct UnreadColumns {
  private struct Column {
    let name: ColumnName
    /// The first distinct values.
    var samples: [[UInt8]] = []
    var hasOnlyNumbers: Bool = true
    /// Whether a number has a sign or a separator, which ids and counts do not.
    var hasAmount: Bool = false
  }

  /// The maximum number of such columns, or of such keys in all objects together.
  private static let countMax: Int = 5000
  private static let sampleCountMax: Int = 4

  private let options: ReadingOptions
  private var columns: [Column] = []
  private var places: [String: Int] = [:]
  /// The column of currencies, and the first two of its values.
  private var currencies: (column: ColumnName?, codes: Set<String>) = (nil, [])
  private var lacksCurrency: Bool = false
  /// Whether a column that no option names has a value.
  private(set) var isRefused: Bool = false

  init(_ options: ReadingOptions) { self.options = options }

  mutating func take(_ row: FileRow) throws(FileFault) {
    guard !row.isLeftOut else { return }
    if row.currency == nil { lacksCurrency = true }
    if options.isJournal, currencies.codes.count < 2, let column = row.currencyColumn {
      let code: String = row.currency?.trimmed.text.uppercased() ?? ""
      currencies.column = column
      if let code = code.isEmpty ? options.currency : code { currencies.codes.insert(code) }
    }
    for (name, cell) in row.unread where !name.isOfExport || !row.isExported {
      let place: Int = try place(of: name, line: row.line)
      isRefused = isRefused || name.isUnread
      if columns[place].samples.count <= Self.sampleCountMax,
        case let sample = Array(cell.bytes.bankText(byteCountMax: 40).utf8),
        !columns[place].samples.contains(sample)
      {
        columns[place].samples.append(sample)
      }
      guard options.isJournal, columns[place].hasOnlyNumbers, !cell.bytes.allSatisfy(\.isDigit),
        cell.trimmed != [UInt8(ascii: "-")]
      else { continue }
      // `INV-17` is a number with a symbol too.
      let symbol: String? = AmountText(cell.bytes)?.symbol
      columns[place].hasOnlyNumbers =
        symbol?.allSatisfy(\.isCurrencySymbol) == true
        || (try? Currency(iso4217: symbol ?? "")) != nil
      columns[place].hasAmount = true
    }
  }

  private mutating func place(of name: ColumnName, line: Int) throws(FileFault) -> Int {
    let key: String = name.number.map(String.init) ?? name.name
    if let place = places[key] { return place }
    guard columns.count < Self.countMax else {
      throw FileFault(line: line, "the file has more than \(Self.countMax) unread columns.")
    }
    places[key] = columns.count
    columns.append(Column(name: name))
    return columns.count - 1
  }

  /// Throws if the rows so far must not be booked.
  func check() throws(FileFault) {
    try checkSecondAmounts()
    guard isRefused else { return }
    let unread: [Column] = columns.filter(\.name.isUnread).sorted {
      $0.name.number ?? 0 < $1.name.number ?? 0
    }
    var lines: [String] = ["These columns have values, but are not read:"]
    lines += unread.map { "  \($0.name.title): \(Self.samples(of: $0))" }
    if unread.contains(where: \.name.name.isEmpty) {
      lines.append("If a comma has split an amount, put the amount in quotation marks.")
    }
    if lacksCurrency, options.currency == nil {
      lines.append("Nothing states the currency: name its column, or pass --currency CODE.")
    }
    if options.isJournal, options.isDebit.isEmpty {
      lines.append("If one marks debits and credits, pass --word debit=TEXT --word credit=TEXT.")
    }
    lines.append(
      "Read a column with --column FIELD=COLUMN, select rows by it with --only COLUMN=VALUE, or"
        + " ignore it. This line ignores them all:")
    var fault = FileFault(lines.joined(separator: "\n"))
    fault.pastedOptions = unread.map { $0.name.option("--ignore-column") }.joined(separator: " ")
    throw fault
  }

  private static func samples(of column: Column) -> String {
    let more: [String] = column.samples.count > sampleCountMax ? ["…"] : []
    return (column.samples.prefix(sampleCountMax).map(\.shown) + more).joined(separator: ", ")
  }

  /// Many journals have each amount in the currency of the books, and again in that of its
  /// transaction. The column of currencies then belongs to only one of them.
  private func checkSecondAmounts() throws(FileFault) {
    guard let currency = currencies.column, !options.pairsCurrency else { return }
    let title: String = PaymentField.simpleName(currency.name)
    let others: [Column] = columns.filter { column in
      column.hasOnlyNumbers && (column.name.isUnread || column.hasAmount)
        && (currencies.codes.count > 1
          || column.hasAmount && PaymentField.simpleName(column.name.name).contains(title))
    }
    guard !others.isEmpty else { return }
    let listed: [String] = others.map { "\($0.name.title) (\(Self.samples(of: $0)))" }
    let whole: String =
      options.currency.map { "\($0), pass \(currency.option("--ignore-column"))" }
      ?? "one currency, pass --currency CODE"
    var paired: [String] = []
    if options.columns[.currency] == nil {
      paired.append(currency.option("--column", prefix: "currency="))
    }
    if !options.columns.keys.contains(where: \.isAmount) {
      paired.append("either --column amount=COLUMN or --column debit=COLUMN --column credit=COLUMN")
    }
    throw FileFault(
      "the currencies in \(currency.title) may belong to the numbers in "
        + "\(listed.joined(separator: " or ")), and not to the amounts that would be booked. Name "
        + "the columns that belong together, with \(paired.joined(separator: " and ")). If the "
        + "amounts to book are all in \(whole).")
  }
}
