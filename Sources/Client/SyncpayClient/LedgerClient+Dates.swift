/// Reads by date. Days are text such as `2026-11-30`.
extension LedgerClient {
  /// Returns the last day that is closed, or nil if none is.
  public func closedThrough() async throws(ClientError) -> String? {
    try await get("/v1/periods", []) { $0["closed_through"].map { [$0.text] } }[0]
  }

  /// Returns the balance of an account from the operations that are dated up to and including a
  /// day.
  public func balance(
    of name: String, on day: String, currency: String? = nil
  ) async throws(ClientError) -> ExactAmount {
    try await get(Self.path(of: name), [("currency", currency), ("on", day)]) {
      $0["balance"]?.amount
    }
  }

  /// Returns the statement of an account by dates, from the day `start` to before the day `end`.
  public func statement(
    of name: String, datedFrom start: String, to end: String, currency: String? = nil
  ) async throws(ClientError) -> LedgerStatement {
    let query: Query = [("currency", currency), ("from", start), ("to", end), ("dates", "value")]
    return try await get(Self.path(of: name) + "/statement", query)
  }

  /// Returns the trial balance of a period, whose first and last day both count. With `depth`,
  /// accounts are added up by this many parts of their names.
  public func trialBalance(
    from first: String? = nil, through last: String? = nil, prefix: String? = nil,
    depth: Int? = nil, currency: String? = nil
  ) async throws(ClientError) -> LedgerTrialBalance {
    try await trialBalance([
      ("from", first), ("through", last), ("prefix", prefix), ("depth", depth?.description),
      ("currency", currency),
    ])
  }

  /// Returns the trial balance of the accounts that match a pattern.
  public func trialBalance(
    from first: String? = nil, through last: String? = nil, pattern: String,
    depth: Int? = nil, currency: String? = nil
  ) async throws(ClientError) -> LedgerTrialBalance {
    try await trialBalance([
      ("from", first), ("through", last), ("pattern", pattern), ("depth", depth?.description),
      ("currency", currency),
    ])
  }

  private func trialBalance(_ filters: Query) async throws(ClientError) -> LedgerTrialBalance {
    let query: Query = filters + [("limit", "10000")]
    var whole: LedgerTrialBalance = try await get("/v1/trial-balance", query)
    while let cursor = whole.cursor {
      let page: LedgerTrialBalance = try await get(
        "/v1/trial-balance", query + [("cursor", cursor)])
      whole.rows += page.rows
      whole.cursor = page.cursor
    }
    return whole
  }
}

/// The sums of accounts in a period, by date.
public struct LedgerTrialBalance: Hashable, Sendable, Response {
  /// An account, the accounts below a name, or a total.
  public struct Row: Hashable, Sendable, Response {
    /// The account's name or prefix, which is empty for a total.
    public let name: String
    /// The currency.
    public let currency: String
    /// The balance before the period, the sums in it, and the balance after it.
    public let opening, received, sent, closing: ExactAmount
    /// The debit and the credit balances of the row's accounts, each added up.
    public let closingDebit, closingCredit: ExactAmount?

    package init(reading json: JSONDocument) throws(FieldError) {
      name = try json.optional("name") ?? ""
      currency = try json.field("currency")
      opening = try json.field("opening")
      received = try json.field("received")
      sent = try json.field("sent")
      closing = try json.field("closing")
      closingDebit = try json.optional("closing_debit")
      closingCredit = try json.optional("closing_credit")
    }
  }

  /// The rows, sorted by name and then by currency.
  public fileprivate(set) var rows: [Row]
  /// One total for each currency.
  public let totals: [Row]
  /// Whether the period is closed, so that its figures never change.
  public let isFinal: Bool
  /// The last event that the report includes.
  public let sequence: Int
  /// The ledger's id, and the zone of its days.
  public let ledger, zone: String?
  fileprivate var cursor: String?

  package init(reading json: JSONDocument) throws(FieldError) {
    rows = try json.field("rows")
    totals = try json.field("totals")
    isFinal = try json.field("final")
    sequence = try json.field("sequence")
    ledger = try json.optional("ledger")
    zone = try json.optional("zone")
    cursor = try json.field("next_cursor")
  }
}
