import LedgerRecords

/// Reads a bank's CSV file. How it writes amounts and dates is decided by all of its rows.
struct StatementTable {
  /// Most lines up to the header.
  private static let lineCountMax = 50
  private static let unbookedWords = [
    "pending", "vorgemerkt", "ausstehend", "offen", "enattente", "pendiente", "authorised",
    "authorized", "declined", "denied", "failed", "reverted", "cancelled", "canceled",
  ]
  private static let openingWords = [
    "openingbalance", "beginningbalance", "balancebroughtforward", "anfangssaldo", "anfangsbestand",
    "alterkontostand", "soldeinitial", "beginsaldo",
  ]
  private static let closingWords = [
    "closingbalance", "endingbalance", "balancecarriedforward", "endsaldo", "schlusssaldo",
    "neuerkontostand", "soldefinal", "eindsaldo",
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
    var (separators, first) = (StatementColumns.separators, [UInt8]?.none)
    while text.line <= lineCountMax, case let line = text.line, var whole = try text.nextLine() {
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
      let named = columns.titles.lastIndex { !$0.isEmpty }.map { $0 + 1 } ?? columns.count
      let isDated = (row[columns.places[.date]] + row[columns.places[.valueDate]]).contains(
        where: \.isDigit)
      let isShort = row.cells.count < named && isDated && !text.wasLineEnded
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
      var (places, groups) = ([[String?]: Int](), [(ReadStatement, balances: [BankAmount?])]())
      var notes: [String] = []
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
        let key = [account.isEmpty ? nil : account, cells.currency(row)]
        // A line with a balance alone belongs to the rows around it.
        let known = places[key] ?? (cells.hasAmount(row) && date != nil ? nil : groups.indices.last)
        if known == nil, groups.count != 1 || !groups[0].0.entries.isEmpty {
          groups.append((ReadStatement(.csv, line: groups.isEmpty ? line : row.line), []))
        }
        let place = known ?? groups.count - 1
        if known == nil {
          (groups[place].0.account, groups[place].0.currency, places[key]) = (key[0], key[1], place)
        }
        try take(row, date: date, &cells, into: &groups[place])
      }
      if groups.isEmpty { groups = [(ReadStatement(.csv, line: line), [])] }
      groups[0].0.notes = notes
      for (statement, balances) in groups { try files.add(Self.ordered(statement, balances)) }
    }
  }

  private func hasWord(_ words: [String], _ row: Row) -> Bool {
    row.cells.contains { cell in
      let letters = cell.prefix(40).map { $0 | 0x20 }.filter { $0 &- 0x61 < 26 }
      return words.contains { letters.starts(with: $0.utf8) }
    }
  }

  private func isPending(_ row: Row) -> Bool {
    let cells = [.status, .date, .balance].map { row[columns.places[$0]] }.filter { !$0.isEmpty }
    return cells.contains { cell in
      let letters = cell.prefix(40).map { $0 | 0x20 }.filter { $0 &- 0x61 < 26 }
      return letters.count > 4 && Self.unbookedWords.contains { letters.text.contains($0) }
    }
  }

  private func take(
    _ row: Row, date: [UInt8]?, _ cells: inout StatementCells,
    into group: inout (ReadStatement, balances: [BankAmount?])
  ) throws(FileFault) {
    var entry = BankEntry(line: row.line)
    entry.isBooked = !isPending(row)
    let amount = try cells.amount(row)
    let balance = entry.isBooked ? try cells.number(row[columns.places[.balance]], row) : nil
    if amount == nil || balance == nil || balance == amount {
      if hasWord(Self.openingWords, row) { return group.0.opening = balance ?? amount }
      if hasWord(Self.closingWords, row) { return group.0.closing = balance ?? amount }
    }
    guard let amount else {
      if let balance, !group.balances.isEmpty, group.balances.last == .some(nil) {
        group.balances[group.balances.count - 1] = balance
      }
      return
    }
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
    group.0.entries.append(entry)
    group.balances.append(balance)
  }

  /// Puts the oldest entry first, and takes the opening and the closing balance from the rows'.
  private static func ordered(_ read: ReadStatement, _ balances: [BankAmount?]) -> ReadStatement {
    var statement = read
    let rows = zip(read.entries, balances).filter(\.0.isBooked)
      .map { (line: $0.line, date: $0.date, amount: $0.amount, balance: $1) }
    let (forward, backward) = (RunningBalance(rows), RunningBalance(rows.reversed()))
    let isNewestFirst =
      forward.breaks.count == backward.breaks.count
      ? rows.first?.date ?? .first > rows.last?.date ?? .first
      : forward.breaks.count > backward.breaks.count
    if isNewestFirst { statement.entries.reverse() }
    var running = isNewestFirst ? backward : forward
    if !running.breaks.isEmpty { running = RunningBalance(inAnyOrder: rows) ?? running }
    if let line = running.breaks.first {
      statement.faults.append("the balance in line \(line) does not follow from the one before.")
    }
    statement.opening = read.opening ?? running.opening
    statement.closing = read.closing ?? running.closing
    let last = rows.map(\.date).max() ?? .first
    for place in statement.entries.indices where statement.entries[place].date == .first {
      statement.entries[place].date = last
    }
    return statement
  }
}

/// What the balances of rows say of those before and after them.
private struct RunningBalance {
  typealias Row = (line: Int, date: Day, amount: BankAmount, balance: BankAmount?)

  var opening: BankAmount?
  var closing: BankAmount?
  /// The lines whose balance is not the last one plus the amounts since.
  var breaks: [Int] = []

  init(_ rows: [Row]) {
    var sum = BankAmount.zero
    for row in rows {
      sum += row.amount
      closing = closing.map { $0 + row.amount }
      guard let balance = row.balance else { continue }
      if closing ?? balance != balance { breaks.append(row.line) }
      (opening, closing) = (opening ?? balance - sum, balance)
    }
  }

  /// For rows that a spreadsheet has sorted: each balance but the last is the one before some row.
  /// Nil if that does not hold.
  init?(inAnyOrder rows: [Row]) {
    var counts: [BankAmount: Int] = [:]
    for row in rows {
      guard let balance = row.balance else { return nil }
      counts[balance, default: 0] += 1
      counts[balance - row.amount, default: 0] -= 1
    }
    let ends = counts.filter { $0.value != 0 }
    (opening, closing) = (ends.first { $0.value == -1 }?.key, ends.first { $0.value == 1 }?.key)
    guard ends.count == 2, opening != nil else { return nil }
  }
}
