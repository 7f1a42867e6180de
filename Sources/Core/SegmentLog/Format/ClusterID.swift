import Bytes

/// Identifies a cluster: the first 16 bytes of SHA-256 of the cluster's name.
package struct ClusterID: Hashable, Sendable, CustomStringConvertible {
  /// Length in bytes.
  package static let byteCount = 16

  /// The bytes in order as two little-endian 64-bit words.
  private let low, high: UInt64

  /// Creates the id of the cluster with this name.
  package init(name: String) {
    self.init(at: 0, in: Digest256Hasher.digest(Array(name.utf8).span.bytes).bytes.span.bytes)
  }

  /// Creates an id from 16 bytes. Nil for any other length.
  package init?(bytes: [UInt8]) {
    guard bytes.count == Self.byteCount else { return nil }
    self.init(at: 0, in: bytes.span.bytes)
  }

  /// Reads an id at `offset`. Precondition: 16 bytes are available.
  init(at offset: Int, in bytes: borrowing RawSpan) {
    low = bytes.littleEndian(at: offset)
    high = bytes.littleEndian(at: offset + 8)
  }

  /// The 16 bytes.
  package var bytes: [UInt8] {
    var writer = ByteWriter(capacity: Self.byteCount)
    writer.integer(low)
    writer.integer(high)
    return writer.bytes
  }

  /// 32 hexadecimal digits.
  package var description: String { bytes.hexadecimal }
}
