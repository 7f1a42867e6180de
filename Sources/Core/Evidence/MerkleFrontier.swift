package import Bytes

/// The right edge of a growing Merkle tree (RFC 6962 §2.1): the hashes of its largest perfect
/// subtrees. They determine the root, and leaves can be added to them.
///
/// A tree of a thousand million leaves has at most thirty such hashes.
package struct MerkleFrontier: Hashable, Sendable {
  /// Number of leaves.
  package private(set) var size: UInt64
  /// One hash per set bit of ``size``, the largest subtree first.
  package private(set) var hashes: [Digest256]

  /// The tree without leaves.
  package static let empty = MerkleFrontier(size: 0, [])

  private init(size: UInt64, _ hashes: [Digest256]) {
    self.size = size
    self.hashes = hashes
  }

  /// The frontier of a tree of `size` leaves; nil if the number of hashes does not match the size.
  package init?(size: UInt64, hashes: [Digest256]) {
    guard hashes.count == size.nonzeroBitCount else { return nil }
    self.init(size: size, hashes)
  }

  /// Reads what ``encode(into:)`` wrote.
  package init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    (size, hashes) = (try reader.varint(in: bytes), [])
    guard size < 1 << 62 else { throw .invalidField("tree.size", offset: reader.offset) }
    for _ in 0..<size.nonzeroBitCount {
      hashes.append(Digest256(at: try reader.skip(Digest256.byteCount).lowerBound, in: bytes))
    }
  }

  /// Appends the size as a varint, and the hashes.
  package func encode(into writer: inout ByteWriter) {
    writer.varint(size)
    for hash in hashes { writer.append(contentsOf: hash.bytes) }
  }

  /// The tree's root.
  package var root: Digest256 {
    guard var root = hashes.last else { return MerkleHash.empty }
    for hash in hashes.dropLast().reversed() { root = MerkleHash.node(hash, root) }
    return root
  }

  /// Adds a leaf by its hash. Returns the hash of the tile that this leaf completes, if any.
  ///
  /// Costs one further hash on average.
  @discardableResult
  package mutating func append(_ leaf: Digest256) -> Digest256? {
    var tile: Digest256?
    var hash = leaf
    var level = 0
    while size >> UInt64(level) & 1 == 1, let left = hashes.popLast() {
      hash = MerkleHash.node(left, hash)
      level += 1
      if level == MerkleTile.height { tile = hash }
    }
    hashes.append(hash)
    size += 1
    return tile
  }
}

extension MerkleFrontier {
  /// Adds leaves by their hashes. Appends the hashes of the tiles that they complete to `tiles`.
  package mutating func append(_ leaves: [Digest256], tiles: inout [Digest256]) {
    guard leaves.count > 2 else {
      for leaf in leaves { if let tile = append(leaf) { tiles.append(tile) } }
      return
    }
    append(leaves) { height, nodes in if height == MerkleTile.height { tiles += nodes } }
  }

  /// Adds leaves by their hashes. `completed` gets the inner nodes that they complete, for each
  /// height from 1 on.
  ///
  /// Hashes all nodes of one height together, which is faster than adding the leaves one by one.
  package mutating func append(_ leaves: [Digest256], completed: (Int, [Digest256]) -> Void) {
    var nodes = leaves
    var height = 0
    // The new frontier's hashes up to the greatest new height, the smallest subtree first.
    var edge: [Digest256] = []
    while !nodes.isEmpty {
      if size >> UInt64(height) & 1 == 1, let left = hashes.popLast() { nodes.insert(left, at: 0) }
      if !nodes.count.isMultiple(of: 2) { edge.append(nodes.removeLast()) }
      MerkleHash.join(&nodes)
      height += 1
      completed(height, nodes)
    }
    hashes.append(contentsOf: edge.reversed())
    size += UInt64(leaves.count)
  }
}

/// A tile: a perfect subtree of 256 leaves, as in C2SP tlog-tiles.
package enum MerkleTile {
  /// Height of a tile in the tree.
  package static let height = 8
  /// Leaves of a complete tile.
  package static let leafCount: UInt64 = 1 << height
}
