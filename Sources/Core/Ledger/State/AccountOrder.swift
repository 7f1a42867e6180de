import Bytes

/// Account numbers in the order of the accounts' names, in blocks of limited length.
///
/// Adding one moves only the rest of its block. So the order is kept up to date in small steps, and
/// never sorted as a whole.
struct AccountOrder {
  private static let blockCountMax = 512

  /// Not empty, except that the first may be.
  private var blocks: [[UInt32]] = [[]]
  private(set) var count = 0

  /// A place between two accounts.
  struct Place {
    fileprivate var block: Int
    fileprivate var offset: Int
  }

  /// The place after all accounts that precede. `precedes` must be true for the first accounts up
  /// to some place, and false for the rest.
  func place(after precedes: (Int) -> Bool) -> Place {
    // The first block has no account before it to compare with.
    let block = partition(blocks.count - 1) { precedes(Int(blocks[$0 + 1][0])) }
    let offset = partition(blocks[block].count) { precedes(Int(blocks[block][$0])) }
    return Place(block: block, offset: offset)
  }

  /// Adds an account after all that precede it.
  mutating func insert(_ number: Int, after precedes: (Int) -> Bool) {
    let place = place(after: precedes)
    blocks[place.block].insert(UInt32(number), at: place.offset)
    count += 1
    guard blocks[place.block].count > Self.blockCountMax else { return }
    let second = Array(blocks[place.block].suffix(Self.blockCountMax / 2))
    blocks[place.block].removeLast(second.count)
    blocks.insert(second, at: place.block + 1)
  }

  /// The account after a place, which moves behind it; nil at the end.
  func next(_ place: inout Place) -> Int? {
    if place.offset == blocks[place.block].count {
      guard place.block + 1 < blocks.count else { return nil }
      place = Place(block: place.block + 1, offset: 0)
    }
    defer { place.offset += 1 }
    return Int(blocks[place.block][place.offset])
  }
}
