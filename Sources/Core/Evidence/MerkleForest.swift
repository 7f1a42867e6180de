package import Bytes

/// The hashes of perfect subtrees with 256 leaves or more: of all with at least 65,536 leaves, and
/// of the newest smaller ones. Memory: one byte for 1,024 leaves, and up to 128 bytes for each tile
/// that is held.
package struct MerkleForest: Sendable {
  /// Subtrees of one height.
  private struct Level {
    /// Position of the first one in `hashes`.
    var first: UInt64 = 0
    var hashes: [Digest256] = []

    var count: UInt64 { first + UInt64(hashes.count) }
  }

  /// Number of the lowest levels, whose old hashes are dropped.
  private static let partialLevelCount = 8

  /// By height above the tiles: subtree `n` of level 0 has the leaves `256 n ..< 256 (n + 1)`.
  private var levels: [Level] = []
  private let heldTileCount: Int

  /// The forest of a tree without a complete tile. It will hold all subtrees over the newest
  /// `heldTileCount` tiles.
  package init(heldTileCount: Int = 1 << 15) { self.heldTileCount = heldTileCount }

  /// Number of complete tiles.
  package var tileCount: UInt64 { levels.first?.count ?? 0 }

  /// Adds the hash of the next tile.
  package mutating func append(_ tile: Digest256) {
    var hash = tile
    var level = 0
    while true {
      if level == levels.count { levels.append(Level()) }
      let left = levels[level].hashes.last
      levels[level].hashes.append(hash)
      let heldCount = max(1, heldTileCount >> level)
      if level < Self.partialLevelCount, levels[level].hashes.count == 2 * heldCount {
        levels[level].hashes.removeFirst(heldCount)
        levels[level].first += UInt64(heldCount)
      }
      guard levels[level].count.isMultiple(of: 2), let left else { return }
      hash = MerkleHash.node(left, hash)
      level += 1
    }
  }

  /// The hash of the perfect subtree of `1 << height` leaves that begins at `start`; nil if it is
  /// incomplete, smaller than a tile, or no longer held.
  func subtree(start: UInt64, height: Int) -> Digest256? {
    guard levels.indices.contains(height - MerkleTile.height) else { return nil }
    let level = levels[height - MerkleTile.height]
    let position = start >> UInt64(height)
    guard position >= level.first, position < level.count else { return nil }
    return level.hashes[Int(position - level.first)]
  }
}

/// Makes proofs for one tree.
package struct MerkleProver<Failure: Error> {
  private let known: (Range<UInt64>) throws(Failure) -> Digest256?

  /// A prover that asks `known` for the hash over a range of leaves, and splits the range if that
  /// returns nil. It must know single leaves.
  package init(known: @escaping (Range<UInt64>) throws(Failure) -> Digest256?) {
    self.known = known
  }

  /// A prover that takes subtrees from `forest`. It asks `tile` for the tiles that are not there,
  /// by their positions; if that returns nil, and for incomplete tiles, it uses `leaves`, which
  /// returns the leaf hashes of a range within one tile. Each proof calls that a few times.
  package init(
    _ forest: MerkleForest, leaves: @escaping (Range<UInt64>) throws(Failure) -> [Digest256],
    tile: @escaping (UInt64) -> Digest256? = { _ in nil }
  ) {
    known = { range throws(Failure) in
      let count = UInt64(range.count)
      let height = count.trailingZeroBitCount
      if count == 1 << UInt64(height),
        let whole = forest.subtree(start: range.lowerBound, height: height)
      {
        return whole
      }
      if count == MerkleTile.leafCount, let whole = tile(range.lowerBound / count) {
        return whole
      }
      guard count <= MerkleTile.leafCount else { return nil }
      var frontier = MerkleFrontier.empty
      for leaf in try leaves(range) { frontier.append(leaf) }
      precondition(frontier.size == count, "`leaves` returned the wrong number of hashes")
      return frontier.root
    }
  }

  /// The root of the first `size` leaves.
  package func root(size: UInt64) throws(Failure) -> Digest256 { try hash(0..<size) }

  /// The audit path of leaf `index` in the tree of `size` leaves, `PATH` of RFC 6962 §2.1.1, from
  /// the leaf's sibling upwards.
  ///
  /// Precondition: `index < size`.
  package func inclusion(of index: UInt64, size: UInt64) throws(Failure) -> [Digest256] {
    precondition(index < size, "the leaf index is outside the tree")
    var path: [Digest256] = []
    var range = 0..<size
    while range.count > 1 {
      let middle = Self.middle(of: range)
      if index < middle {
        path.append(try hash(middle..<range.upperBound))
        range = range.lowerBound..<middle
      } else {
        path.append(try hash(range.lowerBound..<middle))
        range = middle..<range.upperBound
      }
    }
    return path.reversed()
  }

  /// The proof that the tree of `oldSize` leaves is a prefix of the tree of `size` leaves, `PROOF`
  /// of RFC 6962 §2.1.2. Empty if the sizes are equal or `oldSize` is 0.
  ///
  /// Precondition: `oldSize <= size`.
  package func consistency(from oldSize: UInt64, to size: UInt64) throws(Failure) -> [Digest256] {
    precondition(oldSize <= size, "the old tree is larger than the new one")
    guard oldSize > 0, oldSize < size else { return [] }
    var path: [Digest256] = []
    var range = 0..<size
    // `b` of SUBPROOF (RFC 6962 §2.1.2): whether the range still begins at leaf 0. If so at the
    // end, its hash is the old root, which the verifier already has.
    var isOldRoot = true
    while range.upperBound != oldSize {
      let middle = Self.middle(of: range)
      if oldSize <= middle {
        path.append(try hash(middle..<range.upperBound))
        range = range.lowerBound..<middle
      } else {
        path.append(try hash(range.lowerBound..<middle))
        range = middle..<range.upperBound
        isOldRoot = false
      }
    }
    if !isOldRoot { path.append(try hash(range)) }
    return path.reversed()
  }

  /// The split point of a range: the left part is the largest perfect subtree smaller than the
  /// range.
  private static func middle(of range: Range<UInt64>) -> UInt64 {
    range.lowerBound + 1 << UInt64(63 - (UInt64(range.count) - 1).leadingZeroBitCount)
  }

  /// `MTH` of RFC 6962 §2.1. Precondition: the range begins at a position where a subtree of its
  /// size can begin.
  private func hash(_ range: Range<UInt64>) throws(Failure) -> Digest256 {
    if let whole = try known(range) { return whole }
    let middle = Self.middle(of: range)
    return MerkleHash.node(
      try hash(range.lowerBound..<middle), try hash(middle..<range.upperBound))
  }
}
