package import Bytes

/// The parameters of one index section: how it divides the segment's events into stretches, and how
/// the 32 bits of an entry are used (`Formats.md`, "STXN and SACC").
struct IndexLayout: Sendable {
  /// The section's tag.
  let tag: UInt32
  /// Number of bits in an entry for the stretch number. The other bits come from the hash.
  let stretchBits: UInt64
  /// Minimum number of events in a stretch, as a power of two.
  let shiftMin: UInt64

  /// By transaction id: at most 4096 stretches, each of at least 256 events, like the tiles of the
  /// Merkle tree.
  static let ids = IndexLayout(tag: FrameTag.transactions, stretchBits: 12, shiftMin: 8)
  /// By account name: at most 256 stretches, each of at least 8192 events.
  static let names = IndexLayout(
    tag: FrameTag.accounts, stretchBits: 8, shiftMin: LookupKeys.nameStretchShift)

  /// Number of hash bits in an entry.
  var printBits: UInt64 { 32 - stretchBits }

  /// The size of a stretch as a power of two: the smallest size for which every stretch number fits
  /// into an entry.
  func shift(_ first: EventSequence, _ last: EventSequence) -> UInt64 {
    var shift = shiftMin
    while last >= first, stretch(of: last, from: first, shift) >> stretchBits > 0 { shift += 1 }
    return shift
  }

  /// The number of the stretch that contains an event, in the segment that begins at `first`.
  func stretch(of event: EventSequence, from first: EventSequence, _ shift: UInt64) -> UInt64 {
    (event.rawValue &- 1) >> shift - (first.rawValue &- 1) >> shift
  }

  /// The hash bits that an entry stores: those after the bits that select the bucket.
  @inline(__always)
  func print(_ hash: UInt64, bucketBits: UInt64) -> UInt32 {
    UInt32(truncatingIfNeeded: (hash &<< bucketBits) &>> (32 &+ stretchBits))
  }
}

/// The head of an index section: the length and the hash of its body.
struct IndexHead: Hashable, Sendable {
  /// Length in bytes, including the head's own check.
  static let byteCount = 56
  /// Intended maximum of the average number of entries in a bucket.
  static let bucketEntryCount = 64
  /// Number of bytes covered by one check.
  static let pageByteCount = 4096
  /// Length of a page's check in bytes.
  static let checkByteCount = 8

  /// Number of entries in all buckets.
  let count: Int
  /// Number of hash bits that select the bucket.
  let bucketBits: UInt64
  /// Number of events in a stretch, as a power of two.
  let shift: UInt64
  /// SHA-256 of the body.
  let digest: Digest256

  /// The smallest number of bits with at most ``bucketEntryCount`` entries in an average bucket.
  static func bucketBits(_ count: Int) -> UInt64 {
    var bits: UInt64 = 0
    while count >> Int(bits) > bucketEntryCount { bits += 1 }
    return bits
  }

  /// Length of the bucket directory and the entries, in bytes.
  var contentByteCount: Int { 4 * (1 << Int(bucketBits) + 1 + count) }

  /// Length of the body in bytes: directory, entries and page checks.
  var bodyByteCount: Int { Self.bodyByteCount(contentByteCount) }

  static func bodyByteCount(_ contentByteCount: Int) -> Int {
    contentByteCount + pageCount(contentByteCount) * checkByteCount
  }

  static func pageCount(_ contentByteCount: Int) -> Int {
    (contentByteCount + pageByteCount - 1) / pageByteCount
  }
}

extension IndexHead {
  init(count: Int, bucketBits: UInt64, shift: UInt64, body: [UInt8]) {
    self.count = count
    self.bucketBits = bucketBits
    self.shift = shift
    digest = Digest256Hasher.digest(body.span.bytes)
  }

  /// Appends the section's tag, length and head.
  func encode(_ tag: UInt32, into writer: inout ByteWriter) {
    let start = writer.count
    FooterSections.head(tag, Self.byteCount + bodyByteCount, &writer)
    writer.integer(UInt32(count))
    writer.integer(UInt32(bucketBits))
    writer.integer(UInt32(shift))
    writer.integer(UInt32(0))
    writer.digest(digest)
    let check = Digest256Hasher.digest(
      writer.bytes.span.bytes.extracting(start..<writer.count)
    ).check
    writer.integer(check)
  }

  /// Reads the head of the section that begins at `start`.
  init(at start: Int, in bytes: borrowing RawSpan, _ layout: IndexLayout) throws(Damage) {
    let offset = start + FooterSections.headByteCount
    let byteCount = Int(bytes.littleEndian(at: start + 4, as: UInt32.self))
    let end = offset + Self.byteCount - Self.checkByteCount
    guard bytes.littleEndian(at: start) == layout.tag,
      Digest256Hasher.digest(bytes.extracting(start..<end)).check == bytes.littleEndian(at: end)
    else { throw .footer }
    count = Int(bytes.littleEndian(at: offset, as: UInt32.self))
    bucketBits = UInt64(bytes.littleEndian(at: offset + 4, as: UInt32.self))
    shift = UInt64(bytes.littleEndian(at: offset + 8, as: UInt32.self))
    digest = Digest256(at: offset + 16, in: bytes)
    guard bytes.littleEndian(at: offset + 12, as: UInt32.self) == 0,
      bucketBits == Self.bucketBits(count), (layout.shiftMin...63).contains(shift),
      byteCount == Self.byteCount + bodyByteCount
    else { throw .footerMismatch }
  }
}

/// One section of a segment's index. It maps the hash of a key to the stretches of events that may
/// contain the key.
struct IndexSection: Hashable, Sendable {
  let head: IndexHead
  /// The bucket directory, the entries, and the checks of their pages.
  let body: [UInt8]

  /// Creates a section from the hashes in the ranges `used`, and the event of each hash.
  fileprivate init(
    _ hashes: [UInt64], _ events: [UInt32], used: [Range<Int>], _ stretches: Stretches
  ) {
    let count = used.reduce(0) { $0 + $1.count }
    let bits = IndexHead.bucketBits(count)
    let contentByteCount = 4 * (1 << Int(bits) + 1 + count)
    body = [UInt8](unsafeUninitializedCapacity: IndexHead.bodyByteCount(contentByteCount)) {
      bytes, byteCount in
      let raw = UnsafeMutableRawBufferPointer(bytes)
      // The format is little-endian, as are all processors that this code supports.
      let content = UnsafeMutableRawBufferPointer(rebasing: raw[..<contentByteCount])
      content.withMemoryRebound(to: UInt32.self) {
        Self.fill($0, hashes.span, events.span, used, stretches, bucketBits: bits)
      }
      byteCount = contentByteCount
      for start in stride(from: 0, to: contentByteCount, by: IndexHead.pageByteCount) {
        let page = start..<min(start + IndexHead.pageByteCount, contentByteCount)
        let check = Digest256Hasher.digest(content.bytes.extracting(page)).check
        raw.storeBytes(of: check.littleEndian, toByteOffset: byteCount, as: UInt64.self)
        byteCount += IndexHead.checkByteCount
      }
    }
    head = IndexHead(count: count, bucketBits: bits, shift: stretches.shift, body: body)
  }

  /// Creates a section from a footer, which has verified the body's hash.
  init(_ head: IndexHead, body: [UInt8]) {
    self.head = head
    self.body = body
  }

  /// Writes the directory, which has the first entry of each bucket and the end of the last one,
  /// and after it the entries.
  private static func fill(
    _ words: UnsafeMutableBufferPointer<UInt32>, _ hashes: Span<UInt64>, _ events: Span<UInt32>,
    _ used: [Range<Int>], _ stretches: Stretches, bucketBits: UInt64
  ) {
    func bucket(_ hash: UInt64) -> Int {
      Int(truncatingIfNeeded: (hash >> 1) &>> (63 &- bucketBits))
    }
    let bucketCount = 1 << Int(bucketBits)
    let entries = words.extracting((bucketCount + 1)...)
    // First the size of each bucket, then its next free entry, and so at last its end.
    let next = words.extracting(1..<bucketCount + 1)
    words.extracting(...bucketCount).initialize(repeating: 0)
    for range in used {
      for place in range { next[bucket(hashes[place])] += 1 }
    }
    var start: UInt32 = 0
    for bucket in next.indices { (next[bucket], start) = (start, start + next[bucket]) }
    let layout = stretches.layout
    for range in used {
      for place in range {
        let hash = hashes[place]
        entries[Int(next[bucket(hash)])] =
          stretches.number(of: events[place]) &<< UInt32(truncatingIfNeeded: layout.printBits)
          | layout.print(hash, bucketBits: bucketBits)
        next[bucket(hash)] &+= 1
      }
    }
    for bucket in next.indices { sort(entries.extracting(Int(words[bucket])..<Int(next[bucket]))) }
  }
}

/// How one section divides the events of a segment.
private struct Stretches {
  let layout: IndexLayout
  /// Number of events in a stretch, as a power of two.
  let shift: UInt64
  /// Number of events of the first stretch that are before the segment.
  private let offset: UInt64

  init(_ layout: IndexLayout, _ first: EventSequence, _ last: EventSequence) {
    self.layout = layout
    shift = layout.shift(first, last)
    offset = (first.rawValue &- 1) & (1 << shift - 1)
  }

  /// The stretch of an event, which counts from the segment's first.
  @inline(__always)
  func number(of event: UInt32) -> UInt32 {
    UInt32(truncatingIfNeeded: (offset &+ UInt64(event)) &>> shift)
  }
}

/// The lookup index of a segment's events. It is computed from the records alone, so it is
/// identical on all nodes.
package struct SegmentIndex: Hashable, Sendable {
  let ids: IndexSection
  let names: IndexSection

  /// Creates the index of the events from `first` to `last`. The event numbers in `keys` count from
  /// `first`.
  package init(_ keys: consuming LookupKeys, _ first: EventSequence, _ last: EventSequence) {
    ids = IndexSection(
      keys.ids, keys.idEvents, used: [keys.ids.indices], Stretches(.ids, first, last))
    // The lists of a large segment take much memory, so they are released when they are not needed.
    (keys.ids, keys.idEvents) = ([], [])
    let stretches = Stretches(.names, first, last)
    let used = Self.distinct(keys.names, keys.nameEvents, stretches)
    names = IndexSection(keys.names, keys.nameEvents, used: used, stretches)
  }

  init(ids: IndexSection, names: IndexSection) {
    self.ids = ids
    self.names = names
  }

  /// The ranges of the hashes that are the first of their value in their stretch; usually nearly
  /// all are. `events` must ascend.
  private static func distinct(
    _ hashes: [UInt64], _ events: [UInt32], _ stretches: Stretches
  ) -> [Range<Int>] {
    var seen = StretchHashes()
    var ranges: [Range<Int>] = []
    var (start, rangeStart) = (0, 0)
    while start < hashes.count {
      let stretch = stretches.number(of: events[start])
      let next = start + 1
      let end =
        next + partition(events.count - next) { stretches.number(of: events[next + $0]) == stretch }
      seen.begin(hashCountMax: end - start)
      for place in start..<end where !seen.insert(hashes[place]) {
        if rangeStart < place { ranges.append(rangeStart..<place) }
        rangeStart = place + 1
      }
      start = end
    }
    ranges.append(rangeStart..<hashes.count)
    return ranges
  }
}

/// The different hashes of one stretch: a hash table.
private struct StretchHashes: ~Copyable {
  /// Zero is an empty slot.
  private var slots = UnsafeMutableBufferPointer<UInt64>.allocate(capacity: 2)
  private var hasZero = false
  /// Number of slots in use, as a power of two.
  private var bits = 1
  /// Random, so that nobody can choose names whose hashes collide here.
  private let multiplier = UInt64.random(in: .min ... .max) | 1

  deinit { slots.deallocate() }

  /// Begins a stretch. At most a quarter of the slots are filled: a collision is a mispredicted
  /// branch.
  mutating func begin(hashCountMax: Int) {
    bits = Int.bitWidth - (4 * hashCountMax - 1).leadingZeroBitCount
    if slots.count < 1 << bits {
      slots.deallocate()
      slots = .allocate(capacity: 1 << bits)
    }
    slots.extracting(..<(1 << bits)).initialize(repeating: 0)
    hasZero = false
  }

  /// Returns false if the stretch has the hash already.
  @inline(__always)
  mutating func insert(_ hash: UInt64) -> Bool {
    guard hash != 0 else {
      defer { hasZero = true }
      return !hasZero
    }
    var slot = Int(truncatingIfNeeded: (hash &* multiplier) &>> (64 &- bits))
    while slots[slot] != 0 {
      if slots[slot] == hash { return false }
      slot = (slot &+ 1) & (1 &<< bits &- 1)
    }
    slots[slot] = hash
    return true
  }
}

/// Sorts a bucket. Its elements are already in the order of their stretches, so insertion sort is
/// fast: only hashes within one stretch move. If many move, because somebody chose names for one
/// bucket, the rest is left to a sort whose time is bounded.
private func sort(_ bucket: UnsafeMutableBufferPointer<UInt32>) {
  var bucket = bucket
  var movesLeft = 16 * bucket.count
  for place in bucket.indices.dropFirst() {
    let entry = bucket[place]
    var target = place
    while target > 0, entry < bucket[target - 1] {
      bucket[target] = bucket[target - 1]
      target -= 1
    }
    bucket[target] = entry
    movesLeft -= place - target
    guard movesLeft >= 0 else {
      bucket.sort()
      return
    }
  }
}

/// Collects the lookup keys of a segment's records, batch by batch, and creates the index from
/// them.
package struct SegmentKeys: Sendable {
  private let first: EventSequence
  private var keys: LookupKeys
  private let read: RecordKeys

  /// Creates an empty collection for the segment with this header.
  package init(_ header: SegmentHeader, _ read: RecordKeys) {
    first = header.firstSequence
    keys = LookupKeys(header.lookupHash)
    self.read = read
  }

  /// Adds the next batch's records. Returns false if they cannot be parsed.
  package mutating func append(_ records: borrowing RawSpan, of header: BatchHeader) -> Bool {
    read.read(
      records, UInt32(truncatingIfNeeded: header.firstSequence.rawValue &- first.rawValue), &keys)
  }

  /// Returns the index. Call it after the last batch.
  package func index(through last: EventSequence) -> SegmentIndex {
    SegmentIndex(keys, first, last)
  }
}

extension SegmentHeader {
  /// The keyed hash for the segment's lookup keys. Its key is unpredictable before the segment
  /// begins, so an attacker cannot prepare collisions.
  package var lookupHash: SipHash { SipHash(keyOf: previousHash) }
}
