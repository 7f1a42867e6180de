/// The reason why text cannot be a name or a reference.
public enum NameProblem: Error, Hashable, Sendable {
  /// Nothing is left after trimming.
  case empty
  /// More Unicode scalars than allowed.
  case tooLong
  /// Not UTF-8 (Unicode 16, table 3-7).
  case notUTF8
  /// A control character, a line separator or an invisible format control.
  case forbiddenScalar(UInt32)
}

/// The rules for text in names and references.
///
/// Text is stored byte for byte as given, after trimming. There is no Unicode normalization: é as
/// one scalar and é as two scalars are two different names. The sets of scalars are listed here
/// instead of taken from the standard library, so that results do not change with the toolchain.
public enum NameText {
  /// Most Unicode scalars in an account name.
  @inlinable public static var nameScalarCountMax: Int { 100 }
  /// Most UTF-8 bytes in an account name: four per scalar.
  public static let nameByteCountMax = nameScalarCountMax * 4
  /// Most Unicode scalars in a reference.
  public static let referenceScalarCountMax = 200

  /// An account name: `bytes` without White_Space at both ends; 1–100 scalars, none forbidden.
  public static func accountName(_ bytes: [UInt8]) throws(NameProblem) -> [UInt8] {
    bytes.part(try accountName(in: bytes.span.bytes))
  }

  /// Returns the range of the same name.
  static func accountName(in bytes: borrowing RawSpan) throws(NameProblem) -> Range<Int> {
    if isAccountName(0..<bytes.byteCount, in: bytes) { return 0..<bytes.byteCount }
    let range = try trimmedRange(bytes)
    guard !range.isEmpty else { throw .empty }
    try check(range, in: bytes, scalarCountMax: nameScalarCountMax)
    return range
  }

  /// A typed name without White_Space at both ends, as a payment would store it.
  package static func trimmed(_ name: String) -> String {
    let bytes = Array(name.utf8)
    guard let range = try? trimmedRange(bytes.span.bytes) else { return name }
    return String(decoding: bytes[range], as: UTF8.self)
  }

  /// Whether the bytes at `range` are an account name as ``accountName(_:)`` returns it.
  @inline(__always)
  static func isAccountName(_ range: Range<Int>, in bytes: borrowing RawSpan) -> Bool {
    guard (1...nameScalarCountMax).contains(range.count), bytes.isASCII(range, from: 0x20) else {
      return isOtherAccountName(range, in: bytes)
    }
    let first = bytes.unsafeLoad(fromByteOffset: range.lowerBound, as: UInt8.self)
    let last = bytes.unsafeLoad(fromByteOffset: range.upperBound - 1, as: UInt8.self)
    return first != 0x20 && last != 0x20
  }

  @inline(never)
  private static func isOtherAccountName(
    _ range: Range<Int>, in bytes: borrowing RawSpan
  ) -> Bool {
    guard !range.isEmpty, let trimmed = try? trimmedRange(bytes.extracting(range)),
      trimmed == 0..<range.count
    else { return false }
    return (try? check(range, in: bytes, scalarCountMax: nameScalarCountMax)) != nil
  }

  /// Whether the bytes at `range` are a reference as ``reference(_:)`` returns it.
  static func isReference(_ range: Range<Int>, in bytes: borrowing RawSpan) -> Bool {
    (1...referenceScalarCountMax).contains(range.count) && bytes.isASCII(range, from: 0x20)
      || (try? check(range, in: bytes, scalarCountMax: referenceScalarCountMax)) != nil
  }

  /// A reference, unchanged: at most 200 scalars, none forbidden. Nil if it is empty.
  public static func reference(_ bytes: [UInt8]) throws(NameProblem) -> [UInt8]? {
    guard !bytes.isEmpty else { return nil }
    try checkReference(bytes.span.bytes)
    return bytes
  }

  static func checkReference(_ bytes: borrowing RawSpan) throws(NameProblem) {
    guard !isReference(0..<bytes.byteCount, in: bytes) else { return }
    try check(0..<bytes.byteCount, in: bytes, scalarCountMax: referenceScalarCountMax)
  }

  /// The bytes between the first and the last scalar that is not White_Space.
  private static func trimmedRange(
    _ bytes: borrowing RawSpan
  ) throws(NameProblem) -> Range<Int> {
    var offset = 0
    var start = 0
    var end = 0
    while offset < bytes.byteCount {
      guard let (scalar, length) = scalar(at: offset, end: bytes.byteCount, in: bytes) else {
        throw .notUTF8
      }
      if !isWhiteSpace(scalar) {
        if end == 0 { start = offset }
        end = offset + length
      }
      offset += length
    }
    return start..<end
  }

  private static func check(
    _ range: Range<Int>, in bytes: borrowing RawSpan, scalarCountMax: Int
  ) throws(NameProblem) {
    var offset = range.lowerBound
    var scalarCount = 0
    var (isAfterSpace, previous) = (true, UInt32(0))
    while offset < range.upperBound {
      guard let (scalar, length) = scalar(at: offset, end: range.upperBound, in: bytes) else {
        throw .notUTF8
      }
      let isShaping = scalarCountMax == referenceScalarCountMax && shapes(scalar, after: previous)
      previous = scalar
      guard !isForbidden(scalar) || isShaping, !isAfterSpace || !isMark(scalar) else {
        throw .forbiddenScalar(scalar)
      }
      isAfterSpace = isWhiteSpace(scalar)
      scalarCount += 1
      guard scalarCount <= scalarCountMax else { throw .tooLong }
      offset += length
    }
  }

  /// Whether bytes in a record can be a name: UTF-8 without ASCII controls, within the length
  /// limit.
  ///
  /// Decoding uses this check. It is deliberately weaker than the ingress check: another version
  /// may allow or forbid other scalars, and both versions must read each other's logs.
  @inline(__always)
  static func isStorable(
    _ range: Range<Int>, in bytes: borrowing RawSpan, scalarCountMax: Int
  ) -> Bool {
    range.count <= scalarCountMax && bytes.isASCII(range, from: 0x20)
      || isOtherStorable(range, in: bytes, scalarCountMax: scalarCountMax)
  }

  @inline(never)
  private static func isOtherStorable(
    _ range: Range<Int>, in bytes: borrowing RawSpan, scalarCountMax: Int
  ) -> Bool {
    var offset = range.lowerBound
    let end = range.upperBound
    var scalarCount = 0
    while offset < end {
      guard let (scalar, length) = scalar(at: offset, end: end, in: bytes),
        scalar >= 0x20, scalar != 0x7f
      else { return false }
      scalarCount += 1
      offset += length
    }
    return scalarCount <= scalarCountMax
  }

  /// The scalar at `offset` and its length in bytes; nil if the bytes are not UTF-8. Surrogates,
  /// overlong forms and values above U+10FFFF are invalid (Unicode 16, table 3-7).
  @inline(__always)
  static func scalar(
    at offset: Int, end: Int, in bytes: borrowing RawSpan
  ) -> (UInt32, Int)? {
    let first = bytes.unsafeLoad(fromByteOffset: offset, as: UInt8.self)
    return first < 0x80 ? (UInt32(first), 1) : longScalar(first, at: offset, end: end, in: bytes)
  }

  private static func longScalar(
    _ first: UInt8, at offset: Int, end: Int, in bytes: borrowing RawSpan
  ) -> (UInt32, Int)? {
    let length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
    guard first >= 0xc2, first <= 0xf4, offset + length <= end else { return nil }
    var value = UInt32(first) & (0x7f >> UInt32(length))
    for index in 1..<length {
      let byte = bytes.unsafeLoad(fromByteOffset: offset + index, as: UInt8.self)
      guard byte & 0xc0 == 0x80 else { return nil }
      value = value << 6 | UInt32(byte & 0x3f)
    }
    let isShortest = length == 2 || (length == 3 ? value >= 0x800 : value >= 0x10000)
    guard isShortest, value <= 0x10ffff, !(0xd800...0xdfff ~= value) else { return nil }
    return (value, length)
  }

  /// White_Space (Unicode 16, PropList).
  static func isWhiteSpace(_ scalar: UInt32) -> Bool {
    switch scalar {
    case 0x09...0x0d, 0x20, 0x85, 0xa0, 0x1680, 0x2000...0x200a, 0x2028, 0x2029, 0x202f, 0x205f,
      0x3000:
      true
    default: false
    }
  }

  /// Whether a scalar is forbidden in names because it is invisible or changes the direction of
  /// text: two different names must not look the same (Unicode 16).
  ///
  /// Forbidden are control characters (Cc), line and paragraph separators, everything that is
  /// Default_Ignorable_Code_Point (DerivedCoreProperties), interlinear annotation, the blank
  /// Braille pattern, and noncharacters. This includes variation selectors, so an emoji written
  /// with one is refused; the same emoji without it is allowed.
  static func isForbidden(_ scalar: UInt32) -> Bool {
    switch scalar {
    case 0x00...0x1f, 0x7f...0x9f, 0x2028, 0x2029: true
    case ..<0xad: false
    case 0xad, 0x34f, 0x61c, 0x115f...0x1160, 0x17b4...0x17b5, 0x180b...0x180f, 0x200b...0x200f,
      0x202a...0x202e, 0x2060...0x206f, 0x2800, 0x3164, 0xfdd0...0xfdef, 0xfe00...0xfe0f, 0xfeff,
      0xffa0, 0xfff0...0xfffb, 0x1bca0...0x1bca3, 0x1d173...0x1d17a, 0xe0000...0xe0fff:
      true
    default: scalar & 0xfffe == 0xfffe
    }
  }

  /// Whether an invisible scalar is a part of an emoji or of a word: a joiner, a variation selector
  /// or a tag of a flag (UTS #51 §1.4). A reference may have these, because it names nothing.
  private static func shapes(_ scalar: UInt32, after previous: UInt32) -> Bool {
    let isVisible = previous >= 0xa9 && !isForbidden(previous) && !isWhiteSpace(previous)
    return switch scalar {
    case 0x200c, 0x200d: isVisible || previous == 0xfe0f
    case 0xfe0e, 0xfe0f: isVisible || [0x23, 0x2a].contains(previous) || previous &- 0x30 < 10
    case 0xe0020...0xe007f: previous == 0x1f3f4 || (0xe0020...0xe007e).contains(previous)
    default: false
    }
  }

  /// Whether a scalar combines with the one before it (general category M). At the start of a name
  /// it would combine with the text that is printed before the name. This depends on the Unicode
  /// version of the standard library, so only the ingress check uses it, never the reading of a
  /// log.
  private static func isMark(_ scalar: UInt32) -> Bool {
    guard scalar >= 0x300, let scalar = Unicode.Scalar(scalar) else { return false }
    switch scalar.properties.generalCategory {
    case .nonspacingMark, .spacingMark, .enclosingMark: return true
    default: return false
    }
  }
}
