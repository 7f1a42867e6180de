public import Bytes

/// The lowest available balance that an account may have.
package enum AccountFloor: Hashable, Sendable {
  /// The floor is zero if the rule `accounts.overdraft` is `no`. Otherwise there is no floor.
  case byRule
  /// There is no floor, regardless of the rule.
  case unlimited
  /// A floor in minor units. A negative floor is a credit line.
  case amount(Int128)

  /// The floor's amount, if it has one.
  package var minorUnits: Int128? { if case .amount(let units) = self { units } else { nil } }
}

/// Whether an account takes part in payments. The raw value is its number in the log.
@usableFromInline package enum AccountStatus: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// The account can send and receive money.
  case open
  /// The account can neither send nor receive money, and may have a balance.
  case frozen
  /// The account can neither send nor receive money, and has no balance.
  case closed
  /// Money may arrive, and leaves only through the captures of open holds.
  case receiveOnly

  /// The status's name in requests and responses.
  package var name: String {
    switch self {
    case .open: "open"
    case .frozen: "frozen"
    case .closed: "closed"
    case .receiveOnly: "receive_only"
    }
  }
}

/// The properties of an account that `open_account` and `change_account` set. An account that a
/// payment created has no limits.
@usableFromInline package struct AccountTerms: Hashable, Sendable, BitwiseCopyable {
  /// The amounts of the limits; 0 where there is none.
  @usableFromInline package var floorUnits: Int128 = 0, ceilingUnits: Int128 = 0
  /// The version is 1 when the account is opened, and each applied change adds 1.
  @usableFromInline package var version: UInt64 = 1
  /// The event whose record has the account's metadata, or zero if it has none.
  @usableFromInline package var metadataSequence: EventSequence
  /// Whether the account takes part in payments.
  @usableFromInline package var status = AccountStatus.open
  /// Whether the account was created by use at ``FeatureLevel/safeDefaults`` or above, and has not
  /// been adopted since.
  @usableFromInline package var isUnopened = false
  @usableFromInline package var hasFloor = false, isUnlimited = false, hasCeiling = false

  @inlinable package init() { metadataSequence = .zero }

  /// The lower limit.
  package var floor: AccountFloor {
    get { hasFloor ? .amount(floorUnits) : isUnlimited ? .unlimited : .byRule }
    set {
      floorUnits = 0
      hasFloor = false
      isUnlimited = newValue == .unlimited
      if case .amount(let units) = newValue {
        floorUnits = units
        hasFloor = true
      }
    }
  }

  /// The upper limit in minor units, or nil if there is none.
  @inlinable package var ceiling: Int128? {
    @inline(__always) get { hasCeiling ? ceilingUnits : nil }
    set {
      ceilingUnits = newValue ?? 0
      hasCeiling = newValue != nil
    }
  }

  /// Returns the floor in minor units under the rule of the cluster, or nil if there is no limit.
  @inlinable @inline(__always)
  package func lowest(needsFunds: Bool) -> Int128? {
    hasFloor || needsFunds && !isUnlimited ? floorUnits : nil
  }
}

extension ByteOutput {
  /// Writes u8 0 (by the rule), 1 (unlimited), or 2 and a signed varint.
  package mutating func floor(_ floor: AccountFloor) {
    switch floor {
    case .byRule: integer(UInt8(0))
    case .unlimited: integer(UInt8(1))
    case .amount(let units):
      integer(UInt8(2))
      signedVarint128(units)
    }
  }

  /// Writes u8 0 (none), or 1 and a signed varint.
  package mutating func ceiling(_ ceiling: Int128?) {
    integer(UInt8(ceiling == nil ? 0 : 1))
    if let ceiling { signedVarint128(ceiling) }
  }
}

extension ByteWriter {
  mutating func floor(_ floor: AccountFloor) {
    append(atMost: 1 + ByteOutput.varint128ByteCountMax) { $0.floor(floor) }
  }

  /// Appends u8 0, or 1 and what `write` writes.
  mutating func optional<Value>(_ value: Value?, _ write: (inout ByteWriter, Value) -> Void) {
    integer(UInt8(value == nil ? 0 : 1))
    if let value { write(&self, value) }
  }

  mutating func ceiling(_ ceiling: Int128?) {
    append(atMost: 1 + ByteOutput.varint128ByteCountMax) { $0.ceiling(ceiling) }
  }
}

extension ByteReader {
  /// Reads a u8 that is at most `most`.
  package mutating func choice(upTo most: UInt8, in bytes: borrowing RawSpan) throws(DecodeError)
    -> UInt8
  {
    let value = try integer(UInt8.self, in: bytes)
    guard value <= most else { throw .invalidField("operation.choice", offset: offset - 1) }
    return value
  }

  /// Reads whether an optional value follows.
  package mutating func isPresent(in bytes: borrowing RawSpan) throws(DecodeError) -> Bool {
    try choice(upTo: 1, in: bytes) == 1
  }

  /// Reads a signed varint that is an amount or its negative.
  mutating func limit(in bytes: borrowing RawSpan) throws(DecodeError) -> Int128 {
    let units = try signedVarint128(in: bytes)
    guard units.magnitude <= Amount.minorUnitsMax.magnitude else {
      throw .invalidField("operation.limit", offset: offset)
    }
    return units
  }

  package mutating func floor(in bytes: borrowing RawSpan) throws(DecodeError) -> AccountFloor {
    switch try choice(upTo: 2, in: bytes) {
    case 0: .byRule
    case 1: .unlimited
    default: .amount(try limit(in: bytes))
    }
  }

  package mutating func ceiling(in bytes: borrowing RawSpan) throws(DecodeError) -> Int128? {
    try isPresent(in: bytes) ? try limit(in: bytes) : nil
  }

  package mutating func status(in bytes: borrowing RawSpan) throws(DecodeError) -> AccountStatus {
    let all = AccountStatus.allCases
    return all[Int(try choice(upTo: UInt8(all.count - 1), in: bytes))]
  }
}
