import SQLiteIndex
import LedgerRecords
import Books
import Bytes
import HybridTime
import PlainText

extension Endpoint {
  /// Endpoints that close days, and that read by date.
  static let dates = [
    Endpoint(
      "POST", "/v1/periods/close", for: [.policy], "permanently closes all days up to a date",
      making: ClosePeriod.self),
    Endpoint(
      "GET", "/v1/periods", for: AccessRole.allCases,
      "reports the time zone of the books and the closings",
      parameters: [ReadConsistency.parameter], periods),
    Endpoint(
      "GET", "/v1/trial-balance", for: [.readBalances],
      "lists the sums of all accounts in a period, by date",
      parameters: TrialBalanceQuery.parameters + [ReadConsistency.parameter], trialBalance),
    Endpoint(
      "GET", "/v1/movements", for: [.readBalances],
      "lists the entries of an account that moved money in a period, by date",
      parameters: MovementsQuery.parameters + [ReadConsistency.parameter], movements),
  ]

  @Sendable private static func periods(_ request: EndpointRequest, _ node: NodeResources)
    async throws(HTTPProblem) -> HTTPAnswer
  {
    try await node.confirm(request.query)
    let calendar = try await node.withIndex { $0.state.calendar }
    return HTTPAnswer(
      200,
      [
        "zone": calendar.zone.name, "today": node.today(in: calendar),
        "closed_through": calendar.closings.last?.through, "closings": calendar.closings,
      ])
  }

  @Sendable private static func trialBalance(_ request: EndpointRequest, _ node: NodeResources)
    async throws(HTTPProblem) -> HTTPAnswer
  {
    let currency = request.query["currency"] == nil ? nil : try await node.currency(request.query)
    _ = try TrialBalanceQuery(request, currency: currency, today: .last)
    try await node.confirm(request.query)
    let ledger: String? = await node.ledgerIdentity.text()
    return try await node.indexedPage(of: .books) { store async throws(HTTPProblem) in
      let today = node.today(in: store.state.calendar)
      let query = try TrialBalanceQuery(request, currency: currency, today: today)
      let (page, cursor) = try await query.page(of: store, node.index, ledger: ledger)
      return { (page.json + ["next_cursor": cursor]).bytes }
    }
  }
}

extension QueryText {
  func day(_ name: String) throws(HTTPProblem) -> Day? {
    try value(name, mustBe: "a day such as 2026-11-30, from \(Day.first) to \(Day.last)") {
      Day(text: $0.utf8)
    }
  }
}

extension NodeResources {
  var index: BookIndex {
    get throws(HTTPProblem) {
      guard let books else { throw HTTPProblem(ReadProblem.stopping) }
      return books
    }
  }

  /// Returns the current day. The log may be past midnight a moment before this node's clock is.
  fileprivate func today(in calendar: BookCalendar) -> Day {
    calendar.zone.day(at: max(wallNanoseconds(), status.status().ledgerTime.wallNanoseconds))
  }

  /// Responds to a balance request with the parameter `on`.
  func sums(of key: AccountKey, on day: Day) async throws(HTTPProblem) -> HTTPAnswer {
    let (sums, calendar) = try await withIndex { store async throws(HTTPProblem) in
      try await index.read(store) {
        (try store.sums(of: key, in: Day.first...day), store.state.calendar)
      }
    }
    let body = JSONWriter.object(capacity: 256) { json in
      json.members(of: key)
      json.member("on", day.description)
      json.member("received", sums.received, key.currency)
      json.member("sent", sums.sent, key.currency)
      json.member("balance", sums.closing, key.currency)
      json.member("final", calendar.closing(of: day) != nil)
    }
    return HTTPAnswer(200, body)
  }
}
