/// Why a number is not an amount.
public enum AmountProblem: Error, Hashable, Sendable {
  /// Not a number in the grammar of RFC 8259 §6.
  case notANumber
  /// Below zero.
  case negative
  /// Zero, whatever its sign and exponent.
  case zero
  /// A nonzero digit follows the currency's last decimal; `allowed` is the currency's number of
  /// decimals.
  case tooManyDecimals(allowed: Int)
  /// More than `limit` minor units.
  case overLimit(limit: Int128)
}

/// Exact parsing of amounts from decimal text, without binary floating point.
public enum Amount {
  /// Exponents are clamped to ± this: beyond it, every nonzero amount is invalid anyway.
  private static let exponentMagnitudeMax = 1_000_000_000
  /// Most decimal digits that always fit 128 bits with a sign.
  private static let digitCountMax = 38

  /// Most minor units of an amount or a limit in any currency: 10^30.
  @inlinable public static var minorUnitsMax: Int128 { 1_000_000_000_000_000_000_000_000_000_000 }
  /// All that was ever moved or held in a currency stays below it, so no sum overflows: 10^38.
  package static var turnoverLimit: Int128 { minorUnitsMax * 100_000_000 }

  /// Parses the digits of a JSON number as minor units of `currency`, between 1 and `limit`.
  ///
  /// One pass over the bytes. `150.7500` gives 15075 cents, `1.5e2` gives 15000; `150.755` has too
  /// many decimals. If there are several errors, it throws the first in this order: syntax, sign
  /// and zero, decimals, size.
  public static func minorUnits(
    of bytes: borrowing RawSpan, currency: Currency, limit: Int128
  ) throws(AmountProblem) -> Int128 {
    try units(of: bytes, decimals: currency.exponent, limit: limit)
  }

  /// The decimals that a JSON number needs; below zero if it is a multiple of ten.
  static func decimalCount(of bytes: borrowing RawSpan) throws(AmountProblem) -> Int {
    -(try JSONNumber(bytes).scale)
  }

  /// Parses the digits of a JSON number as units of 10^−`decimals`, between 1 and `limit`.
  @inline(__always)
  static func units(
    of bytes: borrowing RawSpan, decimals: Int, limit: Int128
  ) throws(AmountProblem) -> Int128 {
    let number = try JSONNumber(bytes)
    guard number.significantCount > 0 else { throw .zero }
    guard !number.isNegative else { throw .negative }
    let scale = number.scale + decimals
    guard scale >= 0 else { throw .tooManyDecimals(allowed: decimals) }
    guard number.significantCount + scale <= digitCountMax else { throw .overLimit(limit: limit) }
    var value: Int128 = 0
    for offset in number.firstSignificant...number.lastSignificant {
      let byte = bytes.unsafeLoad(fromByteOffset: offset, as: UInt8.self)
      if byte != UInt8(ascii: ".") { value = value &* 10 &+ Int128(byte - UInt8(ascii: "0")) }
    }
    for _ in 0..<scale { value &*= 10 }
    guard value <= limit else { throw .overLimit(limit: limit) }
    return value
  }

  /// An amount in a string may have leading zeros, which a JSON number may not.
  package static func withoutLeadingZeros(_ text: [UInt8]) -> [UInt8] {
    guard text.first == UInt8(ascii: "-") || text.first == UInt8(ascii: "0") else { return text }
    let sign = text.prefix(text.first == UInt8(ascii: "-") ? 1 : 0)
    var rest = text.dropFirst(sign.count)
    while rest.first == 48, let next = rest.dropFirst().first, next &- 48 < 10 {
      rest.removeFirst()
    }
    return Array(sign + rest)
  }

  /// Whether the text is a JSON number with the value 0.
  static func isZero(_ bytes: borrowing RawSpan) -> Bool {
    (try? JSONNumber(bytes))?.significantCount == 0
  }

  /// Whether both texts are JSON numbers with the same value.
  package static func areEqual(_ left: String, _ right: String) -> Bool {
    func value(_ text: String) -> [Int128]? {
      let bytes = Array(text.utf8)
      guard let count = try? decimalCount(of: bytes.span.bytes) else { return nil }
      if isZero(bytes.span.bytes) { return [] }
      let digits = try? units(of: bytes.span.bytes, decimals: count, limit: .max)
      return digits.map { [$0, Int128(count)] }
    }
    return value(left) != nil && value(left) == value(right)
  }

  /// Reads signed decimal digits such as `-150.75` as units of 10^−`decimals`; nil for other text,
  /// for more decimals than that, and for more than 128 bits. For balances and sums, which may be
  /// negative or zero.
  public static func units(of text: String, decimals: Int) -> Int128? {
    let isNegative = text.hasPrefix("-")
    let parts = text.dropFirst(isNegative ? 1 : 0)
      .split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
    let fraction = parts.count == 2 ? parts[1] : ""
    guard parts.allSatisfy({ !$0.isEmpty }), fraction.utf8.count <= decimals else { return nil }
    let digits =
      parts[0] + fraction + String(repeating: "0", count: decimals - fraction.utf8.count)
    let isDecimal = digits.utf8.allSatisfy { (0x30...0x39).contains($0) }
    guard isDecimal, let units = Int128(digits) else { return nil }
    return isNegative ? -units : units
  }

  /// Where the parts of a JSON number are (RFC 8259 §6).
  private struct JSONNumber {
    var isNegative = false
    /// Offsets of the first and last nonzero digit of the mantissa.
    var firstSignificant = 0
    var lastSignificant = 0
    /// Number of digits from the first to the last nonzero one; 0 if the number is zero.
    var significantCount = 0
    /// Power of ten of the last nonzero digit.
    var scale = 0

    init(_ bytes: borrowing RawSpan) throws(AmountProblem) {
      var offset = 0
      if Self.byte(0, bytes) == UInt8(ascii: "-") {
        isNegative = true
        offset = 1
      }
      let integerStart = offset
      try mantissaDigits(&offset, bytes)
      let hasLeadingZero = Self.byte(integerStart, bytes) == UInt8(ascii: "0")
      guard !hasLeadingZero || offset == integerStart + 1 else { throw .notANumber }
      let integerEnd = offset
      var fractionEnd = offset
      if Self.byte(offset, bytes) == UInt8(ascii: ".") {
        offset += 1
        try mantissaDigits(&offset, bytes)
        fractionEnd = offset
      }
      let exponent = try Self.exponentPart(&offset, bytes)
      guard offset == bytes.byteCount else { throw .notANumber }
      guard significantCount > 0 else { return }
      let firstInInteger = firstSignificant < integerEnd
      let lastInInteger = lastSignificant < integerEnd
      significantCount =
        lastSignificant - firstSignificant + (firstInInteger == lastInInteger ? 1 : 0)
      scale =
        exponent
        + (lastInInteger ? integerEnd - 1 - lastSignificant : integerEnd - lastSignificant)
      assert(lastSignificant < fractionEnd)
    }

    /// Skips one or more digits and records the nonzero ones.
    private mutating func mantissaDigits(
      _ offset: inout Int, _ bytes: borrowing RawSpan
    ) throws(AmountProblem) {
      let start = offset
      while let byte = Self.byte(offset, bytes), byte &- 48 < 10 {
        if byte != 48 {
          if significantCount == 0 { firstSignificant = offset }
          lastSignificant = offset
          significantCount = 1
        }
        offset += 1
      }
      guard offset > start else { throw .notANumber }
    }

    private static func exponentPart(
      _ offset: inout Int, _ bytes: borrowing RawSpan
    ) throws(AmountProblem) -> Int {
      guard let mark = byte(offset, bytes), mark | 0x20 == UInt8(ascii: "e") else { return 0 }
      offset += 1
      var isNegative = false
      if let sign = byte(offset, bytes), sign == UInt8(ascii: "-") || sign == UInt8(ascii: "+") {
        isNegative = sign == UInt8(ascii: "-")
        offset += 1
      }
      let start = offset
      var magnitude = 0
      while let digit = byte(offset, bytes), digit &- 48 < 10 {
        magnitude = min(magnitude * 10 + Int(digit - 48), exponentMagnitudeMax)
        offset += 1
      }
      guard offset > start else { throw .notANumber }
      return isNegative ? -magnitude : magnitude
    }

    private static func byte(_ offset: Int, _ bytes: borrowing RawSpan) -> UInt8? {
      offset < bytes.byteCount ? bytes.unsafeLoad(fromByteOffset: offset, as: UInt8.self) : nil
    }
  }
}
