/// The sums of an account at one moment.
public struct AccountFigures: Hashable, Sendable, Response {
  /// `received` − `sent`.
  public let balance: ExactAmount
  /// The balance without `heldOut`.
  public let available: ExactAmount
  /// The sums of the account's credits and of its debits.
  public let received, sent: ExactAmount
  /// What open holds have reserved for the account, and of its money.
  public let heldIn, heldOut: ExactAmount

  package init(reading json: JSONDocument) throws(FieldError) {
    balance = try json.field("balance")
    available = try json.field("available")
    received = try json.field("received")
    sent = try json.field("sent")
    heldIn = try json.field("held_in")
    heldOut = try json.field("held_out")
  }
}

/// An account.
public struct LedgerAccount: Hashable, Sendable, Response {
  /// The account's name and its currency.
  public let name, currency: String
  /// The account's sums.
  public let sums: AccountFigures
  /// `open`, `receive_only`, `frozen` or `closed`.
  public let state: String
  /// The account's version, which starts at 1 and grows by 1 with each change.
  public let version: Int
  /// The account's metadata.
  public let metadata: [String: String]
  /// The number of the account's entries.
  public let entryCount: Int
  let source: FieldSource

  package init(reading json: JSONDocument) throws(FieldError) {
    name = try json.field("account")
    currency = try json.field("currency")
    sums = try AccountFigures(reading: json)
    state = try json.field("state")
    version = try json.field("version")
    entryCount = try json.field("entry_count")
    metadata = try json.field("metadata")
    source = FieldSource(json)
  }
}

/// The change of one account by one step of an operation.
public struct LedgerEntry: Hashable, Sendable, Response {
  /// The account and its currency.
  public let account, currency: String
  /// An account numbers its entries 1, 2, 3, … without gaps.
  public let number: Int
  /// What the step does: `payment`, `hold`, `adjust_hold`, `capture`, `void`, `expiry` or `refund`.
  public let type: String
  /// The account with the step's other entry.
  public let otherAccount: String
  /// The signed change of the balance.
  public let amount: ExactAmount
  /// The account's sums after the entry.
  public let sums: AccountFigures
  /// The id of the entry's operation.
  public let transactionID: String
  /// The operation's reference.
  public let reference: String?
  /// In a list of entries: the reference of the hold or the payment that the entry's step names.
  public let originalReference: String?
  /// The entry's corrected time (RFC 3339), or nil in a dry run.
  public let time: String?
  /// The operation's value date, if it has one.
  public let valueDate: String?
  let source: FieldSource

  package init(reading json: JSONDocument) throws(FieldError) {
    account = try json.field("account")
    currency = try json.field("currency")
    number = try json.field("number")
    type = try json.field("type")
    otherAccount = try json.field("other_account")
    amount = try json.field("amount")
    sums = try AccountFigures(reading: json)
    transactionID = try json.field("transaction_id")
    reference = try json.optional("reference")
    time = try json.optional("time")
    originalReference = try json.optional("original_reference")
    valueDate = try json.optional("value_date")
    source = FieldSource(json)
  }
}

/// An operation with its outcome, or an expiry: a response, and an item of the feed.
public struct LedgerEvent: Hashable, Sendable, Response {
  package let document: JSONDocument
  /// The event's position in the log.
  public let sequence: UInt64
  /// The transaction id; of an expiry, that of its hold.
  public let transactionID: String
  /// `payment`, `hold`, `group`, `expiry`, …
  public let type: String
  /// `applied`, or why it was rejected. The list grows.
  public let code: String
  /// The entries that the operation made, as far as the client may read them.
  public let entries: [LedgerEntry]
  /// In the feed: where to continue after it (``LedgerClient/events(from:prefix:types:follows:)``).
  /// It takes no part in comparisons.
  public internal(set) var position: String?

  package init(reading json: JSONDocument) throws(FieldError) {
    document = json
    sequence = try require(UInt64(exactly: try (json.field("event") as EventResponse).sequence))
    transactionID = try json.field("transaction_id")
    type = try json.field("type")
    code = try json.field("code")
    entries = try json.field("entries")
    _ = try json.outcomeAmount()
  }

  /// Creates an event of the given type from a response without entries.
  init(brief json: JSONDocument, type: String) throws(FieldError) {
    document = json
    sequence = try require(UInt64(json.field("sequence") as String))
    transactionID = try json.field("transaction_id")
    self.type = type
    code = try json.field("code")
    entries = []
  }

  var source: FieldSource { FieldSource(document) }

  /// Compares all fields.
  public static func == (left: Self, right: Self) -> Bool { left.document == right.document }
  /// Hashes all fields.
  public func hash(into hasher: inout Hasher) { hasher.combine(document) }

  /// Whether the ledger applied the operation.
  public var isApplied: Bool { code == "applied" }
  /// Whether this is the response to a repetition.
  public var isDuplicate: Bool { document["duplicate"]?.bool == true }
  /// Whether the operation is forced, or a group with a forced leg.
  public var isForced: Bool {
    (document["operations"]?.elements ?? [document]).contains { $0["force"]?.bool == true }
  }
  /// Why the operation was rejected, as a sentence.
  public var error: String? { document["error"]?.text }
  /// What the operation moved, reserved or released.
  public var amount: ExactAmount? { document["amount"]?.amount }
  /// Another field that is a string or a number, such as `sender`, `currency` or `reference`.
  public subscript(field: String) -> String? { document[field]?.text }
  /// All fields, as JSON.
  public var json: String { document.description }
}

extension JSONDocument {
  var amount: ExactAmount? { text.flatMap { ExactAmount($0) } }

  /// Returns an operation's amount. A rejected one keeps its requested amount, which may be `all`
  /// or too precise.
  func outcomeAmount() throws(FieldError) -> ExactAmount? {
    self["code"] == "applied" ? try optional("amount") : self["amount"]?.amount
  }

  /// Returns the elements of an array, or nil if one of them cannot be read.
  package func all<Value>(_ read: (JSONDocument) -> Value?) -> [Value]? {
    let values = elements?.compactMap(read)
    return values?.count == elements?.count ? values : nil
  }
}
