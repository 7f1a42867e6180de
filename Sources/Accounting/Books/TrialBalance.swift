package import LedgerRecords
package import Bytes
package import PlainText

/// What an account had before a period, and what it received and sent in it. Minor units.
package struct PeriodSums: Hashable, Sendable {
  package var opening: Int128 = 0
  package var received: Int128 = 0
  package var sent: Int128 = 0
  /// The total that the account received and sent up to the end of the period.
  private var turnover: UInt128 = 0

  package init() {}

  package var closing: Int128 { opening + received - sent }
  package var hasMoved: Bool { turnover != 0 }

  /// Adds what the account received and sent on a day. Negative amounts undo an earlier addition.
  package mutating func add(
    received: Int128, sent: Int128, on day: Day, in period: ClosedRange<Day>
  ) {
    guard day <= period.upperBound else { return }
    turnover &+= UInt128(truncatingIfNeeded: received) &+ UInt128(truncatingIfNeeded: sent)
    guard day >= period.lowerBound else { return opening += received - sent }
    (self.received, self.sent) = (self.received + received, self.sent + sent)
  }

  package mutating func add(_ other: PeriodSums) {
    (opening, turnover) = (opening + other.opening, turnover &+ other.turnover)
    (received, sent) = (received + other.received, sent + other.sent)
  }
}

/// The sums of accounts in a period, by date. The node, the audit and the command share it.
package struct TrialBalance: Sendable {
  /// The output formats of a trial balance.
  package enum Format: String, CaseIterable, Sendable {
    case table, csv, json, html
  }

  /// The sums of one account, or of all accounts with a prefix. A total has an empty name.
  package struct Row: Hashable, Sendable {
    package let key: AccountKey
    package var sums = PeriodSums()
    /// The sum of the row's accounts' negative closing balances, as a positive number.
    var closingDebit: Int128 = 0

    /// The sum of the row's accounts' positive closing balances.
    var closingCredit: Int128 { closingDebit + sums.closing }
  }

  /// The days that the report covers, including both ends.
  package let period: ClosedRange<Day>
  /// The rows, sorted by name and then by currency.
  package var rows: [Row] = []
  /// One total for each currency.
  package var totals: [Row] = []
  /// The last event that the report includes.
  package var sequence: UInt64 = 0
  /// The closing that has made the report final.
  package var closedBy: (id: String, sequence: UInt64)?
  /// The ledger's id, and the zone of the last day.
  package var ledger: String?, zone: String?
  /// The report has the accounts with these prefixes, which follow from the filter and the
  /// permissions.
  package var prefixes: [String] = [""]
  /// It also has the accounts with exactly these names, which a reader's permissions name.
  package var names: [String] = []
  /// The pattern that their names also match.
  package var pattern: String?
  package var depth: Int?
  package var currency: String?
  /// Whether the report says that its ledger is a sandbox.
  package var isSandbox: Bool = false

  package init(of period: ClosedRange<Day>) { self.period = period }

  /// Sets the report's last event, closing and time zone. A later change of zone does not affect a
  /// closed period.
  package mutating func describe(at last: EventSequence, by calendar: BookCalendar) {
    let closing: BookCalendar.Closing? = calendar.closing(of: period.upperBound, by: last)
    sequence = last.rawValue
    zone = (closing?.zone ?? calendar.zone).name
    closedBy = closing.map { ($0.id, $0.sequence.rawValue) }
  }

  /// The report as a JSON object.
  package var json: JSONMembers {
    let closing = closedBy.map {
      ["transaction_id": $0.id, "sequence": $0.sequence] as JSONMembers
    }
    return [
      "from": period.lowerBound, "through": period.upperBound, "rows": rows, "totals": totals,
      "final": closedBy != nil, "closed_by": closing, "sequence": sequence, "ledger": ledger,
      "zone": zone,
      "filter": ["prefixes": prefixes, "pattern": pattern, "depth": depth, "currency": currency]
        + (names.isEmpty ? [:] : ["accounts": names])
        as JSONMembers,
    ]
  }
}

extension TrialBalance.Row: JSONRepresentable {
  package func write(to json: inout JSONWriter) {
    let decimals = key.currency.exponent
    json.object {
      $0.member("name", utf8: key.name.isEmpty ? nil : key.name)
      $0.member("currency", key.currency.code)
      $0.quoted(sums.opening, decimals: decimals, key: "opening")
      $0.quoted(sums.received, decimals: decimals, key: "received")
      $0.quoted(sums.sent, decimals: decimals, key: "sent")
      $0.quoted(sums.closing, decimals: decimals, key: "closing")
      $0.quoted(closingDebit, decimals: decimals, key: "closing_debit")
      $0.quoted(closingCredit, decimals: decimals, key: "closing_credit")
    }
  }

  /// Parses a row from its JSON. `cell` returns the text of a field.
  package init?(_ cell: (String) -> String?) {
    let decimals = cell("sent")?.drop { $0 != "." }.dropFirst().count ?? 0
    let units = ["opening", "received", "sent"].compactMap { AccountSums.units(cell($0)) }
    guard units.count == 3,
      let currency = Currency(code: (cell("currency") ?? "").utf8, exponent: decimals)
    else { return nil }
    key = AccountKey(name: Array((cell("name") ?? "").utf8), currency: currency)
    guard let debit = AccountSums.units(cell("closing_debit")) else { return nil }
    closingDebit = debit
    sums.opening = units[0]
    sums.received = units[1]
    sums.sent = units[2]
  }
}

/// Adds up accounts, which it takes in the order of their names, into rows.
package struct RowCollector {
  /// The number of leading name parts by which accounts are grouped, or nil for no grouping.
  private let depth: Int?
  private var name: [UInt8] = []
  private var open: [Currency: (sums: PeriodSums, debit: Int128)] = [:]
  /// The rows that no later account can change.
  package private(set) var rows: [TrialBalance.Row] = []

  /// With a `depth` of 0 the rows are the totals.
  package init(depth: Int?) { self.depth = depth }

  package mutating func take(_ account: AccountKey, _ sums: PeriodSums) {
    guard sums.hasMoved else { return }
    var left = depth ?? .max
    var end = 0
    while left > 0, end < account.name.count {
      if account.name[end] == UInt8(ascii: "/") { left -= 1 }
      end += 1
    }
    if !name.elementsEqual(account.name[..<end]) {
      finish()
      name = Array(account.name[..<end])
    }
    var row: (sums: PeriodSums, debit: Int128) = open[account.currency] ?? (PeriodSums(), 0)
    row.sums.add(sums)
    open[account.currency] = (row.sums, row.debit + max(-sums.closing, 0))
  }

  /// Completes the rows of the current account name or prefix.
  package mutating func finish() {
    rows += open.sorted { $0.key < $1.key }.map {
      TrialBalance.Row(
        key: AccountKey(name: name, currency: $0.key), sums: $0.value.sums,
        closingDebit: $0.value.debit)
    }
    open.removeAll(keepingCapacity: true)
  }
}
