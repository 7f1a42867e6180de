package import Bytes

/// The part of the Merkle tree over a log's events that one segment adds.
package struct SegmentTree: Hashable, Sendable {
  /// The tree before the segment's first event.
  package let before: MerkleFrontier
  /// The tree after its last event.
  package let after: MerkleFrontier
  /// The hashes of the tiles whose last leaf is in the segment.
  package let tiles: [Digest256]

  /// A segment's part from its fields; nil if the number of tiles does not match the sizes.
  init?(before: MerkleFrontier, after: MerkleFrontier, tiles: [Digest256]) {
    guard before.size <= after.size,
      UInt64(tiles.count) == Self.tileCount(from: before.size, to: after.size)
    else { return nil }
    self.init(checked: before, after, tiles)
  }

  /// A segment's part from the tree sizes at both ends and its ``hashes``; nil if the number of
  /// hashes does not match the sizes.
  package init?(from before: UInt64, to after: UInt64, hashes: [Digest256]) {
    let (first, second) = (before.nonzeroBitCount, after.nonzeroBitCount)
    guard hashes.count >= first + second,
      let start = MerkleFrontier(size: before, hashes: Array(hashes[..<first])),
      let end = MerkleFrontier(size: after, hashes: Array(hashes[first..<first + second]))
    else { return nil }
    self.init(before: start, after: end, tiles: Array(hashes[(first + second)...]))
  }

  /// The hash of the tile at a position of the whole tree; nil if it does not end in the segment.
  package func tile(_ position: UInt64) -> Digest256? {
    let first = before.size / MerkleTile.leafCount
    guard position >= first, position - first < UInt64(tiles.count) else { return nil }
    return tiles[Int(position - first)]
  }

  /// All hashes in the order of the segment file: before, after, tiles.
  package var hashes: [Digest256] { before.hashes + after.hashes + tiles }

  fileprivate init(
    checked before: MerkleFrontier, _ after: MerkleFrontier, _ tiles: [Digest256]
  ) {
    self.before = before
    self.after = after
    self.tiles = tiles
  }

  /// Number of tiles that become complete while a tree grows from `before` to `after` leaves.
  static func tileCount(from before: UInt64, to after: UInt64) -> UInt64 {
    after / MerkleTile.leafCount - before / MerkleTile.leafCount
  }
}

/// A leaf of the tree over events: one record with its header.
package enum EventLeaf {
  /// Size of a record's header: u24, the length of what follows the header, and u8, the kind.
  package static let headerByteCount = 4
  /// The bits of the length in the header.
  private static let lengthMask: UInt32 = 0xff_ffff

  /// The range of the leaf that begins at `offset`; nil if the records end before the leaf does.
  @inline(__always)
  package static func range(at offset: Int, in records: borrowing RawSpan) -> Range<Int>? {
    guard records.byteCount - offset >= headerByteCount else { return nil }
    let header = UInt32(
      littleEndian: records.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self))
    let end = offset + headerByteCount + Int(header & lengthMask)
    return end <= records.byteCount ? offset..<end : nil
  }

  /// The number of leaves in `records`; nil if the last one is incomplete.
  package static func count(in records: borrowing RawSpan) -> Int? {
    var (offset, count): (Int, Int) = (0, 0)
    while let leaf = range(at: offset, in: records) {
      (offset, count) = (leaf.upperBound, count + 1)
    }
    return offset == records.byteCount ? count : nil
  }
}

/// The leaf hashes of one batch's records.
package struct EventLeaves: Sendable {
  /// SHA-256(0x00 ‖ record) of each record (RFC 6962 §2.1).
  package private(set) var hashes: [Digest256] = []

  /// No leaves.
  package init() {}

  /// Hashes the records of a batch, and appends the hashes to `list`, if there is one. False if
  /// `records` does not contain exactly `count` records.
  ///
  /// Precondition: `records` has at most `UInt32.max` bytes.
  package mutating func hash(
    _ records: borrowing RawSpan, count: Int, into list: inout Digest256Hasher?
  ) -> Bool {
    guard count >= 0, count <= records.byteCount / EventLeaf.headerByteCount else { return false }
    let ends = [UInt32](unsafeUninitializedCapacity: count) { ends, endCount in
      var (offset, number) = (0, 0)
      while number < count, let leaf = EventLeaf.range(at: offset, in: records) {
        offset = leaf.upperBound
        ends[number] = UInt32(truncatingIfNeeded: offset)
        number += 1
      }
      endCount = number
    }
    guard ends.count == count, Int(ends.last ?? 0) == records.byteCount else { return false }
    hashes = MerkleHash.leaves(records, ends: ends, &list)
    return true
  }
}

/// The Merkle tree over a log's events. Leaf `n` is the record of the event with sequence `n + 1`,
/// exactly as in its batch, with its header.
package struct EventTree: Hashable, Sendable {
  /// The current tree.
  package private(set) var frontier: MerkleFrontier
  /// The tree before the current segment.
  private var before: MerkleFrontier
  /// The tiles that were completed in the current segment so far.
  private var tiles: [Digest256]

  /// A tree before the first event of a segment; by default, of the whole log.
  package init(_ frontier: MerkleFrontier = .empty) {
    self.frontier = frontier
    before = frontier
    tiles = []
  }

  /// A tree in the middle of a segment. `segment` is the segment's part so far.
  package init(_ segment: SegmentTree) {
    frontier = segment.after
    before = segment.before
    tiles = segment.tiles
  }

  /// The part that the current segment has added so far.
  package var segment: SegmentTree { SegmentTree(checked: before, frontier, tiles) }

  /// Ends the current segment and begins the next one.
  package mutating func beginSegment() {
    before = frontier
    tiles.removeAll()
  }

  /// Adds the events of a batch by their leaf hashes.
  package mutating func append(_ leaves: [Digest256]) { frontier.append(leaves, tiles: &tiles) }

  /// Adds the events that were added to another tree, which began at this one's frontier.
  package mutating func append(_ part: SegmentTree) {
    precondition(part.before == frontier, "the part does not continue this tree")
    frontier = part.after
    tiles += part.tiles
  }
}
