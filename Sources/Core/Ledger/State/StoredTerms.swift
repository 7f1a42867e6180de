import LedgerRecords
import Bytes

/// ``AccountTerms`` without the upper halves of the limits, so an account fits two cache lines.
struct StoredTerms: BitwiseCopyable {
  /// The upper halves.
  struct Rest: BitwiseCopyable {
    var floor: Int64 = 0
    var ceiling: Int64 = 0
  }

  private let floor, ceiling: Int64
  private let version: UInt64
  private let metadataSequence: EventSequence
  let status: AccountStatus
  /// 0: by the rule, 1: unlimited, 2: an amount.
  private let floorForm: UInt8
  private let hasCeiling: Bool
  /// Whether a limit needs its upper half.
  let isWide: Bool

  @inline(__always)
  init(_ terms: AccountTerms = AccountTerms()) {
    floor = Int64(truncatingIfNeeded: terms.floorUnits)
    ceiling = Int64(truncatingIfNeeded: terms.ceilingUnits)
    (version, metadataSequence, status) = (terms.version, terms.metadataSequence, terms.status)
    (floorForm, hasCeiling) = (terms.hasFloor ? 2 : terms.isUnlimited ? 1 : 0, terms.hasCeiling)
    isWide = Int128(floor) != terms.floorUnits || Int128(ceiling) != terms.ceilingUnits
  }

  /// `rest`: nil unless it ``isWide``.
  @inline(__always)
  func terms(_ rest: Rest?) -> AccountTerms {
    @inline(__always) func joined(_ lower: Int64, _ upper: Int64?) -> Int128 {
      Int128(upper ?? lower >> 63) << 64 | Int128(UInt64(bitPattern: lower))
    }
    var terms = AccountTerms()
    terms.floorUnits = joined(floor, rest?.floor)
    terms.ceilingUnits = joined(ceiling, rest?.ceiling)
    (terms.version, terms.metadataSequence, terms.status) = (version, metadataSequence, status)
    (terms.hasFloor, terms.isUnlimited) = (floorForm == 2, floorForm == 1)
    terms.hasCeiling = hasCeiling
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

  /// Nil if the currency is wide.
  @inline(__always) var narrow: Currency? { rawValue >> 30 == 0 ? nil : Currency(valid: rawValue) }
}
