import Ledger

/// The payments of a CSV file.
struct CSVRows: RowSource {
  private(set) var text: TextSource
  private let options: ReadingOptions
  private let header: CSVHeader
  private var pending: (line: Int, text: [UInt8])?
  private let amountPosition: Int
  /// Number of columns up to the last one that has a name.
  private let width: Int
  private let isExported: Bool

  var isJSON: Bool { false }

  /// Reads the header. Nil if the file has nothing but empty rows.
  init?(_ source: TextSource, _ options: ReadingOptions) throws(FileFault) {
    var source = source
    guard let found = try CSVHeader.find(in: &source, options) else { return nil }
    try found.header.check(options)
    let columns = found.header.columns
    (text, self.options, header, pending) = (source, options, found.header, found.first)
    amountPosition = found.header.position(of: .amount) ?? 0
    let last = columns.lastIndex { !$0.name.isEmpty || !$0.isUnknown } ?? 0
    width = found.header.line == nil ? columns.count : last + 1
    isExported = columns.count(where: \.isAdded) >= PaymentFile.addedColumns.count
  }

  var dialect: String {
    let separator = header.separator == 0x09 ? "tabs" : [header.separator].shown
    return "CSV, separated by \(separator), "
      + (header.line.map { "header in line \($0)" } ?? "no header")
  }

  var unreadColumns: [String] {
    header.columns.filter { $0.isUnknown && !$0.name.isEmpty }.map(\.name)
  }

  mutating func next() throws(FileFault) -> FileRow? {
    while true {
      let line = pending?.line ?? text.line
      guard let first = pending == nil ? try text.nextLine() : pending?.text else { return nil }
      pending = nil
      let record = try record(first, line: line)
      let cells = record.cells
      guard !cells.allSatisfy(\.isBlank) else { continue }
      let hasAmount =
        cells.count > amountPosition && cells[amountPosition].bytes.contains(where: \.isDigit)
      if !hasAmount, try isHeader(first, line: line) { continue }
      guard !record.isMalformed else {
        throw FileFault(
          line: line,
          "text follows the closing quotation mark in \(first.shown). Inside quotes, double it.")
      }
      try checkCount(cells, first, line: line)
      return try row(cells, line: line)
    }
  }

  private mutating func record(_ first: [UInt8], line: Int) throws(FileFault) -> CSVRecord {
    var record = CSVRecord(first, separator: header.separator)
    var byteCount = first.count
    while record.isOpen {
      guard byteCount <= TextSource.rowByteCountMax, let more = try text.nextLine() else {
        throw FileFault(line: line, "a quotation mark is missing in \(first.shown).")
      }
      byteCount += more.count + 1
      record.add(more)
    }
    return record
  }

  /// Whether a line repeats the header, as in files that were joined. Throws if it is another one.
  private func isHeader(_ text: [UInt8], line: Int) throws(FileFault) -> Bool {
    guard let other = CSVHeader.named(by: text, line: line, options) else { return false }
    let names = { (header: CSVHeader) in header.columns.map { PaymentField.simpleName($0.name) } }
    guard other.separator == header.separator, names(other) == names(header) else {
      throw FileFault(
        line: line,
        "\(text.shown) is a second header, with other columns or another order. Pay the files that"
          + " were joined one by one.")
    }
    return true
  }

  private func checkCount(_ cells: [Cell], _ text: [UInt8], line: Int) throws(FileFault) {
    var fits = cells.count >= width && cells[width...].allSatisfy(\.isBlank)
    if fits, cells.count > header.columns.count, header.separator == DecimalMark.comma.byte {
      // `80,50` without quotes, and an empty cell that it has pushed out.
      fits = cells[amountPosition + 1].bytes.first?.isDigit != true
    }
    guard !fits else { return }
    let cure =
      cells.count < width
      ? "Is it cut off, or no payment?"
      : "A cell with a \(header.separator == 0x2c ? "comma" : "separator") needs quotation marks."
    throw FileFault(
      line: line,
      "\(text.shown) has \(cells.count) fields, and there are \(width) columns. \(cure)")
  }

  private func row(_ cells: [Cell], line: Int) throws(FileFault) -> FileRow {
    var row = FileRow(line: line)
    row.isExported = isExported
    for position in 0..<width {
      try header.columns[position].requireNoEffect(of: cells[position], line: line)
      for field in header.columns[position].fields {
        var cell = cells[position]
        guard cell.bytes.allSatisfy({ $0 < 0x80 }) || cell.isUTF8 else {
          throw text.invalid(line: line)
        }
        if header.isPadded, cell.kind == .plain { cell.bytes = cell.trimmed }
        row[field] = cell
      }
    }
    return row
  }
}

extension Cell {
  fileprivate var isUTF8: Bool { String(validating: bytes, as: UTF8.self) != nil }
}
