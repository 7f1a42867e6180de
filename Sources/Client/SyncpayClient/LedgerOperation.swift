import LedgerRecords

/// A request to the ledger. It gets its id when it is created, so sending the same value again is
/// always safe. A currency of nil means USD.
public struct LedgerOperation: Sendable {
  /// How far an account's available money may fall.
  public enum Floor: Sendable {
    /// The available balance may fall to this amount.
    case amount(ExactAmount)
    /// The account has no floor.
    case unlimited
    /// The cluster's rule `accounts.overdraft` decides.
    case byRule
  }

  /// How far an account's balance may rise.
  public enum Ceiling: Sendable {
    /// The balance may rise to this amount.
    case amount(ExactAmount)
    /// The account has no ceiling.
    case unlimited
  }

  /// Whose limit lowers the amount of a payment.
  public enum Balancing: String, Sendable {
    /// The amount is reduced to fit the sender's floor, the receiver's ceiling, or both.
    case sender, receiver, both
  }

  /// Whether an account takes part in payments.
  public enum AccountState: String, Sendable {
    /// Only an open account can send and receive.
    case open, frozen, closed
  }

  /// The transaction id: a new one, unless ``with(id:)`` has set the application's own.
  public private(set) var id = TransactionID.random().text
  /// Whether ``id`` is the application's own.
  private var isNamed = false
  /// Whether the operation is a group with a leg whose id is the application's own.
  private var hasNamedLeg = false
  /// Whether a second run of the application would pay again although it has given ids, because
  /// legs have none.
  var dropsIDs: Bool { hasNamedLeg && !isNamed }
  /// The type and the fields.
  private var fields: JSONDocument

  private init(_ type: String, _ fields: KeyValuePairs<String, JSONDocument?>) {
    let given = fields.compactMap { name, value in
      value.map { JSONDocument.Member(name: name, value: $0) }
    }
    self.fields = .object([.init(name: "type", value: .string(type))] + given)
  }

  /// Reads what ``json`` or another client has stored. It is nil for other texts.
  public init?(json: String) {
    guard let stored = try? JSONDocument(parsing: json), case .string? = stored["type"],
      case .string(let id)? = stored["transaction_id"], !id.allSatisfy(\.isWhitespace)
    else { return nil }
    self.id = id
    isNamed = true
    fields = .object((stored.members ?? []).filter { $0.name != "transaction_id" })
  }

  /// The operation with its id, as the HTTP API takes it. Store this text to send it later.
  /// A group that needs an id of yours and lacks it gets none here, so ``init(json:)`` refuses it.
  public var json: String { (dropsIDs ? fields : body).description }

  /// Returns the same operation with this id. An application that must survive its own crash
  /// derives the id from what it has stored.
  public func with(id: String) -> LedgerOperation {
    var named = self
    named.id = id
    named.isNamed = true
    return named
  }

  /// Returns the same payment, capture, refund or group, booked on a day such as `2026-11-30`.
  public func with(valueDate: String) -> LedgerOperation { setting("value_date", valueDate.json) }

  /// Returns the same opening or change of an account with a spending limit. Nil removes the limit.
  public func with(spendingLimit limit: LedgerSpendingLimit?) -> LedgerOperation {
    setting(
      "spending_limit",
      limit.map { ["amount": $0.amount.json, "per": $0.per.rawValue.json] } ?? .null)
  }

  /// Returns the same opening or change of an account, which replaces all its spending limits.
  public func with(spendingLimits limits: [LedgerPeriodLimit]) -> LedgerOperation {
    let all: [JSONDocument] = limits.map {
      [
        "amount": $0.amount.json, "per": $0.per.rawValue.json,
        "restore_released": .bool($0.restoresReleased),
      ]
    }
    return setting("spending_limits", .array(all))
  }

  /// Returns the same group with a total, which its legs from ``takingRest(atMost:)`` share.
  public func with(total: ExactAmount) -> LedgerOperation { setting("total", total.json) }

  /// Returns the same payment, hold, capture or refund as a leg that asks for what earlier legs
  /// have left of their group's total. Its own amount is dropped, and may be nil.
  public func takingRest(atMost amountMax: ExactAmount? = nil) -> LedgerOperation {
    setting("amount", "rest").setting("amount_max", amountMax?.json ?? .null)
  }

  /// Returns the same adjustment, which is rejected unless the hold still has this total.
  public func with(expectedAmount: ExactAmount) -> LedgerOperation {
    setting("expected_amount", expectedAmount.json)
  }

  /// Returns the same payment, hold, adjustment, capture or refund, which ignores limits and
  /// blocked accounts.
  public func forced() -> LedgerOperation { setting("force", .bool(true)) }

  /// Returns the same freezing or blocking, which may weaken a stricter state.
  public func lifting() -> LedgerOperation { setting("lift", .bool(true)) }

  private func setting(_ name: String, _ value: JSONDocument) -> LedgerOperation {
    var changed: LedgerOperation = self
    changed.fields = fields.setting([name], to: value)
    return changed
  }

  var body: JSONDocument { fields.setting(["transaction_id"], to: .string(id)) }

  /// Moves money. With `balancing`, `amount` is the most to move, and nil is all.
  public static func payment(
    _ amount: ExactAmount?, currency: String? = nil, from sender: String, to receiver: String,
    reference: String? = nil, metadata: [String: String]? = nil, balancing: Balancing? = nil
  ) -> LedgerOperation {
    Self(
      "payment",
      [
        "sender": sender.json, "receiver": receiver.json, "amount": amount?.json ?? "all",
        "currency": currency?.json, "reference": reference?.json, "metadata": metadata?.json,
        "balancing": balancing?.rawValue.json,
      ])
  }

  /// Reserves money.
  public static func hold(
    _ amount: ExactAmount?, currency: String? = nil, from sender: String, to receiver: String,
    timeoutSeconds: Int? = nil, reference: String? = nil, metadata: [String: String]? = nil,
    balancing: Balancing? = nil
  ) -> LedgerOperation {
    Self(
      "hold",
      [
        "sender": sender.json, "receiver": receiver.json, "amount": amount?.json ?? "all",
        "currency": currency?.json, "reference": reference?.json, "metadata": metadata?.json,
        "balancing": balancing?.rawValue.json, "timeout_seconds": timeoutSeconds?.json,
      ])
  }

  /// Moves what the hold with this id has reserved: `amount`, or all that remains.
  public static func capture(
    _ hold: String, member: Int? = nil, amount: ExactAmount? = nil, isFinal: Bool = true,
    reference: String? = nil, metadata: [String: String]? = nil
  ) -> LedgerOperation {
    Self(
      "capture",
      [
        "hold": hold.json, "member": member?.json, "amount": amount?.json, "final": .bool(isFinal),
        "reference": reference?.json, "metadata": metadata?.json,
      ])
  }

  /// Gives an open hold a new total, which includes what was captured, or a timeout from now on.
  public static func adjustHold(
    _ hold: String, member: Int? = nil, amount: ExactAmount? = nil, timeoutSeconds: Int? = nil,
    reference: String? = nil, metadata: [String: String]? = nil
  ) -> LedgerOperation {
    Self(
      "adjust_hold",
      [
        "hold": hold.json, "member": member?.json, "amount": amount?.json,
        "timeout_seconds": timeoutSeconds?.json, "reference": reference?.json,
        "metadata": metadata?.json,
      ])
  }

  /// Releases the hold with this id.
  public static func void(
    _ hold: String, member: Int? = nil, reference: String? = nil, metadata: [String: String]? = nil
  ) -> LedgerOperation {
    Self(
      "void",
      [
        "hold": hold.json, "member": member?.json, "reference": reference?.json,
        "metadata": metadata?.json,
      ])
  }

  /// Moves money back along the payment, capture or group with this id.
  public static func refund(
    _ payment: String, member: Int? = nil, amount: ExactAmount? = nil, reference: String? = nil,
    metadata: [String: String]? = nil
  ) -> LedgerOperation {
    Self(
      "refund",
      [
        "payment": payment.json, "member": member?.json, "amount": amount?.json,
        "reference": reference?.json, "metadata": metadata?.json,
      ])
  }

  /// Returns a leg that rejects its group unless the account meets every given condition.
  public static func check(
    _ account: String, currency: String? = nil, entryCount: Int? = nil,
    balanceMin: ExactAmount? = nil, balanceMax: ExactAmount? = nil,
    availableMin: ExactAmount? = nil, availableMax: ExactAmount? = nil
  ) -> LedgerOperation {
    Self(
      "check",
      [
        "account": account.json, "currency": currency?.json, "entry_count": entryCount?.json,
        "balance_min": balanceMin?.json, "balance_max": balanceMax?.json,
        "available_min": availableMin?.json, "available_max": availableMax?.json,
      ])
  }

  /// Applies all of its members or none. If one of them has your id, the group needs one too.
  public static func group(
    _ members: [LedgerOperation], reference: String? = nil, metadata: [String: String]? = nil
  ) -> LedgerOperation {
    var group = Self(
      "group",
      [
        "operations": .array(members.map(\.fields)), "reference": reference?.json,
        "metadata": metadata?.json,
      ])
    group.hasNamedLeg = members.contains(where: \.isNamed)
    return group
  }

  /// Adds metadata to the applied operation with this id.
  public static func annotate(_ operation: String, metadata: [String: String]) -> LedgerOperation {
    Self("annotate", ["operation": operation.json, "metadata": metadata.json])
  }

  /// Opens an account.
  public static func openAccount(
    _ account: String, currency: String? = nil, floor: Floor? = nil, ceiling: Ceiling? = nil,
    metadata: [String: String]? = nil
  ) -> LedgerOperation {
    Self(
      "open_account",
      [
        "account": account.json, "currency": currency?.json, "floor": floor?.json,
        "ceiling": ceiling?.json, "metadata": metadata?.json,
      ])
  }

  /// Changes the given properties of an account.
  public static func changeAccount(
    _ account: String, currency: String? = nil, floor: Floor? = nil, ceiling: Ceiling? = nil,
    state: AccountState? = nil, metadata: [String: String]? = nil, expectedVersion: Int? = nil
  ) -> LedgerOperation {
    Self(
      "change_account",
      [
        "account": account.json, "currency": currency?.json, "floor": floor?.json,
        "ceiling": ceiling?.json, "state": state?.rawValue.json, "metadata": metadata?.json,
        "expected_version": expectedVersion?.json,
      ])
  }

  /// Sets an account's state to `receive_only`. Changing its state to `open` undoes that.
  public static func blockSpending(
    _ account: String, currency: String? = nil, expectedVersion: Int? = nil
  ) -> LedgerOperation {
    changeAccount(account, currency: currency, expectedVersion: expectedVersion)
      .setting("state", "receive_only")
  }

  /// Closes all days up to and including one, permanently. With a sequence, it does so only if the
  /// figures are still those of the trial balance with that sequence.
  public static func closePeriod(through day: String, unchangedSince sequence: Int? = nil)
    -> LedgerOperation
  {
    Self("close_period", ["through": day.json, "unchanged_since": sequence?.json])
  }

  /// Defines a currency outside ISO 4217.
  public static func defineCurrency(_ currency: String, decimals: Int) -> LedgerOperation {
    Self("define_currency", ["currency": currency.json, "decimals": decimals.json])
  }
}

extension String { fileprivate var json: JSONDocument { .string(self) } }
extension Int { fileprivate var json: JSONDocument { .number(description) } }
extension ExactAmount { fileprivate var json: JSONDocument { .string(description) } }

extension [String: String] {
  fileprivate var json: JSONDocument { .object(map { .init(name: $0.key, value: $0.value.json) }) }
}

extension LedgerOperation.Floor {
  fileprivate var json: JSONDocument {
    switch self {
    case .amount(let amount): amount.json
    case .unlimited: "unlimited"
    case .byRule: .null
    }
  }
}

extension LedgerOperation.Ceiling {
  fileprivate var json: JSONDocument {
    if case .amount(let amount) = self { amount.json } else { .null }
  }
}
