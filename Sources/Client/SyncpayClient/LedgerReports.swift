/// Reserved money.
public struct LedgerHold: Hashable, Sendable {
  /// The operation that has made it.
  public let transactionID: String
  /// Its position, if that operation is a group.
  public let member: Int?
  /// `open`, or how it has ended.
  public let state: String
  /// Its accounts and their currency.
  public let sender, receiver, currency: String
  /// What it has reserved at first, what was captured, and what it still reserves.
  public let amount, captured, remaining: ExactAmount
  /// When it expires (RFC 3339); nil for never.
  public let expires: String?
  let source: FieldSource

  init?(_ json: JSONDocument) {
    guard let id = json["transaction_id"]?.text, let state = json["state"]?.text,
      let sender = json["sender"]?.text, let receiver = json["receiver"]?.text,
      let currency = json["currency"]?.text, let amount = json["amount"]?.amount,
      let captured = json["captured"]?.amount, let remaining = json["remaining"]?.amount
    else { return nil }
    (transactionID, member, self.state) = (id, json["member"]?.integer, state)
    (self.sender, self.receiver, self.currency) = (sender, receiver, currency)
    (self.amount, self.captured, self.remaining) = (amount, captured, remaining)
    (expires, source) = (json["expires"]?.text, FieldSource(json))
  }
}

/// The sums of some accounts in one currency.
public struct LedgerTotal: Hashable, Sendable {
  /// The currency.
  public let currency: String
  /// How many accounts these are.
  public let accountCount: Int
  /// Their sums.
  public let sums: AccountFigures

  init?(_ json: JSONDocument) {
    guard let currency = json["currency"]?.text, let count = json["accounts"]?.integer,
      let sums = AccountFigures(json)
    else { return nil }
    (self.currency, accountCount, self.sums) = (currency, count, sums)
  }
}

/// An account, or a name that ends with `/` and stands for all accounts below it.
public struct LedgerBranch: Hashable, Sendable {
  /// The whole name.
  public let name: String
  /// Whether it is one account's.
  public let isAccount: Bool
  /// The sums in each currency.
  public let totals: [LedgerTotal]

  init?(_ json: JSONDocument) {
    guard let name = json["name"]?.text, let isAccount = json["is_account"]?.bool,
      let totals = json["totals"]?.all(LedgerTotal.init)
    else { return nil }
    (self.name, self.isAccount, self.totals) = (name, isAccount, totals)
  }
}

/// A currency.
public struct LedgerCurrency: Hashable, Sendable {
  /// Its code, such as `EUR`.
  public let code: String
  /// The decimals of its amounts.
  public let decimals: Int

  init?(_ json: JSONDocument) {
    guard let code = json["currency"]?.text, let decimals = json["decimals"]?.integer else {
      return nil
    }
    (self.code, self.decimals) = (code, decimals)
  }
}

/// The entries of a period, and the balances before and after them.
public struct LedgerStatement: Hashable, Sendable {
  /// An entry in a statement.
  public struct Line: Hashable, Sendable {
    /// Its number in the account.
    public let number: Int
    /// The id of its operation (empty for an expiry), its type, and the account on the other side.
    public let transactionID, type, otherAccount: String
    /// The signed change of the balance, and the balance after it.
    public let amount, balance: ExactAmount
    /// The operation's reference.
    public let reference: String?
    /// Its corrected time (RFC 3339).
    public let time: String
    /// In a statement by dates: the day on which it is booked.
    public let date: String?
    let source: FieldSource

    init?(_ json: JSONDocument) {
      guard let number = json["number"]?.integer, let id = json["transaction_id"],
        let type = json["type"]?.text, let other = json["other_account"]?.text,
        let amount = json["amount"]?.amount, let balance = json["balance"]?.amount,
        let time = json["time"]?.text
      else { return nil }
      (self.number, transactionID, self.type, otherAccount) = (number, id.text ?? "", type, other)
      (date, source) = (json["date"]?.text, FieldSource(json))
      (self.amount, self.balance, reference, self.time) = (
        amount, balance, json["reference"]?.text, time
      )
    }
  }

  private let document: JSONDocument
  /// The account and its currency.
  public let account, currency: String
  /// The balances before and after the period.
  public let opening, closing: ExactAmount
  /// Its entries.
  public let lines: [Line]

  init?(_ json: JSONDocument) {
    guard let account = json["account"]?.text, let currency = json["currency"]?.text,
      let opening = json["opening"]?["balance"]?.amount,
      let closing = json["closing"]?["balance"]?.amount,
      let lines = json["entries"]?.all(Line.init)
    else { return nil }
    (document, self.account, self.currency) = (json, account, currency)
    (self.opening, self.closing, self.lines) = (opening, closing, lines)
  }

  /// All fields, as JSON.
  public var json: String { document.description }
}

/// What a dry run says.
public struct LedgerTrial: Hashable, Sendable {
  /// `applied`, or why it would be rejected.
  public let code: String
  /// Whether the log has this operation already.
  public let isDuplicate: Bool
  /// What it would move, reserve or release.
  public let amount: ExactAmount?
  /// The entries that it would make, as far as the client may read them.
  public let entries: [LedgerEntry]
  /// The accounts whose limits the client may not try out.
  public let unchecked: [String]

  init?(_ json: JSONDocument) {
    guard let code = json["code"]?.text, let entries = json["entries"]?.all(LedgerEntry.init),
      let unchecked = (json["unchecked"] ?? .array([])).all(\.text), json.hasReadableAmount
    else { return nil }
    (self.code, isDuplicate, amount) = (
      code, json["duplicate"]?.bool == true, json["amount"]?.amount
    )
    (self.entries, self.unchecked) = (entries, unchecked)
  }

  /// Whether the ledger would apply it.
  public var isApplied: Bool { code == "applied" }
}
