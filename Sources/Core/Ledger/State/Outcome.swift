public import LedgerRecords
public import Bytes

/// The result of applying one event.
public struct Outcome: Hashable, Sendable, BitwiseCopyable {
  /// What happened to this event.
  public let code: OutcomeCode
  /// For ``OutcomeCode/duplicate``, the outcome of the original event; otherwise equal to ``code``.
  public let originalCode: OutcomeCode
  /// The field at fault in a rejection, if its code does not say which it is.
  package private(set) var faulty: FaultyField?
  /// The member that a group was rejected for.
  private var member: UInt8?
  /// 1 + `Rejection.originalMember`, or 0.
  private var originalMark: UInt8 = 0
  private var hints: RejectionHints = []
  /// Whether ``word`` is ``movedMinorUnits``, and not ``original``.
  private var hasAmount = false
  private var word: UInt64 = 0
  /// The upper half of ``movedMinorUnits``.
  private var upperWord: UInt64 = 0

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
    (faulty, member) = (rejection.faulty, rejection.member.map { UInt8($0) })
    originalMark = rejection.originalMember.map { UInt8($0 + 1) } ?? 0
    hints = rejection.hints
  }

  /// An applied event whose amount the ledger chose.
  init(moved minorUnits: Int128) {
    self.init(.applied)
    (hasAmount, word) = (true, UInt64(truncatingIfNeeded: minorUnits))
    upperWord = UInt64(minorUnits >> 64)
  }

  /// For ``OutcomeCode/duplicate`` and ``OutcomeCode/idReused``, the earlier event with the same
  /// id; otherwise zero.
  public var original: EventSequence { EventSequence(hasAmount ? 0 : word) }

  /// The amount of an applied event's first step. Nil if it made none, and for a plain payment,
  /// which moves what its record says.
  package var movedMinorUnits: Int128? { hasAmount ? Int128(upperWord) << 64 | Int128(word) : nil }

  /// Why a rule rejected the event; nil if none did.
  package var rejection: Rejection? {
    guard code.isRejection, code != .idReused else { return nil }
    return Rejection(
      code, of: faulty, member: member.map { Int($0) },
      originalMember: originalMark == 0 ? nil : Int(originalMark) - 1, hints: hints)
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
