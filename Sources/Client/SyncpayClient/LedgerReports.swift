/// A hold, which reserves money until it is captured, is voided or expires.
public struct LedgerHold: Hashable, Sendable, Response {
  /// The operation that has made the hold.
  public let transactionID: String
  /// The hold's position, if that operation is a group.
  public let member: Int?
  /// `open`, or how the hold has ended.
  public let state: String
  /// The hold's accounts and their currency.
  public let sender, receiver, currency: String
  /// What the hold has reserved at first, what was captured, and what it still reserves.
  public let amount, captured, remaining: ExactAmount
  /// When the hold expires (RFC 3339), or nil for never.
  public let expires: String?
  let source: FieldSource

  package init(reading json: JSONDocument) throws(FieldError) {
    transactionID = try json.field("transaction_id")
    member = try json.optional("member")
    state = try json.field("state")
    sender = try json.field("sender")
    receiver = try json.field("receiver")
    currency = try json.field("currency")
    amount = try json.field("amount")
    captured = try json.field("captured")
    remaining = try json.field("remaining")
    expires = try json.field("expires")
    source = FieldSource(json)
  }
}

/// The sums of some accounts in one currency.
public struct LedgerTotal: Hashable, Sendable, Response {
  /// The currency.
  public let currency: String
  /// The number of accounts in the total.
  public let accountCount: Int
  /// The sums of those accounts.
  public let sums: AccountFigures

  package init(reading json: JSONDocument) throws(FieldError) {
    currency = try json.field("currency")
    accountCount = try json.field("accounts")
    sums = try AccountFigures(reading: json)
  }
}

/// An account, or a name that ends with `/` and stands for all accounts below it.
public struct LedgerBranch: Hashable, Sendable, Response {
  /// The whole name.
  public let name: String
  /// Whether the name is that of a single account.
  public let isAccount: Bool
  /// The sums in each currency.
  public let totals: [LedgerTotal]

  package init(reading json: JSONDocument) throws(FieldError) {
    name = try json.field("name")
    isAccount = try json.field("is_account")
    totals = try json.field("totals")
  }
}

/// A currency.
public struct LedgerCurrency: Hashable, Sendable, Response {
  /// The currency's code, such as `EUR`.
  public let code: String
  /// The decimals of the currency's amounts.
  public let decimals: Int

  package init(reading json: JSONDocument) throws(FieldError) {
    code = try json.field("currency")
    decimals = try json.field("decimals")
  }
}

/// The entries of a period, and the balances before and after them.
public struct LedgerStatement: Hashable, Sendable, Response {
  /// An entry in a statement.
  public struct Line: Hashable, Sendable, Response {
    /// The entry's number in the account.
    public let number: Int
    /// The id of the entry's operation (empty for an expiry), its type, and the account on the
    /// other side.
    public let transactionID, type, otherAccount: String
    /// The signed change of the balance, and the balance after it.
    public let amount, balance: ExactAmount
    /// The operation's reference.
    public let reference: String?
    /// The entry's corrected time (RFC 3339).
    public let time: String
    /// In a statement by dates: the day on which the entry is booked.
    public let date: String?
    let source: FieldSource

    package init(reading json: JSONDocument) throws(FieldError) {
      number = try json.field("number")
      transactionID = try json.field("transaction_id") as String? ?? ""
      type = try json.field("type")
      otherAccount = try json.field("other_account")
      amount = try json.field("amount")
      balance = try json.field("balance")
      reference = try json.optional("reference")
      time = try json.field("time")
      date = try json.optional("date")
      source = FieldSource(json)
    }
  }

  private let document: JSONDocument
  /// The account and its currency.
  public let account, currency: String
  /// The balances before and after the period.
  public let opening, closing: ExactAmount
  /// The statement's entries.
  public let lines: [Line]

  package init(reading json: JSONDocument) throws(FieldError) {
    document = json
    account = try json.field("account")
    currency = try json.field("currency")
    opening = try (json.field("opening") as JSONDocument).field("balance")
    closing = try (json.field("closing") as JSONDocument).field("balance")
    lines = try json.field("entries")
  }

  /// All fields, as JSON.
  public var json: String { document.description }
}

/// What a dry run says.
public struct LedgerTrial: Hashable, Sendable, Response {
  /// `applied`, or why the operation would be rejected.
  public let code: String
  /// Whether the log has this operation already.
  public let isDuplicate: Bool
  /// What the operation would move, reserve or release.
  public let amount: ExactAmount?
  /// The entries that the operation would make, as far as the client may read them.
  public let entries: [LedgerEntry]
  /// The accounts whose limits were not checked, because the client may not read them.
  public let unchecked: [String]

  package init(reading json: JSONDocument) throws(FieldError) {
    code = try json.field("code")
    isDuplicate = try json.field("duplicate")
    amount = try json.outcomeAmount()
    entries = try json.field("entries")
    unchecked = try json.optional("unchecked") ?? []
  }

  /// Whether the ledger would apply the operation.
  public var isApplied: Bool { code == "applied" }
}
