package import JSONText
package import Ledger

/// What an account had before a period, and what it received and sent in it. Minor units.
package struct PeriodSums: Hashable, Sendable {
  package var opening: Int128 = 0
  package var received: Int128 = 0
  package var sent: Int128 = 0
  /// All that it received or sent up to the period's end.
  private var turnover: UInt128 = 0

  package init() {}

  package var closing: Int128 { opening + received - sent }
  package var hasMoved: Bool { turnover != 0 }

  /// Adds the money of a day. Negative amounts take it back.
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
  /// The forms in which it is written.
  package enum Format: String, CaseIterable, Sendable {
    case table, csv, json, html
  }

  /// An account, or all that begin with a name. A total has an empty name.
  package struct Row: Hashable, Sendable {
    package let key: AccountKey
    package var sums: PeriodSums
  }

  /// Both ends belong to it.
  package let period: ClosedRange<Day>
  /// By name, then by currency.
  package var rows: [Row] = []
  /// By currency.
  package var totals: [Row] = []
  /// The last event that it includes.
  package var sequence: UInt64 = 0
  /// The closing that has made it final.
  package var closedBy: (id: String, sequence: UInt64)?

  package init(of period: ClosedRange<Day>) { self.period = period }

  /// Its members in JSON.
  package var json: JSONMembers {
    let closing = closedBy.map {
      ["transaction_id": $0.id, "sequence": $0.sequence] as JSONMembers
    }
    return [
      "from": period.lowerBound, "through": period.upperBound, "rows": rows, "totals": totals,
      "final": closedBy != nil, "closed_by": closing, "sequence": sequence,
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
    }
  }

  /// Reads that object. `cell` returns a member's text.
  package init?(_ cell: (String) -> String?) {
    let decimals = cell("sent")?.drop { $0 != "." }.dropFirst().count ?? 0
    let units = ["opening", "received", "sent"].compactMap { BookSums.units(cell($0)) }
    guard units.count == 3,
      let currency = Currency(code: (cell("currency") ?? "").utf8, exponent: decimals)
    else { return nil }
    (key, sums) = (
      AccountKey(name: Array((cell("name") ?? "").utf8), currency: currency), PeriodSums()
    )
    (sums.opening, sums.received, sums.sent) = (units[0], units[1], units[2])
  }
}

/// Adds up accounts, which it takes in the order of their names, into rows.
package struct RowCollector {
  /// Accounts are added up by so many parts of their names; nil for none.
  private let depth: Int?
  private var name: [UInt8] = []
  private var open: [Currency: PeriodSums] = [:]
  /// The rows that no later account can change.
  package private(set) var rows: [TrialBalance.Row] = []

  /// With a `depth` of 0 the rows are the totals.
  package init(depth: Int?) { self.depth = depth }

  package mutating func take(_ account: AccountKey, _ sums: PeriodSums) {
    guard sums.hasMoved else { return }
    var (left, end) = (depth ?? .max, 0)
    while left > 0, end < account.name.count {
      if account.name[end] == UInt8(ascii: "/") { left -= 1 }
      end += 1
    }
    if !name.elementsEqual(account.name[..<end]) {
      finish()
      name = Array(account.name[..<end])
    }
    open[account.currency, default: PeriodSums()].add(sums)
  }

  /// Ends the present name.
  package mutating func finish() {
    rows += open.sorted { $0.key < $1.key }.map {
      TrialBalance.Row(key: AccountKey(name: name, currency: $0.key), sums: $0.value)
    }
    open.removeAll(keepingCapacity: true)
  }
}
