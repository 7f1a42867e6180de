public import Bytes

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
  /// A balance would exceed 128 bits.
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

  /// Whether the ledger rejected the payment.
  @inlinable public var isRejection: Bool { rawValue >= 16 }

  /// Stable name, snake case.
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
    }
  }
}

/// The result of applying one event.
public struct Outcome: Hashable, Sendable, BitwiseCopyable {
  /// What happened to this event.
  public let code: OutcomeCode
  /// For ``OutcomeCode/duplicate``, the outcome of the original event; otherwise equal to ``code``.
  public let originalCode: OutcomeCode
  /// The account at fault in a rejection, if its code does not say which it is.
  package private(set) var party: PaymentParty?
  /// The member that a group was rejected for.
  private var member: UInt8?
  /// Whether ``word`` is ``movedMinorUnits``, and not ``original``.
  private var hasAmount = false
  private var word: UInt64 = 0

  @inline(__always) init(_ code: OutcomeCode) {
    self.code = code
    originalCode = code
  }

  init(_ code: OutcomeCode, originalCode: OutcomeCode, original: EventSequence) {
    self.code = code
    self.originalCode = originalCode
    word = original.rawValue
  }

  init(_ rejection: Rejection) {
    self.init(rejection.code)
    (party, member) = (rejection.party, rejection.member.map { UInt8($0) })
  }

  /// An applied event whose amount the ledger chose.
  init(moved minorUnits: Int64) {
    self.init(.applied)
    (hasAmount, word) = (true, UInt64(minorUnits))
  }

  /// For ``OutcomeCode/duplicate`` and ``OutcomeCode/idReused``, the earlier event with the same
  /// id; otherwise zero.
  public var original: EventSequence { EventSequence(hasAmount ? 0 : word) }

  /// The amount of an applied event's first step. Nil if it made none, and for a plain payment,
  /// which moves what its record says.
  package var movedMinorUnits: Int64? { hasAmount ? Int64(word) : nil }

  /// Why a rule rejected the event; nil if none did.
  package var rejection: Rejection? {
    guard code.isRejection, code != .idReused else { return nil }
    return Rejection(code, of: party, member: member.map { Int($0) })
  }

  /// Whether the payment has been applied, by this event or by the original that it repeats.
  @inlinable public var stands: Bool { originalCode == .applied }
}

/// The reason why a batch cannot be applied. The node must stop, because its ledger and its log no
/// longer agree; only ``pastUnreadable(segment:)`` and ``mustReadFiles`` can be retried.
public enum LedgerError: Error, Hashable, Sendable {
  /// The batch does not follow the last applied one; nothing was changed.
  case sequenceGap(expected: EventSequence, found: EventSequence)
  /// Event numbers end at ``LedgerState/sequenceMax``; nothing was changed.
  case sequenceBeyondLimit(EventSequence)
  /// A record cannot be decoded.
  case damagedRecord(sequence: EventSequence, error: DecodeError)
  /// A record has a kind that this version does not know: a newer version wrote it.
  case unknownKind(UInt8, sequence: EventSequence)
  /// The batch holds `found` records (or more) instead of `expected`.
  case countMismatch(expected: UInt64, found: UInt64)
  /// The log cannot be searched for an id of the batch, because a segment or its index is damaged.
  /// Nothing was changed: the batch can be applied after the segment that begins at this index has
  /// been repaired. Zero if no single segment is the cause.
  case pastUnreadable(segment: LogIndex)
  /// An id of the batch may be old, or the batch has many steps, and the calling thread must not
  /// take long. Nothing was changed: the batch can be applied on another thread. Or the ledger has
  /// no files of ids: see `LedgerState.keep(onlyNewest:)`.
  case mustReadFiles
  /// A file of old ids or of results is damaged. The next start of the node writes it again.
  /// Nothing was changed.
  case idFileUnreadable
  /// An earlier batch failed midway; rebuild this ledger from the log.
  case broken
}

/// The status of a transaction id.
public enum TransactionLookup: Hashable, Sendable {
  /// The payment was applied by this event.
  case applied(EventSequence)
  /// This event was rejected for this reason; the id cannot be used again.
  case rejected(EventSequence, OutcomeCode)
  /// No event up to the last applied one has the id.
  case unknown
}

/// The expected result of logging a payment, as of the last applied event.
public enum Precheck: Hashable, Sendable {
  /// No event has this id.
  case new
  /// An event with the same id and payload is in the log; this was its outcome.
  case known(EventSequence, OutcomeCode)
  /// An event with the same id and a different payload is in the log.
  case conflict(EventSequence)
}

/// One account's balance in one currency.
public struct AccountBalance: Hashable, Sendable {
  /// The account's name, UTF-8.
  public let name: [UInt8]
  /// The currency.
  public let currency: Currency
  /// Received − sent, minor units.
  public let minorUnits: Int128

  /// A balance from its parts.
  public init(name: [UInt8], currency: Currency, minorUnits: Int128) {
    self.name = name
    self.currency = currency
    self.minorUnits = minorUnits
  }
}

/// Number of events by outcome.
public struct LedgerCounts: Hashable, Sendable {
  /// Events applied to the ledger, of every kind and outcome.
  public internal(set) var events: UInt64 = 0
  /// Payments that moved money.
  public internal(set) var applied: UInt64 = 0
  /// Retries of earlier payments.
  public internal(set) var duplicates: UInt64 = 0
  /// Payments that the ledger rejected.
  public internal(set) var rejected: UInt64 = 0
  /// Events that are not payments: clock reports, beacons, and changes of accounts, currencies,
  /// members, leader and policy.
  public internal(set) var noted: UInt64 = 0

  /// Counts for an empty ledger.
  public init() {}

  @inline(__always)
  mutating func note(_ code: OutcomeCode, count: UInt64 = 1) {
    events += count
    switch code {
    case .applied: applied += count
    case .duplicate: duplicates += count
    case .noted: noted += count
    default: rejected += count
    }
  }
}

/// Number of operations by kind and outcome.
struct OperationCounts: ~Copyable {
  /// Every number of a kind and of a code is below it.
  static let numberLimit = 64

  private var counts = FlatStorage<UInt64>(repeating: 0, count: numberLimit * numberLimit)

  @inline(__always)
  subscript(kind: EventKind, code: OutcomeCode) -> UInt64 {
    get { counts[Int(kind.rawValue) * Self.numberLimit + Int(code.rawValue)] }
    set { counts[Int(kind.rawValue) * Self.numberLimit + Int(code.rawValue)] = newValue }
  }
}
