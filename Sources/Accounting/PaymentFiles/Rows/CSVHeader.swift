import LedgerRecords

/// The separator and the columns of a CSV file.
struct CSVHeader {
  let separator: UInt8
  let columns: [ColumnName]
  /// The header's line, or nil if the file has none, and options give the columns by number.
  let line: Int?
  /// Whether a space follows each separator.
  let isPadded: Bool
  /// The user's options, with those that follow from the header.
  let options: ReadingOptions

  init(_ text: [UInt8], line: Int?, separator: UInt8, _ given: ReadingOptions) {
    var cells = CSVRecord(text, separator: separator).cells
    var options = given
    let names = cells.prefix(1000).map { PaymentField.simpleName($0.trimmed.text) }
    // `syncpay reconcile` writes such files.
    options.isProposal = names.contains(PaymentField.simpleName(PaymentFile.proposalColumn))
    if options.isProposal { options.ignoredColumns.append(PaymentFile.proposalColumn) }
    let titles: [String] = cells.prefix(1000).map(\.trimmed.text)
    options = HledgerExport.options(titles: titles, options) ?? options
    self.options = options
    // The first row may lack optional cells.
    let named: [String] =
      options.columns.values + [options.dateColumn ?? ""] + options.selections.map(\.column)
    let numbers: [Int] = named.compactMap { Int($0) }
    let last = line == nil ? numbers.filter { $0 <= 1000 }.max() : nil
    while cells.count < last ?? 0 { cells.append(Cell(bytes: [])) }
    self.separator = separator
    self.line = line
    columns = cells.enumerated().map {
      ColumnName(line == nil ? "" : $1.trimmed.text, number: $0 + 1, options)
    }
    isPadded = line != nil && cells.dropFirst().allSatisfy { $0.bytes.first == 0x20 }
  }

  func position(of field: FileField) -> Int? { columns.firstIndex { $0.fields.contains(field) } }

  /// Returns whether a cell is the name of a known field.
  private static func isName(_ cell: Cell, _ options: ReadingOptions) -> Bool {
    let name = cell.trimmed.text
    return FileField(loosely: name, inJournal: options.isJournal) != nil
      || options.isHistory && HledgerExport.isOwnTitle(name)
      || !ColumnName(name, options).fields.isEmpty
  }

  /// Parses a line as a header, using the separator that yields the most known fields. Returns nil
  /// if there are fewer than two.
  static func named(by place: HeaderLine, _ options: ReadingOptions) -> CSVHeader? {
    let counts = place.splits.map { $0.cells.prefix(1000).count { isName($0, options) } }
    guard let most = counts.max(), most >= 2, let best = counts.firstIndex(of: most) else {
      return nil
    }
    return CSVHeader(place.text, line: place.line, separator: place.separators[best], options)
  }

  /// Reads up to the first row. Returns nil if the file is empty.
  static func find(
    in source: inout TextSource, _ options: ReadingOptions, _ remarks: inout Remarks
  ) throws(FileFault) -> CSVHeader? {
    let search = try HeaderSearch(in: &source) {
      named(by: $0, options) ?? columnsByNumber(by: $0, options)
    }
    if let (header, place) = search.found {
      try header.requireNoPayment(in: search.titles)
      for title in search.titles { remarks.skip(title.text, line: title.line, as: "a title") }
      if header.line != nil, named(by: place, options) == nil {
        remarks.skip(place.text, line: place.line, as: "the header")
      }
      if header.line == nil { source.putBack(place) }
      return header
    }
    guard let first = search.titles.first else { return nil }
    let example: String = options.isJournal ? "account" : "receiver"
    throw FileFault(
      line: first.line,
      "\(first.text.shown) does not name the columns, nor does a line below it. The "
        + "expected columns are "
        + options.fields.map(\.rawValue).joined(separator: ", ")
        + ". Map other names like --column \(example)=Payee, or use numbers like --column "
        + "\(example)=1 if there is no header.")
  }

  /// Returns the number of cells that a row without a header must have.
  static func requiredCount(_ options: ReadingOptions) -> Int {
    let numbers = [.sender, .receiver, .account, .amount, .debit, .credit].compactMap {
      options.columns[$0].flatMap { Int($0) }
    }
    return max(numbers.max() ?? 0, 2)
  }

  /// Returns the columns that options give by number, if the line has enough cells. It is a header
  /// if its amount is a word.
  private static func columnsByNumber(by place: HeaderLine, _ options: ReadingOptions) -> CSVHeader?
  {
    let amounts: [Int] = [.amount, .debit, .credit].compactMap {
      options.columns[$0].flatMap { Int($0) }
    }
    guard let amount = amounts.min(), amount > 0 else { return nil }
    let all = place.splits
    if let row = all.first(where: { row in
      row.cells.count >= requiredCount(options) && amounts.contains { isAmount(row.cells[$0 - 1]) }
    }) {
      return CSVHeader(place.text, line: nil, separator: row.separator, options)
    }
    let needed = max(options.columns.values.compactMap { Int($0) }.max() ?? amount, 2)
    guard let (separator, cells) = all.first(where: { $0.cells.count >= needed }) else {
      return nil
    }
    let isWord = !cells[amount - 1].isBlank && !cells[amount - 1].bytes.contains(where: \.isDigit)
    return CSVHeader(place.text, line: isWord ? place.line : nil, separator: separator, options)
  }

  /// Lines above the header are skipped, so none may be a payment.
  private func requireNoPayment(in titles: [HeaderLine]) throws(FileFault) {
    for title in titles {
      let all = CSVRecord(title.text, separator: separator).cells
      let cells = all.filter { !$0.isBlank }
      let fits = [.amount, .receiver].allSatisfy { field in
        position(of: field).flatMap { all.dropFirst($0).first }.map {
          field == .amount ? Self.isAmount($0) : !$0.isBlank
        } ?? false
      }
      guard fits || cells.count >= 3 && cells.contains(where: Self.isAmount) else { continue }
      throw FileFault(
        line: title.line,
        "\(title.text.shown) looks like a payment, but "
          + (line == nil
            ? "lacks cells. Complete it, or remove it."
            : "is above the header. Move it below the header, or remove it."))
    }
  }

  private static func isAmount(_ cell: Cell) -> Bool {
    cell.bytes.count { (0x61...0x7a).contains($0 | 0x20) } <= 3 && AmountText(cell.bytes) != nil
  }

  /// Throws unless a journal has its amounts in one form, and its entries can get ids.
  private func checkJournal(line: Int) throws(FileFault) {
    guard !options.isHledger || options.idPrefix != nil else {
      throw FileFault(
        "hledger numbers its transactions from 1. Pass --ids NAME as a prefix for them.")
    }
    let found: [FileField] = options.fields.filter { $0.isAmount && position(of: $0) != nil }
    guard found != [.debit, .credit], found != [.amount] else { return }
    throw FileFault(
      line: line,
      "a journal needs either the columns debit and credit, or one amount that is positive for a "
        + "debit. "
        + (found.count == 3
          ? "Pass --ignore-column amount."
          : "Name them like --column debit=NAME, or ignore the others."))
  }

  /// Throws unless there are columns for the sender, the receiver and the amount.
  func check() throws(FileFault) {
    let line = line ?? 1
    if options.isJournal { try checkJournal(line: line) }
    let required: [FileField] =
      options.isJournal
      ? [.transactionID, .account]
      : [.receiver, .amount] + (options.sender == nil ? [.sender] : [])
    for field in options.fields {
      let name = field.rawValue
      let count = columns.count { $0.fields.contains(field) }
      guard count < 2 else {
        throw FileFault(
          line: line, "two columns are the \(name): remove one, or name it by number.")
      }
      guard count == 0 else { continue }
      if let given = options.columns[field] {
        throw FileFault(line: line, "none of the columns is '\(given)', which --column names.")
      }
      guard required.contains(field) else { continue }
      let mayBeJournal: Bool =
        options.isHistory && !options.isJournal && position(of: .receiver) == nil
      throw FileFault(
        line: line,
        "none of the columns is the \(name): name it with --column \(name)=NAME"
          + (field == .sender ? ", or specify the account with --from." : ".")
          + (mayBeJournal ? " If each line has one account, pass --journal." : ""))
    }
    if let given = options.dateColumn, columns.count(where: \.isValueDate) != 1 {
      throw FileFault(line: line, "exactly one column must be '\(given)', which --column names.")
    }
    for given in options.selections.map(\.column)
    where columns.count(where: { $0.selections.contains { $0.column == given } }) != 1 {
      throw FileFault(line: line, "exactly one column must be '\(given)', which --only names.")
    }
  }
}
