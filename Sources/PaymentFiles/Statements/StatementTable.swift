import LedgerRecords

/// Reads a bank's CSV file. How it writes amounts and dates is decided by all of its rows.
struct StatementTable {
  private static let unbookedWords: Set = [
    "pending", "vorgemerkt", "ausstehend", "offen", "pendiente", "authorised",
    "authorized", "declined", "denied", "failed", "reverted", "cancelled", "canceled", "rejected",
    "void", "voided", "scheduled", "processing", "memo", "attente",
  ]
  private static let openingWords = [
    "openingbalance", "beginningbalance", "balancebroughtforward", "anfangssaldo", "anfangsbestand",
    "alterkontostand", "soldeinitial", "beginsaldo", "broughtforward", "saldoiniziale",
    "saldoinicial", "saldoanterior",
  ]
  private static let closingWords = [
    "closingbalance", "endingbalance", "balancecarriedforward", "endsaldo", "schlusssaldo",
    "neuerkontostand", "soldefinal", "eindsaldo", "carriedforward", "saldofinal",
  ]
  private static let totalWords = ["total", "sum", "saldo", "balance", "kontostand", "solde"]

  struct Row {
    let line: Int
    let cells: [[UInt8]]

    subscript(place: Int?) -> [UInt8] { place.flatMap { $0 < cells.count ? cells[$0] : nil } ?? [] }
  }

  private let columns: StatementColumns
  /// The rows below each header, because files may have been joined.
  private var parts: [(line: Int, rows: [Row])] = []

  static func read(_ text: inout TextSource, into files: inout StatementFiles) throws(FileFault) {
    var (separators, first) = (CSVHeader.separators, [UInt8]?.none)
    while text.line <= CSVHeader.lineCountMax, case let line = text.line,
      var whole = try text.nextLine()
    {
      if whole.count == 5, whole.text.lowercased().hasPrefix("sep=") { separators = [whole[4]] }
      // A spreadsheet quotes a title that it has wrapped.
      while whole.count(where: { $0 == 0x22 }) % 2 == 1, text.line < line + 4,
        separators.contains(where: { CSVRecord(whole, separator: $0).isOpen }),
        let more = try text.nextLine()
      {
        whole += [0x0a] + more
      }
      if let columns = StatementColumns.named(by: whole, separators: separators, files.options) {
        var table = Self(columns: columns)
        try table.readRows(&text, first: (line, whole), &files)
        return try table.addStatements(to: &files)
      }
      if first == nil, !whole.allSatisfy(\.isBlank) { first = whole }
    }
    guard let first else { return }
    throw FileFault(
      "\(first.shown) begins no camt, MT940, BAI2 or OFX, and no line names the columns of a date"
        + " and an amount. Name them like --column date=Day --column amount=Sum, or by numbers.")
  }

  private mutating func readRows(
    _ text: inout TextSource, first: (line: Int, text: [UInt8]), _ files: inout StatementFiles
  ) throws(FileFault) {
    let missing = StatementField.allCases.first {
      files.options.columns[$0] != nil && columns.places[$0] == nil && $0 != .amount
    }
    if let missing {
      throw FileFault(
        line: first.line,
        "none of the columns is the one that --column names for \(missing.rawValue).")
    }
    parts = [(first.line, [])]
    var pending = columns.titles.isEmpty ? first.text : nil
    let header = CSVRecord(first.text, separator: columns.separator).cells.map(\.bytes.bankValue)
    while case let line = pending == nil ? text.line : first.line,
      var whole = pending == nil ? try text.nextLine() : exchange(&pending, with: nil)
    {
      let record = try CSVRecord(&whole, separator: columns.separator, line: line, rest: &text)
      let row = Row(line: line, cells: record.cells.map(\.bytes.bankValue))
      guard row.cells.contains(where: { !$0.isEmpty }) else { continue }
      if row.cells == header, !columns.titles.isEmpty {
        parts.append((line, []))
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
        StatementColumns.named(by: whole, separators: CSVHeader.separators, files.options)
          != nil, !columns.titles.isEmpty, files.options.columns.isEmpty
      {
        throw FileFault(
          line: line, "this is a second header, with other columns. Give the files one by one.")
      }
      let isShort =
        row.cells.count < (columns.titles.lastIndex { !$0.isEmpty }.map { $0 + 1 } ?? named)
        && isDated && !text.wasLineEnded
      guard !isShort, row.cells.dropFirst(named).allSatisfy(\.isEmpty) else {
        throw FileFault(
          line: line,
          "\(whole.shown) has \(row.cells.count) fields, and there are \(named) columns. "
            + (isShort ? "Is it cut off?" : "A cell with a separator needs quotation marks."))
      }
      try files.count(line: line)
      parts[parts.count - 1].rows.append(row)
    }
  }

  private func addStatements(to files: inout StatementFiles) throws(FileFault) {
    var cells = try StatementCells(parts.lazy.flatMap(\.rows), columns, files.options)
    for (line, rows) in parts {
      var (places, groups, notes) = ([[String?]: Int](), [StatementRows](), [String]())
      for row in rows {
        let date = [.date, .valueDate].lazy.map { row[columns.places[$0]] }.first {
          WrittenDate.mayBeDay($0)
        }
        guard date != nil || isPending(row) || hasWord(Self.openingWords + Self.closingWords, row)
        else {
          guard !cells.hasAmount(row) || hasWord(Self.totalWords, row) else {
            throw FileFault(line: row.line, "this row has an amount, but no date like 2026-11-30.")
          }
          if notes.count < 8 { notes.append("line \(row.line) has no date, and is not read.") }
          continue
        }
        let account = row[columns.places[.account]].bankText()
        let key = [account.isEmpty ? nil : account, try cells.currency(row)]
        // A line with a balance alone belongs to the rows around it.
        let isEntry =
          cells.hasAmount(row) && date != nil
          && !hasWord(Self.closingWords + Self.openingWords, row)
        let known = places[key] ?? (isEntry ? nil : groups.indices.last)
        if known == nil, groups.count != 1 || !groups[0].statement.entries.isEmpty {
          groups.append(StatementRows(line: groups.isEmpty ? line : row.line))
        }
        let place = known ?? groups.count - 1
        if known == nil {
          (groups[place].statement.account, groups[place].statement.currency) = (key[0], key[1])
          places[key] = place
        }
        if try !take(row, date: date, &cells, into: &groups[place]), notes.count < 8 {
          notes.append("line \(row.line) has no amount or a total, and is no entry.")
        }
      }
      if groups.isEmpty { groups = [StatementRows(line: line)] }
      groups[0].statement.notes = notes
      for group in groups { try files.add(group.ordered()) }
    }
  }

  /// The letters of ASCII at the beginning of a cell, in small.
  private func letters(_ cell: some Collection<UInt8>) -> [UInt8] {
    cell.prefix(40).map { $0 | 0x20 }.filter { $0 &- 0x61 < 26 }
  }

  private func hasWord(_ words: [String], _ row: Row) -> Bool {
    row.cells.contains { cell in
      guard cell.first ?? 0 >= 0x41, case let text = letters(cell) else { return false }
      return words.contains { text.starts(with: $0.utf8) }
    }
  }

  private func isPending(_ row: Row) -> Bool {
    let words = [.status, .date, .balance].flatMap {
      row[columns.places[$0]].split(separator: 0x20).prefix(4)
    }
    return words.contains { Self.unbookedWords.contains(letters($0).text) }
      || row.cells.contains { $0.elementsEqual("Umsatz vorgemerkt".utf8) }
  }

  /// False if the row is neither an entry nor a balance.
  private func take(
    _ row: Row, date: [UInt8]?, _ cells: inout StatementCells, into rows: inout StatementRows
  )
    throws(FileFault) -> Bool
  {
    var entry = BankEntry(line: row.line)
    entry.isBooked = !isPending(row)
    let amount = try cells.amount(row)
    let balance = entry.isBooked ? try cells.number(.balance, row) : nil
    if amount == nil || balance == nil || balance == amount {
      let ends = [Self.openingWords, Self.closingWords].map { hasWord($0, row) }
      if ends[0] { rows.statement.opening = rows.statement.opening ?? balance ?? amount }
      if ends[1] { rows.statement.closing = balance ?? amount }
      if ends.contains(true) { return true }
    }
    // A company may be called so too.
    guard let amount,
      amount != rows.sum || rows.statement.entries.isEmpty || !hasWord(Self.totalWords, row)
    else { return rows.takeLast(balance: amount == nil ? balance : nil) }
    let valueDate = row[columns.places[.valueDate]]
    if WrittenDate.mayBeDay(valueDate) {
      entry.valueDate = try cells.day(valueDate, line: row.line)
    }
    if let date { entry.date = try cells.day(date, line: row.line) }
    (entry.amount, entry.bankReference) = (amount, BankDetails.id(row[columns.places[.id]]) ?? "")
    entry.details.add(reference: row[columns.places[.reference]])
    entry.details.add(party: row[columns.places[.party]])
    // Short numbers count rows, and differ between two downloads.
    for text in columns.texts.map({ row[$0] }) where text.count > 4 || text.wholeNumber == nil {
      entry.details.add(text: text)
    }
    rows.add(entry, balance: balance, fee: try cells.number(.fee, row))
    return true
  }
}
