import LedgerRecords

/// The payments of a CSV file.
struct CSVRows: RowSource {
  private(set) var text: TextSource
  private let header: CSVHeader
  private(set) var remarks = Remarks()
  /// The positions of the columns with amounts. Invariant: it is not empty.
  private let amountPositions: [Int]
  /// The number of columns up to the last one that has a name.
  private let namedColumnCount: Int
  private let isExported: Bool
  /// For each column, the first field that is read from it, and separately any further fields of
  /// the same column.
  private let firstFields: [FileField?]
  private let twins: [(field: FileField, first: FileField)]
  /// For a file without a header: the smallest number of cells in a row, and the widest row whose
  /// amount may have been split at a comma.
  private var narrowest = Int.max
  private var split: (count: Int, line: Int, text: [UInt8])?
  /// For a file without a header: the columns that its first row lacks.
  private var furtherColumns: [ColumnName] = []

  var isJSON: Bool { false }
  var options: ReadingOptions { header.options }
  private var amountPosition: Int { amountPositions[0] }

  /// Reads the header. Returns nil if the file has nothing but empty rows.
  init?(_ source: TextSource, _ options: ReadingOptions) throws(FileFault) {
    var source = source
    guard let header = try CSVHeader.find(in: &source, options, &remarks) else { return nil }
    try header.check()
    let columns = header.columns
    text = source
    self.header = header
    firstFields = columns.map(\.fields.first)
    twins = columns.flatMap { column in column.fields.dropFirst().map { ($0, column.fields[0]) } }
    amountPositions = columns.indices.filter { columns[$0].fields.contains(where: \.isAmount) }
    let last = columns.lastIndex { !$0.name.isEmpty || !$0.isUnread } ?? 0
    namedColumnCount = header.line == nil ? columns.count : last + 1
    isExported = columns.count(where: \.isAdded) >= PaymentFile.addedColumns.count
  }

  var dialect: String {
    let separator = header.separator == 0x09 ? "tabs" : [header.separator].shown
    return "CSV, separated by \(separator), "
      + (header.line.map { "header in line \($0)" } ?? "no header")
  }

  mutating func next() throws(FileFault) -> FileRow? {
    while let (line, whole, record) = try text.nextRecord(separator: header.separator) {
      let cells = record.cells
      let hasAmount: Bool = amountPositions.contains {
        $0 < cells.count && cells[$0].bytes.contains(where: \.isDigit)
      }
      if !hasAmount, try isHeader(whole, line: line) {
        remarks.skip(whole, line: line, as: "a repeated header")
        continue
      }
      guard !record.isMalformed else {
        throw FileFault(
          line: line,
          "text follows the closing quotation mark in \(whole.shown). Inside quotes, double it.")
      }
      if header.line == nil {
        try checkFreeCount(cells, whole, line: line)
      } else {
        try checkCount(cells, whole, line: line)
      }
      return try row(cells, line: line)
    }
    return nil
  }

  /// Returns whether a line repeats the header, as in files that were joined. Throws if it is
  /// another one.
  private func isHeader(_ text: [UInt8], line: Int) throws(FileFault) -> Bool {
    guard let other = CSVHeader.named(by: HeaderLine(line: line, text: text), options) else {
      return false
    }
    let names = { (header: CSVHeader) in header.columns.map { PaymentField.simpleName($0.name) } }
    guard other.separator == header.separator, names(other) == names(header) else {
      throw FileFault(
        line: line,
        "\(text.shown) is a second header, with other columns or another order. If you "
          + "have joined several files, pay them one by one.")
    }
    return true
  }

  private func checkCount(_ cells: [Cell], _ text: [UInt8], line: Int) throws(FileFault) {
    var fits = cells.count >= namedColumnCount && cells[namedColumnCount...].allSatisfy(\.isBlank)
    if fits, cells.count > header.columns.count, header.separator == DecimalMark.comma.byte {
      // An unquoted amount like `80,50` pushes an empty last cell beyond the last column.
      fits = !amountPositions.contains { cells[$0 + 1].bytes.first?.isDigit == true }
    }
    guard fits else { throw countFault(cells, text, line: line) }
  }

  /// Checks the number of cells in a file without a header, where rows may omit optional cells at
  /// the end.
  private mutating func checkFreeCount(_ cells: [Cell], _ whole: [UInt8], line: Int)
    throws(FileFault)
  {
    let isCutOff =
      cells.count < min(narrowest, namedColumnCount) && narrowest != .max && !text.wasLineEnded
    guard cells.count >= CSVHeader.requiredCount(options), !isCutOff else {
      throw countFault(cells, whole, line: line)
    }
    narrowest = min(narrowest, cells.count)
    if header.separator == DecimalMark.comma.byte,
      cells.count > max(split?.count ?? 0, amountPosition + 1),
      cells[amountPosition].kind == .plain, cells[amountPosition + 1].bytes.first?.isDigit == true,
      cells[amountPosition].bytes.dropLast().suffix(2).allSatisfy({ $0 != DecimalMark.point.byte })
    {
      split = (cells.count, line, whole)
    }
    if let split, split.count > narrowest {
      throw FileFault(
        line: split.line,
        "\(split.text.shown) has \(split.count) fields, and another row \(narrowest). An "
          + "amount with a comma needs quotation marks; otherwise all rows must have the same "
          + "number of fields.")
    }
  }

  private func countFault(_ cells: [Cell], _ text: [UInt8], line: Int) -> FileFault {
    let cure =
      cells.count < namedColumnCount
      ? "Is it truncated, or not a payment?"
      : "A cell with a \(header.separator == 0x2c ? "comma" : "separator") needs quotation marks."
    return FileFault(
      line: line,
      "\(text.shown) has \(cells.count) fields, and there are \(namedColumnCount) columns. \(cure)")
  }

  private mutating func row(_ cells: [Cell], line: Int) throws(FileFault) -> FileRow {
    var row = FileRow(line: line)
    row.isExported = isExported
    for position in 0..<namedColumnCount {
      var cell = position < cells.count ? cells[position] : Cell(bytes: [])
      if !cell.isBlank { row.filledCount += 1 }
      let column: ColumnName = header.columns[position]
      if column.isSelecting { row.select(by: cell, of: column) }
      if column.isValueDate { try row.take(date: cell, of: column) }
      guard let field = firstFields[position] else {
        try row.take(cell, of: column)
        continue
      }
      if header.isPadded, cell.kind == .plain { cell.bytes = cell.trimmed }
      if field == .currency { row.currencyColumn = column }
      row[field] = cell
    }
    for (place, cell) in cells.dropFirst(namedColumnCount).enumerated() where header.line == nil {
      if place == furtherColumns.count {
        furtherColumns.append(ColumnName("", number: namedColumnCount + place + 1, options))
      }
      try row.take(cell, of: furtherColumns[place])
    }
    for (field, first) in twins { row[field] = row[first] }
    for position in amountPositions { try row.take(header.columns[position].unit) }
    if isExported, let position = header.columns.firstIndex(where: \.isSequence) {
      row.take(sequence: cells[position])
    }
    return row
  }
}
