import LedgerRecords

/// Makes statements of the rows of a bank's CSV file.
struct TableReader {
  private let columns: StatementColumns
  private let options: BankFileOptions
  private let cells: StatementCells
  private let lines: [TableLine]
  /// The line of each header, and the places of the rows below it.
  private let parts: [(line: Int, places: Range<Int>)]
  private var questions = Questions()
  private let signs: TableSigns
  private let roles: TableRoles
  /// Whether the column of currencies is that of the amounts, and not that of a purchase abroad.
  private var isCurrencyUsed: Questions.Answer = .known(true)

  init(
    _ rows: [StatementTable.Row], headers: [(line: Int, place: Int)], _ columns: StatementColumns,
    _ options: BankFileOptions
  ) throws(FileFault) {
    var cells = try StatementCells(rows, columns, options)
    lines = try rows.map { row throws(FileFault) in try cells.line(row) }
    self.columns = columns
    self.options = options
    self.cells = cells
    parts = zip(headers, headers.dropFirst().map(\.place) + [rows.count]).map {
      ($0.line, $0.place..<$1)
    }
    signs = TableSigns(lines, columns, options, &questions)
    roles = TableRoles(lines, columns, options, &questions)
    guard let place = columns.places[.currency], let first = lines.first(where: \.mayBeEntry),
      let other = lines.first(where: { $0.mayBeEntry && $0.currency != first.currency })
    else { return }
    isCurrencyUsed = questions.ask(
      stated: options.columns[.currency].map { _ in true },
      usual: columns.mayHaveForeignCurrency ? nil : true, line: other.row.line,
      "\(columns.name(place)) has \(other.row[place].shown), which may belong to another "
        + "amount. If it is the currency of the entries, pass --column currency=\(place + 1); "
        + "otherwise --ignore-column \(place + 1).")
  }

  /// Returns the statements, and options that state how they were read.
  func read() throws(FileFault) -> (statements: [ReadStatement], layout: BankFileOptions) {
    var reading: Questions.Reading = try questions.decide(
      rowCount: lines.count,
      hasBalances: lines.contains { $0.balance != nil || $0.label != .plain }, read: read)
    if !reading.isConfirmed, let note = signs.note(reading.answers) {
      reading.statements[0].notes.append(note)
    }
    var layout: BankFileOptions = options
    columns.state(in: &layout)
    cells.state(in: &layout)
    signs.state(reading.answers, in: &layout)
    // Only the user can say that debits are negative, because a card's balance is what is owed.
    if layout.signs == .amount { layout.signs = options.signs }
    roles.state(reading.answers, in: &layout)
    if !isCurrencyUsed(reading.answers), let name = layout.columns.removeValue(forKey: .currency) {
      layout.ignoredColumns.append(name)
    } else if case .known = isCurrencyUsed, columns.mayHaveForeignCurrency {
      layout.columns[.currency] = options.columns[.currency]
    }
    return (reading.statements, layout)
  }

  private func read(_ answers: Questions.Answers) throws(FileFault) -> Questions.Reading {
    var reading = Questions.Reading(answers: answers)
    for part in parts {
      for rows in try accounts(in: part, answers) {
        let (statement, isChecked) = rows.ordered()
        if !isChecked { try requireNoSum(in: rows) }
        reading.isConfirmed = reading.isConfirmed || isChecked
        reading.statements.append(statement)
      }
    }
    if reading.statements.contains(where: { !$0.faults.isEmpty || $0.addsUp == false }) {
      reading.isConfirmed = false
    }
    return reading
  }

  private func accounts(in part: (line: Int, places: Range<Int>), _ answers: Questions.Answers)
    throws(FileFault) -> [StatementRows]
  {
    var places = [[String?]: Int]()
    var groups = [StatementRows(line: part.line)]
    var undated: [(line: TableLine, group: Int)] = []
    let lastDated: Int = part.places.last { lines[$0].mayBeEntry } ?? -1
    for place in part.places {
      let line: TableLine = lines[place]
      let key: [String?] = [line.account, isCurrencyUsed(answers) ? line.currency : cells.currency]
      let isEntry: Bool = line.hasAmount && line.date != nil && !line.isBalanceOrSkipped
      // Any other row belongs to the entries around it.
      if places[key] == nil, isEntry || places.isEmpty && line.balance ?? line.amount != nil {
        if groups[0].sums.count > 0 || groups.count > 1 || !groups[0].statement.entries.isEmpty {
          groups.append(StatementRows(line: line.row.line))
        } else {
          places = [:]
        }
        places[key] = groups.count - 1
        groups[groups.count - 1].statement.account = key[0]
        groups[groups.count - 1].statement.currency = key[1]
      }
      let group: Int = places[key] ?? groups.count - 1
      if try !addRow(place, isAtEnd: place > lastDated, answers, into: &groups[group]) {
        undated.append((line, group))
      }
    }
    for (line, group) in undated {
      let isSum: Bool = groups[group].sums.include(signs.amount(of: line, answers))
      guard line.label == .total(isAlone: true) || isSum && line.label != .plain else {
        throw FileFault(
          line: line.row.line, roles.refusal(ofUndated: line, among: lines))
      }
      groups[group].statement.leaveOut(.total, line: line.row.line)
      guard !isSum, groups.count == 1 else { continue }
      groups[0].statement.faults.append(
        "the total in line \(line.row.line) is not the sum of its entries.")
    }
    return groups
  }

  /// Adds a row. Returns false if it has an amount but no date, and is not a total of the rows
  /// above it.
  private func addRow(
    _ place: Int, isAtEnd: Bool, _ answers: Questions.Answers, into rows: inout StatementRows
  ) throws(FileFault) -> Bool {
    let line: TableLine = lines[place]
    let amount = signs.amount(of: line, answers)
    let status = roles.isBooked(line)
    let balance: BankAmount? = line.balance ?? (line.hasAmount ? amount : nil)
    var reason: Omission = .balance
    if line.label == .stated(.skip) {
      reason = .stated
    } else if line.label == .opening {
      rows.statement.opening = rows.statement.opening ?? balance
    } else if line.label == .closing {
      rows.statement.closing = balance
    } else if roles.isBalance(line, answers) {
      rows.add(balance: balance, line: line.row.line, date: line.date)
    } else if !line.hasAmount {
      reason = rows.takeLast(balance: line.balance) ? .balance : .noAmount
    } else if try isTotal(line, of: amount, isAtEnd: isAtEnd, rows) {
      reason = .total
      rows.sums.beginSection()
    } else if line.date != nil || !status(answers) {
      var entry: BankEntry = cells.entry(line)
      entry.amount = amount - signs.fee(of: line, answers)
      entry.isBooked = status(answers)
      rows.add(entry, at: place, gross: amount, balance: line.balance)
      // If a status means that nothing has moved, the balance must say so too.
      if case .asked = status, !entry.isBooked {
        rows.add(balance: line.balance, line: entry.line, date: line.date)
      }
      return true
    } else {
      // The file does not say which moment this balance refers to.
      guard case .balance(let isAlone) = line.label,
        isAlone || isAtEnd || rows.sums.count == 0
      else { return false }
    }
    rows.statement.leaveOut(reason, line: line.row.line)
    return true
  }

  /// Returns whether a row is a total. Its amount must be the sum of the entries above it, because
  /// a company may also be called "Total".
  private func isTotal(
    _ line: TableLine, of amount: BankAmount, isAtEnd: Bool, _ rows: StatementRows
  ) throws(FileFault) -> Bool {
    guard case .total(let isAlone) = line.label else {
      let isInDateColumn: Bool = !line.row[columns.places[.date]].isEmpty && !line.isPending
      return line.date == nil && line.label == .plain && rows.sums.include(amount)
        && (isInDateColumn || isAtEnd && rows.sums.count > 1)
    }
    guard line.date != nil else { return rows.sums.include(amount) }
    guard rows.sums.include(amount), line.balance ?? rows.lastBalance == rows.lastBalance,
      isAlone || rows.sums.count > 1
    else { return false }
    guard isAlone, rows.sums.count > 1, rows.places.last.map({ lines[$0].label }) != line.label
    else { throw FileFault(line: line.row.line, roles.refusal(line, Self.sumDoubt)) }
    return true
  }

  private static let sumDoubt: String = "has the sum of other rows, and may not be an entry"

  /// Throws if the first or last row has the sum of all others. Whatever its text, it may be a
  /// total or a closing balance.
  private func requireNoSum(in rows: StatementRows) throws(FileFault) {
    let entries: [BankEntry] = rows.statement.entries.filter(\.isBooked)
    guard entries.count >= 3 || entries.count == 2 && rows.statement.opening != nil else { return }
    let sum: BankAmount = rows.statement.bookedSum
    func words(_ entry: BankEntry) -> [String] {
      (entry.details.party + entry.details.texts).flatMap { Vocabulary.words(Array($0.utf8)) }
    }
    for (end, otherEnd) in [(entries.count - 1, 0), (0, entries.count - 1)] {
      let own = entries[end]
      let line = lines[rows.places[end]]
      let sums: [BankAmount] = [sum, sum + (rows.statement.opening ?? rows.lastBalance ?? .zero)]
      guard sums.contains(own.amount + own.amount), own.amount != .zero, own.bankReference.isEmpty,
        line.label != .stated(.entry), case let text = words(own), !text.isEmpty
      else { continue }
      let middle: Set<String> = Set(entries.dropFirst().dropLast().lazy.flatMap(words))
      let special: Set<String> = Set(text).subtracting(middle)
      let isPair: Bool = !special.isDisjoint(with: words(entries[otherEnd]))
      // Among three rows of one direction, or among equal amounts, such a sum is often chance.
      let isNet: Bool = end > 0 && entries[0].amount.isNegative != entries[1].amount.isNegative
      let isRare: Bool =
        (entries.count > 3 || isNet || rows.statement.opening != nil)
        && entries.count { $0.amount == own.amount } == 1
      guard isPair || isRare && !special.isEmpty else { continue }
      throw FileFault(line: own.line, roles.refusal(line, Self.sumDoubt))
    }
  }
}
