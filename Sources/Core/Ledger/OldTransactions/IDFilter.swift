import Dispatch
import LedgerRecords
import Bytes
import CCacheLine
import Synchronization

/// The ids in all files of a ledger: a Bloom filter in blocks of one cache line (Putze, Sanders and
/// Singler, "Cache-, Hash- and Space-Efficient Bloom Filters", WEA 2007, section 3).
///
/// No false negatives. False positives: one in 500 with 14 bits for an id, one in 6 with 4 bits,
/// and two in 3 with one bit.
///
/// The blocks are in the order of the ids' positions, like the pages of a file. So adding a file
/// writes each block once.
///
/// `@unchecked Sendable`: one thread at a time adds ids to a block, and the ledger reads meanwhile.
/// Both access words atomically. The ledger asks for added ids only once it knows their file.
final class IDFilter: @unchecked Sendable {
  /// Bits for an id in a new filter, and in a full one.
  private static let bitsPerIDMax: UInt64 = 21
  static let bitsPerIDMin: UInt64 = 14
  /// The same in a filter for a known number of ids.
  private static let bitsPerIDExpected: UInt64 = 16
  private static let blockByteCount = 64
  /// Fewest ids that two threads add to a new filter.
  private static let sharedCountMin: UInt64 = 1 << 16
  /// Number of positions with which the rate of false positives is measured.
  static let sampleCount: Int = 1024

  /// Bits that are set for an id. Each is chosen by 9 bits of its hash.
  fileprivate let probeCount: UInt64
  let blockCount: UInt64
  fileprivate let words: UnsafeMutablePointer<UInt64>

  /// An empty filter for `count` ids and some later ones. Nil if `byteCountMax` is below a block.
  init?(for count: UInt64, byteCountMax: Int) {
    let bitCountMax = UInt64(byteCountMax) * 8
    guard byteCountMax >= Self.blockByteCount else { return nil }
    probeCount = Self.probeCount(for: count, byteCountMax: byteCountMax)
    let byteCount = min(count * Self.bitsPerIDMax, bitCountMax) / 8
    blockCount = max(1, byteCount / UInt64(Self.blockByteCount))
    let size = Int(blockCount) * Self.blockByteCount
    let memory: UnsafeMutableRawPointer
    if size >= LargePages.byteCount {
      memory = LargePages.map(count: Self.pageCount(size))
    } else {
      memory = .allocate(byteCount: size, alignment: Self.blockByteCount)
      memory.initializeMemory(as: UInt8.self, repeating: 0, count: size)
    }
    words = memory.bindMemory(to: UInt64.self, capacity: size / 8)
  }

  deinit {
    if byteCount >= LargePages.byteCount {
      LargePages.unmap(words, count: Self.pageCount(byteCount))
    } else {
      words.deallocate()
    }
  }

  private static func pageCount(_ byteCount: Int) -> Int {
    (byteCount + LargePages.byteCount - 1) / LargePages.byteCount
  }

  /// Length in bytes.
  var byteCount: Int { Int(blockCount) * Self.blockByteCount }

  /// The best number is 0.7 for each bit that an id has. It changes in few steps, because each step
  /// needs a new filter.
  private static func probeCount(for count: UInt64, byteCountMax: Int) -> UInt64 {
    let bits: UInt64 = UInt64(byteCountMax) * 8 / max(count, 1)
    return bits >= 8 ? 7 : bits >= 5 ? 4 : bits >= 2 ? 2 : 1
  }

  /// Whether a new filter for `count` ids would be no better than this one.
  func hasRoom(for count: UInt64, byteCountMax: Int) -> Bool {
    !isOverfull(with: count)
      || byteCount + Self.blockByteCount > byteCountMax
        && probeCount <= Self.probeCount(for: count, byteCountMax: byteCountMax)
  }

  private func isOverfull(with count: UInt64) -> Bool {
    count * Self.bitsPerIDMin > UInt64(byteCount) * 8
  }

  /// How many of ``sampleCount`` new ids it suspects while it has `count` ids, roughly.
  func falseCount(with count: UInt64) -> Int {
    guard isOverfull(with: count) else { return 0 }
    return withExtendedLifetime(self) {
      (1...UInt64(Self.sampleCount)).count {
        IDFilterView(self).contains($0 &* HashMixer.multiplier0)
      }
    }
  }

  /// The block for a prefix, and the bits that choose the bits in it.
  @inline(__always)
  fileprivate static func place(
    _ prefix: UInt64, _ blockCount: UInt64
  ) -> (block: Int, hash: UInt64) {
    let block = (prefix << (64 - IDFileShape.prefixBitCount)).multipliedFullWidth(by: blockCount)
    return (Int(block.high), HashMixer.fold(prefix ^ HashMixer.multiplier2, HashMixer.multiplier0))
  }

  /// Adds an id. `prefix`: see ``IDFileShape/prefix(_:)``.
  @inline(__always)
  private func insert(_ prefix: UInt64) {
    let (block, hash) = Self.place(prefix, blockCount)
    let start = words + block * 8
    for probe in 0..<probeCount {
      let bit = hash >> (55 - 9 * probe) & 511
      syncpay_set_bits(start + Int(bit >> 6), 1 << (bit & 63))
    }
  }

  /// Adds many ids. In a large filter each has a block of its own, which is requested in advance.
  func insert(_ entries: borrowing FlatStorage<IDEntry>) {
    for index in 0..<entries.count {
      let ahead = entries[min(index + LedgerState.lookahead, entries.count - 1)]
      syncpay_prefetch(words + Self.place(ahead.prefix, blockCount).block * 8)
      insert(entries[index].prefix)
    }
  }

  /// A filter with the ids of all these files, for at least `expectedCount` ids; nil if there is
  /// no memory for one. A thread of `helper` does half of the work.
  static func over(
    _ files: [IDFile], for expectedCount: UInt64 = 0, byteCountMax: Int,
    helper: (any DerivedFileStorage)? = nil
  ) throws(DerivedFileProblem) -> IDFilter? {
    let count = files.reduce(0) { $0 + $1.shape.count }
    // What is expected needs no room for later ids.
    let roomyCount = max(count, expectedCount / Self.bitsPerIDMax * Self.bitsPerIDExpected)
    guard count > 0, let filter = IDFilter(for: roomyCount, byteCountMax: byteCountMax) else {
      return nil
    }
    // The halves share no block only if every bucket is wider than a block.
    guard let helper, count >= Self.sharedCountMin,
      files.allSatisfy({ $0.shape.bucketCount < filter.blockCount })
    else {
      try filter.insert(files) { 0..<$0.pageCount }
      return filter
    }
    let failure = Mutex<DerivedFileProblem?>(nil)
    let end = DispatchSemaphore(value: 0)
    helper.beside {
      do throws(DerivedFileProblem) {
        try filter.insert(files) { middle(of: $0).upperBound..<$0.pageCount }
      } catch {
        failure.withLock { $0 = error }
      }
      end.signal()
    }
    do {
      defer { end.wait() }
      try filter.insert(files) { 0..<middle(of: $0).lowerBound }
    }
    if let problem = failure.withLock({ $0 }) { throw problem }
    try filter.insert(files, pages: middle)
    return filter
  }

  /// The pages before these have only ids of the filter's lower half. Those after them have only
  /// ids that are a bucket above it, which is wider than a block. So two threads share no block.
  private static func middle(of file: IDFile) -> Range<UInt64> {
    let half = file.shape.bucketCount / 2
    return half..<min(half + IDFileShape.overflowPageCountMax + 2, file.pageCount)
  }

  private func insert(
    _ files: [IDFile], pages: (IDFile) -> Range<UInt64>
  ) throws(DerivedFileProblem) {
    var entries = FlatStorage<IDEntry>()
    for file in files {
      var scanner = IDScanner(file, from: pages(file).lowerBound)
      for _ in pages(file) {
        entries.removeAll()
        try scanner.read { entries.append($0) }
        insert(entries)
      }
    }
  }
}

/// A filter as the ledger's inner loops use it. Valid while there is a reference to its
/// ``IDFilter``.
///
/// `@unchecked Sendable`: like its filter.
struct IDFilterView: BitwiseCopyable, @unchecked Sendable {
  private let words: UnsafePointer<UInt64>?
  private let blockCount: UInt64
  private let probeCount: UInt64

  /// The view of a filter. Without one, the view contains every id.
  init(_ filter: IDFilter?) {
    words = filter.map { UnsafePointer($0.words) }
    blockCount = filter?.blockCount ?? 1
    probeCount = filter?.probeCount ?? 0
  }

  /// Requests the memory for a position.
  @inline(__always)
  func prefetch(_ position: UInt64) {
    guard let words else { return }
    syncpay_prefetch(words + IDFilter.place(IDFileShape.prefix(position), blockCount).block * 8)
  }

  /// Whether an id with this position may be in a file.
  @inline(__always)
  func contains(_ position: UInt64) -> Bool {
    guard let words else { return true }
    let (block, hash) = IDFilter.place(IDFileShape.prefix(position), blockCount)
    let start = words + block * 8
    for probe in 0..<probeCount {
      let bit = hash >> (55 - 9 * probe) & 511
      if syncpay_load_word(start + Int(bit >> 6)) >> (bit & 63) & 1 == 0 { return false }
    }
    return true
  }
}
