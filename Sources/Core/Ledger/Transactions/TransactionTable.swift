import LedgerRecords
import Bytes
import CCacheLine

/// The ledger's data about one transaction id: 32 bytes.
struct TransactionEntry: BitwiseCopyable {
  var keyHigh: UInt64
  var keyLow: UInt64
  /// 64-bit fingerprint of the payload, ``HashMixer/fingerprint(amount:currency:texts:in:)``.
  var fingerprint: UInt64
  /// Sequence in bits 63–9, form (1: text) in bit 8, outcome code in bits 7–0. Zero in an entry
  /// that stands for none.
  var packed: UInt64

  static var empty: TransactionEntry {
    TransactionEntry(keyHigh: 0, keyLow: 0, fingerprint: 0, packed: 0)
  }

  @inline(__always)
  init(key: TransactionKey, fingerprint: UInt64, sequence: EventSequence, code: OutcomeCode) {
    keyHigh = key.high
    keyLow = key.low
    self.fingerprint = fingerprint
    packed = sequence.rawValue << 9 | (key.isText ? 0x100 : 0) | UInt64(code.rawValue)
  }

  @inline(__always)
  init(keyHigh: UInt64, keyLow: UInt64, fingerprint: UInt64, packed: UInt64) {
    self.keyHigh = keyHigh
    self.keyLow = keyLow
    self.fingerprint = fingerprint
    self.packed = packed
  }

  @inline(__always) var isEmpty: Bool { packed == 0 }
  @inline(__always) var sequence: EventSequence { EventSequence(packed >> 9) }
  @inline(__always) var codeNumber: UInt8 { UInt8(truncatingIfNeeded: packed) }

  @inline(__always) var key: TransactionKey {
    TransactionKey(high: keyHigh, low: keyLow, isText: packed & 0x100 != 0)
  }

  /// The outcome code of the event.
  var code: OutcomeCode {
    guard let code = OutcomeCode(rawValue: codeNumber) else {
      preconditionFailure("a transaction entry has an unknown outcome code")
    }
    return code
  }
}

/// The transactions in memory, found by their ids.
///
/// ``recent`` has them in the order of their events. A hash table by extendible hashing (Fagin et
/// al., TODS 1979) refers to them: a directory, indexed by the top bits of an id's position, points
/// to segments of at most 4096 slots. A full segment splits in two, and the directory doubles when
/// necessary. So one insertion never costs more than one segment's work (tens of microseconds),
/// whatever the size of the table. Positions depend on the table's seed; ledger outcomes do not.
///
/// Eight slots fill one cache line: eight checks, each 31 bits of the position of an id, and the
/// numbers of eight transactions. All checks are compared at once. So a new id, the usual case, is
/// recognized and inserted with one line, without reading any transaction.
///
/// Slots of transactions that are no longer kept stay in use until their segment is full.
struct TransactionTable: ~Copyable {
  /// Slots of a segment that splits when it is full; smaller ones double.
  static let segmentSlotCount = 4096
  private static let segmentSlotCountMin = 64
  /// Most directory bits: a check has 31 bits, of which 9 choose the first line in a segment. At
  /// this depth a full segment doubles instead of splitting.
  static let depthMax = 22
  private static let lineSlotCount = 8
  private static let lineByteCount = 64
  /// The part of a check that chooses the first line.
  private static let lineBits = UInt32(segmentSlotCount / lineSlotCount - 1)

  @inline(__always)
  private static func firstLine(_ check: UInt32, _ lineMask: UInt32) -> UInt32 {
    check >> 1 & lineBits & lineMask
  }

  private struct Segment: BitwiseCopyable {
    /// Invariant: `lineMask + 1` initialized lines. A check of zero marks a free slot. The slots in
    /// use are the first ones of their line.
    var memory: UnsafeMutableRawPointer
    var lineMask: UInt32
    /// Number of slots in use.
    var usedCount: UInt32
    var depth: UInt32

    var slotCount: Int { (Int(lineMask) + 1) * TransactionTable.lineSlotCount }

    /// The line where the search for a check begins.
    @inline(__always)
    func firstLine(_ check: UInt32) -> UInt32 { TransactionTable.firstLine(check, lineMask) }

    @inline(__always)
    func line(_ line: UInt32) -> UnsafeMutableRawPointer {
      memory + Int(line) * TransactionTable.lineByteCount
    }

    /// Writes a slot of the line at `start`.
    @inline(__always)
    static func put(
      _ check: UInt32, _ number: UInt32, in start: UnsafeMutableRawPointer, lane: Int
    ) {
      start.storeBytes(of: check, toByteOffset: 4 * lane, as: UInt32.self)
      start.storeBytes(
        of: number, toByteOffset: TransactionTable.lineByteCount / 2 + 4 * lane, as: UInt32.self)
    }
  }

  fileprivate struct Slot: BitwiseCopyable {
    var line, lane: UInt32
  }

  /// The content of a slot.
  private struct Reference: BitwiseCopyable {
    var check, number: UInt32
  }

  /// The transactions, in the order of their events.
  private(set) var recent = RecentTransactions()
  private var directory = FlatStorage<UInt32>(repeating: 0, count: 1)
  private var segments = FlatStorage<Segment>(capacity: 16)
  private var blocks = BlockAllocator(blockByteCount: segmentSlotCount * 8)
  /// While a segment is renewed: the slots that it keeps, and how many are in each new line.
  private var kept = FlatStorage<Reference>()
  private var lineCounts = FlatStorage<UInt8>()
  /// Number of directory bits. Invariant: `directory.count == 1 << depth`.
  private var depth = 0
  let seed: UInt64

  init(seed: UInt64) {
    self.seed = seed
    segments.append(makeSegment(Self.segmentSlotCountMin, depth: 0))
  }

  /// A table with the same transactions, which can be read in order, but not found.
  init(sharing other: borrowing TransactionTable) {
    self.init(seed: other.seed)
    recent = other.recent.share()
  }

  deinit {
    for index in 0..<segments.count where segments[index].slotCount != Self.segmentSlotCount {
      segments[index].memory.deallocate()
    }
  }

  /// Makes room for `count` transactions at once. Does nothing if the table has some already.
  mutating func reserve(_ count: Int) {
    guard recent.count == 0, depth == 0 else { return }
    while count >> depth > Self.segmentSlotCount * 5 / 8, depth < Self.depthMax { depth += 1 }
    guard depth > 0 else { return }
    free(segments[0])
    segments.removeAll()
    directory.removeAll()
    for index in 0..<1 << depth {
      directory.append(UInt32(index))
      segments.append(makeSegment(Self.segmentSlotCount, depth: UInt32(depth)))
    }
  }

  /// Number of transactions kept.
  var count: Int { recent.count }

  /// The key's position under this table's seed.
  @inline(__always)
  func position(_ key: TransactionKey) -> UInt64 { key.position(seed: seed) }

  /// The top 31 bits of a position, and a one: never zero.
  @inline(__always)
  private static func check(_ position: UInt64) -> UInt32 {
    UInt32(truncatingIfNeeded: position >> 32) | 1
  }

  /// The directory index of `position`: its top `depth` bits.
  @inline(__always)
  private func directoryIndex(_ position: UInt64) -> Int {
    Int(truncatingIfNeeded: (position >> 1) &>> (63 &- depth))
  }

  /// Requests the memory of `count` transactions that will be inserted after the next `count`.
  /// Otherwise their writes would wait for it, and hold up all later ones.
  @inline(__always)
  func prefetchInsertions(after count: Int) { recent.prefetch(after: count) }

  /// Requests the line where the search for a position begins.
  @inline(__always)
  func prefetch(_ position: UInt64) {
    let segment = segments[Int(directory[directoryIndex(position)])]
    syncpay_prefetch(segment.line(segment.firstLine(Self.check(position))))
  }

  /// The result of a search: a transaction, or the slot for its insertion. Valid until the next
  /// insertion.
  struct Location {
    /// The id's transaction; empty if the id is new.
    let entry: TransactionEntry
    fileprivate let position: UInt64
    fileprivate let segment: Int
    fileprivate let slot: Slot
  }

  /// Searches a key. `position` is its ``position(_:)``.
  @inline(__always)
  func locate(_ key: TransactionKey, at position: UInt64) -> Location {
    let index = Int(directory[directoryIndex(position)])
    let segment = segments[index]
    let check = Self.check(position)
    let line = segment.firstLine(check)
    let free = syncpay_equal_words(segment.line(line), 0)
    guard free != 0, syncpay_equal_words(segment.line(line), check) == 0 else {
      return search(key, at: position, in: index)
    }
    return Location(
      entry: .empty, position: position, segment: index,
      slot: Slot(line: line, lane: UInt32(free.trailingZeroBitCount)))
  }

  /// Searches a key that may be known, or whose first line is full.
  @inline(__always)
  private func search(_ key: TransactionKey, at position: UInt64, in index: Int) -> Location {
    let segment = segments[index]
    let check = Self.check(position)
    var line = segment.firstLine(check)
    while true {
      let start = segment.line(line)
      var equal = syncpay_equal_words(start, check)
      while equal != 0 {
        let lane = UInt32(equal.trailingZeroBitCount)
        let number = start.load(
          fromByteOffset: Self.lineByteCount / 2 + 4 * Int(lane), as: UInt32.self)
        if recent.numbers.contains(number) {
          let entry = recent[number]
          if entry.key == key {
            return Location(
              entry: entry, position: position, segment: index, slot: Slot(line: line, lane: lane))
          }
        }
        equal &= equal - 1
      }
      let free = syncpay_equal_words(start, 0)
      if free != 0 {
        return Location(
          entry: .empty, position: position, segment: index,
          slot: Slot(line: line, lane: UInt32(free.trailingZeroBitCount)))
      }
      line = (line + 1) & segment.lineMask
    }
  }

  /// Inserts the transaction of a new key at the location that ``locate(_:at:)`` has just returned.
  /// It must follow all others in the order of events.
  @inline(__always)
  mutating func insert(_ entry: TransactionEntry, at location: Location) {
    assert(!entry.isEmpty && location.entry.isEmpty)
    let number = recent.append(entry)
    let segment = segments[location.segment]
    Segment.put(
      Self.check(location.position), number, in: segment.line(location.slot.line),
      lane: Int(location.slot.lane))
    segments[location.segment].usedCount = segment.usedCount + 1
    // At three quarters the segment is renewed, so that a search always ends at a free slot.
    if Int(segment.usedCount + 1) * 4 >= segment.slotCount * 3 {
      renew(location.segment, at: location.position)
    }
  }

  /// Removes the oldest transactions, at most those of ``RecentTransactions/oldest``.
  mutating func removeOldest(_ count: Int) { recent.removeOldest(count) }

  /// Frees the slots of transactions that are no longer kept. If most still are, the segment
  /// doubles or splits.
  @inline(never)
  private mutating func renew(_ index: Int, at position: UInt64) {
    let old = segments[index]
    findKept(in: old)
    free(old)
    let isCrowded = kept.count * 2 >= old.slotCount
    if isCrowded, old.slotCount == Self.segmentSlotCount, old.depth < UInt32(Self.depthMax) {
      return split(index, at: position)
    }
    var renewed = makeSegment(isCrowded ? old.slotCount * 2 : old.slotCount, depth: old.depth)
    _ = placeKept(renewed, renewed, sideBit: 0)
    renewed.usedCount = UInt32(kept.count)
    segments[index] = renewed
  }

  private mutating func split(_ index: Int, at position: UInt64) {
    let old = segments[index]
    if Int(old.depth) == depth { doubleDirectory() }
    var low = makeSegment(Self.segmentSlotCount, depth: old.depth + 1)
    var high = makeSegment(Self.segmentSlotCount, depth: old.depth + 1)
    high.usedCount = placeKept(low, high, sideBit: 1 << (31 - old.depth))
    low.usedCount = UInt32(kept.count) - high.usedCount
    let highIndex = UInt32(segments.count)
    segments[index] = low
    segments.append(high)
    // The directory entries of the old segment are contiguous; the upper half now points to the new
    // segment.
    let half = 1 << (depth - Int(low.depth))
    let run = Int(truncatingIfNeeded: position >> UInt64(64 - old.depth)) * half * 2
    for entry in run + half..<run + 2 * half { directory[entry] = highIndex }
  }

  private mutating func doubleDirectory() {
    var doubled = FlatStorage<UInt32>(repeating: 0, count: directory.count * 2)
    for index in 0..<directory.count {
      doubled[index * 2] = directory[index]
      doubled[index * 2 + 1] = directory[index]
    }
    directory = doubled
    depth += 1
  }

  /// Fills ``kept`` with the slots of a segment whose transactions are kept.
  private mutating func findKept(in segment: Segment) {
    kept.reset(count: segment.slotCount, filledWith: Reference(check: 0, number: 0))
    let slots = UnsafeMutableBufferPointer(mutating: kept.elements)
    let numbers = recent.numbers
    var count = 0
    for line in 0...segment.lineMask {
      let words = segment.line(line).assumingMemoryBound(to: UInt32.self)
      for lane in 0..<Self.lineSlotCount {
        let slot = Reference(check: words[lane], number: words[Self.lineSlotCount + lane])
        // A branch for each slot would often be mispredicted. A check is odd, a free slot zero.
        slots[count] = slot
        count &+= Int(slot.check & (numbers.contains(slot.number) ? 1 : 0))
      }
    }
    kept.shrink(to: count)
  }

  /// Writes ``kept`` into empty segments of one size: into `high` if a check has `sideBit`, else
  /// into `low`. Returns the number in `high`.
  ///
  /// The slots of each line are counted: reading a line just after a write to it would stall.
  private mutating func placeKept(_ low: Segment, _ high: Segment, sideBit: UInt32) -> UInt32 {
    lineCounts.reset(count: 2 * (Int(low.lineMask) + 1), filledWith: 0)
    let counts = UnsafeMutableBufferPointer(mutating: lineCounts.elements)
    var highCount: UInt32 = 0
    for slot in kept.elements {
      let side = slot.check & sideBit == 0 ? 0 : 1
      var line = low.firstLine(slot.check)
      while counts[2 * Int(line) + side] == Self.lineSlotCount { line = (line &+ 1) & low.lineMask }
      let lane = counts[2 * Int(line) + side]
      counts[2 * Int(line) + side] = lane &+ 1
      let start = low.line(line) + side &* (high.memory - low.memory)
      Segment.put(slot.check, slot.number, in: start, lane: Int(lane))
      highCount &+= UInt32(side)
    }
    return highCount
  }

  /// A segment without transactions.
  private mutating func makeSegment(_ slotCount: Int, depth: UInt32) -> Segment {
    let memory: UnsafeMutableRawPointer
    if slotCount == Self.segmentSlotCount {
      memory = blocks.take()
    } else {
      memory = .allocate(byteCount: slotCount * 8, alignment: 16)
      memory.initializeMemory(as: UInt64.self, repeating: 0, count: slotCount)
    }
    return Segment(
      memory: memory, lineMask: UInt32(slotCount / Self.lineSlotCount - 1), usedCount: 0,
      depth: depth)
  }

  private mutating func free(_ segment: Segment) {
    if segment.slotCount == Self.segmentSlotCount {
      blocks.giveBack(segment.memory)
    } else {
      segment.memory.deallocate()
    }
  }
}

// Safe for the same reason as FlatStorage: only this single owner reaches the slots.
extension TransactionTable: @unchecked Sendable {}
