/// The sums of an account at one moment.
public struct AccountFigures: Hashable, Sendable {
  /// `received` − `sent`.
  public let balance: ExactAmount
  /// The balance without `heldOut`.
  public let available: ExactAmount
  /// The sums of its credits and of its debits.
  public let received, sent: ExactAmount
  /// What open holds have reserved for it, and of its money.
  public let heldIn, heldOut: ExactAmount

  init?(_ json: JSONDocument) {
    let names = ["balance", "available", "received", "sent", "held_in", "held_out"]
    let all = names.compactMap { json[$0]?.amount }
    guard all.count == names.count else { return nil }
    (balance, available, received, sent) = (all[0], all[1], all[2], all[3])
    (heldIn, heldOut) = (all[4], all[5])
  }
}

/// An account.
public struct LedgerAccount: Hashable, Sendable {
  /// Its name and its currency.
  public let name, currency: String
  /// Its sums.
  public let sums: AccountFigures
  /// `open`, `frozen` or `closed`.
  public let state: String
  /// 1 after opening; each change adds 1.
  public let version: Int
  /// Its metadata.
  public let metadata: [String: String]

  init?(_ json: JSONDocument) {
    guard let name = json["account"]?.text, let currency = json["currency"]?.text,
      let sums = AccountFigures(json), let state = json["state"]?.text,
      let version = json["version"]?.integer
    else { return nil }
    (self.name, self.currency, self.sums) = (name, currency, sums)
    (self.state, self.version) = (state, version)
    let pairs = json["metadata"]?.members ?? []
    metadata = Dictionary(pairs.map { ($0.name, $0.value.text ?? "") }) { $1 }
  }
}

/// The change of one account by one step of an operation.
public struct LedgerEntry: Hashable, Sendable {
  /// The account and its currency.
  public let account, currency: String
  /// An account numbers its entries 1, 2, 3, … without gaps.
  public let number: Int
  /// What the step does: `payment`, `hold`, `capture`, `void`, `expiry` or `refund`.
  public let type: String
  /// The account with the step's other entry.
  public let otherAccount: String
  /// The signed change of the balance.
  public let amount: ExactAmount
  /// The account's sums after it.
  public let sums: AccountFigures

  init?(_ json: JSONDocument) {
    guard let account = json["account"]?.text, let currency = json["currency"]?.text,
      let number = json["number"]?.integer, let type = json["type"]?.text,
      let other = json["other_account"]?.text, let amount = json["amount"]?.amount,
      let sums = AccountFigures(json)
    else { return nil }
    (self.account, self.currency, self.number, self.type) = (account, currency, number, type)
    (otherAccount, self.amount, self.sums) = (other, amount, sums)
  }
}

/// An operation with its outcome, or an expiry: an answer, and an item of the feed.
public struct LedgerEvent: Hashable, Sendable {
  private let document: JSONDocument
  /// Its place in the log.
  public let sequence: UInt64
  /// The transaction id; of an expiry, that of its hold.
  public let transactionID: String
  /// `payment`, `hold`, `group`, `expiry`, …
  public let type: String
  /// `applied`, or why it was rejected. The list grows.
  public let code: String
  /// The entries that it made, as far as the client may read them.
  public let entries: [LedgerEntry]

  init?(_ json: JSONDocument) {
    guard let sequence = json["event"]?["sequence"]?.text.flatMap({ UInt64($0) }),
      let id = json["transaction_id"]?.text, let type = json["type"]?.text,
      let code = json["code"]?.text
    else { return nil }
    (document, self.sequence, transactionID, self.type, self.code) = (
      json, sequence, id, type, code
    )
    let given = json["entries"]?.elements ?? []
    entries = given.compactMap(LedgerEntry.init)
    guard entries.count == given.count else { return nil }
  }

  /// Whether the ledger applied it.
  public var isApplied: Bool { code == "applied" }
  /// Whether this is the answer to a repetition.
  public var isDuplicate: Bool { document["duplicate"]?.bool == true }
  /// Why it was rejected, as a sentence.
  public var error: String? { document["error"]?.text }
  /// What it moved, reserved or released.
  public var amount: ExactAmount? { document["amount"]?.amount }
  /// Another field that is a string or a number, such as `sender`, `currency` or `reference`.
  public subscript(field: String) -> String? { document[field]?.text }
  /// All fields, as JSON.
  public var json: String { document.description }
}

extension JSONDocument {
  fileprivate var amount: ExactAmount? { text.flatMap { ExactAmount($0) } }
}
