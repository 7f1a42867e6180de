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

  let ledger: LedgerClient
  let account: String

  /// Returns the currency with this code. Without a code, it returns the account's currency if
  /// there is only one.
  func currency(_ given: String?) async throws -> Currency {
    let own: [LedgerAccount] = given == nil ? try await ledger.accounts(named: [account]) : []
    guard let code = given ?? (own.count == 1 ? own[0].currency : nil) else {
      throw CommandFailure(.usage, "the statements name no currency: pass --currency.")
    }
    guard let decimals = try await ledger.currencies().first(where: { $0.code == code })?.decimals,
      let currency = Currency(code: code.utf8, exponent: decimals)
    else { throw CommandFailure(.usage, "the ledger has no currency \(code).") }
    return currency
  }

  /// Returns the last days of all closings, in ascending order.
  func closings() async throws -> [Day] {
    try await ledger.periods().closings.map { try Day(inResponse: $0.through) }.sorted()
  }

  /// Returns the wanted entries with these dates, and the balance before these dates.
  func movements(
    in currency: Currency, _ days: ClosedRange<Day>,
    where isWanted: (Movement) -> Bool = { _ in true }
  ) async throws -> (opening: Int128, all: [Movement]) {
    let query: LedgerClient.Query = [
      ("account", account), ("currency", currency.code), ("from", "\(days.lowerBound)"),
      ("through", "\(days.upperBound)"),
    ]
    var all = [Movement]()
    var sum: Int128 = 0
    var ends: [ExactAmount] = []
    try await ledger.forEachPage(of: "movements", at: "/v1/movements", query, pageSize: 10_000) {
      (rows: [LedgerMovements.Movement], page) in
      for row in rows {
        var one = Movement(
          number: UInt64(clamping: row.number), id: row.transactionID,
          date: try Day(inResponse: row.date), amount: try row.amount.minorUnits(of: currency))
        one.other = row.otherAccount
        one.reference = row.reference ?? ""
        one.endToEndID = row.endToEndID ?? ""
        one.batchID = row.paymentInformationID ?? ""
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
      ends = [try page.field("opening"), try page.field("closing")]
      return true
    }
    let opening: Int128 = try ends[0].minorUnits(of: currency)
    guard opening + sum == (try ends[1].minorUnits(of: currency)) else {
      throw CommandFailure(.refused, "the account changed while it was read: run it again.")
    }
    return (opening, all)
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
    var entries = ledger.entries(of: account, currency: currency.code, isNewestFirst: true)
      .adding([("limit", "1")]).makeAsyncIterator()
    return UInt64(clamping: try await entries.next()?.sequence ?? 0)
  }

  /// Returns the ids of the account's open holds, by their totals and by what remains of them.
  func openHolds(in currency: Currency) async throws -> [Int128: String] {
    var holds: [Int128: String] = [:]
    for try await hold in ledger.holds(account: account, currency: currency.code) {
      for amount in [hold.amount, hold.remaining] {
        holds[try amount.minorUnits(of: currency)] = hold.transactionID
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
    let refusal: String? = try await search(including: "annotate", from: first + -366) { one in
      guard let id = one.operation, let added = one.metadata else { return }
      pairs[id, default: [:]].merge(added) { $1 }
    }
    if let refusal { return "Annotations were not used for matching: \(refusal)" }
    var holds: [String: [String]] = [:]
    if !Set(pairs.keys).isSubset(of: movements.map(\.id)) {
      _ = try await search(including: "capture", from: first + -1) { one in
        let ids: [String] = try one.legs().compactMap(\.value.hold)
        if ids.contains(where: { pairs[$0] != nil }) { holds[one.transactionID] = ids }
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
  private func search(including type: String, from day: Day, _ visit: (LedgerEvent) throws -> Void)
    async throws -> String?
  {
    let isLeg: Bool = type != "annotate"
    do {
      for try await operation in ledger.operations(
        account: account, types: isLeg ? [] : [type], including: isLeg ? [type] : [],
        isApplied: true, from: "\(max(day, .first))T00:00:00Z", isNewestFirst: false)
      {
        try visit(operation)
      }
    } catch ClientError.refused(let status, _, let message) where [400, 403].contains(status) {
      return message
    }
    return nil
  }

  /// Renumbers the payments whose ids were rejected, and withholds those paid with changes.
  func avoidUsedIDs(in proposal: inout Proposal) async throws {
    var place = 0
    for _ in 0..<Self.lookupCountMax where place < proposal.payments.count {
      switch try await ledger.readableOperation(proposal.payments[place].id)?.isApplied {
      case false?: proposal.renumber(place)
      case true?: proposal.withholdPaid(place)
      case nil: place += 1
      }
    }
  }
}
