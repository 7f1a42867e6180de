import LedgerRecords

/// The rows of one account in a bank's CSV file. Their balances show their order, and the
/// statement's balances.
struct StatementRows {
  var statement: ReadStatement
  var sums = EntrySums()
  /// For each booked entry, its place among the rows of the file.
  private(set) var places: [Int] = []
  private(set) var lastBalance: BankAmount?
  private var rows: [RunningBalance.Row] = []

  init(line: Int) { statement = ReadStatement(.csv, line: line) }

  /// Adds an entry. `gross` is its amount before the fee.
  mutating func add(_ entry: BankEntry, at place: Int, gross: BankAmount, balance: BankAmount?) {
    statement.entries.append(entry)
    sums.add(gross, isBooked: entry.isBooked)
    guard entry.isBooked else { return }
    places.append(place)
    rows.append((entry.line, entry.date, entry.amount, balance))
    lastBalance = balance ?? lastBalance
  }

  /// Adds the balance between two entries.
  mutating func add(balance: BankAmount?, line: Int, date: Day?) {
    guard let balance else { return }
    rows.append((line, date, .zero, balance))
    lastBalance = balance
  }

  /// Treats a row that has only a balance as the balance after the entry above it. Returns false if
  /// the row has no balance.
  mutating func takeLast(balance: BankAmount?) -> Bool {
    if let last = rows.indices.last, rows[last].balance == nil { rows[last].balance = balance }
    return balance != nil
  }

  /// Returns the statement with the oldest entry first, and whether two balances enclose an entry.
  func ordered() -> (statement: ReadStatement, isChecked: Bool) {
    let read = statement
    let dates = rows.compactMap(\.date)
    var statement = read
    let forward = RunningBalance(rows)
    let backward = RunningBalance(rows.reversed())
    let top = dates.first ?? .first
    let bottom = dates.last ?? .first
    let isTied = forward.breaks.count == backward.breaks.count
    let isNewestFirst = isTied ? top > bottom : forward.breaks.count > backward.breaks.count
    if isNewestFirst { statement.entries.reverse() }
    var running = isNewestFirst ? backward : forward
    if !running.breaks.isEmpty { running = RunningBalance(inAnyOrder: rows) ?? running }
    // Balances that run against the dates would confirm the opposite signs.
    let isChecked: Bool = running.isChecked && (top == bottom || isNewestFirst == (top > bottom))
    let balanceCount: Int = [read.opening, read.closing, running.opening].count { $0 != nil }
    if let line = running.breaks.first {
      statement.faults.append("the balance in line \(line) does not follow from the one before.")
    } else if isTied, top == bottom, forward.breaks.isEmpty, forward.opening != backward.opening {
      statement.notes.append(
        "the order of the file's rows cannot be determined, so no balances are taken from it.")
      running = RunningBalance([])
    }
    let sorted: [RunningBalance.Row] = isNewestFirst ? rows.reversed() : rows
    let oldest = Set(sorted.prefix { read.opening ?? $0.balance == nil }.map(\.line))
    let newest = Set(sorted.reversed().prefix { read.closing ?? $0.balance == nil }.map(\.line))
    for (place, entry) in statement.entries.enumerated() {
      statement.entries[place].isBeforeBalances = oldest.contains(entry.line)
      statement.entries[place].isAfterBalances = newest.contains(entry.line)
    }
    if !newest.isEmpty, running.closing != nil {
      statement.notes.append("its newest rows have no balance, so they may be pending.")
    }
    statement.opening = read.opening ?? running.opening
    statement.closing = read.closing ?? running.closing
    let last = dates.max() ?? .first
    for place in statement.entries.indices where statement.entries[place].date == .first {
      statement.entries[place].date = last
    }
    return (statement, isChecked || balanceCount > 1)
  }
}

/// The sums that a total row may show: of all entries, of the debits or of the credits.
struct EntrySums {
  private(set) var count: Int = 0
  /// The sums of all entries, of the entries since the last total, and of the booked entries.
  private var sums: [(debits: BankAmount, credits: BankAmount)] = Array(
    repeating: (.zero, .zero), count: 3)

  mutating func add(_ amount: BankAmount, isBooked: Bool) {
    count += 1
    for place in 0..<(isBooked ? 3 : 2) {
      if amount.isNegative { sums[place].debits -= amount } else { sums[place].credits += amount }
    }
  }

  mutating func beginSection() { sums[1] = (.zero, .zero) }

  func include(_ total: BankAmount) -> Bool {
    sums.contains { [$0, $1, $0 + $1, ($1 - $0).magnitude].contains(total.magnitude) }
  }
}

/// Derives the opening and closing balances from the running balances of the rows.
private struct RunningBalance {
  typealias Row = (line: Int, date: Day?, amount: BankAmount, balance: BankAmount?)

  var opening: BankAmount?
  var closing: BankAmount?
  /// The lines whose balance is not the last one plus the amounts since.
  var breaks: [Int] = []
  /// Whether the rows have at least two different balances, against which amounts can be checked.
  var isChecked: Bool = false

  init(_ rows: [Row]) {
    var sum = BankAmount.zero
    var first = BankAmount?.none
    for row in rows {
      sum += row.amount
      closing = closing.map { $0 + row.amount }
      guard let balance = row.balance else { continue }
      if closing ?? balance != balance { breaks.append(row.line) }
      (opening, closing) = (opening ?? balance - sum, balance)
      (first, isChecked) = (first ?? balance, isChecked || first ?? balance != balance)
    }
  }

  /// Chains rows that a spreadsheet has reordered, so that each balance but the last precedes some
  /// row. Returns nil if they form no chain.
  init?(inAnyOrder rows: [Row]) {
    var counts: [BankAmount: Int] = [:]
    for row in rows {
      guard let balance = row.balance else { return nil }
      counts[balance, default: 0] += 1
      counts[balance - row.amount, default: 0] -= 1
    }
    let ends = counts.filter { $0.value != 0 }
    opening = ends.first { $0.value == -1 }?.key
    closing = ends.first { $0.value == 1 }?.key
    guard ends.count == 2, opening != nil else { return nil }
    // With fewer rows, the opposite signs could form a chain by chance.
    isChecked = rows.count > 3
  }
}
