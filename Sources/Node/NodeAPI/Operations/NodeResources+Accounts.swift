import Books
import Bytes
import Ledger
import LedgerRecords
import PlainText

/// Finds the account and the currency that a request names.
extension NodeResources {
  /// Confirms a read that is linearizable unless its query says otherwise.
  func confirm(_ query: QueryText) async throws(HTTPProblem) {
    try await confirm(query.consistency())
  }

  /// Returns the parameter `currency`; USD if it is absent.
  func currency(_ query: QueryText) async throws(HTTPProblem) -> Currency {
    if let currency = rules.currency(query["currency"]) { return currency }
    var rules = rules
    rules.definedCurrencies = try await readCurrencies(query.consistency())
    guard let currency = rules.currency(query["currency"]) else {
      throw HTTPProblem(PaymentProblem.currencyUnknown)
    }
    return currency
  }

  /// Returns the account that a request's path and query name, as it is now.
  func account(
    named request: EndpointRequest
  ) async throws(HTTPProblem) -> (key: AccountKey, state: AccountState) {
    try await account(Array(request.name.utf8), in: request)
  }

  /// Returns the current state of an account whose name does not come from the request's path.
  func account(
    _ given: [UInt8], in request: EndpointRequest
  ) async throws(HTTPProblem) -> (key: AccountKey, state: AccountState) {
    let key: AccountKey = try await key(given, in: request)
    return (key, try await read(key, for: request) { _, state in state })
  }

  /// Returns the key of an account that the client may use, in the currency of the request's query.
  func key(_ name: [UInt8], in request: EndpointRequest) async throws(HTTPProblem) -> AccountKey {
    AccountKey(
      name: try request.party.accountName(name), currency: try await currency(request.query))
  }

  /// Confirms a read, finds an account and calls `body`, all in one visit to the ledger.
  func read<Value: Sendable>(
    _ key: AccountKey, for request: EndpointRequest,
    _ body: @escaping @Sendable (inout LedgerState, AccountState) -> Value
  ) async throws(HTTPProblem) -> Value {
    let wantsNearest: Bool = try request.query.choice("nearest", ["false", "true"]) == "true"
    let (value, others) = try await readLedger(request.query.consistency()) {
      ledger -> (Value?, [Currency]) in
      guard let state = ledger.state(of: key) else { return (nil, ledger.currencies(of: key.name)) }
      return (body(&ledger, state), [])
    }
    if let value { return value }
    var problem: HTTPProblem = .unknownAccount(key, others: others)
    if wantsNearest, others.isEmpty {
      problem.nearest = try await nearest(to: key.name, for: request.party)
    }
    throw problem
  }

  /// Returns a name like this one among the accounts that a client may read.
  private func nearest(to name: [UInt8], for party: RequestParty) async throws(HTTPProblem)
    -> [UInt8]?
  {
    do { try await accounts.arrangeAccounts() } catch { throw HTTPProblem(error) }
    let allowed = party.ranges()
    return try await withLedger(isLong: true) { $0.nearestName(to: name, within: allowed) }
  }

  /// Returns the metadata of accounts, from the log.
  func metadata(
    of accounts: [(key: AccountKey, state: AccountState)], isLong: Bool
  ) async throws(HTTPProblem) -> [Metadata] {
    let sequences = accounts.map(\.state.terms.metadataSequence)
    let wanted = Set(sequences).subtracting([.zero]).sorted()
    guard !wanted.isEmpty else { return sequences.map { _ in Metadata() } }
    return try await readFiles(for: isLong ? .longRead : .shortRequest) { reader in
      var found: [EventSequence: ClientOperation] = [:]
      for sequence in wanted {
        found[sequence] = try reader.operation(at: sequence).operation
      }
      return zip(accounts, sequences).map { found[$1]?.metadata(of: $0.key) ?? Metadata() }
    }
  }
}

extension RequestParty {
  /// Validates an account's name, and checks that the party may use the account.
  func accountName(_ given: [UInt8]) throws(HTTPProblem) -> [UInt8] {
    guard let name = try? NameText.accountName(given) else {
      throw HTTPProblem(
        400, "account_invalid",
        "An account name has 1 to \(NameText.nameScalarCountMax) characters, none of them "
          + "control or invisible characters", field: "account")
    }
    try require(name, field: "account")
    return name
  }
}

extension HTTPProblem {
  /// Returns the error for an unknown account. `others` are the currencies in which an account of
  /// that name exists.
  static func unknownAccount(_ key: AccountKey, others: [Currency]) -> HTTPProblem {
    let codes: [String] = others.map(\.code)
    var problem = HTTPProblem(
      404, OutcomeCode.unknownAccount.name,
      "There is no account \(key.text) in \(key.currency.code)"
        + (codes.isEmpty ? "" : "; it has " + codes.joined(separator: ", ")),
      field: codes.isEmpty ? "account" : "currency")
    problem.currencies = codes
    return problem
  }
}
