import Bytes
import DequeModule
import SegmentLog

/// The newest batches of the log, in memory: all that are not applied, and some of the applied
/// ones.
///
/// Invariants: the batches are contiguous, and the last one is the log's last.
struct EntryCache {
  private struct Element {
    let batch: Batch
    /// Bytes of its segment's batches, up to and including this one.
    let segmentByteCount: Int
    /// The first event of its segment.
    let segmentFirstSequence: EventSequence
  }

  private var elements: Deque<Element> = []
  private var byteCount = 0
  private let byteCountMax: Int

  init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

  /// The index of the oldest batch in the cache; nil if it is empty.
  var first: LogIndex? { elements.first?.batch.header.index }

  /// The newest batch.
  var last: Batch? { elements.last?.batch }

  /// Bytes of the batches in the last segment.
  var segmentByteCount: Int { elements.last?.segmentByteCount ?? 0 }

  /// The first event of the last segment.
  var segmentFirstSequence: EventSequence? { elements.last?.segmentFirstSequence }

  /// Number of events in the last segment.
  var segmentEventCount: Int {
    guard let last = elements.last else { return 0 }
    return Int(
      last.batch.header.sequenceAfter.rawValue - last.segmentFirstSequence.rawValue)
  }

  /// Whether the batches take more memory than `byteCountMax` bytes.
  func isFull(_ byteCountMax: Int) -> Bool { byteCount > max(byteCountMax, self.byteCountMax) }

  subscript(index: LogIndex) -> Batch? {
    guard let first, index >= first else { return nil }
    let offset = index.rawValue - first.rawValue
    return offset < UInt64(elements.count) ? elements[Int(offset)].batch : nil
  }

  /// Starts the cache with a batch from the middle of a log. `segmentByteCount`: bytes of its
  /// segment's batches, this one included. `segmentFirstSequence`: the first event of its segment.
  /// Precondition: the cache is empty.
  mutating func begin(
    with batch: Batch, segmentByteCount: Int, segmentFirstSequence: EventSequence
  ) {
    precondition(elements.isEmpty)
    elements.append(
      Element(
        batch: batch, segmentByteCount: segmentByteCount,
        segmentFirstSequence: segmentFirstSequence))
    byteCount = Self.cost(batch)
  }

  mutating func append(_ batch: Batch) {
    precondition(last.map { $0.header.index.next == batch.header.index } ?? true)
    let before = batch.header.startsSegment ? nil : elements.last
    elements.append(
      Element(
        batch: batch, segmentByteCount: (before?.segmentByteCount ?? 0) + batch.bytes.count,
        segmentFirstSequence: before?.segmentFirstSequence ?? batch.header.firstSequence))
    byteCount += Self.cost(batch)
  }

  mutating func truncate(from index: LogIndex) {
    while let last, last.header.index >= index {
      byteCount -= Self.cost(last)
      elements.removeLast()
    }
  }

  /// Evicts the oldest batches while the cache is over its size limit. Keeps the batch at
  /// `applied`, because the next one must chain to its hash, and all after it.
  mutating func trim(applied: LogIndex) {
    while byteCount > byteCountMax, let oldest = elements.first?.batch,
      oldest.header.index < applied
    {
      byteCount -= Self.cost(oldest)
      elements.removeFirst()
    }
  }

  private static func cost(_ batch: Batch) -> Int {
    batch.bytes.count + batch.records.count + 256
  }
}
