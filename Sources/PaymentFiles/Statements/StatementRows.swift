import LedgerRecords

/// The rows of one account in a bank's CSV file. Their balances show their order, and the
/// statement's balances.
struct StatementRows {
  var statement: ReadStatement
  /// Of all entries.
  private(set) var sum = BankAmount.zero
  /// By entry.
  private var balances: [BankAmount?] = []
  private var fees: [BankAmount] = []

  init(line: Int) { statement = ReadStatement(.csv, line: line) }

  mutating func add(_ entry: BankEntry, balance: BankAmount?, fee: BankAmount?) {
    statement.entries.append(entry)
    balances.append(balance)
    fees.append(fee?.magnitude ?? .zero)
    sum += entry.amount
  }

  /// Takes a row with a balance alone as that of the entry above it. False if there is no balance.
  mutating func takeLast(balance: BankAmount?) -> Bool {
    if let last = balances.indices.last, balances[last] == nil { balances[last] = balance }
    return balance != nil
  }

  /// With the oldest entry first, and with the fees taken off unless the balances say that they
  /// are.
  func ordered() -> ReadStatement {
    let plain = Self.ordered(statement, balances)
    guard fees.contains(where: { $0 != .zero }) else { return plain }
    var net = statement
    for place in fees.indices { net.entries[place].amount -= fees[place] }
    net = Self.ordered(net, balances)
    guard net.faults.isEmpty == plain.faults.isEmpty else {
      return net.faults.isEmpty ? net : plain
    }
    net.notes.append(
      "its fees are taken off its amounts. If these include them, say --ignore-column for the fees."
    )
    return net
  }

  private static func ordered(_ read: ReadStatement, _ balances: [BankAmount?]) -> ReadStatement {
    var statement = read
    let rows = zip(read.entries, balances).filter(\.0.isBooked)
      .map { (line: $0.line, date: $0.date, amount: $0.amount, balance: $1) }
    let (forward, backward) = (RunningBalance(rows), RunningBalance(rows.reversed()))
    let (top, bottom) = (rows.first?.date ?? .first, rows.last?.date ?? .first)
    let isTied = forward.breaks.count == backward.breaks.count
    let isNewestFirst = isTied ? top > bottom : forward.breaks.count > backward.breaks.count
    if isNewestFirst { statement.entries.reverse() }
    var running = isNewestFirst ? backward : forward
    if !running.breaks.isEmpty { running = RunningBalance(inAnyOrder: rows) ?? running }
    if let line = running.breaks.first {
      statement.faults.append("the balance in line \(line) does not follow from the one before.")
    } else if isTied, top == bottom, forward.breaks.isEmpty, forward.opening != backward.opening {
      statement.notes.append(
        "nothing shows which of its rows is the newest, so it has no balances.")
      running = RunningBalance([])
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
