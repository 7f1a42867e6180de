import Bytes
import DerivedFiles
import SegmentLog
import Synchronization

/// Finds batches in a segment without an index. A refund may name a payment there.
final class UnsealedBatches: Sendable {
  /// A cache of the segment that was read last. For each batch with events, it has the last
  /// sequence and the position before the batch.
  private struct CachedSegment {
    let id: SegmentID
    let segment: ScannedSegment
    var starts: [(last: EventSequence, before: SegmentSummary)] = []
  }

  private let known = Mutex<CachedSegment?>(nil)

  /// Returns the batch with an event, or nil if the segment does not have it.
  func batch(
    containing sequence: EventSequence, of id: SegmentID,
    _ scanner: SegmentScanner<some LogFileSystem>
  ) throws(LogError) -> LoggedBatch? {
    var found = known.withLock { $0?.id == id ? $0 : nil }
    if found == nil, let segment = try scanner.open(id, successor: nil) {
      var read = CachedSegment(id: id, segment: segment)
      var iterator = SegmentIterator(segment)
      // The caller reports damage when it gets there.
      while case let before = iterator.summary, let header = try? iterator.next() {
        if header.count > 0 { read.starts.append((header.lastSequence, before)) }
      }
      known.withLock { $0 = read }
      found = read
    }
    guard let found else { return nil }
    let place = partition(found.starts.count) { found.starts[$0].last < sequence }
    guard place < found.starts.count else { return nil }
    var iterator = SegmentIterator(found.segment, after: found.starts[place].before)
    var records: [UInt8] = []
    return try iterator.next(into: &records).map {
      LoggedBatch($0, records: records, segment: id.firstIndex)
    }
  }
}
