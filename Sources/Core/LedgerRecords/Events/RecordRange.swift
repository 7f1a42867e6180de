/// A range of a batch's records, which are shorter than 2^32 bytes. `Range` itself is not bitwise
/// copyable.
public struct RecordRange: Sendable, BitwiseCopyable {
  @usableFromInline let start: UInt32
  @usableFromInline let byteCount: UInt32

  /// Creates a range, which is empty by default.
  @inlinable @inline(__always) public init(_ range: Range<Int> = 0..<0) {
    start = UInt32(truncatingIfNeeded: range.lowerBound)
    byteCount = UInt32(truncatingIfNeeded: range.upperBound &- range.lowerBound)
  }

  /// The number of bytes.
  @inlinable @inline(__always) public var count: Int { Int(byteCount) }

  /// Whether the range has no bytes.
  @inlinable @inline(__always) public var isEmpty: Bool { byteCount == 0 }

  /// The offsets.
  @inlinable @inline(__always) public var range: Range<Int> {
    Range(uncheckedBounds: (Int(start), Int(start) &+ count))
  }

  /// Returns a copy of the bytes.
  @inlinable public func array(in records: borrowing RawSpan) -> [UInt8] {
    records.extracting(range).withUnsafeBytes { [UInt8]($0) }
  }
}
