package import Bytes

/// The hashes of a Merkle tree (RFC 6962 §2.1). Different prefixes ensure that a leaf and an inner
/// node never have the same input.
package enum MerkleHash {
  static let leafPrefix: UInt8 = 0
  private static let nodePrefix: UInt8 = 1

  /// The root of a tree without leaves: SHA-256 of no bytes.
  package static let empty = Digest256Hasher().finalize()

  /// SHA-256(0x00 ‖ leaf).
  package static func leaf(_ bytes: borrowing RawSpan) -> Digest256 {
    var hasher = Digest256Hasher()
    withUnsafeBytes(of: leafPrefix) { hasher.update($0) }
    hasher.update(bytes)
    return hasher.finalize()
  }

  /// Replaces each two neighbours in `nodes` by their common parent. Precondition: an even count.
  static func join(_ nodes: inout [Digest256]) { nodes.hashPairs(prefix: nodePrefix) }

  /// The hashes of consecutive leaves in `bytes`. Also appends them to `list`. `ends`: the offset
  /// after each leaf; the first one begins at 0.
  static func leaves(
    _ bytes: borrowing RawSpan, ends: [UInt32], _ list: inout Digest256Hasher?
  ) -> [Digest256] { [Digest256](hashing: bytes, ends: ends, prefix: leafPrefix, into: &list) }

  /// SHA-256(0x01 ‖ left ‖ right).
  package static func node(_ left: Digest256, _ right: Digest256) -> Digest256 {
    var hasher = Digest256Hasher()
    withUnsafeBytes(of: (nodePrefix)) { hasher.update($0) }
    hasher.update(left)
    hasher.update(right)
    return hasher.finalize()
  }
}
