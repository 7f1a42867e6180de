import LedgerRecords

/// Reads a bank's CSV file. How it writes amounts and dates is decided by all of its rows.
struct StatementTable {
  struct Row {
    let line: Int
    let cells: [[UInt8]]

    subscript(place: Int?) -> [UInt8] { place.flatMap { $0 < cells.count ? cells[$0] : nil } ?? [] }
  }

  private let columns: StatementColumns
  private var rows: [Row] = []
  /// Each header, with the number of rows above it, because files may have been joined.
  private var headers: [(line: Int, place: Int)] = []

  static func read(_ text: inout TextSource, into files: inout StatementFiles) throws(FileFault) {
    let options: BankFileOptions = files.options
    let search = try HeaderSearch(in: &text) { StatementColumns.named(by: $0, options) }
    guard let (columns, first) = search.found else {
      guard let first = search.titles.first?.text else { return }
      throw FileFault(
        "\(first.shown) is not the start of a camt, MT940, BAI2 or OFX file, and no CSV "
          + "header names a date and an amount. Name the columns like --column date=Day --column "
          + "amount=Sum, or by their numbers.")
    }
    var table = Self(columns: columns)
    try table.readRows(&text, first: first, &files)
    try table.requireNoEntry(in: search.titles)
    try table.requireOneAccount(files.accountNumbers)
    let read = try TableReader(table.rows, headers: table.headers, columns, options).read()
    for var statement in read.statements {
      statement.areSignsStated = options.statesSigns
      try files.add(statement)
    }
    files.layouts.append(read.layout)
  }

  private mutating func readRows(
    _ text: inout TextSource, first: HeaderLine, _ files: inout StatementFiles
  ) throws(FileFault) {
    let missing = StatementField.allCases.first {
      files.options.columns[$0] != nil && columns.places[$0] == nil && $0 != .amount
    }
    if let missing {
      throw FileFault(
        line: first.line,
        "none of the columns is the one that --column names for \(missing.rawValue).")
    }
    headers = [(first.line, 0)]
    if columns.titles.isEmpty { text.putBack(first) }
    let header = CSVRecord(first.text, separator: columns.separator).cells.map(\.bytes.bankValue)
    while let (line, whole, record) = try text.nextRecord(separator: columns.separator) {
      let row = Row(line: line, cells: record.cells.map(\.bytes.bankValue))
      guard row.cells.contains(where: { !$0.isEmpty }) else { continue }
      if row.cells == header, !columns.titles.isEmpty {
        headers.append((line, rows.count))
        continue
      }
      guard !record.isMalformed else {
        throw FileFault(line: line, "text follows the closing quotation mark in \(whole.shown).")
      }
      // A comma in an amount may push a cell below an empty title.
      let last =
        columns.separator == UInt8(ascii: ",") ? columns.titles.lastIndex { !$0.isEmpty } : nil
      let named = last.map { $0 + 1 } ?? columns.count
      let isDated = (row[columns.places[.date]] + row[columns.places[.valueDate]]).contains(
        where: \.isDigit)
      if !isDated,
        StatementColumns.named(by: HeaderLine(line: line, text: whole), files.options)
          != nil, !columns.titles.isEmpty,
        files.options.columns.values.allSatisfy({ Int($0) == nil })
      {
        throw FileFault(
          line: line, "this is a second header, with other columns. Specify the files one by one.")
      }
      let isShort =
        row.cells.count < (columns.titles.lastIndex { !$0.isEmpty }.map { $0 + 1 } ?? named)
        && isDated && !text.wasLineEnded
      guard !isShort, row.cells.dropFirst(named).allSatisfy(\.isEmpty) else {
        throw FileFault(
          line: line,
          "\(whole.shown) has \(row.cells.count) fields, and there are \(named) columns. "
            + (isShort ? "Is it truncated?" : "A cell with a separator needs quotation marks."))
      }
      try files.count(line: line)
      rows.append(row)
    }
  }

  /// Throws if a column that is read as text has one of the wanted accounts, and other values too.
  /// It may name the account of each row, or the other party's.
  private func requireOneAccount(_ numbers: [String]) throws(FileFault) {
    func plain(_ text: some Sequence<UInt8>) -> [UInt8] {
      text.filter { $0.isDigit || ($0 | 0x20) &- 0x61 < 26 }.map { $0 | 0x20 }
    }
    let wanted: [[UInt8]] = numbers.map { plain($0.utf8) }
    func isWanted(_ cell: [UInt8]) -> Bool {
      // Files for cards show only the last digits.
      let own: [UInt8] = Array(plain(cell).drop { $0 == UInt8(ascii: "x") })
      return wanted.contains {
        $0 == own || own.count >= 4 && $0.reversed().starts(with: own.reversed())
      }
    }
    guard columns.places[.account] == nil, !wanted.isEmpty else { return }
    for place in columns.texts + [columns.places[.party]].compactMap(\.self) {
      guard rows.contains(where: { isWanted($0[place]) }),
        let other = rows.first(where: { !$0[place].isEmpty && !isWanted($0[place]) })
      else { continue }
      throw FileFault(
        line: other.line,
        "\(columns.name(place)) contains the --bank-account, but also "
          + "\(other[place].shown). If this column names the account of each row, pass "
          + "--column account=\(place + 1); otherwise pass --ignore-column \(place + 1).")
    }
  }

  /// The lines above the header are not read. Sorting in a spreadsheet can move entries there.
  private func requireNoEntry(in titles: [HeaderLine]) throws(FileFault) {
    for title in titles {
      let cells: [Cell] = CSVRecord(title.text, separator: columns.separator).cells
      let row = Row(line: title.line, cells: cells.map(\.bytes.bankValue))
      guard cells.count == columns.count, WrittenDate.isDate(row[columns.places[.date]]),
        [.amount, .debit, .credit].contains(where: { AmountText(row[columns.places[$0]]) != nil })
      else { continue }
      throw FileFault(
        line: title.line,
        "\(title.text.shown) looks like an entry, but is above the header. Move it below."
      )
    }
  }
}
