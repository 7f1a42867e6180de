/// Writing a key with its value. An optional value that is nil writes nothing.
extension JSONWriter {
  package mutating func member(_ name: StaticString, _ text: String?) {
    guard var text else { return }
    text.withUTF8 { quote(UnsafeRawBufferPointer($0).bytes, key: name) }
  }

  package mutating func member(_ name: StaticString, utf8 text: [UInt8]?) {
    guard let text else { return }
    quote(text.span.bytes, key: name)
  }

  package mutating func member(_ name: StaticString, _ value: Bool) {
    key(name)
    boolean(value)
  }

  /// Writes an integer.
  @inlinable public mutating func member(_ name: StaticString, _ value: (some FixedWidthInteger)?) {
    guard let value else { return }
    key(name)
    integer(value)
  }

  /// Writes an array. `write` writes the value of each element.
  @inlinable public mutating func member<Element>(
    _ name: StaticString, list: some Sequence<Element>, _ write: (inout JSONWriter, Element) -> Void
  ) {
    key(name)
    beginArray()
    for element in list { write(&self, element) }
    endArray()
  }

  /// Writes an object. `write` writes its members.
  @inlinable public mutating func object(_ write: (inout JSONWriter) -> Void) {
    beginObject()
    write(&self)
    endObject()
  }

  /// Returns the text of an object. `write` writes its members.
  package static func object(capacity: Int, _ write: (inout JSONWriter) -> Void) -> [UInt8] {
    var json = JSONWriter(capacity: capacity)
    json.object(write)
    return json.bytes
  }
}
