/// A currency: its code, and how many decimals its minor unit has.
///
/// Every event stores the exponent beside the code, so a log can be read with any edition of the
/// ISO table. The table (``init(iso4217:)``) is used only once, when the ingress node accepts a
/// payment.
///
/// One with three letters and up to four decimals, like all of ISO 4217, is *narrow*: four bytes
/// describe it. All others are *wide*, and need a longer record.
public struct Currency: Hashable, Comparable, Sendable, BitwiseCopyable {
  /// Most decimals a minor unit can have.
  @inlinable public static var exponentMax: Int { 18 }
  /// Most decimals of a narrow currency.
  @inlinable public static var narrowExponentMax: Int { 4 }
  /// Length of a narrow currency's code in bytes.
  public static let codeByteCount = 3
  /// The lengths of all codes.
  package static let codeByteCounts = 2...15
  /// Number of possible narrow codes: 26³.
  package static let codeCount = 26 * 26 * 26
  /// Most wide currencies in one ledger.
  package static let wideCountMax = 10_000

  /// The code's first three characters in bits 31–8, the first highest. In bit 7 whether it is
  /// wide, and the exponent in bits 6–0.
  public let packed: UInt32
  /// The other characters in the same order, and zeros after them.
  @usableFromInline let middle: UInt32
  @usableFromInline let last: UInt64

  /// A narrow currency from three upper-case ASCII letters and its exponent, or nil.
  @inlinable public init?(letters: (UInt8, UInt8, UInt8), exponent: Int) {
    guard Self.isLetter(letters.0), Self.isLetter(letters.1), Self.isLetter(letters.2),
      exponent >= 0, exponent <= Self.narrowExponentMax
    else { return nil }
    self.init(
      valid: UInt32(letters.0) << 24 | UInt32(letters.1) << 16 | UInt32(letters.2) << 8
        | UInt32(truncatingIfNeeded: exponent))
  }

  /// Any currency. Nil unless the code matches `[A-Z][A-Z0-9_]{1,14}`, and the exponent is 0 to 18.
  package init?(code: some Collection<UInt8>, exponent: Int) {
    guard Self.codeByteCounts.contains(code.count), code.prefix(1).allSatisfy(Self.isLetter),
      code.allSatisfy({ Self.isLetter($0) || $0 &- 48 < 10 || $0 == UInt8(ascii: "_") }),
      (0...Self.exponentMax).contains(exponent)
    else { return nil }
    let bits = code.reduce(UInt128(0)) { $0 << 8 | UInt128($1) } << (8 * (15 - code.count))
    let isNarrow =
      code.count == Self.codeByteCount && code.allSatisfy(Self.isLetter)
      && exponent <= Self.narrowExponentMax
    packed = UInt32(bits >> 96) << 8 | (isNarrow ? 0 : 0x80) | UInt32(exponent)
    (middle, last) = (UInt32(truncatingIfNeeded: bits >> 64), UInt64(truncatingIfNeeded: bits))
  }

  @inlinable static func isLetter(_ byte: UInt8) -> Bool { byte &- 65 < 26 }

  /// The narrow currency with this ``packed`` value, which must be valid.
  @inlinable @inline(__always) package init(valid packed: UInt32) {
    (self.packed, middle, last) = (packed, 0, 0)
  }

  /// The narrow currency with this ``packed`` value; nil if the value is invalid.
  package init?(packed: UInt32) {
    self.init(letters: Currency(valid: packed).letters, exponent: Int(packed & 0xff))
  }

  /// Whether it has another code than three letters, or more than four decimals.
  @inlinable public var isWide: Bool { packed & 0x80 != 0 }

  /// Whether an amount or a limit in it fits the short forms of records.
  @inlinable package func isNarrow(_ minorUnits: Int128) -> Bool {
    !isWide && minorUnits.magnitude <= UInt128(Int64.max)
  }

  /// Decimals of the minor unit: 2 for USD, 0 for JPY, 3 for KWD, 4 for CLF.
  @inlinable public var exponent: Int { Int(packed & 0x7f) }

  /// The three letters of a narrow currency.
  @inlinable public var letters: (UInt8, UInt8, UInt8) {
    (
      UInt8(truncatingIfNeeded: packed >> 24), UInt8(truncatingIfNeeded: packed >> 16),
      UInt8(truncatingIfNeeded: packed >> 8)
    )
  }

  /// The code as a number. Codes are in the order of these numbers.
  @inlinable package var codeBits: UInt128 {
    UInt128(packed >> 8) << 96 | UInt128(middle) << 64 | UInt128(last)
  }

  /// Appends the code.
  package func appendCode(to text: inout [UInt8]) {
    var rest = codeBits << 8
    while rest != 0 {
      text.append(UInt8(truncatingIfNeeded: rest >> 120))
      rest <<= 8
    }
  }

  /// The code as text: `USD`.
  public var code: String {
    guard isWide else { return String(decoding: [letters.0, letters.1, letters.2], as: UTF8.self) }
    var text: [UInt8] = []
    appendCode(to: &text)
    return String(decoding: text, as: UTF8.self)
  }

  /// The narrow currency with this ``codeIndex``; nil if the exponent is invalid.
  package init?(codeIndex index: Int, exponent: Int) {
    func letter(_ place: Int) -> UInt8 { UInt8(65 + place % 26) }
    self.init(letters: (letter(index / 676), letter(index / 26), letter(index)), exponent: exponent)
  }

  /// The index of a narrow currency's code among all such codes, 0 ..< 26³.
  @inlinable @inline(__always) package var codeIndex: Int {
    (Int(letters.0 &- 65) * 26 + Int(letters.1 &- 65)) * 26 + Int(letters.2 &- 65)
  }

  /// Minor units in one unit: 100 for USD, 1 for JPY.
  public var minorUnitsPerUnit: Int64 {
    var scale: Int64 = 1
    for _ in 0..<exponent { scale *= 10 }
    return scale
  }

  /// Orders by code, then exponent.
  @inlinable public static func < (left: Self, right: Self) -> Bool {
    (left.codeBits, left.exponent) < (right.codeBits, right.exponent)
  }
}
