import Bytes
import HybridTime

/// A value with a fixed encoded length.
protocol HeaderValue {
  static var byteCount: Int { get }
  /// Reads a value. Precondition: its bytes are available.
  init(at offset: Int, in bytes: borrowing RawSpan)
  /// Overwrites the bytes at `offset`. Precondition: the writer already contains them.
  func put(at offset: Int, into writer: inout ByteWriter)
}

/// The offset of a value in a header. Each header has one table of fields, in which ``then(_:)``
/// places a field after the one before. The same table serves for writing and for reading.
struct HeaderField<Value: HeaderValue>: Sendable {
  /// Offset of the first byte from the header's start.
  let offset: Int
  /// Offset after the last byte.
  var end: Int { offset + Value.byteCount }

  /// The field directly after this one.
  func then<Next>(_ type: Next.Type) -> HeaderField<Next> { HeaderField<Next>(offset: end) }
}

extension HeaderField where Value == UInt16 {
  /// The first field after the magic number, the size and the tag.
  static var first: HeaderField { HeaderField(offset: SegmentFormat.framePrefixByteCount + 4) }
}

extension RawSpan {
  /// The value of a field. Precondition: the span contains the whole header.
  subscript<Value>(_ field: HeaderField<Value>) -> Value { Value(at: field.offset, in: self) }
}

extension ByteWriter {
  /// Writes a field of the header at the start of this writer. Precondition: the header's bytes
  /// were already appended as zeros.
  mutating func put<Value>(_ value: Value, _ field: HeaderField<Value>) {
    value.put(at: field.offset, into: &self)
  }
}

extension HeaderValue where Self: FixedWidthInteger & BitwiseCopyable {
  static var byteCount: Int { MemoryLayout<Self>.size }
  init(at offset: Int, in bytes: borrowing RawSpan) { self = bytes.littleEndian(at: offset) }
  func put(at offset: Int, into writer: inout ByteWriter) { writer.patch(self, at: offset) }
}

extension UInt8: HeaderValue {}
extension UInt16: HeaderValue {}
extension UInt32: HeaderValue {}
extension UInt64: HeaderValue {}
extension Int64: HeaderValue {}

extension LogIndex: HeaderValue {
  static var byteCount: Int { UInt64.byteCount }
  init(at offset: Int, in bytes: borrowing RawSpan) { self.init(bytes.littleEndian(at: offset)) }
  func put(at offset: Int, into writer: inout ByteWriter) { writer.patch(rawValue, at: offset) }
}

extension Term: HeaderValue {
  static var byteCount: Int { UInt64.byteCount }
  init(at offset: Int, in bytes: borrowing RawSpan) { self.init(bytes.littleEndian(at: offset)) }
  func put(at offset: Int, into writer: inout ByteWriter) { writer.patch(rawValue, at: offset) }
}

extension EventSequence: HeaderValue {
  static var byteCount: Int { UInt64.byteCount }
  init(at offset: Int, in bytes: borrowing RawSpan) { self.init(bytes.littleEndian(at: offset)) }
  func put(at offset: Int, into writer: inout ByteWriter) { writer.patch(rawValue, at: offset) }
}

extension Digest256: HeaderValue {
  func put(at offset: Int, into writer: inout ByteWriter) {
    withBytes { writer.bytes.replaceSubrange(offset..<offset + Self.byteCount, with: $0) }
  }
}

extension ClusterID: HeaderValue {
  func put(at offset: Int, into writer: inout ByteWriter) {
    writer.bytes.replaceSubrange(offset..<offset + Self.byteCount, with: bytes)
  }
}

extension HybridTimestamp: HeaderValue {
  private static var wallField: HeaderField<Int64> { HeaderField(offset: 0) }
  private static var logicalField: HeaderField<UInt32> { wallField.then(UInt32.self) }
  private static var eraField: HeaderField<UInt32> { logicalField.then(UInt32.self) }
  static var byteCount: Int { eraField.end }

  init(at offset: Int, in bytes: borrowing RawSpan) {
    self.init(
      era: bytes.littleEndian(at: offset + Self.eraField.offset),
      wallNanoseconds: bytes.littleEndian(at: offset + Self.wallField.offset),
      logical: bytes.littleEndian(at: offset + Self.logicalField.offset))
  }

  func put(at offset: Int, into writer: inout ByteWriter) {
    writer.patch(wallNanoseconds, at: offset + Self.wallField.offset)
    writer.patch(logical, at: offset + Self.logicalField.offset)
    writer.patch(era, at: offset + Self.eraField.offset)
  }
}
