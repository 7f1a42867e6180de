/// Writes little-endian fields into memory that has room for them. An array checks its room and its
/// owner with each append, which takes longer than a short field.
public struct ByteOutput {
  /// The maximum number of bytes in a varint.
  @inlinable public static var varintByteCountMax: Int { 10 }

  /// Where the next byte goes.
  public var next: UnsafeMutableRawPointer

  /// Writes from `start` on.
  @inlinable @inline(__always) public init(_ start: UnsafeMutableRawPointer) { next = start }

  /// Writes a fixed-width integer.
  @inlinable @inline(__always)
  public mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_ value: T) {
    next.storeBytes(of: value.littleEndian, as: T.self)
    next += MemoryLayout<T>.size
  }

  /// Writes an unsigned LEB128 integer in its shortest form.
  @inlinable @inline(__always) public mutating func varint(_ value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      integer(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    integer(UInt8(truncatingIfNeeded: rest))
  }

  /// Writes a zigzag LEB128 integer.
  @inlinable @inline(__always) public mutating func signedVarint(_ value: Int64) {
    varint(UInt64(bitPattern: (value << 1) ^ (value >> 63)))
  }

  /// Writes the lower and the upper 64 bits as varints.
  @inlinable @inline(__always) public mutating func wideVarint(_ value: Int128) {
    varint(UInt64(truncatingIfNeeded: value))
    varint(UInt64(truncatingIfNeeded: value >> 64))
  }

  /// Writes raw bytes.
  @inlinable @inline(__always) public mutating func append(_ bytes: UnsafeRawBufferPointer) {
    UnsafeMutableRawBufferPointer(start: next, count: bytes.count).copyMemory(from: bytes)
    next += bytes.count
  }
}

extension ByteWriter {
  /// Appends what `fill` writes. Precondition: that is at most `byteCount` bytes.
  @inlinable @inline(__always)
  public mutating func append(atMost byteCount: Int, _ fill: (inout ByteOutput) -> Void) {
    bytes.append(addingCapacity: byteCount) { span in
      span.withUnsafeMutableBufferPointer { room, count in
        guard let start = UnsafeMutableRawPointer(room.baseAddress) else { return }
        var output = ByteOutput(start)
        fill(&output)
        count = output.next - start
        precondition(count <= byteCount, "the fields are longer than was stated")
      }
    }
  }
}
