import PlainText

/// The field that caused a rejection, for codes that can apply to several fields. The raw value is
/// its number in outcome statements and results files.
package enum FaultyField: UInt8, Sendable, BitwiseCopyable {
  case sender = 1
  case receiver, entryCount, balanceMin, balanceMax, availableMin, availableMax
  case through, expectedAmount, total, amountMax

  /// The field's name in requests.
  package var name: String {
    switch self {
    case .sender: "sender"
    case .receiver: "receiver"
    case .entryCount: "entry_count"
    case .balanceMin: "balance_min"
    case .balanceMax: "balance_max"
    case .availableMin: "available_min"
    case .availableMax: "available_max"
    case .through: "through"
    case .expectedAmount: "expected_amount"
    case .total: "total"
    case .amountMax: RestAmount.capField
    }
  }
}

/// Details that only make the message of a rejection clearer. Results files store the raw value.
package struct RejectionHints: OptionSet, Hashable, Sendable, BitwiseCopyable {
  package let rawValue: UInt8

  package init(rawValue: UInt8) { self.rawValue = rawValue }

  /// A refund with an amount has named a group, but none of its legs.
  package static var groupWithoutLeg: RejectionHints { RejectionHints(rawValue: 1) }

  /// The account is not frozen, but has the state `receive_only`.
  package static var blocked: RejectionHints { RejectionHints(rawValue: 1 << 5) }

  /// The account exists, but was created by use.
  package static var unopened: RejectionHints { RejectionHints(rawValue: 1 << 6) }

  /// The account does not exist, but its name is opened in another currency.
  package static var otherCurrency: RejectionHints { RejectionHints(rawValue: 1 << 7) }

  /// The spending limit of this period would be exceeded.
  package static func exceeding(_ period: SpendingPeriod) -> RejectionHints {
    RejectionHints(rawValue: 1 << period.rawValue)
  }

  /// The periods of the exceeded limits, like ` per day and per month`.
  fileprivate var periodsText: String {
    SpendingPeriod.allCases.filter { contains(.exceeding($0)) }.map { " per " + $0.name }
      .joined(separator: " and")
  }
}

/// Why the ledger does not apply an operation.
package struct Rejection: Error, Hashable, Sendable {
  /// The first rule that the operation breaks.
  package let code: OutcomeCode
  /// The field at fault, if the code does not say which it is.
  package let faulty: FaultyField?
  /// The position of the member that a group is rejected for.
  package let member: Int?
  /// If a whole group is refunded: the position of its member that cannot be returned. It only
  /// explains the rejection, so it is not signed and does not count in comparisons.
  package private(set) var originalMember: Int?
  /// Further details, which are likewise not signed and not compared.
  package private(set) var hints: RejectionHints

  package init(
    _ code: OutcomeCode, of faulty: FaultyField? = nil, member: Int? = nil,
    originalMember: Int? = nil, hints: RejectionHints = []
  ) {
    self.code = code
    self.faulty = faulty
    self.member = member
    self.originalMember = originalMember
    self.hints = hints
  }

  package static func == (left: Rejection, right: Rejection) -> Bool { left.word == right.word }

  package func hash(into hasher: inout Hasher) { hasher.combine(word) }

  /// Reads ``storedWord``. Returns nil if it has no code.
  package init?(storedWord: Int64) {
    self.init(word: storedWord & 0xffff_ffff)
    let mark = UInt8(truncatingIfNeeded: storedWord >> 32)
    originalMember = mark > 0 ? Int(mark) - 1 : nil
    hints = RejectionHints(rawValue: UInt8(truncatingIfNeeded: storedWord >> 40))
  }

  /// The rejection as results files store it: ``word``, from bit 32 on 1 + ``originalMember``
  /// or 0, and from bit 40 on the ``hints``.
  package var storedWord: Int64 {
    word | Int64(originalMember.map { $0 + 1 } ?? 0) << 32 | Int64(hints.rawValue) << 40
  }

  /// Reads ``word``. Returns nil if it has no code.
  package init?(word: Int64) {
    guard let code = OutcomeCode(rawValue: UInt8(truncatingIfNeeded: word)) else { return nil }
    let faulty = FaultyField(rawValue: UInt8(truncatingIfNeeded: word >> 8))
    self.init(code, of: faulty, member: word >> 16 == 0 ? nil : Int(word >> 16) - 1)
  }

  /// The rejection packed into an integer. From the lowest byte up, it has the code, the field or
  /// 0, and 1 + the leg or 0.
  package var word: Int64 {
    Int64(code.rawValue) | Int64(faulty?.rawValue ?? 0) << 8 | Int64(member.map { $0 + 1 } ?? 0)
      << 16
  }

  /// The field of the request that is at fault, or nil if there is none, or if it is not known.
  package var field: String? { faulty?.name ?? explanation(nil).field }

  /// A clause that gives the cause of the rejection, and the remedy if there is one.
  package var reason: String { reason(naming: nil) }

  /// Returns the cause and the remedy, and names the account at fault.
  package func reason(naming account: AccountKey?) -> String {
    cause(naming: account) + (advice.map { "; " + $0 } ?? "")
  }

  /// Returns the cause of the rejection without the remedy.
  package func cause(naming account: AccountKey?) -> String { explanation(account).cause }

  /// How many legs, from the first on, are known to have found the holds and payments that they
  /// refer to. The ledger checks the value date before any leg, and a leg's reference before its
  /// other rules.
  package var foundReferenceCount: Int {
    if code == .periodClosed || code == .idReused { return 0 }
    if code == .totalNotReached { return GroupOperation.memberCountMax }
    return (member ?? 0) + (isOfUnknownReference ? 0 : 1)
  }

  /// Whether the referenced operation does not exist, or the client may not use it.
  package var isOfUnknownReference: Bool {
    code == .holdUnknown || code == .paymentUnknown || code == .operationUnknown
  }

  /// Returns the account at fault, if the operation itself names it.
  package func account(in operation: ClientOperation) -> AccountKey? {
    let named = operation.members.dropFirst(member ?? 0).first?.accounts ?? []
    if [
      .accountsFull, .holdsFull, .exponentMismatch, .currenciesFull, .periodClosed,
      .totalNotReached, .currencyDiffers,
    ].contains(code) {
      return nil
    }
    return named.count == 1 || party == .sender ? named.first : party == nil ? nil : named.last
  }

  /// The sender or the receiver, if one of them is at fault.
  package var party: FaultyField? {
    if faulty == .sender || code == .insufficientFunds || code == .aboveSpendingLimit {
      return .sender
    }
    return faulty == .receiver || code == .aboveCeiling ? .receiver : nil
  }

  /// What the client can do about the rejection, or nil if that is obvious from the cause.
  private var advice: String? {
    switch code {
    case .accountsFull: "use existing accounts"
    case .insufficientFunds: "add money to it, or lower its floor"
    case .unknownAccount where hints.contains(.otherCurrency):
      "it is opened in another currency, so specify that, or open it in this one too"
    case .unknownAccount: "open it with POST /v1/accounts or 'syncpay accounts open'"
    case .accountExists where hints.contains(.unopened): "to open it, you need the role accounts"
    case .accountExists: "change it instead"
    case .aboveSpendingLimit: "raise the limit, or wait until it resets"
    case .versionDiffers, .checkFailed, .amountChanged: "read it again"
    case .paymentUnknown where hints.contains(.groupWithoutLeg):
      "specify member, or omit the amount to refund the whole group"
    case .totalNotReached: "lower it, add a leg, or fund a source"
    case .holdUnknown, .paymentUnknown: "for a leg of a group, also specify member"
    case .holdCaptured: "refund the capture, or make a new hold"
    case .holdVoided, .holdExpired: "make a new hold, or force a capture with an amount"
    case .aboveHold: "adjust the hold, or force the capture"
    case .belowCaptured: "void the hold to release the rest"
    case .holdsOpen: "void them first"
    case .aboveAmountMax: "move it in parts, or raise payment.amount_max"
    case .stateStricter: "to weaken that, set lift"
    case .periodClosed:
      faulty == .through ? nil : "use a value date in an open period, and a new id"
    case .periodNotOver: "close it later, with a new id"
    case .zoneDiffers: "close it again, with a new id"
    case .periodChanged: "review them, and close with a new id"
    case .applied, .duplicate, .noted, .idReused, .balanceOverflow, .sameAccount, .exponentMismatch,
      .accountFrozen, .accountClosed, .aboveCeiling, .balanceNotZero, .currencyExists,
      .amountTooPrecise, .aboveRefundable, .holdsFull, .currenciesFull, .operationUnknown,
      .currencyDiffers:
      nil
    }
  }

  private var absence: String { hints.contains(.unopened) ? "was never opened" : "does not exist" }

  private var existence: String {
    hints.contains(.unopened)
      ? "was created by use, and has a balance or open holds" : "exists in this currency"
  }

  private var restriction: String {
    hints.contains(.blocked) ? "blocked, and may only receive" : "frozen"
  }

  private func explanation(_ key: AccountKey?) -> (field: String?, cause: String) {
    let name = key.map { " " + ReportText.safe($0.name) } ?? ""
    let role = faulty == .sender ? "the sender" : faulty == .receiver ? "the receiver" : nil
    let account = (role ?? (key == nil ? "an account" : "the account")) + name
    return switch code {
    case .balanceOverflow:
      (
        "amount",
        "an amount would exceed the currency's maximum, or its turnover reach 10^38 minor units"
      )
    case .sameAccount: ("receiver", "sender and receiver are the same account")
    case .exponentMismatch:
      ("currency", "this ledger uses another number of decimals for the currency")
    case .accountsFull: (nil, "the ledger has reached its maximum number of accounts")
    case .insufficientFunds: ("amount", "the sender\(name) would fall below its floor")
    case .unknownAccount: (nil, "\(account) \(absence) in \(key?.currency.code ?? "this currency")")
    case .accountFrozen: (nil, "\(account) is \(restriction)")
    case .accountClosed: (nil, "\(account) is closed")
    case .aboveCeiling: ("amount", "the receiver\(name) would rise above its ceiling")
    case .accountExists: ("account", "the account\(name) \(existence)")
    case .versionDiffers: ("expected_version", "the account\(name) has another version")
    case .balanceNotZero: ("state", "only an account with a balance of 0 can be closed")
    case .currencyExists: ("currency", "the ledger has this currency already")
    case .holdUnknown: ("hold", "no applied hold has this id")
    case .holdCaptured: ("hold", "a capture has ended the hold")
    case .holdVoided: ("hold", "the hold was voided")
    case .holdExpired: ("hold", "the hold has expired")
    case .amountTooPrecise where faulty == .total || faulty == .amountMax:
      ("amount", "\(faulty?.name ?? "") has more decimals than the currency of the leg")
    case .totalNotReached: ("total", "the legs together cannot take the whole total")
    case .currencyDiffers: ("currency", "an earlier leg that shares the total has another currency")
    case .paymentUnknown where hints.contains(.groupWithoutLeg):
      ("member", "this id is that of a group, and a partial refund must name one of its legs")
    case .amountTooPrecise:
      (
        "amount",
        "\(faulty?.name ?? "the amount") has more decimals than the currency of the referenced "
          + "operation"
      )
    case .aboveHold: ("amount", "the amount is more than remains of the hold")
    case .belowCaptured: ("amount", "the new total must be more than was captured")
    case .paymentUnknown: ("payment", "no applied payment or capture has this id")
    case .aboveRefundable:
      ("amount", "the amount is more than remains to be refunded, or nothing remains")
    case .holdsFull: (nil, "the ledger has as many open holds as the rule holds.open_max allows")
    case .aboveAmountMax: ("amount", "all is more than the limit for one payment")
    case .stateStricter: ("state", "the account\(name) is frozen or closed")
    case .holdsOpen: ("state", "only an account without open holds can be closed")
    case .checkFailed: (nil, "the account\(name) does not meet \(faulty?.name ?? "a condition")")
    case .currenciesFull:
      ("currency", "the ledger has 10,000 currencies with long codes or many decimals")
    case .periodClosed:
      (
        "value_date",
        faulty == .through
          ? "that day is closed already" : "its date is in a closed period"
      )
    case .periodNotOver: ("through", "that day may not have ended yet")
    case .zoneDiffers: (nil, "the rule books.zone has just changed")
    case .periodChanged: ("unchanged_since", "the figures may have changed")
    case .aboveSpendingLimit:
      ("amount", "the sender\(name) would exceed its spending limit" + hints.periodsText)
    case .amountChanged: ("expected_amount", "the hold has a different total")
    case .operationUnknown:
      ("operation", "no applied operation that moves or reserves money has this id")
    case .applied, .duplicate, .noted, .idReused: (nil, code.name)
    }
  }
}
