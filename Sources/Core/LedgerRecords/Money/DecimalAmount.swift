package import Bytes
import PlainText

/// An amount without a currency: digits × 10^scale. Equal amounts have equal parts.
///
/// The record contains: the digits as a varint, the scale as a zigzag varint.
@usableFromInline package struct DecimalAmount: Hashable, Sendable, BitwiseCopyable {
  static let scales = -18...30

  /// Invariant: `digits` is not a multiple of ten.
  private let digits: Int128
  private let scale: Int8

  /// Creates an amount from at least 1 minor unit and the number of decimals of its currency.
  package init(minorUnits: Int128, decimals: Int) {
    precondition(minorUnits > 0)
    var digits = minorUnits
    var scale = -decimals
    while digits.isMultiple(of: 10) { (digits, scale) = (digits / 10, scale + 1) }
    self.digits = digits
    self.scale = Int8(scale)
  }

  /// Parses the digits of a JSON number.
  package init(_ text: [UInt8]) throws(AmountProblem) { try self.init(parsing: text.span.bytes) }

  init(parsing text: borrowing RawSpan) throws(AmountProblem) {
    let scale = -(try Amount.decimalCount(of: text))
    guard scale >= Self.scales.lowerBound else {
      throw .tooManyDecimals(allowed: -Self.scales.lowerBound)
    }
    let limit = Amount.minorUnitsMax
    guard scale <= Self.scales.upperBound else { throw .overLimit(limit: limit) }
    digits = try Amount.units(of: text, decimals: -scale, limit: limit)
    self.scale = Int8(scale)
    guard isPossible else { throw .overLimit(limit: limit) }
  }

  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    digits = try reader.varint128(in: bytes)
    scale = Int8(clamping: try reader.signedVarint(in: bytes))
    guard digits > 0, !digits.isMultiple(of: 10), Self.scales.contains(Int(scale)), isPossible
    else { throw .invalidField("operation.amount", offset: reader.offset) }
  }

  /// Whether the amount needs the long form of a record.
  private var isWide: Bool { digits > Int128(Int64.max) || scale > 18 }

  /// Whether the amount has the short form, or fits the limits of at least one currency.
  private var isPossible: Bool { !isWide || scaled(by: Int(scale)) <= Amount.minorUnitsMax }

  /// Returns the digits multiplied by 10^`power`, if the power is positive. A result that is too
  /// large becomes the maximum amount plus 1.
  private func scaled(by power: Int) -> Int128 {
    let beyond = Amount.minorUnitsMax + 1
    return (0..<max(power, 0)).reduce(min(digits, beyond)) { units, _ in min(units &* 10, beyond) }
  }

  func encode(into writer: inout ByteWriter) {
    writer.varint128(digits)
    writer.signedVarint(Int64(scale))
  }

  /// Converts the amount to minor units of a currency, capped at 10^30 + 1. Returns nil if the
  /// currency has too few decimals.
  package func minorUnits(of currency: Currency) -> Int128? {
    let power = Int(scale) + currency.exponent
    return power < 0 ? nil : scaled(by: power)
  }

  /// Converts the amount to minor units, and drops the decimals that the currency lacks.
  func wholeMinorUnits(of currency: Currency) -> Int128 {
    minorUnits(of: currency)
      ?? (Int(scale) + currency.exponent..<0).reduce(digits) { units, _ in
        units / 10
      }
  }

  /// The amount, formatted as a JSON number.
  package var text: String {
    var text: [UInt8] = []
    let scale = Int(scale)
    appendDecimal(digits, decimals: max(-scale, 0), to: &text)
    return String(decoding: text + repeatElement(0x30, count: max(scale, 0)), as: UTF8.self)
  }

  /// Writes a member, with the decimals of a currency if that is known and has enough of them.
  func write(
    _ name: StaticString = "amount", in currency: Currency? = nil, to json: inout JSONWriter,
    as style: AmountStyle
  ) {
    json.key(name)
    if let currency, let units = minorUnits(of: currency), units <= Amount.minorUnitsMax {
      json.amount(units, currency, as: style)
    } else {
      json.decimal(text: text, as: style)
    }
  }
}

extension JSONWriter {
  /// Writes an amount that is given as the text of a JSON number.
  mutating func decimal(text: String, as style: AmountStyle) {
    switch style {
    case .number: number(verbatim: text)
    case .text: string(text)
    }
  }
}
