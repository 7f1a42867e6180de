import Bytes

/// Allocates blocks of one size, many in each large page.
struct BlockAllocator: ~Copyable {
  private let blockByteCount: Int
  private var pages = FlatStorage<UnsafeMutableRawPointer>(capacity: 4)
  private var free = FlatStorage<UnsafeMutableRawPointer>(capacity: 4)
  /// Bytes of the last page that have been allocated.
  private var usedByteCount = LargePages.byteCount

  /// Precondition: blocks of `blockByteCount` bytes fill a page.
  init(blockByteCount: Int) {
    precondition(LargePages.byteCount % blockByteCount == 0)
    self.blockByteCount = blockByteCount
  }

  deinit {
    for index in 0..<pages.count { LargePages.unmap(pages[index]) }
  }

  /// One block of zeros. Valid until it is given back, and as long as the allocator lives.
  mutating func take() -> UnsafeMutableRawPointer {
    if let block = free.popLast() {
      block.initializeMemory(as: UInt8.self, repeating: 0, count: blockByteCount)
      return block
    }
    if usedByteCount == LargePages.byteCount {
      pages.append(LargePages.map())
      // After a read, the first write would replace the kernel's shared page of zeros: two faults.
      pages[pages.count - 1].storeBytes(of: 0, as: UInt8.self)
      usedByteCount = 0
    }
    defer { usedByteCount += blockByteCount }
    return pages[pages.count - 1] + usedByteCount
  }

  /// Allows to take a block again.
  mutating func giveBack(_ block: UnsafeMutableRawPointer) { free.append(block) }
}
