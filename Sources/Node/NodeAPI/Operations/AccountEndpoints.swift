import LedgerRecords
import Books
import Bytes
import HybridTime
import PlainText
import Ledger

extension Endpoint {
  /// Endpoints that read accounts. Those with a suffix come first: a name may contain slashes.
  static let accounts = [
    Endpoint(
      "GET", "/v1/accounts/{account}/entries", for: [.readBalances],
      "lists the entries of an account",
      parameters: EntriesQuery.parameters + [ReadConsistency.parameter], isShortRead: true,
      entries),
    Endpoint(
      "GET", "/v1/accounts/{account}/statement", for: [.readBalances],
      "returns the statement of an account for a period",
      parameters: ["currency", "from", "to", "dates", "format", ReadConsistency.parameter],
      statement),
    Endpoint(
      "GET", "/v1/accounts/{account}", for: [.readBalances],
      "reports an account, now or in the past",
      parameters: ["currency", "at_sequence", "at", "on", "nearest", ReadConsistency.parameter],
      isShortRead: true, account, shortcut: shortAccount),
    Endpoint(
      "GET", "/v1/accounts", for: [.readBalances], "lists accounts",
      parameters: AccountSearch.parameters + [ReadConsistency.parameter], list),
    Endpoint(
      "GET", "/v1/totals", for: [.readBalances], "adds up the accounts with a prefix or a pattern",
      parameters: AccountSelection.parameters + [ReadConsistency.parameter], totals),
    Endpoint(
      "GET", "/v1/branches", for: [.readBalances],
      "lists the names that continue a prefix up to the next /, with their totals",
      parameters: ["prefix", "limit", "cursor", ReadConsistency.parameter], branches),
    Endpoint(
      "GET", "/v1/currencies", for: AccessRole.allCases, "lists the currencies",
      parameters: [ReadConsistency.parameter], currencies),
  ]

  @Sendable private static func account(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let sequence = try request.query.sequence("at_sequence")
    let time = try request.query.time("at")
    guard sequence == nil || time == nil else {
      throw .parameter("at", "Specify at or at_sequence, not both")
    }
    let day = try request.query.day("on")
    guard day == nil || sequence == nil && time == nil else {
      throw .parameter("on", "The parameter on cannot be combined with at or at_sequence")
    }
    let (key, state) = try await node.account(named: request)
    let isPast: Bool = day != nil || sequence != nil || time != nil
    return try await node.offLoop(if: isPast) { () async throws(HTTPProblem) in
      if let day { return try await node.sums(of: key, on: day) }
      if let sequence { return try await node.sums(of: key, after: sequence) }
      if let time { return try await node.balance(of: key, at: time) }
      return response(
        key, state, try await node.metadata(of: [(key, state)], isLong: false)[0], node)
    }
  }

  @Sendable private static func shortAccount(_ request: EndpointRequest, _ node: NodeResources)
    throws(HTTPProblem) -> ShortRequest?
  {
    let query: QueryText = request.query
    guard query.pairs.allSatisfy({ $0.name == "currency" || $0.name == ReadConsistency.parameter }),
      let currency = node.rules.currency(query["currency"])
    else { return nil }
    let name: [UInt8] = try request.party.accountName(Array(request.name.utf8))
    let key = AccountKey(name: name, currency: currency)
    return .read(try query.consistency()) { ledger in
      guard let state = ledger.state(of: key) else {
        let others: [Currency] = ledger.currencies(of: name)
        return { .response(HTTPAnswer(.unknownAccount(key, others: others))) }
      }
      if state.terms.metadataSequence == .zero {
        return { .response(response(key, state, Metadata(), node)) }
      }
      return {
        .continuing { () async throws(HTTPProblem) in
          try await node.budget.run(in: .request) { () async throws(HTTPProblem) in
            response(
              key, state, try await node.metadata(of: [(key, state)], isLong: false)[0], node)
          }
        }
      }
    }
  }

  private static func response(
    _ key: AccountKey, _ state: AccountState, _ metadata: Metadata, _ node: NodeResources
  )
    -> HTTPAnswer
  {
    var json = JSONWriter(capacity: 512)
    json.account(key, state, metadata, now: node.wallNanoseconds)
    return HTTPAnswer(200, json.bytes)
  }

  @Sendable private static func list(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let search = try await AccountSearch(request, node)
    try await node.confirm(request.query)
    return try await search.answer(node) { page, metadata in
      JSONWriter.object(capacity: 320 * page.accounts.count) { json in
        json.key("accounts")
        json.beginArray()
        for (account, metadata) in zip(page.accounts, metadata) {
          json.account(account.key, account.state, metadata, now: node.wallNanoseconds)
        }
        json.endArray()
        json.key("next_cursor")
        json.optional(page.next) { $0.string(CursorText.text($1)) }
      }
    }
  }

  @Sendable private static func totals(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let selection = try AccountSelection(request)
    try await node.confirm(request.query)
    return try await node.page { () async throws(HTTPProblem) in
      if selection.ranges != [.all] {
        do throws(ReadProblem) { try await node.accounts.arrangeAccounts() } catch {
          throw HTTPProblem(error)
        }
      }
      let totals = try await node.withLedger(isLong: true) {
        $0.totals(in: selection.ranges, pattern: selection.pattern)
      }
      return {
        JSONWriter.object(capacity: 256) { json in
          json.member(totals: totals)
        }
      }
    }
  }

  @Sendable private static func branches(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    let query = request.query
    let prefix = request.query["prefix"] ?? []
    let limit = try query.limit(default: 100, max: 1000)
    let allowed = request.party.ranges(within: NameRange(prefix: prefix))
    let cursor = query["cursor"].flatMap(CursorText.account)
    guard cursor != nil || query["cursor"] == nil else { throw .badCursor }
    try await node.confirm(query)
    return try await node.page { () async throws(HTTPProblem) in
      do throws(ReadProblem) { try await node.accounts.arrangeAccounts() } catch {
        throw HTTPProblem(error)
      }
      let page = try await node.withLedger(isLong: true) {
        $0.branches(of: prefix, within: allowed, after: cursor, limit: limit)
      }
      return {
        JSONWriter.object(capacity: 256 * page.branches.count) { json in
          json.key("branches")
          json.beginArray()
          for branch in page.branches {
            json.beginObject()
            json.member("name", utf8: branch.name)
            json.member("is_account", branch.isAccount)
            json.member(totals: branch.totals)
            json.endObject()
          }
          json.endArray()
          json.key("next_cursor")
          json.optional(page.next) { $0.string(CursorText.text(account: $1)) }
        }
      }
    }
  }

  @Sendable private static func currencies(
    _ request: EndpointRequest, _ node: NodeResources
  ) async throws(HTTPProblem) -> HTTPAnswer {
    try await node.confirm(request.query)
    let fixed = try await node.withLedger { $0.currencies }
    let used = Set(fixed.map(\.code))
    let standard = Set(Currency.allActive.map(\.code))
    let all = (fixed + Currency.allActive.filter { !used.contains($0.code) }).sorted()
    let list = all.map { currency -> JSONMembers in
      [
        "currency": currency.code, "decimals": currency.exponent,
        "iso_4217": standard.contains(currency.code), "in_ledger": used.contains(currency.code),
      ]
    }
    return HTTPAnswer(200, ["currencies": list])
  }
}

extension JSONWriter {
  fileprivate mutating func member(totals: [AccountTotal]) {
    key("totals")
    beginArray()
    for total in totals {
      beginObject()
      member("currency", total.currency.code)
      member("accounts", total.accountCount)
      members(of: total.sums, total.currency)
      endObject()
    }
    endArray()
  }

  fileprivate mutating func account(
    _ key: AccountKey, _ state: AccountState, _ metadata: Metadata, now: () -> Int64
  ) {
    beginObject()
    members(of: key)
    members(of: state.sums, key.currency)
    member(floor: state.terms.floor, key.currency, as: .text)
    member(ceiling: state.terms.ceiling, key.currency, as: .text)
    member("state", state.terms.status.name)
    if state.terms.isUnopened { member("opened", false) }
    member("version", state.terms.version)
    member("entry_count", state.sums.entryCount)
    metadata.write(to: &self)
    var allowances: Allowances? = state.allowances
    allowances?.update { $0.advance(to: Day(at: now())) }
    func write(_ json: inout JSONWriter, _ allowance: Allowance) {
      json.object {
        $0.members(of: allowance.limit, key.currency, as: .text)
        $0.member("spent", allowance.spent, key.currency)
        $0.member("resets", TimeText.text(nanoseconds: allowance.resets.start, decimals: 6))
      }
    }
    self.key("spending_limit")
    optional(allowances?.all.first, write)
    member("spending_limits", list: allowances?.all ?? [], write)
    endObject()
  }
}

extension CursorText {
  /// Returns the currency's code and decimals, and the cursor of the name. If the currency is wide,
  /// a point precedes each of these.
  static func text(_ key: AccountKey) -> String {
    let parts = [key.currency.code, "\(key.currency.exponent)", text(account: key.name)]
    return parts.map { key.currency.isWide ? "." + $0 : $0 }.joined()
  }

  static func accountKey(_ bytes: [UInt8]) -> AccountKey? {
    let point = UInt8(ascii: ".")
    let parts =
      bytes.first == point
      ? bytes.split(separator: point, maxSplits: 2)
      : [bytes.prefix(3), bytes.dropFirst(3).prefix(1), bytes.dropFirst(4)]
    guard parts.count == 3, !parts[2].isEmpty, let name = account(Array(parts[2])),
      let exponent = Int(String(decoding: parts[1], as: UTF8.self)),
      let currency = Currency(code: parts[0], exponent: exponent)
    else { return nil }
    return AccountKey(name: name, currency: currency)
  }
}
