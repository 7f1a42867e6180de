import Bytes
import Evidence
import SegmentLog

/// Batches whose bytes, hashes and places in their segment are verified.
struct CheckedRun: Sendable {
  let run: BatchRun
  /// Byte offset of the first header in the file.
  let offset: UInt64

  /// Calls `body` with the header, the records and the offset of each batch.
  @inline(__always)
  func forEach<E: Error>(
    _ body: (borrowing BatchHeader, borrowing RawSpan, UInt64) throws(E) -> Void
  ) throws(E) {
    var next: UInt64 = offset
    try run.forEach { header, records throws(E) in
      try body(header, records, next)
      next += UInt64(header.batchByteCount)
      return true
    }
  }
}

/// A step through a log. A segment is a `start`, its whole batches, and an `end`.
enum CheckedPart: Sendable {
  case start(ScannedSegment)
  case batches(CheckedRun)
  indirect case end(SegmentCheck)
  /// A segment that could not be opened.
  indirect case unread(SegmentResult)
}

/// Re-reads every byte of a log's segments, one batch after the other.
final class CheckedParts<FileSystem: LogFileSystem> {
  private let scanner: SegmentScanner<FileSystem>
  private let directory: String
  private let marking: Set<LogIndex>
  private let meter: ProgressMeter
  /// The segments that are not opened yet.
  private var ids: ArraySlice<SegmentID>
  /// The Merkle tree before them; nil if it is unknown.
  private var edge: MerkleFrontier?
  private var current: SegmentChecker?

  /// Prepares to read the segments `ids`, which follow those in `log`. `marking`: the batches that
  /// checkpoints cover.
  init(
    _ ids: [SegmentID], after log: LogVerification, _ scanner: SegmentScanner<FileSystem>,
    marking: Set<LogIndex>, _ meter: ProgressMeter
  ) {
    (self.ids, self.scanner, self.marking, self.meter) = (ids[...], scanner, marking, meter)
    (directory, edge) = (log.directory, log.edge)
  }

  /// The next part and about the bytes that it takes; nil after the last one.
  func next() -> (element: CheckedPart, byteCount: Int)? {
    guard let current else { return open() }
    if let checked = current.next() {
      meter.advance(by: UInt64(checked.run.byteCount))
      return (.batches(checked), checked.run.heldByteCount)
    }
    let check = current.check
    (self.current, edge) = (nil, check.tree?.after)
    let batchesByteCount = check.summary.byteCount - UInt64(SegmentHeader.byteCount)
    meter.advance(by: UInt64(check.segment.bytes.byteCount) - batchesByteCount)
    return (.end(check), 0)
  }

  private func open() -> (element: CheckedPart, byteCount: Int)? {
    guard let id = ids.popFirst() else { return nil }
    do throws(LogError) {
      guard let segment = try scanner.open(id, successor: ids.first) else {
        return (.unread(.incompleteHeader(id)), 0)
      }
      // The footer's tree is compared with the previous segment's when the findings are merged.
      current = SegmentChecker(
        segment, directory: directory, after: segment.footer?.evidence.tree.before ?? edge,
        marking: marking)
      // An unsealed segment is a copy of its file.
      return (.start(segment), segment.footer == nil ? segment.bytes.byteCount : 0)
    } catch {
      return (.unread(.failed(error)), 0)
    }
  }
}
