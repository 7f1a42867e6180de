import Bytes

/// What an operation, or a leg of a group, asks of the ledger. It has a fixed size: its texts are
/// ranges of the records that it was read from.
@usableFromInline package struct OperationStep: Sendable, BitwiseCopyable {
  /// The rule that decides a step.
  @usableFromInline package enum Action: Sendable, BitwiseCopyable {
    case pay, hold, capture, void, refund, openAccount, changeAccount, defineCurrency, check
    case closePeriod, adjustHold, annotate

    /// The type of the operation or the leg that has such a step.
    package var kind: EventKind {
      switch self {
      case .pay: .detailedPayment
      case .hold: .hold
      case .capture: .capture
      case .void: .void
      case .refund: .refund
      case .openAccount: .openAccount
      case .changeAccount: .changeAccount
      case .defineCurrency: .defineCurrency
      case .check: .check
      case .closePeriod: .closePeriod
      case .adjustHold: .adjustHold
      case .annotate: .annotate
      }
    }
  }

  /// The amount of a payment or a hold in minor units, which is the maximum if it uses balancing.
  /// For a step without entries, it is the largest magnitude of its limits.
  package var minorUnits: Int128 = 0
  /// The amount of a capture or a refund, or nil for all that remains. Also a hold's new total,
  /// and the `amount_max` of a ``rest`` leg.
  @usableFromInline package var part: DecimalAmount?
  @usableFromInline package let action: Action
  package var balancing: Balancing?
  /// Whether the client asked for `"all"`.
  package var isAll = false
  /// The form of the amount, if the leg asks for the rest of its group's total.
  package var rest: RestAmount.Form?
  /// Whether a capture releases the rest.
  package var isFinal = true
  package var isForced: Bool = false
  /// Whether the step is a change of state with ``ChangeAccount/lifts``.
  private(set) var lifts = false
  /// The position in its group, or nil outside a group.
  package var member: UInt8?
  /// The position of the original in its group.
  @usableFromInline package var originalMember: UInt8?
  /// The timeout of a hold. It is 0 if the hold never expires, or if an adjustment keeps the
  /// timeout.
  package var timeoutSeconds: UInt32 = 0
  /// The currency of the step's accounts.
  package var currency = Currency.usd
  /// The names of the step's accounts, each empty if there is none. A single account is the sender.
  package var sender = RecordRange(), receiver = RecordRange()
  /// The text of the step's original's id, or empty if it has none.
  package var original = RecordRange()
  /// The position of the reference, which is empty if there is none.
  package var reference = RecordRange(), metadata = RecordRange()
  /// The step's whole part of the record, if it makes no entries. An adjustment has its
  /// ``ExpectedTotal`` here, if the request has one, and a ``rest`` leg its group's total.
  package var content = RecordRange()

  package init(_ action: Action) { self.action = action }

  /// Creates the step of an operation that makes no entries. If it names an account, its record
  /// begins with that. Its rule decodes ``content`` again.
  init<Content: OperationContent>(
    _ action: Action, _ type: Content.Type, from reader: inout ByteReader,
    in bytes: borrowing RawSpan
  ) throws(DecodeError) {
    self.action = action
    var head = reader
    let start = reader.offset
    let decoded = try Content(from: &reader, in: bytes)
    content = RecordRange(start..<reader.offset)
    minorUnits = decoded.limits.map(abs).max() ?? 0
    lifts = (decoded as? ChangeAccount)?.lifts == true
    currency = decoded.definedCurrency ?? currency
    guard !decoded.accounts.isEmpty else { return }
    currency = try head.currency(in: bytes)
    sender = try head.name(in: bytes)
  }

  /// Whether the step may refer to a payment that the ledger does not keep in memory, and must read
  /// from the log.
  @inlinable package var mayNamePayment: Bool { action == .refund }

  /// The maximum number of steps with entries that the step can make. A refund may name a whole
  /// group.
  package var countMax: Int {
    action == .refund && originalMember == nil && !hasAmount ? GroupOperation.memberCountMax : 1
  }

  /// Whether a payment outside a group, and without a date, has the record of a ``Payment``.
  var isPlain: Bool {
    balancing == nil && !isForced && metadata.isEmpty && currency.isNarrow(minorUnits)
  }

  /// Whether a capture or a refund states how much it takes.
  package var hasAmount: Bool { part != nil || rest != nil }

  /// The minor units of a payment or a hold, or nil if the ledger decides them.
  package var exactUnits: Int128? { balancing == nil && rest == nil ? minorUnits : nil }

  /// Decodes the total of a ``rest`` leg's group.
  package func total(in bytes: borrowing RawSpan) -> DecimalAmount {
    var reader = ByteReader(content.range)
    guard rest != nil, let total = try? DecimalAmount(from: &reader, in: bytes) else {
      preconditionFailure("the step was read from these bytes")
    }
    return total
  }

  /// Decodes ``content``.
  package func decoded<Content: OperationContent>(in bytes: borrowing RawSpan) -> Content {
    var reader = ByteReader(content.range)
    guard let decoded = try? Content(from: &reader, in: bytes) else {
      preconditionFailure("the step was read from these bytes")
    }
    return decoded
  }
}
