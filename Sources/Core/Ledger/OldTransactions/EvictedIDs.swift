import LedgerRecords
import Bytes

/// The times of the ids that a ledger no longer holds in memory, and of some others.
///
/// An id that begins with its time is recognized as new without a filter or a file, however long
/// the history is: its time is not among these.
struct EvictedIDs: Sendable {
  /// Apart, because any 16 random bytes are a compact id with a time.
  private var compact = TimeRanges()
  private var text = TimeRanges()

  /// Length in a snapshot.
  static let byteCount = 2 * TimeRanges.byteCount

  /// Adds a time. It is in the future if its value is above `present`.
  @inline(__always)
  mutating func insert(_ time: IDTime, present: UInt64) {
    if time.isText {
      text.insert(time.value, present: present)
    } else {
      compact.insert(time.value, present: present)
    }
  }

  mutating func formUnion(_ other: EvictedIDs) {
    compact.formUnion(other.compact)
    text.formUnion(other.text)
  }

  /// False if an id with this time was certainly not evicted. Nil: the id has no time.
  @inline(__always)
  func mayContain(_ time: IDTime?) -> Bool {
    guard let time else { return true }
    return time.isText ? text.contains(time.value) : compact.contains(time.value)
  }

  func encode(into writer: inout ByteWriter) {
    compact.encode(into: &writer)
    text.encode(into: &writer)
  }
}

extension EvictedIDs {
  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    compact = try TimeRanges(from: &reader, in: bytes)
    text = try TimeRanges(from: &reader, in: bytes)
  }
}

/// A set of ``IDTime`` values of bounded size. No false negatives.
///
/// Times of the future are kept apart, so that the times before them stay outside the set.
///
/// HAZARD: with more than ``rangeCountMax`` of them, the closest ones are joined. While the present
/// is between two joined ones, new ids are looked up like random ones: slower, never wrong.
private struct TimeRanges: Sendable {
  private static let rangeCountMax = 32
  static let byteCount = (2 + 2 * rangeCountMax) * 8
  /// Most random values are greater, and need no range.
  private static var farMin: UInt64 { IDTime.millisecondsPlausible.upperBound << 16 }

  /// The set has all values up to this one.
  private var pastMax: UInt64 = 0
  /// It has all values from ``farMin`` up to this one.
  private var farMax: UInt64 = 0
  /// Its other values. Invariant: ascending, disjoint, and they end after ``pastMax``.
  private var ranges: [ClosedRange<UInt64>] = []

  init() {}

  @inline(__always)
  func contains(_ value: UInt64) -> Bool {
    value <= pastMax
      || (value >= Self.farMin ? value <= farMax : ranges.contains { $0.contains(value) })
  }

  @inline(__always)
  mutating func insert(_ value: UInt64, present: UInt64) {
    if value >= Self.farMin {
      farMax = max(farMax, value)
    } else if value <= present {
      pastMax = max(pastMax, value)
    } else {
      insert(value...value)
    }
  }

  mutating func formUnion(_ other: TimeRanges) {
    (pastMax, farMax) = (max(pastMax, other.pastMax), max(farMax, other.farMax))
    for range in other.ranges { insert(range) }
    if !ranges.isEmpty { ranges.removeAll { [pastMax] in $0.upperBound <= pastMax } }
  }

  @inline(never)
  private mutating func insert(_ range: ClosedRange<UInt64>) {
    let start = ranges.lastIndex { $0.upperBound < range.lowerBound }.map { $0 + 1 } ?? 0
    let end = ranges[start...].firstIndex { $0.lowerBound > range.upperBound } ?? ranges.count
    let joined = ranges[start..<end].reduce(range) {
      min($0.lowerBound, $1.lowerBound)...max($0.upperBound, $1.upperBound)
    }
    ranges.replaceSubrange(start..<end, with: CollectionOfOne(joined))
    func gap(before place: Int) -> UInt64 {
      ranges[place].lowerBound - ranges[place - 1].upperBound
    }
    guard ranges.count > Self.rangeCountMax,
      let place = (1..<ranges.count).min(by: { gap(before: $0) < gap(before: $1) })
    else { return }
    let last = ranges.remove(at: place).upperBound
    ranges[place - 1] = ranges[place - 1].lowerBound...last
  }

  func encode(into writer: inout ByteWriter) {
    let bounds = ranges.flatMap { [$0.lowerBound, $0.upperBound] }
    let zeros = repeatElement(UInt64(0), count: 2 * Self.rangeCountMax - bounds.count)
    for word in [pastMax, farMax] + bounds + zeros { writer.integer(word) }
  }

  init(from reader: inout ByteReader, in bytes: borrowing RawSpan) throws(DecodeError) {
    pastMax = try reader.integer(UInt64.self, in: bytes)
    farMax = try reader.integer(UInt64.self, in: bytes)
    var before: UInt64 = 0
    for _ in 0..<Self.rangeCountMax {
      let first = try reader.integer(UInt64.self, in: bytes)
      let last = try reader.integer(UInt64.self, in: bytes)
      guard first | last == 0 || before < first && first <= last else {
        throw .invalidField("ledger.evictedIDs", offset: reader.offset - 16)
      }
      if last > 0 { ranges.append(first...last) }
      before = last > 0 ? last : .max
    }
  }
}
