import BookStore
import Books
import Bytes
import JSONText
import Ledger

extension Endpoint {
  /// Endpoints that close days, and that read by date.
  static let dates = [
    Endpoint(
      "POST", "/v1/periods/close", for: [.policy], "closes all days up to one, for good",
      parameters: [dryRun]
    ) {
      request, node async throws(HTTPProblem) in try await operate(ClosePeriod.self, request, node)
    },
    Endpoint(
      "GET", "/v1/periods", for: AccessRole.allCases,
      "reports the zone of the books and the closings",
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
    let calendar = try await node.index.snapshot().state.calendar
    return HTTPAnswer(
      200,
      [
        "zone": calendar.zone.name, "today": calendar.zone.day(at: node.wallNanoseconds()),
        "closed_through": calendar.closings.last?.through, "closings": calendar.closings,
      ])
  }

  @Sendable private static func trialBalance(_ request: EndpointRequest, _ node: NodeResources)
    async throws(HTTPProblem) -> HTTPAnswer
  {
    let currency = request.query["currency"] == nil ? nil : try await node.currency(request.query)
    _ = try TrialBalanceQuery(request, currency: currency, today: .last)
    try await node.confirm(request.query)
    return try await node.page { () async throws(HTTPProblem) in
      let store = try await node.index.snapshot()
      let today = store.state.calendar.zone.day(at: node.wallNanoseconds())
      let query = try TrialBalanceQuery(request, currency: currency, today: today)
      let (page, cursor) = try await query.page(of: store, node.index)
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

  /// The answer to `on`.
  func sums(of key: AccountKey, on day: Day) async throws(HTTPProblem) -> HTTPAnswer {
    let store = try await index.snapshot()
    let sums = try await index.read { try store.sums(of: key, in: Day.first...day) }
    let body = JSONWriter.object(capacity: 256) { json in
      json.members(of: key)
      json.member("on", day.description)
      json.member("received", sums.received, key.currency)
      json.member("sent", sums.sent, key.currency)
      json.member("balance", sums.closing, key.currency)
      json.member("final", store.state.calendar.closing(of: day) != nil)
    }
    return HTTPAnswer(200, body)
  }

  /// The statement by dates.
  func statement(of key: AccountKey, in days: Range<Day>, countMax: Int) async throws(HTTPProblem)
    -> Statement
  {
    let store = try await index.snapshot()
    let period = days.lowerBound...days.upperBound + -1
    let sums = try await index.read { try store.sums(of: key, in: period) }
    let (numbers, isCut) = try await numbers(
      of: key, near: days, after: .zero, countMax: countMax, store)
    guard !isCut else { throw .statementTooLong }
    let all = try await datedEntries(numbers, of: key, store)
    let isFinal = store.state.calendar.closing(of: period.upperBound) != nil
    let statement = Statement(of: key, days: days, isFinal: isFinal, opening: sums.opening, all)
    let closing = statement.closing.balance
    try await index.read { if closing != sums.closing { throw StoreDamage() } }
    return statement
  }

  /// The first entries after an event that may have these dates: those of about these days, and the
  /// displaced ones. `isCut`: there are more than `countMax`.
  func numbers(
    of key: AccountKey, near days: Range<Day>, after: EventSequence, countMax: Int,
    _ store: StoreSnapshot
  ) async throws(HTTPProblem) -> (numbers: [UInt64], isCut: Bool) {
    let displaced = try await index.read {
      try store.displaced(of: key, in: days, after: after, countMax: countMax + 1)
    }
    let (times, usual) = (try await withLedger { $0.times }, usualTimes(of: days))
    let near = try await readFiles(isLong: true) { _ in
      try times?.events(from: usual.lowerBound, to: usual.upperBound)
    }
    var ranges = displaced.filter { near?.contains($0) != true }.map { $0...$0 }
    let last = displaced.count > countMax ? displaced[countMax] : store.state.sequence
    if let near, after < last, near.overlaps(after.next...last) {
      ranges.append(near.clamped(to: after.next...last))
    }
    ranges.sort { $0.lowerBound < $1.lowerBound }
    let ends = try await self.sums(
      of: key, after: ranges.flatMap { [EventSequence($0.lowerBound.rawValue - 1), $0.upperBound] })
    let all = ranges.indices.map { ends[2 * $0].entryCount + 1..<ends[2 * $0 + 1].entryCount + 1 }
    let numbers = Array(all.joined().prefix(countMax + 1))
    return (Array(numbers.prefix(countMax)), numbers.count > countMax)
  }

  func datedEntries(_ numbers: [UInt64], of key: AccountKey, _ store: StoreSnapshot)
    async throws(HTTPProblem) -> [BookEntry]
  {
    var (rest, all) = (numbers[...], [BookEntry]())
    while !rest.isEmpty {
      all += try await withOriginalReferences(entries(rest.prefix(4096), of: key)).map(
        BookEntry.init)
      rest = rest.dropFirst(4096)
    }
    for place in all.indices { all[place].takeDate(from: store.state.calendar) }
    return all
  }
}
