import LedgerRecords
import Bytes

/// ``AccountTerms`` without the upper halves of the limits, so an account fits two cache lines.
struct StoredTerms: BitwiseCopyable {
  /// The upper 64 bits of the floor and the ceiling.
  struct Rest: BitwiseCopyable {
    var floor: Int64 = 0
    var ceiling: Int64 = 0
  }

  private struct Flags: OptionSet, BitwiseCopyable {
    let rawValue: UInt8

    static var floor: Flags { Flags(rawValue: 1) }
    static var unlimited: Flags { Flags(rawValue: 2) }
    static var ceiling: Flags { Flags(rawValue: 4) }
    static var unopened: Flags { Flags(rawValue: 8) }
  }

  private let floor, ceiling: Int64
  private let version: UInt64
  private let metadataSequence: EventSequence
  let status: AccountStatus
  private let flags: Flags
  /// Whether the table has ``Allowances`` for the account.
  let hasAllowance: Bool
  /// Whether a limit needs its upper half.
  let isWide: Bool

  @inline(__always)
  init(_ terms: AccountTerms = AccountTerms(), hasAllowance: Bool = false) {
    floor = Int64(truncatingIfNeeded: terms.floorUnits)
    ceiling = Int64(truncatingIfNeeded: terms.ceilingUnits)
    version = terms.version
    metadataSequence = terms.metadataSequence
    status = terms.status
    let lower: Flags = terms.hasFloor ? .floor : terms.isUnlimited ? .unlimited : Flags()
    let limits: Flags = terms.hasCeiling ? lower.union(.ceiling) : lower
    flags = terms.isUnopened ? limits.union(.unopened) : limits
    self.hasAllowance = hasAllowance
    isWide = Int128(floor) != terms.floorUnits || Int128(ceiling) != terms.ceilingUnits
  }

  @inline(__always) var isUnopened: Bool { flags.contains(.unopened) }

  /// Rebuilds the account's terms. `rest` is nil unless ``isWide``.
  @inline(__always)
  func terms(_ rest: Rest?) -> AccountTerms {
    @inline(__always) func joined(_ lower: Int64, _ upper: Int64?) -> Int128 {
      Int128(upper ?? lower >> 63) << 64 | Int128(UInt64(bitPattern: lower))
    }
    var terms = AccountTerms()
    terms.floorUnits = joined(floor, rest?.floor)
    terms.ceilingUnits = joined(ceiling, rest?.ceiling)
    terms.version = version
    terms.metadataSequence = metadataSequence
    terms.status = status
    terms.hasFloor = flags.contains(.floor)
    terms.isUnlimited = flags.contains(.unlimited)
    terms.hasCeiling = flags.contains(.ceiling)
    terms.isUnopened = isUnopened
    return terms
  }
}

/// A currency in four bytes, as one ``AccountTable`` knows it.
struct CurrencyMark: Equatable, BitwiseCopyable {
  /// ``Currency/packed`` of a narrow one, which is at least 2^30. Of a wide one 1 + its place in
  /// the table's list, or 0 if no account has it.
  let rawValue: UInt32

  @inline(__always) init(narrow currency: Currency) { rawValue = currency.packed }
  init(place: Int?) { rawValue = UInt32(place.map { $0 + 1 } ?? 0) }

  /// The currency, or nil if it is wide and must be looked up in the table.
  @inline(__always) var narrow: Currency? { rawValue >> 30 == 0 ? nil : Currency(valid: rawValue) }
}
