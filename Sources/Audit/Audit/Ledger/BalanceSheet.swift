import LedgerRecords
import Bytes
import HybridTime
import PlainText
import Reports
import SegmentLog

/// All balances and their sums.
struct BalanceSheet {
  /// One account's balance.
  struct Row {
    let key: AccountKey
    let range: AccountRange
  }

  /// Totals of one currency, from the payments that certainly count.
  struct Total {
    let currency: Currency
    var accountCount = 0
    /// Sum of the positive balances, in minor units.
    var positive: Int128 = 0
    /// Sum of all balances, in minor units. Zero in double entry.
    var sum: Int128 = 0
    /// Sums of `held_in` and of `held_out`, in minor units. They are equal.
    var held: (in: Int128, out: Int128) = (0, 0)

    var isBalanced: Bool { sum == 0 && held.in == held.out }
  }

  /// The rows shown: those of all accounts, or of the requested one.
  let rows: [Row]
  /// Totals of all accounts, one for each currency.
  let totals: [Total]
  private let paymentCount: UInt64
  private let past: BalancesAtTime
  private let lastIndex: LogIndex
  private let lastSequence: EventSequence
  /// How far the log is committed, and what follows.
  let statement: CommittedStatement
  /// True if no uncommitted batch was left out.
  private let isWhole: Bool
  /// The software and the files that the balances were made from.
  let provenance: Provenance
  /// Why the requested account has no postings, as a sentence; nil if it has some.
  let absence: String?

  init(
    rows: [Row], account: [UInt8]?, past: BalancesAtTime, paymentCount: UInt64, lastIndex: LogIndex,
    lastSequence: EventSequence, statement: CommittedStatement, isWhole: Bool,
    provenance: Provenance, absence: String?
  ) {
    self.absence = absence
    self.rows = account.map { name in rows.filter { $0.key.name == name } } ?? rows
    self.past = past
    self.paymentCount = paymentCount
    self.lastIndex = lastIndex
    self.lastSequence = lastSequence
    self.statement = statement
    self.isWhole = isWhole
    self.provenance = provenance
    var byCurrency: [Currency: Total] = [:]
    for row in rows {
      let currency = row.key.currency
      var total = byCurrency[currency] ?? Total(currency: currency)
      total.accountCount += 1
      total.positive += max(0, row.range.certain)
      total.sum += row.range.certain
      total.held = (total.held.in + row.range.heldIn, total.held.out + row.range.heldOut)
      byCurrency[currency] = total
    }
    totals = byCurrency.values.sorted { $0.currency < $1.currency }
  }

  var isBalanced: Bool { totals.allSatisfy(\.isBalanced) }

  /// Whether the balances are for a point in time. Then each balance is a range.
  private var isTime: Bool {
    if case .time = past.moment { true } else { false }
  }

  private var position: LedgerPosition {
    LedgerPosition(past.moment, past.span, last: lastSequence)
  }

  /// The requested moment, as text.
  private var asOf: String {
    switch past.moment {
    case .end: "event \(lastSequence.rawValue) (index \(lastIndex.rawValue))"
    case .time(let time): TimeText.text(nanoseconds: time, decimals: 9)
    case .sequence(let sequence): "event \(min(sequence, lastSequence).rawValue)"
    }
  }

  // MARK: - Parts

  /// The payments that may lie on either side of the requested time.
  var uncertainSections: [ReportSection] { past.uncertainSections }

  private var closingSentences: [String] {
    [
      "\(ReportText.count(paymentCount, "payment"))\(isTime ? " certainly made by then" : ""), as "
        + "of \(asOf)."
    ]
      + statement.lines + positionSentences
  }

  /// A sentence if the requested moment lies outside of the log; otherwise empty.
  var positionSentences: [String] { position.sentence(isWhole: isWhole).map { [$0] } ?? [] }

  private var balances: ReportTable {
    let hasRange = past.astride.count > 0
    let hasUndatable = past.undatable.count > 0
    let held = rows.contains(where: \.range.hasHeld) ? ["held in", "held out"] : []
    let first: [(String, TextTable.Alignment)] =
      [("account", .left), ("balance", .right), ("", .left)] + held.map { ($0, .right) }
    let names = ["account", "balance", "currency"] + held
    var table = ReportTable(
      first
        + (hasRange ? [("least", .right), ("greatest", .right)] : [])
        + (hasUndatable
          ? [("least, time unknown too", .right), ("greatest, time unknown too", .right)] : []),
      names: names + (hasRange ? ["least", "greatest"] : [])
        + (hasUndatable ? ["least, time unknown too", "greatest, time unknown too"] : []),
      rows.map { row in
        func money(_ minorUnits: Int128) -> ReportCell { .money(minorUnits, row.key.currency) }
        let range = row.range
        var cells = [
          .text(ReportText.safe(row.key.name)), money(range.certain), .text(row.key.currency.code),
        ]
        if !held.isEmpty { cells += [money(range.heldIn), money(range.heldOut)] }
        return cells + (hasRange ? [money(range.least), money(range.greatest)] : [])
          + (hasUndatable
            ? [money(range.leastWithUndatable), money(range.greatestWithUndatable)] : [])
      })
    table.constants = [("as_of", .text(asOf))]
    return table
  }

  private var sums: ReportTable {
    ReportTable(
      [
        ("currency", .left), ("accounts", .right), ("owed to accounts", .right), ("sum", .right),
        ("", .left),
      ],
      totals.map { total in
        [
          .text(total.currency.code), .count(total.accountCount),
          .money(total.positive, total.currency), .money(total.sum, total.currency),
          total.isBalanced ? "balanced" : "NOT BALANCED",
        ]
      })
  }

  // MARK: - JSON

  /// The last line of a statement in JSON.
  func statementEnd(_ account: [UInt8], _ postingCount: UInt64) -> JSONMembers {
    let balances = rows.map { row in
      ["currency": row.key.currency.code] + row.range.members(row.key.currency, isTime: isTime)
    }
    return ["account": ReceivedText(account), "posting_count": postingCount, "absence": absence]
      + momentMembers
      + ["balances": balances] + past.uncertainMembers + ["provenance": provenance]
  }

  private var momentMembers: JSONMembers {
    [
      "as_of": asOf, "at": past.momentMembers(position, isWhole: isWhole),
      "last_index": lastIndex, "committed_index": statement.finding.index,
    ] + statement.json
  }
}

extension BalanceSheet: Report {
  var title: (heading: String, kind: String) { ("Balances", "ledger report") }

  var sections: [ReportSection] {
    [
      ReportSection(table: balances),
      ReportSection(
        table: sums,
        closing: [
          "Owed to accounts: the sum of the positive balances. The sum of all balances must be 0."
        ]),
    ] + uncertainSections
      + [ReportSection(role: .summary, sentences: closingSentences), provenance.section]
  }

  var json: JSONMembers {
    let accounts = rows.map { row in
      ["account": ReceivedText(row.key.name), "currency": row.key.currency.code]
        + row.range.members(row.key.currency, isTime: isTime)
    }
    return momentMembers + ["payment_count": paymentCount, "accounts": accounts]
      + ["totals": totals, "balanced": isBalanced] + past.uncertainMembers
      + ["provenance": provenance]
  }
}

extension BalanceSheet.Total: JSONObject {
  var json: JSONMembers {
    [
      "currency": currency.code, "account_count": accountCount,
      "sum": ExactNumber(sum, decimals: currency.exponent),
    ]
  }
}
