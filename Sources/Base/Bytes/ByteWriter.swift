/// Appends little-endian fields to a byte array. The counterpart of ``ByteReader``.
public struct ByteWriter: Sendable {
  /// The bytes written so far.
  public var bytes: [UInt8]

  /// Creates an empty writer with capacity for `capacity` bytes.
  @inlinable public init(capacity: Int = 0) {
    bytes = []
    bytes.reserveCapacity(capacity)
  }

  /// Number of bytes written so far.
  @inlinable public var count: Int { bytes.count }

  /// Appends a fixed-width integer, little-endian.
  @inlinable public mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_ value: T) {
    append(atMost: MemoryLayout<T>.size) { $0.integer(value) }
  }

  /// Appends an unsigned LEB128 integer in its shortest form.
  @inlinable public mutating func varint(_ value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    bytes.append(UInt8(truncatingIfNeeded: rest))
  }

  /// Appends a zigzag LEB128 integer.
  @inlinable public mutating func signedVarint(_ value: Int64) {
    varint(UInt64(bitPattern: (value << 1) ^ (value >> 63)))
  }

  /// Appends raw bytes.
  @inlinable public mutating func append(contentsOf other: some Collection<UInt8>) {
    bytes.append(contentsOf: other)
  }

  /// Overwrites the integer at `offset`. Precondition: its bytes were written before.
  @inlinable public mutating func patch<T: FixedWidthInteger & BitwiseCopyable>(
    _ value: T, at offset: Int
  ) {
    precondition(offset >= 0 && offset + MemoryLayout<T>.size <= bytes.count)
    bytes.withUnsafeMutableBytes {
      $0.storeBytes(of: value.littleEndian, toByteOffset: offset, as: T.self)
    }
  }
}
