package import Bytes
import HybridTime
package import PlainText

/// The calendar period of a spending limit, in UTC. The raw value is its number in the log.
package enum SpendingPeriod: UInt8, Sendable, CaseIterable, Comparable, BitwiseCopyable {
  case day = 1
  case week, month, year

  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }

  /// The value of the field `per`.
  package var name: String {
    switch self {
    case .day: "day"
    case .week: "week"
    case .month: "month"
    case .year: "year"
    }
  }

  /// Returns the first day of the period after the one that contains `day`.
  package func nextStart(after day: Day) -> Day {
    switch self {
    case .day: return day + 1
    // Day 0 is a Thursday, and weeks begin on Monday.
    case .week: return day + (7 - (day.number + 3) % 7)
    case .month:
      let inNextMonth: Day = day + (32 - CivilDate(daysSince1970: day.number).day)
      return inNextMonth + (1 - CivilDate(daysSince1970: inNextMonth.number).day)
    case .year:
      var start: Day = Self.month.nextStart(after: day)
      while CivilDate(daysSince1970: start.number).month != 1 {
        start = Self.month.nextStart(after: start)
      }
      return start
    }
  }
}

/// The most that an account may spend in each period.
///
/// A record has the period as a u8, with bit 4 for ``restoresReleased``, and then the amount as a
/// varint.
package struct SpendingLimit: Hashable, Sendable, BitwiseCopyable {
  package static let fieldName: String = "spending_limit"

  /// The amount in minor units, which is zero or more.
  package let minorUnits: Int128
  package let period: SpendingPeriod
  /// Whether the limit gives back what a hold releases.
  package let restoresReleased: Bool

  private static let restoreField: String = "restore_released"
  private static let restoreFlag: UInt8 = 0x10
  /// The form of a limit, for error messages.
  static let expectation: String =
    #"an object like {"amount": "50.00", "per": "day"}, where the amount is 0 or more, per is "#
    + "day, week, month or year, and the only other field may be restore_released"

  package init(_ minorUnits: Int128, per period: SpendingPeriod, restoresReleased: Bool = false) {
    precondition(minorUnits >= 0)
    self.minorUnits = minorUnits
    self.period = period
    self.restoresReleased = restoresReleased
  }

  /// Reads an object in a request's field. Returns nil if it is no limit.
  init?(_ object: OperationFields, of field: String, in currency: Currency) throws(OperationError) {
    guard object.count == (object[FieldName(Self.restoreField)] == nil ? 2 : 3),
      let period = try? object.choice("per", of: SpendingPeriod.allCases, \.name),
      let digits = object.given("amount")?.digits,
      let restores = try? object.flag(FieldName(Self.restoreField)) ?? false
    else { return nil }
    let units: Int128
    do { units = try Amount.signedMinorUnits(of: digits, in: currency) } catch {
      guard let problem = OperationError(error, in: field, currency) else { return nil }
      throw problem
    }
    guard units >= 0 else { return nil }
    self.init(units, per: period, restoresReleased: restores)
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let number: UInt8 = try reader.integer(UInt8.self, in: bytes)
    let units: Int128 = try reader.varint128(in: bytes)
    guard let period = SpendingPeriod(rawValue: number & ~Self.restoreFlag),
      (0...Amount.minorUnitsMax).contains(units)
    else { throw .invalidField("operation.spending_limit", offset: reader.offset) }
    self.init(units, per: period, restoresReleased: number & Self.restoreFlag != 0)
  }

  func write(to output: inout ByteOutput) {
    output.integer(period.rawValue | (restoresReleased ? Self.restoreFlag : 0))
    output.varint128(minorUnits)
  }

  func encode(into writer: inout ByteWriter) {
    writer.append(atMost: 1 + ByteOutput.varint128ByteCountMax) { write(to: &$0) }
  }

  /// Describes the limit for display.
  func text(in currency: Currency) -> String {
    "spending limit \(Amount.text(minorUnits: minorUnits, currency: currency)) per \(period.name)"
      + (restoresReleased ? " that restores released holds" : "")
  }
}

extension [SpendingLimit] {
  /// Whether the periods ascend, and none is repeated.
  var areInOrder: Bool { zip(self, dropFirst()).allSatisfy { $0.period < $1.period } }
}

extension JSONWriter {
  /// Writes the members of a limit's object.
  package mutating func members(
    of limit: SpendingLimit, _ currency: Currency, as style: AmountStyle
  ) {
    key("amount")
    amount(limit.minorUnits, currency, as: style)
    member("per", limit.period.name)
    if limit.restoresReleased { member("restore_released", true) }
  }
}
