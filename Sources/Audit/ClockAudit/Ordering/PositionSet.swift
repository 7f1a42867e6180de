/// A set of positions in a list. It counts its members before a position: in constant time near the
/// first position that is not a member, and in logarithmic time elsewhere.
///
/// One bit for each position, in blocks of 512 with their counts (Vigna, "Broadword implementation
/// of rank/select queries", 2008), and a tree of the counts of the blocks (Fenwick 1994).
public struct PositionSet: Sendable {
  private struct Block: Sendable {
    static var positionCount: Int { 512 }

    private var bits = InlineArray<8, UInt64>(repeating: 0)
    /// Seven numbers of nine bits: the members in the first word, in the first two, and so on.
    private var sums: UInt64 = 0
    private(set) var count = 0

    mutating func insert(_ offset: Int) {
      bits[offset / 64] |= 1 &<< offset
      sums &+= 0x0040_2010_0804_0201 &<< (offset / 64 * 9)
      count += 1
    }

    func count(before offset: Int) -> Int {
      let word = offset / 64
      let earlier = word == 0 ? 0 : Int(sums &>> (9 * (word - 1)) & 511)
      return earlier + (bits[word] & (1 &<< offset &- 1)).nonzeroBitCount
    }
  }

  /// Number of blocks after the full ones that are counted without the tree.
  private static var nearCount: Int { 4 }

  /// Number of members.
  public private(set) var count = 0
  private let capacity: Int
  /// Empty while there is no member.
  private var blocks: [Block] = []
  /// Number of the first blocks whose positions are all members.
  private var fullCount = 0
  /// Invariant: has all members of the blocks after the near ones.
  private var tree: [Int] = []

  /// An empty set for positions from 0 to below `capacity`.
  public init(capacity: Int) { self.capacity = capacity }

  /// Adds a position that is not a member. Precondition: it is from 0 to below the capacity.
  public mutating func insert(_ position: Int) {
    precondition(position >= 0 && position < capacity, "a position beyond the capacity")
    if count == 0 {
      // The last one is never full.
      blocks = [Block](repeating: Block(), count: capacity / Block.positionCount + 1)
      tree = [Int](repeating: 0, count: blocks.count + 1)
    }
    let block = position / Block.positionCount
    blocks[block].insert(position % Block.positionCount)
    count += 1
    var node = block < fullCount + Self.nearCount ? tree.count : block + 1
    while node < tree.count {
      tree[node] += 1
      node += node & -node
    }
    while blocks[fullCount].count == Block.positionCount { fullCount += 1 }
  }

  /// Number of members before `position`.
  public func count(before position: Int) -> Int {
    guard count > 0, position < capacity else { return count }
    var sum = fullCount * Block.positionCount
    guard position > sum else { return position }
    let (block, far) = (position / Block.positionCount, fullCount + Self.nearCount)
    for near in fullCount..<min(block, far) { sum += blocks[near].count }
    if block > far { sum += treeCount(before: block) - treeCount(before: far) }
    return sum + blocks[block].count(before: position % Block.positionCount)
  }

  private func treeCount(before block: Int) -> Int {
    var (sum, node) = (0, block)
    while node > 0 {
      sum += tree[node]
      node -= node & -node
    }
    return sum
  }
}

extension PositionSet {
  /// Precondition: `position` is below the capacity.
  func contains(_ position: Int) -> Bool { count(before: position + 1) > count(before: position) }
}
