/// Appends JSON text (RFC 8259) to a byte array. The writer adds the commas. The caller must close
/// everything it opens and write a key before every member's value.
public struct JSONWriter: Sendable {
  /// The text written so far.
  public private(set) var bytes: [UInt8]
  /// Whether the next key or value needs a comma before it.
  private var needsComma = false

  /// An empty writer with room for `capacity` bytes.
  public init(capacity: Int = 0) {
    bytes = []
    bytes.reserveCapacity(capacity)
  }

  /// Removes the text and keeps the capacity, so that one writer can be used for many lines.
  public mutating func removeAll() {
    bytes.removeAll(keepingCapacity: true)
    needsComma = false
  }

  /// Ends a line of JSON Lines (one value per line).
  public mutating func endLine() {
    bytes.append(UInt8(ascii: "\n"))
    needsComma = false
  }

  /// Writes text that is no JSON, at the start of a line.
  package mutating func prefix(_ text: String) { bytes.append(contentsOf: text.utf8) }

  /// Opens an object.
  public mutating func beginObject() { open(UInt8(ascii: "{")) }

  /// Closes an object.
  public mutating func endObject() { close(UInt8(ascii: "}")) }

  /// Opens an array.
  public mutating func beginArray() { open(UInt8(ascii: "[")) }

  /// Closes an array.
  public mutating func endArray() { close(UInt8(ascii: "]")) }

  /// Writes a constant key. Precondition: plain ASCII without characters that need escapes.
  public mutating func key(_ name: StaticString) {
    write(atMost: name.utf8CodeUnitCount + 3) { $0.key(name) }
    needsComma = false
  }

  /// Writes a key from UTF-8, with escapes as needed.
  public mutating func key(utf8 name: [UInt8]) {
    string(utf8: name)
    bytes.append(UInt8(ascii: ":"))
    needsComma = false
  }

  /// Writes a string.
  public mutating func string(_ text: String) {
    var text = text
    text.withUTF8 { quote(UnsafeRawBufferPointer($0).bytes) }
  }

  /// Writes a string from UTF-8. Each byte that is not valid UTF-8 is written as U+FFFD.
  public mutating func string(utf8 text: [UInt8]) { quote(text.span.bytes) }

  /// Writes a string from the UTF-8 at `range` of `bytes`. Invalid bytes are written as U+FFFD.
  public mutating func string(utf8 range: Range<Int>, in bytes: borrowing RawSpan) {
    quote(bytes.extracting(range))
  }

  /// Writes a string that `append` produces. Precondition: plain ASCII without characters that need
  /// escapes.
  public mutating func string(_ append: (inout [UInt8]) -> Void) {
    separate()
    bytes.append(UInt8(ascii: "\""))
    append(&bytes)
    bytes.append(UInt8(ascii: "\""))
    needsComma = true
  }

  /// Writes true or false.
  public mutating func boolean(_ value: Bool) { word(value ? "true" : "false") }

  /// Writes null.
  public mutating func null() { word("null") }

  /// Appends bytes that already are one JSON value.
  public mutating func verbatim(_ value: some Collection<UInt8>) {
    separate()
    bytes.append(contentsOf: value)
    needsComma = true
  }

  /// Writes a value, or a whole member, of at most `byteCount` bytes.
  @inline(__always)
  mutating func write(atMost byteCount: Int, _ fill: (inout TextOutput) -> Void) {
    let needsComma = needsComma
    bytes.append(atMost: byteCount + 1) { output in
      if needsComma { output.put(",") }
      fill(&output)
    }
    self.needsComma = true
  }

  private mutating func separate() {
    if needsComma { bytes.append(UInt8(ascii: ",")) }
  }

  private mutating func open(_ bracket: UInt8) {
    separate()
    bytes.append(bracket)
    needsComma = false
  }

  private mutating func close(_ bracket: UInt8) {
    bytes.append(bracket)
    needsComma = true
  }

  private mutating func word(_ text: StaticString) {
    separate()
    text.withUTF8Buffer { bytes.append(contentsOf: $0) }
    needsComma = true
  }
}

// MARK: - Strings

extension JSONWriter {
  /// Writes a string, after the key `name` unless that is nil.
  mutating func quote(_ text: borrowing RawSpan, key name: StaticString? = nil) {
    let end = text.byteCount
    var (offset, plain) = (skipPlainWords(from: 0, end: end, in: text), 0)
    while offset < end, case let byte = text.unsafeLoad(fromByteOffset: offset, as: UInt8.self),
      (0x20..<0x7f).contains(byte), byte != UInt8(ascii: "\""), byte != UInt8(ascii: "\\")
    {
      offset += 1
    }
    guard offset < end else {
      return text.withUnsafeBytes { text in
        write(atMost: end + 5 + (name?.utf8CodeUnitCount ?? 0)) { output in
          if let name { output.key(name) }
          output.quoted(text)
        }
      }
    }
    if let name { key(name) }
    separate()
    needsComma = true
    bytes.append(UInt8(ascii: "\""))
    while offset < end {
      let length = plainLength(at: offset, end: end, in: text)
      if length > 0 {
        offset += length
        continue
      }
      append(text, plain..<offset)
      offset += escape(at: offset, end: end, in: text)
      plain = offset
    }
    append(text, plain..<end)
    bytes.append(UInt8(ascii: "\""))
  }

  private mutating func append(_ text: borrowing RawSpan, _ range: Range<Int>) {
    guard !range.isEmpty else { return }
    text.extracting(range).withUnsafeBytes { bytes.append(contentsOf: $0) }
  }

  /// The length of the character at `offset` if it needs no escape, otherwise 0.
  private func plainLength(at offset: Int, end: Int, in text: borrowing RawSpan) -> Int {
    switch text.unsafeLoad(fromByteOffset: offset, as: UInt8.self) {
    case 0..<0x20, UInt8(ascii: "\""), UInt8(ascii: "\\"), 0x7f: 0
    case 0x20..<0x80: 1
    case 0xc2, 0xe2:
      lineEnd(at: offset, end: end, in: text) == nil
        ? utf8SequenceLength(at: offset, end: end, in: text) : 0
    default: utf8SequenceLength(at: offset, end: end, in: text)
    }
  }

  /// The escape and the length of U+0085, U+2028 or U+2029 at `offset`; nil for other characters.
  /// Common readers end a line at each of them.
  private func lineEnd(
    at offset: Int, end: Int, in text: borrowing RawSpan
  ) -> (escape: String, length: Int)? {
    func byte(_ place: Int) -> UInt8 {
      offset + place < end ? text.unsafeLoad(fromByteOffset: offset + place, as: UInt8.self) : 0
    }
    return switch (byte(0), byte(1), byte(2)) {
    case (0xc2, 0x85, _): (#"\u0085"#, 2)
    case (0xe2, 0x80, 0xa8): (#"\u2028"#, 3)
    case (0xe2, 0x80, 0xa9): (#"\u2029"#, 3)
    default: nil
    }
  }

  /// Writes the character at `offset` as an escape. Returns the character's length in bytes.
  private mutating func escape(at offset: Int, end: Int, in text: borrowing RawSpan) -> Int {
    let byte = text.unsafeLoad(fromByteOffset: offset, as: UInt8.self)
    switch byte {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"): escape(byte)
    case 0x08: escape(UInt8(ascii: "b"))
    case 0x09: escape(UInt8(ascii: "t"))
    case 0x0a: escape(UInt8(ascii: "n"))
    case 0x0c: escape(UInt8(ascii: "f"))
    case 0x0d: escape(UInt8(ascii: "r"))
    case 0..<0x80:
      bytes.append(contentsOf: #"\u00"#.utf8)
      for digit in [byte >> 4, byte & 15] {
        bytes.append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
      }
    default:
      if let (escape, length) = lineEnd(at: offset, end: end, in: text) {
        bytes.append(contentsOf: escape.utf8)
        return length
      }
      bytes.append(contentsOf: #"\ufffd"#.utf8)
    }
    return 1
  }

  private mutating func escape(_ letter: UInt8) {
    bytes.append(UInt8(ascii: "\\"))
    bytes.append(letter)
  }
}
