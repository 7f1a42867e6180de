public import Bytes

/// What a step of an operation does. Each step makes two entries. The raw value is its number in
/// snapshots and results.
@usableFromInline package enum StepType: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// Moves money.
  case payment
  /// Reserves money.
  case hold
  /// Moves reserved money, and may release the rest.
  case capture
  /// Releases reserved money, at a client's request.
  case void
  /// Releases reserved money whose time is over.
  case expiry
  /// Moves money back.
  case refund
  /// Changes what a hold reserves, or its timeout.
  case adjustHold

  /// The value of the field `type` in responses.
  package var name: String {
    switch self {
    case .payment: "payment"
    case .hold: "hold"
    case .capture: "capture"
    case .void: "void"
    case .expiry: "expiry"
    case .refund: "refund"
    case .adjustHold: "adjust_hold"
    }
  }

  /// Whether such a step is a row in the lists of payments.
  @inlinable package var movesMoney: Bool {
    self == .payment || self == .capture || self == .refund
  }
}

/// An operation of the log, or a leg of a group. Ordered as in the log.
@usableFromInline package struct StepID: Hashable, Sendable, Comparable, BitwiseCopyable {
  /// The event's sequence shifted left by seven bits. The low bits are 0 for a whole operation, or
  /// 1 + the position of a leg.
  @usableFromInline package let rawValue: UInt64

  /// Creates the id with these bits.
  @inlinable package init(rawValue: UInt64) { self.rawValue = rawValue }

  /// Creates the operation of an event, or a member of it.
  @inlinable package init(_ sequence: EventSequence, member: Int?) {
    rawValue = sequence.rawValue << 7 | UInt64(member.map { $0 + 1 } ?? 0)
  }

  /// The sequence number of the step's event.
  @inlinable package var sequence: EventSequence { EventSequence(rawValue >> 7) }
  /// The position in the step's group, or nil if it is not a member of one.
  @inlinable package var member: Int? { rawValue & 127 == 0 ? nil : Int(rawValue & 127) - 1 }

  /// Orders as in the log.
  @inlinable package static func < (left: Self, right: Self) -> Bool {
    left.rawValue < right.rawValue
  }
}
