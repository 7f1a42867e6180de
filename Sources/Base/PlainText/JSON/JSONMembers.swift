/// The members of a JSON object, in order. Code outside the payment path builds its JSON from these
/// and writes it with ``JSONWriter/value(_:)``.
///
/// A value can be anything `Encodable`; `nil` becomes `null`. To add members only under a
/// condition, use `+`.
public struct JSONMembers: Encodable, ExpressibleByDictionaryLiteral {
  private var list: [(name: String, value: any Encodable)]

  /// Members from their names and values.
  public init(_ list: [(name: String, value: any Encodable)]) { self.list = list }

  /// `["name": value, …]`.
  public init(dictionaryLiteral elements: (String, any Encodable)...) { list = elements }

  /// The members of `left`, followed by those of `right`.
  public static func + (left: JSONMembers, right: JSONMembers) -> JSONMembers {
    JSONMembers(left.list + right.list)
  }

  /// The object as JSON text.
  public var bytes: [UInt8] {
    var json = JSONWriter(capacity: 1024)
    json.value(self)
    return json.bytes
  }

  private struct Name: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }
    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
  }

  /// Encodes the members in order.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Name.self)
    for (name, value) in list { try container.encode(value, forKey: Name(stringValue: name)) }
  }
}

/// A value that is encoded as a JSON object.
public protocol JSONObject: Encodable {
  /// The object's members, in order.
  var json: JSONMembers { get }
}

extension JSONObject {
  /// Encodes ``json``.
  public func encode(to encoder: any Encoder) throws { try json.encode(to: encoder) }
}

/// A value that writes its own JSON, because `Codable` cannot express it.
public protocol JSONRepresentable: Encodable {
  /// Writes one JSON value.
  func write(to json: inout JSONWriter)
}

extension JSONRepresentable {
  /// For encoders other than that of ``JSONWriter/value(_:)``: encodes the JSON text as a string.
  public func encode(to encoder: any Encoder) throws {
    var json = JSONWriter()
    write(to: &json)
    var container = encoder.singleValueContainer()
    try container.encode(String(decoding: json.bytes, as: UTF8.self))
  }
}

/// An exact decimal number, `units` × 10^−`decimals`, for money and for times in seconds.
public struct ExactNumber: JSONRepresentable, Hashable, Sendable {
  private let units: Int128
  private let decimals: Int

  /// A number from its units. Precondition: `decimals` is 0 to 38.
  public init(_ units: Int128, decimals: Int) {
    self.units = units
    self.decimals = decimals
  }

  /// Nanoseconds as seconds, truncated to `decimals` decimals, 0 to 9.
  public init(secondsOf nanoseconds: Int64, decimals: Int) {
    precondition((0...9).contains(decimals))
    var divisor: Int64 = 1
    for _ in decimals..<9 { divisor *= 10 }
    self.init(Int128(nanoseconds / divisor), decimals: decimals)
  }

  /// Writes the number.
  public func write(to json: inout JSONWriter) { json.decimal(units, decimals: decimals) }
}

/// Text received as bytes. Each byte that is not valid UTF-8 is written as U+FFFD.
public struct ReceivedText: JSONRepresentable, Hashable, Sendable {
  private let bytes: [UInt8]

  /// Text from its bytes.
  public init(_ bytes: [UInt8]) { self.bytes = bytes }

  /// Writes the text as a string.
  public func write(to json: inout JSONWriter) { json.string(utf8: bytes) }
}
