import TerminalKit
import SyncpayClient
import LedgerRecords
import PaymentFiles
import PlainText
import Reconciliation

/// Reads the account that mirrors one at a bank.
struct MirrorReader {
  /// The maximum number of entries of one range of days.
  private static let countMax = 2 * StatementFiles.countMax
  /// The maximum number of proposed ids that are looked up. If a later one is already used, it is
  /// refused when it is paid.
  private static let lookupCountMax = 1000
  private static let unreadable = CommandFailure(.refused, "the node's response has no entries.")

  private let reader: Reader
  private let account: String
  private let consistency: (String, String?)

  init(_ reader: Reader, account: String, consistency: Consistency) {
    (self.reader, self.account) = (reader, account)
    self.consistency = ("consistency", consistency.rawValue)
  }

  /// Returns the currency with this code. Without a code, it returns the account's currency if
  /// there is only one.
  func currency(_ given: String?) async throws -> Currency {
    let all = try await reader.get("/v1/currencies", [consistency])["currencies"]?.elements ?? []
    var code = given
    if code == nil {
      let accounts = try await reader.get("/v1/accounts", [("prefix", account), consistency])
      let own = (accounts["accounts"]?.elements ?? []).filter { $0["account"]?.text == account }
      guard own.count == 1 else {
        throw CommandFailure(.usage, "the statements name no currency: pass --currency.")
      }
      code = own[0]["currency"]?.text
    }
    guard let code,
      let decimals = all.first(where: { $0["currency"]?.text == code })?["decimals"]?.integer,
      let currency = Currency(code: code.utf8, exponent: decimals)
    else { throw CommandFailure(.usage, "the ledger has no currency \(code ?? "").") }
    return currency
  }

  func waitForIndex() async throws { try await reader.waitForIndex([consistency]) }

  /// Returns the last days of all closings, in ascending order.
  func closings() async throws -> [Day] {
    let all = try await reader.get("/v1/periods", [consistency])["closings"]?.elements ?? []
    return all.compactMap { $0["through"]?.text.flatMap { Day(text: $0.utf8) } }.sorted()
  }

  /// Returns the wanted entries with these dates, and the balance before these dates.
  func movements(
    in currency: Currency, _ days: ClosedRange<Day>,
    where isWanted: (Movement) -> Bool = { _ in true }
  ) async throws -> (opening: Int128, all: [Movement]) {
    func units(_ value: JSONDocument?) throws -> Int128 {
      guard let units = value?.text.flatMap({ Amount.units(of: $0, decimals: currency.exponent) })
      else { throw Self.unreadable }
      return units
    }
    let query = [
      ("account", account), ("currency", currency.code), ("from", "\(days.lowerBound)"),
      ("through", "\(days.upperBound)"), ("limit", "10000"), consistency,
    ]
    var (all, cursor, dates) = ([Movement](), String?.none, [String: Day]())
    var sum: Int128 = 0
    while true {
      let page = try await reader.get("/v1/movements", query + [("cursor", cursor)])
      for row in page["movements"]?.elements ?? [] {
        guard let number = row["number"]?.integer, let id = row["transaction_id"]?.text,
          let text = row["date"]?.text, let date = dates[text] ?? Day(text: text.utf8)
        else { throw Self.unreadable }
        dates[text] = date
        var one = Movement(
          number: UInt64(clamping: number), id: id, date: date, amount: try units(row["amount"]))
        (one.other, one.reference) = (
          row["other_account"]?.text ?? "", row["reference"]?.text ?? ""
        )
        one.endToEndID = row["end_to_end_id"]?.text ?? ""
        one.batchID = row["payment_information_id"]?.text ?? ""
        sum += one.amount
        if isWanted(one) { all.append(one) }
      }
      guard all.count <= Self.countMax else {
        throw CommandFailure(
          .usage,
          "\(account) has more than \(ReportText.grouped(Self.countMax)) entries from "
            + "\(days.lowerBound) through \(days.upperBound): choose a shorter period, or a "
            + "lower --transit.")
      }
      cursor = try TransactionPage(page).cursor(after: cursor)
      guard cursor == nil else { continue }
      let opening = try units(page["opening"])
      guard opening + sum == (try units(page["closing"])) else {
        throw CommandFailure(.refused, "the account changed while it was read: run it again.")
      }
      return (opening, all)
    }
  }

  /// Returns the entries that were not compared, and that have the amount of a proposed payment.
  func distantMovements(of result: Reconciliation, like proposal: Proposal) async throws
    -> [Movement]
  {
    guard !proposal.payments.isEmpty else { return [] }
    let amounts: Set<Int128> = Set(proposal.payments.map { $0.amount * result.mirror.sign.factor })
    let known: Set<UInt64> = Set(result.mirror.movements.map(\.number))
    let first: Day = result.mayHaveEarlierInTransit ? .first : result.bank.days.upperBound
    return try await movements(in: result.bank.currency, first ... .last) {
      amounts.contains($0.amount) && !known.contains($0.number)
    }.all
  }

  /// Renumbers the payments whose ids were rejected, and withholds those paid with changes.
  func avoidUsedIDs(in proposal: inout Proposal) async throws {
    var place = 0
    for _ in 0..<Self.lookupCountMax where place < proposal.payments.count {
      let id = proposal.payments[place].id
      let answer = try await reader.answer("/v1/operations/\(id)", [consistency], or: [403, 404])
      switch answer.isSuccess ? answer.body?["status"]?.text : nil {
      case "rejected": proposal.renumber(place)
      case "applied": proposal.withholdPaid(place)
      default: place += 1
      }
    }
  }
}
