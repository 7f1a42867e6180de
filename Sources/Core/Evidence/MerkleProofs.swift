package import Bytes

/// Verification of Merkle proofs against known roots.
package enum MerkleProofs {
  /// Most hashes of a proof: a tree has fewer than 2^64 leaves.
  package static let hashCountMax = 128

  /// Whether `path` proves that the leaf with hash `leaf` is at position `index` in the tree of
  /// `size` leaves with this root (RFC 9162 §2.1.3.2).
  package static func isIncluded(
    _ leaf: Digest256, at index: UInt64, size: UInt64, root: Digest256, path: [Digest256]
  ) -> Bool {
    guard index < size else { return false }
    var (node, last) = (index, size - 1)
    var hash = leaf
    for sibling in path {
      guard last > 0 else { return false }
      if node & 1 == 1 || node == last {
        hash = MerkleHash.node(sibling, hash)
        climb(&node, &last)
      } else {
        hash = MerkleHash.node(hash, sibling)
      }
      node >>= 1
      last >>= 1
    }
    return last == 0 && hash == root
  }

  /// Whether `path` proves that the tree of `oldSize` leaves with `oldRoot` is a prefix of the tree
  /// of `size` leaves with `root` (RFC 9162 §2.1.4.2). The empty tree is a prefix of every tree.
  package static func isConsistent(
    from oldSize: UInt64, _ oldRoot: Digest256, to size: UInt64, _ root: Digest256,
    path: [Digest256]
  ) -> Bool {
    guard oldSize > 0, oldSize < size else {
      guard path.isEmpty, oldSize <= size else { return false }
      return oldSize == 0 ? oldRoot == MerkleHash.empty : oldRoot == root
    }
    return roots(from: oldSize, oldRoot, to: size, path: path).map { $0 == (oldRoot, root) }
      ?? false
  }

  /// The roots of the older and the newer tree to which a consistency proof leads; nil if it has a
  /// wrong length. Precondition: `0 < oldSize < size`.
  static func roots(
    from oldSize: UInt64, _ oldRoot: Digest256, to size: UInt64, path: [Digest256]
  ) -> (old: Digest256, new: Digest256)? {
    // If the old tree is perfect, the path omits its root: add it as the first node.
    let nodes = oldSize.nonzeroBitCount == 1 ? [oldRoot] + path : path
    guard let first = nodes.first else { return nil }
    var (node, last) = (oldSize - 1, size - 1)
    while node & 1 == 1 {
      node >>= 1
      last >>= 1
    }
    var (oldHash, hash) = (first, first)
    for sibling in nodes.dropFirst() {
      guard last > 0 else { return nil }
      if node & 1 == 1 || node == last {
        oldHash = MerkleHash.node(sibling, oldHash)
        hash = MerkleHash.node(sibling, hash)
        climb(&node, &last)
      } else {
        hash = MerkleHash.node(hash, sibling)
      }
      node >>= 1
      last >>= 1
    }
    return last == 0 ? (oldHash, hash) : nil
  }

  /// Skips the levels at which the node is the last one and has no sibling.
  private static func climb(_ node: inout UInt64, _ last: inout UInt64) {
    while node & 1 == 0 && node != 0 {
      node >>= 1
      last >>= 1
    }
  }
}
