import Bytes
import CCacheLine

/// The transactions that a ledger holds in memory: the newest ones, in the order of their events.
///
/// Each has a number, and its place in memory never changes. So an image of the ledger shares them
/// (``share()``), while the ledger appends further ones.
struct RecentTransactions: ~Copyable {
  /// Entries of a full chunk: one large page.
  private static var chunkEntryCount: Int { 1 << Int(chunkShift) }
  /// A literal: a value from another module would be loaded for each entry.
  private static let chunkShift: UInt32 = 16
  private static let firstChunkEntryCount = 64
  /// Entries are evicted faster than new ones come, by default eight chunks at a time.
  private static let spareCountMax = 8

  /// Memory of successive entries. Only the first chunk of a ledger may be smaller than a page.
  ///
  /// `@unchecked Sendable`: entries are written once, before any other thread is told of them.
  private final class Chunk: @unchecked Sendable {
    let entries: UnsafeMutablePointer<TransactionEntry>
    let capacity: Int

    init(capacity: Int) {
      precondition(chunkEntryCount * MemoryLayout<TransactionEntry>.stride == LargePages.byteCount)
      self.capacity = capacity
      entries =
        capacity == RecentTransactions.chunkEntryCount
        ? LargePages.map().bindMemory(to: TransactionEntry.self, capacity: capacity)
        : .allocate(capacity: capacity)
    }

    deinit {
      if capacity == RecentTransactions.chunkEntryCount {
        LargePages.unmap(entries)
      } else {
        entries.deallocate()
      }
    }
  }

  /// The chunks, the oldest first.
  private var chunks: [Chunk] = []
  /// Where the chunks are, by the number of their entries: a ring of 2^n chunks.
  private var places = FlatStorage<UnsafeMutablePointer<TransactionEntry>?>(
    repeating: nil, count: 1)
  /// Chunks whose entries were all evicted, for reuse: the kernel need not clear new pages.
  private var spares: [Chunk] = []
  /// The last chunk, its number of entries, and how many it has room for.
  private var last: UnsafeMutablePointer<TransactionEntry>?
  private var lastCount = 0
  private var lastCapacity = 0
  /// Number of the oldest entry kept.
  private var first: UInt64 = 0
  /// Number of entries kept.
  private(set) var count = 0

  /// The same transactions. Their memory is shared; if one side appends to a chunk that it did not
  /// fill itself, it copies that chunk.
  func share() -> RecentTransactions {
    var shared = RecentTransactions()
    shared.chunks = chunks
    shared.places = places.copy()
    shared.lastCount = lastCount
    shared.lastCapacity = lastCount
    shared.first = first
    shared.count = count
    return shared
  }

  /// The lowest bits of successive numbers of entries.
  struct Numbers {
    fileprivate let first, count: UInt32

    @inline(__always)
    func contains(_ number: UInt32) -> Bool { number &- first < count }
  }

  /// The numbers of the entries that are kept.
  @inline(__always) var numbers: Numbers {
    Numbers(first: UInt32(truncatingIfNeeded: first), count: UInt32(truncatingIfNeeded: count))
  }

  /// Requests the memory of `count` entries that will be appended after the next `count`.
  @inline(__always)
  func prefetch(after count: Int) {
    guard let last else { return }
    for offset in stride(from: count, to: 2 * count, by: 2) {
      syncpay_prefetch(last + lastCount + offset)
    }
  }

  /// The entry with these lowest bits of its number. Precondition: it is kept.
  @inline(__always)
  subscript(number: UInt32) -> TransactionEntry {
    precondition(numbers.contains(number))
    let chunk = Int(number >> Self.chunkShift) & (places.count - 1)
    guard let entries = places[chunk] else { preconditionFailure("a recent entry has a chunk") }
    return entries[Int(number) & (Self.chunkEntryCount - 1)]
  }

  /// The entry at `offset`, counted from the oldest.
  @inline(__always)
  func entry(at offset: Int) -> TransactionEntry {
    self[UInt32(truncatingIfNeeded: first &+ UInt64(offset))]
  }

  /// Number of entries of events up to `sequence`.
  func count(through sequence: EventSequence) -> Int {
    partition(count) { entry(at: $0).sequence <= sequence }
  }

  /// Appends an entry and returns the lowest bits of its number.
  @inline(__always)
  mutating func append(_ entry: TransactionEntry) -> UInt32 {
    if lastCount == lastCapacity { makeRoom() }
    let number = first &+ UInt64(truncatingIfNeeded: count)
    last?[lastCount] = entry
    lastCount += 1
    count += 1
    return UInt32(truncatingIfNeeded: number)
  }

  @inline(never)
  private mutating func makeRoom() {
    precondition(count < Int(UInt32.max), "too many transactions in memory")
    if chunks.isEmpty || lastCount == Self.chunkEntryCount {
      let isFirst = first + UInt64(count) == 0
      let capacity = isFirst ? Self.firstChunkEntryCount : Self.chunkEntryCount
      if !isFirst, let spare = spares.popLast() {
        chunks.append(spare)
      } else {
        chunks.append(Chunk(capacity: capacity))
      }
      lastCount = 0
    } else {
      let old = chunks[chunks.count - 1]
      let larger = Chunk(
        capacity: min(max(lastCount * 2, old.capacity), Self.chunkEntryCount))
      larger.entries.update(from: old.entries, count: lastCount)
      chunks[chunks.count - 1] = larger
    }
    last = chunks[chunks.count - 1].entries
    lastCapacity = chunks[chunks.count - 1].capacity
    place()
  }

  /// Enters the chunks into ``places``, which grows if necessary.
  private mutating func place() {
    var capacity = places.count
    while capacity < chunks.count { capacity *= 2 }
    if capacity > places.count { places = FlatStorage(repeating: nil, count: capacity) }
    let firstChunk = Int(first >> UInt64(Self.chunkShift))
    for (offset, chunk) in chunks.enumerated() {
      places[(firstChunk + offset) & (capacity - 1)] = chunk.entries
    }
  }

  /// The entries of the oldest chunk that are kept. Valid until the next change.
  var oldest: UnsafeBufferPointer<TransactionEntry> {
    let offset = Int(first % UInt64(Self.chunkEntryCount))
    return UnsafeBufferPointer(
      start: chunks.first.map { $0.entries + offset },
      count: min(count, Self.chunkEntryCount - offset))
  }

  /// Removes the first `removedCount` entries of ``oldest``, at least one.
  mutating func removeOldest(_ removedCount: Int) {
    precondition(removedCount > 0 && removedCount <= oldest.count)
    first += UInt64(removedCount)
    count -= removedCount
    if first.isMultiple(of: UInt64(Self.chunkEntryCount)) { removeOldestChunk() }
  }

  @inline(never)
  private mutating func removeOldestChunk() {
    var chunk = chunks.removeFirst()
    // An image may still read it.
    guard isKnownUniquelyReferenced(&chunk), chunk.capacity == Self.chunkEntryCount else { return }
    if spares.count < Self.spareCountMax { spares.append(chunk) }
  }
}
