import PlainText
@_exported public import Receipts

/// Times are text: a date in UTC such as `2027-03-01`, or a time as in RFC 3339. In the reads of an
/// account, no currency means USD, or else the account's only one.
extension LedgerClient {
  package typealias Query = [(String, String?)]

  // MARK: One account

  /// Returns an account as it is now, or nil if it does not exist.
  public func account(
    _ name: String, currency: String? = nil
  ) async throws(ClientError) -> LedgerAccount? {
    try await find(
      Self.path(of: name), [("currency", currency)], unless: "unknown_account",
      LedgerAccount.init(reading:))
  }

  /// Returns the sums of an account after an event.
  public func sums(
    of name: String, after sequence: UInt64, currency: String? = nil
  ) async throws(ClientError) -> AccountFigures {
    try await get(
      Self.path(of: name), [("currency", currency), ("at_sequence", String(sequence))])
  }

  /// Returns the balance of an account at a time, as far as the error bounds of the timestamps say.
  public func balance(
    of name: String, at time: String, currency: String? = nil
  ) async throws(ClientError) -> ClosedRange<ExactAmount> {
    try await get(Self.path(of: name), [("currency", currency), ("at", time)]) { json in
      let ends = ["balance_least", "balance_greatest"].compactMap {
        json[$0 + "_with_undatable"]?.amount
      }
      return ends.count == 2 && ends[0] <= ends[1] ? ends[0]...ends[1] : nil
    }
  }

  /// Returns the entries of an account.
  public func entries(
    of name: String, currency: String? = nil, from start: String? = nil, to end: String? = nil,
    reference: String? = nil, isNewestFirst: Bool = false
  ) -> LedgerList<LedgerEntry> {
    let query: Query = [
      ("currency", currency), ("from", start), ("to", end), ("reference", reference),
      ("order", isNewestFirst ? "desc" : "asc"),
    ]
    return LedgerList(self, Self.path(of: name) + "/entries", query)
  }

  /// Returns the statement of an account for the period from `start` to before `end`. If both are
  /// days, it covers the days of the books.
  public func statement(
    of name: String, from start: String, to end: String, currency: String? = nil
  ) async throws(ClientError) -> LedgerStatement {
    try await get(
      Self.path(of: name) + "/statement", [("currency", currency), ("from", start), ("to", end)])
  }

  // MARK: Many accounts

  /// Returns the accounts in the order of their names.
  public func accounts(prefix: String? = nil, currency: String? = nil) -> LedgerList<LedgerAccount>
  {
    LedgerList(
      self, "/v1/accounts", [("prefix", prefix), ("currency", currency)])
  }

  /// Returns the accounts whose present metadata has all these pairs, in the order of their names.
  public func accounts(
    metadata: [String: String], prefix: String? = nil, currency: String? = nil
  ) -> LedgerList<LedgerAccount> {
    let query: Query = [("prefix", prefix), ("currency", currency)]
    return LedgerList(self, "/v1/accounts", query + Self.query(metadata))
  }

  /// Returns the accounts that match a pattern, in the order of their names. A part of the pattern
  /// that is `*` matches any one part of a name, and a final slash matches everything below.
  public func accounts(pattern: String, currency: String? = nil) -> LedgerList<LedgerAccount> {
    let query: Query = [("pattern", pattern), ("currency", currency)]
    return LedgerList(self, "/v1/accounts", query)
  }

  /// Reads the accounts with up to 100 names at one moment. Unknown names are left out.
  public func accounts(named names: [String], currency: String? = nil) async throws(ClientError)
    -> [LedgerAccount]
  {
    guard !names.isEmpty else { return [] }
    let query: Query = names.map { ("account", $0) } + [("currency", currency)]
    var all: [LedgerAccount] = []
    for try await account in LedgerList<LedgerAccount>(self, "/v1/accounts", query) {
      all.append(account)
    }
    return all
  }

  /// Returns the sums of the accounts that match a pattern, for each currency.
  public func totals(pattern: String) async throws(ClientError) -> [LedgerTotal] {
    try await get("/v1/totals", [("pattern", pattern)]) { try $0.field("totals") }
  }

  /// Returns the sums of the accounts with a prefix, for each currency.
  public func totals(prefix: String? = nil) async throws(ClientError) -> [LedgerTotal] {
    try await get("/v1/totals", [("prefix", prefix)]) { try $0.field("totals") }
  }

  /// Returns the names that continue a prefix up to the next `/`, with their totals.
  public func branches(prefix: String? = nil) -> LedgerList<LedgerBranch> {
    LedgerList(self, "/v1/branches", [("prefix", prefix)])
  }

  /// Returns the currencies of ISO 4217, and the defined ones.
  public func currencies() async throws(ClientError) -> [LedgerCurrency] {
    try await get("/v1/currencies", []) { try $0.field("currencies") }
  }

  // MARK: Operations

  /// Returns a hold as it is now, also after its end, or nil if there is none.
  public func hold(_ id: String, member: Int? = nil) async throws(ClientError) -> LedgerHold? {
    try await find(
      "/v1/holds/" + id.pathEncoded, [("member", member?.description)], unless: "hold_unknown"
    ) {
      let hold = try LedgerHold(reading: $0)
      return hold.transactionID == id ? hold : nil
    }
  }

  /// The open holds.
  public func holds(account: String? = nil, currency: String? = nil) -> LedgerList<LedgerHold> {
    LedgerList(self, "/v1/holds", [("account", account), ("currency", currency)])
  }

  /// Returns the outcome of the operation with an id, also if it was rejected, or nil if there is
  /// none.
  public func operation(_ id: String) async throws(ClientError) -> LedgerEvent? {
    try await find("/v1/operations/" + id.pathEncoded, [], unless: "transaction_unknown") {
      let event = try LedgerEvent(reading: $0)
      return event.transactionID == id ? event : nil
    }
  }

  /// Returns the logged operations that pass all given filters, also rejected ones. Texts match
  /// exactly. A group matches by its members too, and an applied capture, void or refund by the
  /// texts of its hold or payment. `original` is the id of the hold or the payment that they name.
  public func operations(
    reference: String? = nil, metadata: [String: String] = [:], original: String? = nil,
    account: String? = nil, currency: String? = nil, types: [String] = [], isApplied: Bool? = nil,
    from start: String? = nil, to end: String? = nil, isNewestFirst: Bool = true
  ) -> LedgerList<LedgerEvent> {
    operations(
      reference: reference, metadata: metadata, original: original, account: account,
      currency: currency, types: types, including: [], isApplied: isApplied, from: start, to: end,
      isNewestFirst: isNewestFirst)
  }

  /// Returns the recorded operations that pass further filters. `including` is like `types`, but a
  /// group also matches by the types of its legs. Both value dates are inclusive.
  @_disfavoredOverload
  public func operations(
    reference: String? = nil, metadata: [String: String] = [:], original: String? = nil,
    account: String? = nil, currency: String? = nil, types: [String] = [], including: [String] = [],
    isApplied: Bool? = nil, from start: String? = nil, to end: String? = nil,
    valueDateFrom: String? = nil, valueDateThrough: String? = nil, onlyForced: Bool = false,
    isNewestFirst: Bool = true
  ) -> LedgerList<LedgerEvent> {
    let query: Query = [
      ("includes", including.isEmpty ? nil : including.joined(separator: ",")),
      ("force", onlyForced ? "true" : nil),
      ("value_date_from", valueDateFrom), ("value_date_through", valueDateThrough),
      ("reference", reference), ("original", original), ("account", account),
      ("currency", currency),
      ("type", types.isEmpty ? nil : types.joined(separator: ",")),
      ("status", isApplied.map { $0 ? "applied" : "rejected" }), ("from", start), ("to", end),
      ("order", isNewestFirst ? "desc" : "asc"),
    ]
    return LedgerList(self, "/v1/operations", query + Self.query(metadata))
  }

  /// Returns the public keys whose signatures count. Save them at a time when you trust the nodes.
  public func trustPolicy() async throws(ClientError) -> String {
    try await read(.get("/v1/trust-policy")) { $0.text.contains("\nquorum ") ? $0.text : nil }
  }

  /// Returns the proof of an operation's outcome, as text to keep, after it has been verified under
  /// a ``trustPolicy()``. Throws for a rejected operation, unless `anyOutcome` is set.
  public func receipt(
    _ id: String, policy: String, anyOutcome: Bool = false
  ) async throws(ClientError) -> (text: String, verified: VerifiedReceipt) {
    let name = id.pathEncoded
    let request = NodeRequest.get(
      anyOutcome ? "/v1/receipts/\(name)" : "/v1/payments/\(name)/receipt")
    let text = try await read(request, wait: .seconds(2)) {
      $0.text.contains("\n— ") ? $0.text : nil
    }
    var why = "it belongs to another operation"
    do {
      let verified = try VerifiedReceipt(receipt: text, policy: policy, anyOutcome: anyOutcome)
      if verified.transactionID == id { return (text, verified) }
    } catch { why = error.description }
    throw .refused(
      status: 200, code: "receipt_invalid", message: "The receipt cannot be verified: \(why)")
  }

  /// Returns the cluster's name.
  package func clusterName() async throws(ClientError) -> String {
    try await get("/v1/members", []) { $0["cluster"]?.text }
  }

  // MARK: Requests

  private static func query(_ metadata: [String: String]) -> Query {
    metadata.sorted { $0.key < $1.key }.map { ("metadata." + $0.key, $0.value) }
  }

  func request(_ path: String, _ query: Query) -> NodeRequest {
    .get(path, query + [("consistency", consistency)])
  }

  package static func path(of account: String) -> String { "/v1/accounts/" + account.pathEncoded }

  package func get<Value>(
    _ path: String, _ query: Query, _ parse: (JSONDocument) throws -> Value?
  ) async throws(ClientError) -> Value {
    var query = query
    return try await get(path, &query, parse)
  }

  /// Reads a resource of an account. If `query` has no currency and the account has only one, that
  /// one is added to it.
  func get<Value>(
    _ path: String, _ query: inout Query, _ parse: (JSONDocument) throws -> Value?
  ) async throws(ClientError) -> Value {
    var currencies: [String] = []
    do {
      return try await read(request(path, query)) { status, body in
        if status == 404 { currencies = body["currencies"]?.all(\.text) ?? [] }
        return nil
      } _: {
        try $0.body.flatMap(parse)
      }
    } catch {
      guard let place = query.firstIndex(where: { $0 == ("currency", nil) }),
        !currencies.isEmpty, case .refused(let status, _, let message) = error
      else { throw error }
      guard currencies.count == 1 else {
        throw .refused(status: status, code: "currency_ambiguous", message: message)
      }
      query[place].1 = currencies[0]
    }
    return try await get(path, &query, parse)
  }

  private func find<Value>(
    _ path: String, _ query: Query, unless absence: String, _ parse: (JSONDocument) throws -> Value?
  ) async throws(ClientError) -> Value? {
    do { return try await get(path, query, parse) } catch {
      guard case .refused(404, absence, _) = error else { throw error }
      return nil
    }
  }
}

extension String {
  /// The text, percent-encoded as one path segment. Dots are escaped too, because a proxy would
  /// resolve `..`.
  fileprivate var pathEncoded: String { queryEncoded.replacing(".", with: "%2E") }
}
