extension LedgerClient {
  /// Returns the entries of an account that moved money in a period, by date. Both days count.
  public func movements(
    of name: String, from first: String? = nil, through last: String? = nil,
    currency: String? = nil
  ) async throws(ClientError) -> LedgerMovements {
    var query: Query = [
      ("cursor", nil), ("account", name), ("currency", currency), ("from", first),
      ("through", last),
    ]
    var movements: [LedgerMovements.Movement] = []
    while true {
      var page = try await get("/v1/movements", &query, LedgerMovements.init(reading:))
      movements += page.movements
      query[0].1 = page.cursor
      guard page.cursor == nil else { continue }
      // Only the balances of the last page include all entries.
      page.movements = movements
      return page
    }
  }
}

/// The entries of an account that moved money in a period, with its balances.
public struct LedgerMovements: Hashable, Sendable, Response {
  /// An entry that moved money.
  public struct Movement: Hashable, Sendable, Response {
    /// The entry's number among the account's entries.
    public let number: Int
    /// The entry's operation, its day in the books, and the account on the other side.
    public let transactionID, date, otherAccount: String
    /// The signed change of the balance.
    public let amount: ExactAmount
    /// The entry's own reference, or that of the hold or payment that it refers to.
    public let reference: String?
    /// The ids that a pain.001 file gave the entry.
    public let endToEndID, paymentInformationID: String?
    let source: FieldSource

    package init(reading json: JSONDocument) throws(FieldError) {
      number = try json.field("number")
      transactionID = try json.field("transaction_id")
      date = try json.field("date")
      otherAccount = try json.field("other_account")
      amount = try json.field("amount")
      reference = try json.optional("reference")
      endToEndID = try json.optional("end_to_end_id")
      paymentInformationID = try json.optional("payment_information_id")
      source = FieldSource(json)
    }
  }

  /// The account and its currency.
  public let account, currency: String
  /// The balances before and after the period.
  public let opening, closing: ExactAmount
  /// The entries, in the order of the log.
  public fileprivate(set) var movements: [Movement]
  fileprivate let cursor: String?

  package init(reading json: JSONDocument) throws(FieldError) {
    account = try json.field("account")
    currency = try json.field("currency")
    opening = try json.field("opening")
    closing = try json.field("closing")
    movements = try json.field("movements")
    cursor = try json.field("next_cursor")
  }
}
