package import Bytes
import HybridTime
package import PlainText

/// The calendar period of a spending limit, in UTC. The raw value is its number in the log.
package enum SpendingPeriod: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  case day = 1
  case week, month

  /// The value of the field `per`.
  package var name: String {
    switch self {
    case .day: "day"
    case .week: "week"
    case .month: "month"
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
    }
  }
}

/// The most that an account may spend in each period.
///
/// A record has the period as a u8, and then the amount as a varint.
package struct SpendingLimit: Hashable, Sendable, BitwiseCopyable {
  package static let fieldName: String = "spending_limit"

  /// The amount in minor units, which is zero or more.
  package let minorUnits: Int128
  package let period: SpendingPeriod

  package init(_ minorUnits: Int128, per period: SpendingPeriod) {
    precondition(minorUnits >= 0)
    (self.minorUnits, self.period) = (minorUnits, period)
  }

  /// Reads the field of a request. Returns nil if the field is absent or null.
  init?(_ fields: OperationFields, in currency: Currency) throws(OperationError) {
    guard let value = fields.given(Self.fieldName) else { return nil }
    let invalid: OperationError = .invalid(
      Self.fieldName,
      #"null, or an object like {"amount": "50.00", "per": "day"} with no other fields, where the "#
        + "amount is 0 or more, and per is day, week or month")
    guard case .object(let inner) = value, inner.count == 2,
      let period = try? inner.choice("per", of: SpendingPeriod.allCases, \.name),
      let digits = inner.given("amount")?.digits
    else { throw invalid }
    let units: Int128
    do { units = try Amount.signedMinorUnits(of: digits, in: currency) } catch {
      throw OperationError(error, in: Self.fieldName, currency) ?? invalid
    }
    guard units >= 0 else { throw invalid }
    self.init(units, per: period)
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    let number: UInt8 = try reader.integer(UInt8.self, in: bytes)
    let units: Int128 = try reader.varint128(in: bytes)
    guard let period = SpendingPeriod(rawValue: number), (0...Amount.minorUnitsMax).contains(units)
    else { throw .invalidField("operation.spending_limit", offset: reader.offset) }
    self.init(units, per: period)
  }

  func write(to output: inout ByteOutput) {
    output.integer(period.rawValue)
    output.varint128(minorUnits)
  }

  func encode(into writer: inout ByteWriter) {
    writer.append(atMost: 1 + ByteOutput.varint128ByteCountMax) { write(to: &$0) }
  }

  /// Describes the limit for display.
  func text(in currency: Currency) -> String {
    "spending limit \(Amount.text(minorUnits: minorUnits, currency: currency)) per \(period.name)"
  }
}

extension JSONWriter {
  /// Writes the member `spending_limit`. `more` adds members to the object of a limit.
  package mutating func member(
    spendingLimit limit: SpendingLimit?, _ currency: Currency, as style: AmountStyle,
    more: (inout JSONWriter) -> Void = { _ in }
  ) {
    key("spending_limit")
    guard let limit else { return null() }
    beginObject()
    key("amount")
    amount(limit.minorUnits, currency, as: style)
    member("per", limit.period.name)
    more(&self)
    endObject()
  }
}
