import TerminalKit
import SyncpayClient
import Books
import Bytes
import LedgerRecords
import PaymentFiles
import PlainText

/// Compares the balances that the old ledger states with those that this one has, or will have.
struct BalanceCheck {
  struct Difference {
    let stated: StatedBalance
    let minorUnits: Int128

    var text: String { Amount.text(minorUnits: minorUnits, currency: stated.account.currency) }
  }

  /// A day with more stated balances is read as a trial balance.
  private static let singleCountMax: Int = 100

  /// The expected balances, sorted by day.
  let stated: [StatedBalance]
  private let today: Day
  /// For each account its positions in `stated`, in ascending order.
  private var positionsByAccount: [AccountKey: [Int]] = [:]
  /// What the added rows change at each position since the account's previous one.
  private var changes: [Int128]

  init(_ all: [StatedBalance], today: Day) {
    stated = all.sorted { ($0.day, $0.line) < ($1.day, $1.line) }
    self.today = today
    changes = all.map { _ in 0 }
    for (place, one) in stated.enumerated() {
      positionsByAccount[one.account, default: []].append(place)
    }
  }

  var accounts: Set<AccountKey> { Set(positionsByAccount.keys) }

  /// Counts a payment that the ledger does not have yet. Without a day it is booked today.
  mutating func add(_ payment: PaymentOperation, on given: Day?) {
    let day: Day = given ?? today
    for (account, change) in [
      (payment.sender, -payment.minorUnits), (payment.receiver, payment.minorUnits),
    ] {
      guard let own = positionsByAccount[account] else { continue }
      let first: Int = partition(own.count) { stated[own[$0]].day < day }
      if first < own.count { changes[own[first]] += change }
    }
  }

  /// Returns the balances that differ from the ledger's with the added rows, by day. `missing`
  /// lists accounts that are known not to exist.
  func differences(asking ledger: LedgerClient, missing: Set<AccountKey> = []) async throws
    -> [Difference]
  {
    var balances: [Int128] = changes
    for own in positionsByAccount.values {
      for (before, place) in zip(own, own.dropFirst()) { balances[place] += balances[before] }
    }
    try await ledger.periods()
    let byDay: [Day: [Int]] = Dictionary(
      grouping: stated.indices.filter { !missing.contains(stated[$0].account) },
      by: { stated[$0].day })
    let singles: [Int] = byDay.values.filter { $0.count <= Self.singleCountMax }.flatMap(\.self)
    let found: [JSONDocument?] = try await concurrently(singles.map { stated[$0] }) {
      try await ledger.get(
        $0.account.path, [("currency", $0.account.currency.code), ("on", "\($0.day)")],
        unless: [404])
    }
    for case (let place, let account?) in zip(singles, found) {
      let balance: ExactAmount = try account.field("balance")
      balances[place] += try balance.minorUnits(of: stated[place].account.currency)
    }
    for (day, own) in byDay where own.count > Self.singleCountMax {
      let wanted: [AccountKey: [Int]] = Dictionary(grouping: own) { stated[$0].account }
      try await ledger.forEachPage(
        of: "rows", at: "/v1/trial-balance", [("through", "\(day)")], pageSize: 10_000
      ) { (rows: [TrialBalance.Row], _) in
        for row in rows {
          for place in wanted[row.key] ?? [] { balances[place] += row.sums.closing }
        }
        return true
      }
    }
    return zip(stated, balances).filter { !$0.equals($1) }.map {
      Difference(stated: $0, minorUnits: $1)
    }
  }
}

extension [BalanceCheck.Difference] {
  /// Describes the differences for the user. `isForecast` says that the rows have not been sent
  /// yet.
  func lines(of count: Int, isForecast: Bool) -> [String] {
    let subject: String = isForecast ? "the ledger after the import" : "the ledger"
    guard !isEmpty else {
      return ["Balances that agree with \(subject): all \(ReportText.grouped(count))."]
    }
    let listed: [String] = prefix(100).map { one in
      "  line \(one.stated.line): \(one.stated.account.text) on \(one.stated.day)"
        + " \(isForecast ? "would have" : "has") \(one.text) \(one.stated.account.currency.code),"
        + " not \(one.stated.balance)"
    }
    let isReversed: Bool = allSatisfy { $0.stated.equals(-$0.minorUnits) }
    return [
      "Balances that differ from \(subject): \(ReportText.grouped(self.count)) of"
        + " \(ReportText.grouped(count))."
    ]
      + listed + (self.count > listed.count ? ["  …"] : [])
      + (isReversed
        ? ["They differ only in their signs. A balance is what was received less what was sent."]
        : [])
  }

  var json: JSONDocument {
    .array(
      map {
        [
          "line": .number("\($0.stated.line)"), "date": .string("\($0.stated.day)"),
          "account": .string($0.stated.account.text),
          "currency": .string($0.stated.account.currency.code),
          "stated": .string($0.stated.balance), "balance": .string($0.text),
        ]
      })
  }
}
