package import PlainText

/// A JSON document as a tree that keeps the digits of every number and the order of members.
///
/// Amounts are JSON numbers in the API. A binary floating-point number would change
/// `900000000000.01`, so a number is stored as its text.
package enum JSONDocument: Hashable, Sendable {
  /// null.
  case null
  /// true or false.
  case bool(Bool)
  /// The number's text, exactly as in the document (RFC 8259 §6).
  case number(String)
  /// A string with its escapes decoded.
  case string(String)
  /// An array.
  case array([JSONDocument])
  /// An object.
  case object([Member])

  /// One member of an object.
  package struct Member: Hashable, Sendable {
    /// The key.
    package var name: String
    /// The value.
    package var value: JSONDocument

    /// A member from its parts.
    package init(name: String, value: JSONDocument) {
      self.name = name
      self.value = value
    }
  }

  /// Limits for node answers and configuration files. Their size is limited before they are parsed.
  static let limits = JSONLimits(
    depthMax: JSONLimits.depthCeiling, stringByteCountMax: 1 << 24, numberByteCountMax: 1024)

  /// Reads one document (RFC 8259).
  package init(parsing bytes: [UInt8]) throws(JSONError) {
    let span = bytes.span.bytes
    var scanner = JSONScanner(span, limits: Self.limits)
    self = try Self.value(&scanner, span)
    try scanner.finish(in: span)
  }

  /// Reads one document (RFC 8259).
  package init(parsing text: String) throws(JSONError) { try self.init(parsing: Array(text.utf8)) }

  private static func value(
    _ scanner: inout JSONScanner, _ bytes: borrowing RawSpan
  ) throws(JSONError) -> JSONDocument {
    switch try scanner.value(in: bytes) {
    case .null: return .null
    case .boolean(let value): return .bool(value)
    case .number(let number):
      return .number(String(decoding: number.text(in: bytes), as: UTF8.self))
    case .string(let string): return .string(string.text(in: bytes))
    case .array:
      var elements: [JSONDocument] = []
      while try scanner.element(in: bytes) { elements.append(try value(&scanner, bytes)) }
      return .array(elements)
    case .object:
      var members: [Member] = []
      while let key = try scanner.member(in: bytes) {
        members.append(Member(name: key.text(in: bytes), value: try value(&scanner, bytes)))
      }
      return .object(members)
    }
  }
}

// MARK: - Reading

extension JSONDocument {
  /// The first member with this name; nil if there is none or this is not an object.
  package subscript(name: String) -> JSONDocument? {
    members?.first { $0.name == name }?.value
  }

  /// The text of a string or of a number.
  package var text: String? {
    switch self {
    case .string(let text), .number(let text): text
    case .null, .bool, .array, .object: nil
    }
  }

  /// true or false.
  package var bool: Bool? { if case .bool(let value) = self { value } else { nil } }

  /// A whole number.
  package var integer: Int? { if case .number(let text) = self { Int(text) } else { nil } }

  /// The number in binary floating point: for times, clocks and rates, never for money.
  package var double: Double? { if case .number(let text) = self { Double(text) } else { nil } }

  /// A duration in seconds as nanoseconds, clamped to the range of `Int64`.
  package var nanoseconds: Int64? {
    guard let seconds = double, !seconds.isNaN else { return nil }
    return Int64(min(max(seconds * 1e9, -9e18), 9e18).rounded())
  }

  /// The elements of an array.
  package var elements: [JSONDocument]? {
    if case .array(let elements) = self { elements } else { nil }
  }

  /// The members of an object.
  package var members: [Member]? { if case .object(let members) = self { members } else { nil } }

  /// Returns the document with `value` at a path of keys. Missing objects on the path are added.
  package func setting(_ path: [String], to value: JSONDocument) -> JSONDocument {
    guard let name = path.first else { return value }
    var members = self.members ?? []
    let changed = (self[name] ?? .object([])).setting(Array(path.dropFirst()), to: value)
    if let position = members.firstIndex(where: { $0.name == name }) {
      members[position].value = changed
    } else {
      members.append(Member(name: name, value: changed))
    }
    return .object(members)
  }
}

// MARK: - Writing

extension JSONDocument: ExpressibleByStringLiteral, ExpressibleByDictionaryLiteral {
  /// A string.
  package init(stringLiteral value: String) { self = .string(value) }

  /// `["name": value, …]`: an object, its members in this order.
  package init(dictionaryLiteral elements: (String, JSONDocument)...) {
    self = .object(elements.map { Member(name: $0.0, value: $0.1) })
  }
}

extension JSONDocument: JSONRepresentable, CustomStringConvertible {
  /// Writes the document.
  package func write(to json: inout JSONWriter) {
    switch self {
    case .null: json.null()
    case .bool(let value): json.boolean(value)
    case .number(let text): json.number(verbatim: text)
    case .string(let text): json.string(text)
    case .array(let elements):
      json.beginArray()
      for element in elements { element.write(to: &json) }
      json.endArray()
    case .object(let members):
      json.beginObject()
      for member in members {
        json.key(utf8: Array(member.name.utf8))
        member.value.write(to: &json)
      }
      json.endObject()
    }
  }

  /// The document on one line.
  package var description: String {
    var json = JSONWriter()
    write(to: &json)
    return String(decoding: json.bytes, as: UTF8.self)
  }

  /// The document for people: two spaces of indentation for each level.
  package func pretty(indent: String = "") -> String {
    let inner = indent + "  "
    switch self {
    case .object(let members) where !members.isEmpty:
      let lines = members.map {
        "\(inner)\(JSONDocument.string($0.name)): \($0.value.pretty(indent: inner))"
      }
      return "{\n" + lines.joined(separator: ",\n") + "\n" + indent + "}"
    case .array(let elements) where !elements.isEmpty:
      let lines = elements.map { inner + $0.pretty(indent: inner) }
      return "[\n" + lines.joined(separator: ",\n") + "\n" + indent + "]"
    case .null, .bool, .number, .string, .array, .object:
      return description
    }
  }
}
