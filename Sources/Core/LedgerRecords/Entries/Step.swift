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

  /// `type` in answers.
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

/// An operation of the log, or a member of a group. Ordered as in the log.
@usableFromInline package struct StepID: Hashable, Sendable, Comparable, BitwiseCopyable {
  /// The event above seven bits, and in these 0, or 1 + the member.
  @usableFromInline package let rawValue: UInt64

  /// The id with these bits.
  @inlinable package init(rawValue: UInt64) { self.rawValue = rawValue }

  /// The operation of an event, or a member of it.
  @inlinable package init(_ sequence: EventSequence, member: Int?) {
    rawValue = sequence.rawValue << 7 | UInt64(member.map { $0 + 1 } ?? 0)
  }

  /// The event.
  @inlinable package var sequence: EventSequence { EventSequence(rawValue >> 7) }
  /// The position in its group; nil if it is no member of one.
  @inlinable package var member: Int? { rawValue & 127 == 0 ? nil : Int(rawValue & 127) - 1 }

  /// Orders as in the log.
  @inlinable package static func < (left: Self, right: Self) -> Bool {
    left.rawValue < right.rawValue
  }
}
