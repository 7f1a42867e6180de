/// Identifies a cluster: the first 16 bytes of SHA-256 of the cluster's name.
///
/// The id of a sandbox is `sandbox:` and eight random bytes instead. No name is known that has such
/// a hash, so no production node of any release can open a sandbox's files.
package struct ClusterID: Hashable, Sendable, CustomStringConvertible {
  /// Length in bytes.
  package static let byteCount = 16

  /// The bytes in order as two little-endian 64-bit words.
  private let low, high: UInt64

  /// Creates the id of the cluster with this name.
  package init(name: String) {
    self.init(at: 0, in: Digest256Hasher.digest(Array(name.utf8).span.bytes).bytes.span.bytes)
  }

  /// Creates the id of a sandbox from a random number.
  package init(sandbox random: UInt64) { (low, high) = (Self.sandboxPrefix, random) }

  /// The bytes of `sandbox:` as a little-endian word.
  private static let sandboxPrefix: UInt64 = 0x3A78_6F62_646E_6173

  /// Whether the ledger is a sandbox, whose clock can be moved.
  package var isSandbox: Bool { low == Self.sandboxPrefix }

  /// Creates an id from 16 bytes. Nil for any other length.
  package init?(bytes: [UInt8]) {
    guard bytes.count == Self.byteCount else { return nil }
    self.init(at: 0, in: bytes.span.bytes)
  }

  /// Reads an id at `offset`. Precondition: 16 bytes are available.
  package init(at offset: Int, in bytes: borrowing RawSpan) {
    low = UInt64(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
    high = UInt64(
      littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: offset + 8, as: UInt64.self))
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
