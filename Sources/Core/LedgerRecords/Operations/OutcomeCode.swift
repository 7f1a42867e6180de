/// The result of applying an event, as one byte. It is part of the ledger's running digest.
public enum OutcomeCode: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// The operation took effect.
  case applied = 1
  /// A retry of an earlier payment with the same id and payload; no money moved.
  case duplicate = 2
  /// An event that moves no money, such as a clock report or a beacon.
  case noted = 3
  /// An earlier payment with different contents has this id.
  case idReused = 16
  /// All that was ever moved or held in the currency would reach 10^38 minor units.
  case balanceOverflow = 17
  /// Sender and receiver are the same account.
  case sameAccount = 18
  /// The currency's first payment in this ledger had a different number of decimals.
  case exponentMismatch = 19
  /// The ledger holds the maximum number of accounts.
  case accountsFull = 20
  /// The sender would fall below its floor.
  case insufficientFunds = 21
  /// An account does not exist, and the operation may not open it.
  case unknownAccount = 22
  /// An account of the payment is frozen.
  case accountFrozen = 23
  /// An account of the payment is closed.
  case accountClosed = 24
  /// The receiver would rise above its ceiling.
  case aboveCeiling = 25
  /// The account to open exists.
  case accountExists = 26
  /// The account to change does not have the expected version.
  case versionDiffers = 27
  /// The account to close has a balance.
  case balanceNotZero = 28
  /// The ledger has fixed the decimals of the currency to define.
  case currencyExists = 29
  /// No applied hold has the id, or the client may not use it.
  case holdUnknown = 30
  /// A capture has ended the hold.
  case holdCaptured = 31
  /// A void has ended the hold.
  case holdVoided = 32
  /// The hold has expired.
  case holdExpired = 33
  /// The amount has more decimals than the original's currency.
  case amountTooPrecise = 34
  /// The amount is more than remains of the hold.
  case aboveHold = 35
  /// No applied payment or capture has the id, or the client may not refund it.
  case paymentUnknown = 36
  /// The amount is more than remains to be refunded.
  case aboveRefundable = 37
  /// The ledger has as many open holds as its rule allows.
  case holdsFull = 38
  /// The account to close has open holds.
  case holdsOpen = 39
  /// An account is not as a check states it.
  case checkFailed = 40
  /// The ledger has the maximum number of wide currencies.
  case currenciesFull = 41
  /// The value date, or the last day to close, is closed.
  case periodClosed = 42
  /// The last day to close is not certainly over.
  case periodNotOver = 43
  /// The zone of the books has changed since a node received the closing.
  case zoneDiffers = 44
  /// The figures of the days to close may have changed since the event that the closing names.
  case periodChanged = 45
  /// The new total of a hold is not more than what was captured of it.
  case belowCaptured = 46
  /// The sender would exceed its spending limit.
  case aboveSpendingLimit = 47
  /// The total of the hold is not the one that the adjustment expects.
  case amountChanged = 48
  /// No applied operation that moves or reserves money has the id, or the client may not annotate
  /// it.
  case operationUnknown = 49
  /// The legs of a group have left something of its total.
  case totalNotReached = 50
  /// The legs that share a group's total have different currencies.
  case currencyDiffers = 51
  /// The amount `"all"` is more than the limit for one payment.
  case aboveAmountMax = 52
  /// The account has a stricter state than the one that the change sets without `lift`.
  case stateStricter = 53

  /// Whether the ledger rejected the payment.
  @inlinable public var isRejection: Bool { rawValue >= 16 }

  /// The stable name, in snake case.
  public var name: String {
    switch self {
    case .applied: "applied"
    case .duplicate: "duplicate"
    case .noted: "noted"
    case .idReused: "transaction_id_reused"
    case .balanceOverflow: "balance_overflow"
    case .sameAccount: "same_account"
    case .exponentMismatch: "currency_exponent_mismatch"
    case .accountsFull: "accounts_full"
    case .insufficientFunds: "insufficient_funds"
    case .unknownAccount: "unknown_account"
    case .accountFrozen: "account_frozen"
    case .accountClosed: "account_closed"
    case .aboveCeiling: "above_ceiling"
    case .accountExists: "account_exists"
    case .versionDiffers: "version_differs"
    case .balanceNotZero: "balance_not_zero"
    case .currencyExists: "currency_exists"
    case .holdUnknown: "hold_unknown"
    case .holdCaptured: "hold_captured"
    case .holdVoided: "hold_voided"
    case .holdExpired: "hold_expired"
    case .amountTooPrecise: "amount_too_precise"
    case .aboveHold: "above_hold"
    case .paymentUnknown: "payment_unknown"
    case .aboveRefundable: "above_refundable"
    case .holdsFull: "holds_full"
    case .holdsOpen: "holds_open"
    case .checkFailed: "check_failed"
    case .currenciesFull: "currencies_full"
    case .periodClosed: "period_closed"
    case .periodNotOver: "period_not_over"
    case .zoneDiffers: "zone_differs"
    case .periodChanged: "period_changed"
    case .belowCaptured: "below_captured"
    case .aboveSpendingLimit: "above_spending_limit"
    case .amountChanged: "amount_changed"
    case .operationUnknown: "operation_unknown"
    case .totalNotReached: "total_not_reached"
    case .currencyDiffers: "currency_differs"
    case .aboveAmountMax: "above_amount_max"
    case .stateStricter: "state_stricter"
    }
  }
}
