import LedgerRecords
import Bytes

/// The layout of a file of transaction ids (<doc:OldTransactions>).
///
/// An id is represented by its prefix: the top ``prefixBitCount`` bits of its position in the
/// ledger's hash tables. The prefixes are divided into ``bucketCount`` equal ranges, and the ids of
/// bucket n are in page n. What does not fit there follows in the next pages.
struct IDFileShape: Hashable, Sendable {
  static let prefixBitCount: UInt64 = 40
  static let pageByteCount = CheckedPages.pageByteCount
  /// Where a page has its number of entries (u16), before its check.
  static let pageCountOffset = 4086
  static let outcomeBitCount: UInt64 = 8
  /// Most pages that an id can be after that of its bucket.
  static let overflowPageCountMax: UInt64 = 2
  /// Length of an entry in a usual file.
  private static let entryByteCountUsual = 8

  /// The seed of the positions.
  let seed: UInt64
  /// The events that the file covers.
  let events: ClosedRange<EventSequence>
  /// Number of ids.
  let count: UInt64
  let bucketCount: UInt64
  /// Bits that an event's distance from the first one takes: at most 55.
  let eventBitCount: UInt64
  /// Length of an entry. It has the event, the outcome, and the low bits of the prefix.
  let entryByteCount: Int
  /// Number of these bits.
  let lowBitCount: UInt64
  /// Most entries of a page.
  let pageEntryCountMax: Int

  /// The layout for `count` ids.
  init(seed: UInt64, events: ClosedRange<EventSequence>, count: UInt64) {
    self.seed = seed
    self.events = events
    self.count = count
    let span = events.upperBound.rawValue - events.lowerBound.rawValue
    let eventBitCount = UInt64(64 - span.leadingZeroBitCount)
    func entryByteCount(_ bucketCount: UInt64) -> Int {
      Int(eventBitCount + Self.outcomeBitCount + Self.lowBitCount(bucketCount) + 7) / 8
    }
    // With longer entries there are more buckets, whose entries need not be longer.
    let usual = Self.bucketCount(for: count, entryByteCount: Self.entryByteCountUsual)
    self.eventBitCount = eventBitCount
    self.entryByteCount = max(entryByteCount(usual), Self.entryByteCountUsual)
    bucketCount = Self.bucketCount(for: count, entryByteCount: self.entryByteCount)
    lowBitCount = Self.lowBitCount(bucketCount)
    pageEntryCountMax = Self.pageCountOffset / self.entryByteCount
  }

  /// Number of buckets that fill nine tenths of a page on average, so that hardly any page
  /// overflows.
  private static func bucketCount(for count: UInt64, entryByteCount: Int) -> UInt64 {
    let average = UInt64(pageCountOffset / entryByteCount * 9 / 10)
    return max(1, (count + average - 1) / average)
  }

  /// Number of the low bits of a prefix that an entry has. A quarter of the prefixes with different
  /// low bits is at least one bucket wide. So the low bits and the page determine the prefix, also
  /// after an overflow.
  private static func lowBitCount(_ bucketCount: UInt64) -> UInt64 {
    min(prefixBitCount, prefixBitCount + 2 - UInt64(63 - bucketCount.leadingZeroBitCount))
  }

  /// The prefix of a position.
  @inline(__always)
  static func prefix(_ position: UInt64) -> UInt64 { position >> (64 - prefixBitCount) }

  /// The bucket of a prefix.
  @inline(__always)
  func bucket(_ prefix: UInt64) -> UInt64 {
    (prefix << (64 - Self.prefixBitCount)).multipliedFullWidth(by: bucketCount).high
  }

  /// The first prefix of a bucket. For a bucket after the last one: the end of all prefixes.
  func start(ofBucket bucket: UInt64) -> UInt64 {
    guard bucket < bucketCount else { return 1 << Self.prefixBitCount }
    let scaled = UInt128(bucket) << UInt128(Self.prefixBitCount) + UInt128(bucketCount) - 1
    return UInt64(scaled / UInt128(bucketCount))
  }
}

/// An id in a file, and the first event with it.
struct IDEntry: BitwiseCopyable, Sendable {
  /// See ``IDFileShape/prefix(_:)``.
  var prefix: UInt64
  /// Sequence of the event in bits 63–8, its outcome code in bits 7–0.
  var packed: UInt64

  /// The outcome code; nil if there is none with these bits.
  var code: OutcomeCode? { OutcomeCode(rawValue: UInt8(truncatingIfNeeded: packed)) }

  /// The event's sequence number.
  var sequence: EventSequence { EventSequence(packed >> IDFileShape.outcomeBitCount) }
}

extension IDFileShape {
  /// The bits of an entry: from the top the low bits of the prefix, the outcome, the event.
  @inline(__always)
  func word(_ entry: IDEntry) -> UInt128 {
    let outcome = entry.packed & (1 << Self.outcomeBitCount - 1)
    let distance = entry.packed >> Self.outcomeBitCount - events.lowerBound.rawValue
    let top = (entry.prefix & (1 &<< lowBitCount &- 1)) << Self.outcomeBitCount | outcome
    return UInt128(top) &<< UInt128(eventBitCount & 63) | UInt128(distance)
  }

  /// The low bits of the prefix in an entry's bits.
  @inline(__always)
  func low(_ word: UInt128) -> UInt64 {
    UInt64(truncatingIfNeeded: word &>> UInt128((eventBitCount &+ Self.outcomeBitCount) & 63))
  }

  /// The entry with these bits, of an id with this prefix.
  @inline(__always)
  func entry(_ word: UInt128, prefix: UInt64) -> IDEntry {
    let outcome =
      UInt64(truncatingIfNeeded: word &>> UInt128(eventBitCount & 63))
      & (1 << Self.outcomeBitCount - 1)
    let distance = UInt64(truncatingIfNeeded: word) & (1 &<< eventBitCount &- 1)
    return IDEntry(
      prefix: prefix,
      packed: (events.lowerBound.rawValue + distance) << Self.outcomeBitCount | outcome)
  }
}
