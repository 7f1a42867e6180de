extension JSONWriter {
  /// Writes any `Encodable` value. Members and elements keep their order; `nil` and numbers that
  /// are not finite become `null`.
  ///
  /// Precondition: the value's `encode(to:)` throws no errors of its own and uses only one
  /// container.
  public mutating func value(_ value: some Encodable) {
    let encoder = ValueEncoder()
    swap(&encoder.json, &self)
    do { try encoder.write(value) } catch { preconditionFailure("cannot be encoded: \(error)") }
    swap(&encoder.json, &self)
  }
}

/// An `Encoder` that writes to a ``JSONWriter``.
private final class ValueEncoder: Encoder {
  var json = JSONWriter()
  var codingPath: [any CodingKey] { [] }
  var userInfo: [CodingUserInfoKey: Any] { [:] }
  /// The open containers, outermost first; true for an object, false for an array.
  private var open: [Bool] = []

  /// Writes one value and closes the containers that it opened.
  func write(_ value: some Encodable) throws {
    switch value {
    case let value as any JSONRepresentable: value.write(to: &json)
    case let value as String: json.string(value)
    case let value as Bool: json.boolean(value)
    case let value as any FixedWidthInteger: json.integer(value)
    case let value as Double:
      if value.isFinite { json.number(verbatim: "\(value)") } else { json.null() }
    default:
      let depth = open.count
      try value.encode(to: self)
      close(to: depth)
    }
  }

  /// Closes containers until only `depth` are open.
  func close(to depth: Int) {
    while open.count > depth {
      if open.removeLast() { json.endObject() } else { json.endArray() }
    }
  }

  /// Opens an object or an array. Returns the number of open containers.
  private func begin(isObject: Bool) -> Int {
    if isObject { json.beginObject() } else { json.beginArray() }
    open.append(isObject)
    return open.count
  }

  func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
    KeyedEncodingContainer(Members<Key>(encoder: self, depth: begin(isObject: true)))
  }

  func unkeyedContainer() -> any UnkeyedEncodingContainer {
    Elements(encoder: self, depth: begin(isObject: false))
  }

  func singleValueContainer() -> any SingleValueEncodingContainer { Single(encoder: self) }
}

/// Encodes the members of an object.
private struct Members<Key: CodingKey>: KeyedEncodingContainerProtocol {
  let encoder: ValueEncoder
  let depth: Int
  var codingPath: [any CodingKey] { [] }

  private func begin(_ name: String) {
    encoder.close(to: depth)
    encoder.json.key(utf8: Array(name.utf8))
  }

  func encodeNil(forKey key: Key) {
    begin(key.stringValue)
    encoder.json.null()
  }

  func encode<T: Encodable>(_ value: T, forKey key: Key) throws {
    begin(key.stringValue)
    try encoder.write(value)
  }

  func nestedContainer<Nested: CodingKey>(
    keyedBy type: Nested.Type, forKey key: Key
  ) -> KeyedEncodingContainer<Nested> {
    begin(key.stringValue)
    return encoder.container(keyedBy: type)
  }

  func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
    begin(key.stringValue)
    return encoder.unkeyedContainer()
  }

  func superEncoder() -> any Encoder {
    begin("super")
    return encoder
  }

  func superEncoder(forKey key: Key) -> any Encoder {
    begin(key.stringValue)
    return encoder
  }
}

/// Encodes the elements of an array.
private struct Elements: UnkeyedEncodingContainer {
  let encoder: ValueEncoder
  let depth: Int
  private(set) var count = 0
  var codingPath: [any CodingKey] { [] }

  init(encoder: ValueEncoder, depth: Int) {
    self.encoder = encoder
    self.depth = depth
  }

  private mutating func begin() {
    encoder.close(to: depth)
    count += 1
  }

  mutating func encodeNil() {
    begin()
    encoder.json.null()
  }

  mutating func encode<T: Encodable>(_ value: T) throws {
    begin()
    try encoder.write(value)
  }

  mutating func nestedContainer<Nested: CodingKey>(
    keyedBy type: Nested.Type
  ) -> KeyedEncodingContainer<Nested> {
    begin()
    return encoder.container(keyedBy: type)
  }

  mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer {
    begin()
    return encoder.unkeyedContainer()
  }

  mutating func superEncoder() -> any Encoder {
    begin()
    return encoder
  }
}

/// Encodes a single value.
private struct Single: SingleValueEncodingContainer {
  let encoder: ValueEncoder
  var codingPath: [any CodingKey] { [] }

  func encodeNil() { encoder.json.null() }
  func encode<T: Encodable>(_ value: T) throws { try encoder.write(value) }
}
