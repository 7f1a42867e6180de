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
    self.reader = reader
    self.account = account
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
    var all = [Movement]()
    var cursor = String?.none
    var dates = [String: Day]()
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
        one.other = row["other_account"]?.text ?? ""
        one.reference = row["reference"]?.text ?? ""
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

  /// Returns the entries that were not compared and have the amount of a proposed payment, in
  /// either direction.
  func distantMovements(of result: Reconciliation, like proposal: Proposal) async throws
    -> [Movement]
  {
    guard !proposal.payments.isEmpty else { return [] }
    let amounts: Set<Int128> = Set(proposal.payments.map { abs($0.amount) })
    let known: Set<UInt64> = Set(result.mirror.movements.map(\.number))
    let start: Day = max(result.bank.days.lowerBound + -result.transit, .first)
    let first: Day = result.mayHaveEarlierInTransit ? .first : start
    return try await movements(in: result.bank.currency, first ... .last) {
      amounts.contains(abs($0.amount)) && !known.contains($0.number)
    }.all
  }

  /// Returns the sequence of the account's last entry, or 0 if it has none.
  func lastSequence(in currency: Currency) async throws -> UInt64 {
    let page: JSONDocument = try await reader.get(
      "/v1/accounts/\(account.queryEncoded)/entries",
      [("currency", currency.code), ("order", "desc"), ("limit", "1"), consistency])
    guard let entries = page["entries"]?.elements else { throw Self.unreadable }
    return entries.first?["sequence"]?.text.flatMap { UInt64($0) } ?? 0
  }

  /// Returns the ids of the account's open holds, by their totals and by what remains of them.
  func openHolds(in currency: Currency) async throws -> [Int128: String] {
    var holds: [Int128: String] = [:]
    _ = try await forEach("holds", [("currency", currency.code)]) { hold in
      for case let text? in [hold["amount"]?.text, hold["remaining"]?.text] {
        guard let amount = Amount.units(of: text, decimals: currency.exponent) else { continue }
        holds[amount] = hold["transaction_id"]?.text ?? ""
      }
    }
    return holds
  }

  /// Gives entries the annotations of their operations, and captures those of their holds too.
  /// Returns a remark if the node does not show them.
  func annotate(_ movements: inout [Movement]) async throws -> String? {
    guard let first = movements.map(\.date).min() else { return nil }
    var pairs: [String: [String: String]] = [:]
    // An operation may be dated a year after it was made.
    let refusal: String? = try await search("type", "annotate", from: first + -366) { one in
      guard let id = one["operation"]?.text else { return }
      for pair in one["metadata"]?.members ?? [] {
        pairs[id, default: [:]][pair.name] = pair.value.text
      }
    }
    if let refusal { return "Annotations were not used for matching: \(refusal)" }
    var holds: [String: [String]] = [:]
    if !Set(pairs.keys).isSubset(of: movements.map(\.id)) {
      _ = try await search("includes", "capture", from: first + -1) { one in
        let ids: [String] = ([one] + (one["operations"]?.elements ?? [])).compactMap {
          $0["hold"]?.text
        }
        if ids.contains(where: { pairs[$0] != nil }) {
          holds[one["transaction_id"]?.text ?? ""] = ids
        }
      }
    }
    for place in movements.indices where !pairs.isEmpty {
      let ids: [String] = [movements[place].id] + (holds[movements[place].id] ?? [])
      // A word without a digit is a status or the like, and a date fits many entries.
      movements[place].annotations = ids.flatMap { pairs[$0, default: [:]].values }.filter {
        $0.contains(where: \.isNumber) && Day(text: $0.utf8.prefix(10)) == nil
      }.sorted()
    }
    return nil
  }

  /// Visits the account's applied operations of a type, in order. Returns the node's refusal, if
  /// there is one.
  private func search(
    _ filter: String, _ type: String, from day: Day, _ visit: (JSONDocument) -> Void
  ) async throws -> String? {
    let query: [(String, String?)] = [
      (filter, type), ("status", "applied"), ("order", "asc"),
      ("from", "\(max(day, .first))T00:00:00Z"),
    ]
    return try await forEach("operations", query, refusing: [400, 403], visit)
  }

  /// Visits all elements of a list of the account.
  private func forEach(
    _ list: String, _ query: [(String, String?)], refusing statuses: [Int] = [],
    _ visit: (JSONDocument) -> Void
  ) async throws -> String? {
    var cursor: String?
    repeat {
      let all: [(String, String?)] =
        query + [("account", account), ("limit", "1000"), ("cursor", cursor), consistency]
      let answer: Answer = try await reader.answer("/v1/\(list)", all, or: statuses)
      guard answer.isSuccess, let page = answer.body else {
        return answer.body?["error"]?.text ?? "the node has refused the search."
      }
      (page[list]?.elements ?? []).forEach(visit)
      cursor = try TransactionPage(page).cursor(after: cursor)
    } while cursor != nil
    return nil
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
