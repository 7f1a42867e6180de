import Bytes
import JSONText

/// An amount without a currency: digits × 10^scale. Equal amounts have equal parts.
///
/// In a record: the digits as a varint, the scale as a zigzag varint.
@usableFromInline package struct DecimalAmount: Hashable, Sendable, BitwiseCopyable {
  static let scales = -18...18

  /// Invariant: no multiple of ten.
  private let digits: Int64
  private let scale: Int

  /// The amount of so many minor units, at least 1, of a currency with so many decimals.
  package init(minorUnits: Int64, decimals: Int) {
    precondition(minorUnits > 0)
    var (digits, scale) = (minorUnits, -decimals)
    while digits.isMultiple(of: 10) { (digits, scale) = (digits / 10, scale + 1) }
    (self.digits, self.scale) = (digits, scale)
  }

  /// Parses the digits of a JSON number.
  init(_ text: [UInt8]) throws(AmountProblem) {
    scale = -(try Amount.decimalCount(of: text.span.bytes))
    guard scale >= Self.scales.lowerBound else {
      throw .tooManyDecimals(allowed: -Self.scales.lowerBound)
    }
    guard scale <= Self.scales.upperBound else { throw .overLimit(limit: .max) }
    digits = try Amount.units(of: text.span.bytes, decimals: -scale, limit: .max)
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    digits = Int64(truncatingIfNeeded: try reader.varint(in: bytes))
    scale = Int(try reader.signedVarint(in: bytes))
    guard digits > 0, !digits.isMultiple(of: 10), Self.scales.contains(scale) else {
      throw .invalidField("operation.amount", offset: reader.offset)
    }
  }

  func encode(into writer: inout ByteWriter) {
    writer.varint(UInt64(digits))
    writer.signedVarint(Int64(scale))
  }

  /// The minor units in a currency, or 2^63 if they are more; nil if it has too few decimals.
  package func minorUnits(of currency: Currency) -> Int128? {
    guard scale + currency.exponent >= 0 else { return nil }
    return (0..<scale + currency.exponent).reduce(Int128(digits)) { units, _ in
      min(units * 10, 1 << 63)
    }
  }

  /// As a JSON number.
  package var text: String {
    var text: [UInt8] = []
    appendDecimal(Int128(digits), decimals: max(-scale, 0), to: &text)
    return String(decoding: text + repeatElement(0x30, count: max(scale, 0)), as: UTF8.self)
  }

  /// Writes the member `amount`.
  func write(to json: inout JSONWriter, as style: AmountStyle) {
    json.key("amount")
    switch style {
    case .number:
      json.decimal(
        (0..<max(scale, 0)).reduce(Int128(digits)) { value, _ in value * 10 },
        decimals: max(-scale, 0))
    case .text: json.string(text)
    }
  }
}
