/// Why bytes could not be decoded. Each offset counts from the start of the span.
public enum DecodeError: Error, Hashable, Sendable {
  /// The bytes end inside the field.
  case truncated(offset: Int)
  /// A variable-length integer is longer than its value needs, or than 64 bits.
  case malformedVarint(offset: Int)
  /// A field has a value that its type does not allow. `field` is its name on the format page.
  case invalidField(_ field: String, offset: Int)
}

/// A cursor over bytes from a disk or a peer. Every read is bounds-checked. Integers are
/// little-endian.
///
/// The bytes are passed to each call, so the cursor needs no lifetime dependency. All calls of one
/// cursor must pass the same span. A shorter one traps; the cursor never reads outside.
public struct ByteReader: Sendable {
  /// Offset of the next byte to read. Invariant: `position <= end`.
  @usableFromInline var position: Int
  /// Offset after the last byte that may be read.
  public let end: Int

  /// Creates a cursor over `range` of the span that later calls pass.
  @inlinable public init(_ range: Range<Int>) {
    position = range.lowerBound
    end = range.upperBound
  }

  /// Creates a cursor over all of `bytes`.
  @inlinable public init(_ bytes: borrowing RawSpan) {
    position = 0
    end = bytes.byteCount
  }

  /// Offset of the next byte to read, from the start of the span.
  @inlinable public var offset: Int { position }

  /// Number of bytes left.
  @inlinable public var remaining: Int { end - position }

  /// Whether all bytes have been read.
  @inlinable public var isAtEnd: Bool { position == end }

  /// Skips `count` bytes and returns their range.
  @inlinable @inline(__always) public mutating func skip(_ count: Int) throws(DecodeError) -> Range<
    Int
  > {
    guard count >= 0, count <= remaining else { throw .truncated(offset: position) }
    let start = position
    position += count
    return start..<position
  }

  /// Reads a fixed-width little-endian integer.
  @inlinable @inline(__always) public mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(
    _ type: T.Type, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> T {
    let width = MemoryLayout<T>.size
    guard width <= remaining else { throw .truncated(offset: position) }
    let value = T(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: position, as: T.self))
    position += width
    return value
  }

  /// Reads an unsigned LEB128 integer of at most 64 bits in its shortest form.
  @inlinable @inline(__always) public mutating func varint(
    in bytes: borrowing RawSpan
  ) throws(DecodeError) -> UInt64 {
    let start = position
    if start < end {
      let first = bytes.unsafeLoad(fromByteOffset: start, as: UInt8.self)
      if first < 0x80 {
        position = start &+ 1
        return UInt64(first)
      }
    }
    return try longVarint(in: bytes)
  }

  /// Joins the lower seven bits of each byte.
  @inlinable @inline(__always) package static func joined(_ word: UInt64) -> UInt64 {
    var value = word & 0x7f7f_7f7f_7f7f_7f7f
    value = value & 0x007f_007f_007f_007f | (value & 0x7f00_7f00_7f00_7f00) >> 1
    value = value & 0x0000_3fff_0000_3fff | (value & 0x3fff_0000_3fff_0000) >> 2
    return value & 0x0fff_ffff | (value & 0x0fff_ffff_0000_0000) >> 4
  }

  /// Reads an integer of several bytes.
  @inlinable @inline(__always) mutating func longVarint(
    in bytes: borrowing RawSpan
  ) throws(DecodeError) -> UInt64 {
    let start = position
    if bytes.byteCount - start >= 8 {
      let word = UInt64(
        littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: start, as: UInt64.self))
      // The first byte without a top bit is the last one.
      let stops = ~word & 0x8080_8080_8080_8080
      let top = UInt64(truncatingIfNeeded: stops.trailingZeroBitCount)
      let next = start + Int(truncatingIfNeeded: top >> 3) + 1
      if stops != 0, next <= end, word &>> (top & 56) & 0x7f != 0 {
        position = next
        return Self.joined(word & (~0 &>> (63 &- top)))
      }
    }
    return try bytewiseVarint(in: bytes)
  }

  /// Reads an integer near the end of the span, of nine or ten bytes, or a malformed one.
  @usableFromInline @inline(never) mutating func bytewiseVarint(
    in bytes: borrowing RawSpan
  ) throws(DecodeError) -> UInt64 {
    let start = position
    var value: UInt64 = 0
    var shift: UInt64 = 0
    var next = start
    while true {
      guard next < end else { throw .truncated(offset: start) }
      let byte = bytes.unsafeLoad(fromByteOffset: next, as: UInt8.self)
      next += 1
      // The tenth byte has room for one bit. A last byte of zero is not the shortest form.
      if shift == 63 && byte > 1 { throw .malformedVarint(offset: start) }
      value |= UInt64(byte & 0x7f) << shift
      if byte < 0x80 {
        guard byte != 0 || shift == 0 else { throw .malformedVarint(offset: start) }
        position = next
        return value
      }
      shift += 7
      if shift > 63 { throw .malformedVarint(offset: start) }
    }
  }

  /// Reads a zigzag LEB128 integer: 0, −1, 1, −2, … are encoded as 0, 1, 2, 3, ….
  @inlinable @inline(__always) public mutating func signedVarint(
    in bytes: borrowing RawSpan
  ) throws(DecodeError) -> Int64 {
    let raw = try varint(in: bytes)
    return Int64(bitPattern: raw >> 1) ^ -Int64(bitPattern: raw & 1)
  }

  /// Reads `count` bytes into an array. Checks first that they are available.
  @inlinable public mutating func array(
    _ count: Int, in bytes: borrowing RawSpan
  ) throws(DecodeError) -> [UInt8] {
    let range = try skip(count)
    return bytes.extracting(range).withUnsafeBytes { [UInt8]($0) }
  }
}
