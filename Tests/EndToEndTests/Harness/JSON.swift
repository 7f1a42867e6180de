/// A JSON value. Numbers keep their digits, so that amounts can be compared as they were written.
indirect enum JSON: Equatable, Sendable {
  case null
  case bool(Bool)
  /// The number exactly as in the text.
  case number(String)
  case string(String)
  case array([JSON])
  /// Members in the order of the text. Duplicate keys are kept, so that a test can detect them.
  case object([Member])

  struct Member: Equatable, Sendable {
    var key: String
    var value: JSON
  }

  struct Malformed: Error {
    var text: String
  }

  init(_ text: String) throws {
    let count = text.utf8.count
    let value = text.withCString { start -> JSON? in
      var parser = JSONParser(bytes: UnsafeRawPointer(start).assumingMemoryBound(to: UInt8.self))
      let value = parser.value()
      parser.skipSpace()
      return parser.position == count ? value : nil
    }
    guard let value else { throw Malformed(text: text) }
    self = value
  }

  subscript(_ path: String...) -> JSON {
    var value = self
    for key in path {
      guard case .object(let members) = value else { return .null }
      value = members.first { $0.key == key }?.value ?? .null
    }
    return value
  }

  var string: String? { if case .string(let text) = self { text } else { nil } }
  /// The digits of a number, or nil for other values.
  var digits: String? { if case .number(let text) = self { text } else { nil } }
  var bool: Bool? { if case .bool(let value) = self { value } else { nil } }
  var integer: Int? { digits.flatMap { Int($0) } }
  var double: Double? { digits.flatMap { Double($0) } }
  var array: [JSON] { if case .array(let values) = self { values } else { [] } }
  var members: [Member] { if case .object(let members) = self { members } else { [] } }
  var keys: [String] { members.map(\.key) }
}

/// Tests are not optimized, and they parse many megabytes. So the loops over bytes use a pointer and
/// numbers: arrays, `contains` and character literals are generic calls without optimization.
private struct JSONParser {
  /// Ends with a zero byte, which no rule consumes.
  let bytes: UnsafePointer<UInt8>
  var position = 0

  private static let quote = UInt8(ascii: "\""), backslash = UInt8(ascii: "\\")
  private static let comma = UInt8(ascii: ","), colon = UInt8(ascii: ":")
  private static let objectStart = UInt8(ascii: "{"), objectEnd = UInt8(ascii: "}")
  private static let arrayStart = UInt8(ascii: "["), arrayEnd = UInt8(ascii: "]")

  mutating func value() -> JSON? {
    if take(Self.objectStart) { return object() }
    if take(Self.arrayStart) { return array() }
    guard bytes[position] == Self.quote else { return word() }
    guard let text = text() else { return nil }
    return .string(text)
  }

  mutating func skipSpace() {
    while isAtSpace { position += 1 }
  }

  private var isAtSpace: Bool {
    let byte = bytes[position]
    return byte <= 0x20 && (byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09)
  }

  private mutating func take(_ byte: UInt8) -> Bool {
    skipSpace()
    guard bytes[position] == byte else { return false }
    position += 1
    return true
  }

  private func string(from start: Int) -> String {
    String(
      decoding: UnsafeBufferPointer(start: bytes + start, count: position - start), as: UTF8.self)
  }

  private mutating func object() -> JSON? {
    var members: [JSON.Member] = []
    if take(Self.objectEnd) { return .object(members) }
    repeat {
      guard let key = text(), take(Self.colon), let value = value() else { return nil }
      members.append(JSON.Member(key: key, value: value))
    } while take(Self.comma)
    return take(Self.objectEnd) ? .object(members) : nil
  }

  private mutating func array() -> JSON? {
    var values: [JSON] = []
    if take(Self.arrayEnd) { return .array(values) }
    repeat {
      guard let value = value() else { return nil }
      values.append(value)
    } while take(Self.comma)
    return take(Self.arrayEnd) ? .array(values) : nil
  }

  private mutating func word() -> JSON? {
    let start = position
    while bytes[position] != 0, !isAtSpace, bytes[position] != Self.comma,
      bytes[position] != Self.arrayEnd, bytes[position] != Self.objectEnd
    { position += 1 }
    let word = string(from: start)
    switch word {
    case "null": return .null
    case "true": return .bool(true)
    case "false": return .bool(false)
    default: return Double(word) == nil ? nil : .number(word)
    }
  }

  private mutating func text() -> String? {
    guard take(Self.quote) else { return nil }
    let (quote, backslash) = (Self.quote, Self.backslash)
    var result = ""
    while true {
      let start = position
      while bytes[position] != quote, bytes[position] != backslash, bytes[position] != 0 {
        position += 1
      }
      result += string(from: start)
      if take(quote) { return result }
      guard take(backslash), let escaped = escape() else { return nil }
      result.unicodeScalars.append(escaped)
    }
  }

  private mutating func escape() -> Unicode.Scalar? {
    let letter = Unicode.Scalar(bytes[position])
    guard letter != "\0" else { return nil }
    position += 1
    switch letter {
    case "n": return "\n"
    case "t": return "\t"
    case "r": return "\r"
    case "b": return "\u{08}"
    case "f": return "\u{0c}"
    case "u":
      let start = position
      while position < start + 4, bytes[position] != 0 { position += 1 }
      guard position == start + 4 else { return nil }
      return UInt32(string(from: start), radix: 16).flatMap { Unicode.Scalar($0) }
    default: return letter
    }
  }
}
