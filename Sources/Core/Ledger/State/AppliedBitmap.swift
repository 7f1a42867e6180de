import Bytes

/// Records which events moved money, for the snapshots that earlier versions read after a
/// downgrade. It grows with the log, so a ledger drops it at ``FeatureLevel/boundedSnapshots``.
///
/// Nearly all do. So a chunk of events is usually stored as a list of the others, like a
/// container of a Roaring bitmap (Chambi et al., "Better bitmap performance with Roaring bitmaps",
/// 2016): 2 bytes for each event that moved no money, and at most one bit for each event.
struct AppliedBitmap: Sendable {
  static let chunkEventCount: UInt64 = 1 << 16
  /// Most exceptions in a list. More would be longer than their bits.
  static let listedCountMax = Int(chunkEventCount / 16)

  /// The exceptions in a chunk: the events that moved no money, by their offsets in it.
  struct Chunk: Sendable {
    /// Number of exceptions.
    private(set) var count = 0
    /// Their offsets, ascending. If they are more than ``listedCountMax``: one bit for each event,
    /// the first event in the lowest bit of the first word.
    private(set) var words: [UInt16] = []

    /// Adds an exception after all others.
    mutating func add(_ offset: UInt16) {
      count += 1
      guard count > AppliedBitmap.listedCountMax else { return words.append(offset) }
      if count == AppliedBitmap.listedCountMax + 1 {
        let listed = words
        words = [UInt16](repeating: 0, count: AppliedBitmap.listedCountMax)
        for earlier in listed { set(earlier) }
      }
      set(offset)
    }

    private mutating func set(_ offset: UInt16) { words[Int(offset / 16)] |= 1 << (offset % 16) }

    func contains(_ offset: UInt16) -> Bool {
      guard count <= AppliedBitmap.listedCountMax else {
        return words[Int(offset / 16)] >> (offset % 16) & 1 == 1
      }
      let place = partition(words.count) { words[$0] < offset }
      return place < words.count && words[place] == offset
    }
  }

  /// Invariant: as many as contain `count` events.
  var chunks: [Chunk] = []
  /// Number of events recorded.
  var count: UInt64 = 0

  /// Records the next event.
  @inline(__always)
  mutating func append(_ isApplied: Bool) {
    if !isApplied || count.isMultiple(of: Self.chunkEventCount) { change(isApplied) }
    count += 1
  }

  /// Records that the next `eventCount` events moved money.
  mutating func append(applied eventCount: Int) {
    count += UInt64(eventCount)
    while UInt64(chunks.count) * Self.chunkEventCount < count { chunks.append(Chunk()) }
  }

  @inline(never)
  private mutating func change(_ isApplied: Bool) {
    let offset = UInt16(count % Self.chunkEventCount)
    if offset == 0 { chunks.append(Chunk()) }
    if !isApplied { chunks[chunks.count - 1].add(offset) }
  }

  /// Whether the event moved money; false for events not yet recorded.
  func contains(_ sequence: EventSequence) -> Bool {
    guard sequence.rawValue >= 1, sequence.rawValue <= count else { return false }
    let place = (sequence.rawValue - 1).quotientAndRemainder(dividingBy: Self.chunkEventCount)
    return !chunks[Int(place.quotient)].contains(UInt16(place.remainder))
  }
}

extension AppliedBitmap.Chunk {
  /// A chunk of `eventCount` events from its fields; nil if they contradict each other.
  init?(count: Int, words: [UInt16], eventCount: Int) {
    self.init(count: count, words: words)
    if count <= AppliedBitmap.listedCountMax {
      guard zip(words, words.dropFirst()).allSatisfy(<), Int(words.last ?? 0) < eventCount
      else { return nil }
    } else {
      guard words.reduce(0, { $0 + $1.nonzeroBitCount }) == count,
        !(eventCount..<Int(AppliedBitmap.chunkEventCount)).contains(where: { contains(UInt16($0)) })
      else { return nil }
    }
  }
}
