import Bytes
import SegmentLog

/// The batches of a log from an index on. There are none if the batch at that index is damaged.
struct OpenedRun: Sendable {
  let index: LogIndex
  let run: BatchRun?
}

/// Opens the batches of one log one after the other, ahead of the report that reads them.
final class OpenedBatches {
  private let log: LogSurvey
  private let last: LogIndex
  private var index: LogIndex
  private var part = ReadPart()
  private var opener = BatchOpener(aheadCountMax: BatchOpener.aheadCountPreferred)

  init(_ log: LogSurvey, from first: LogIndex = .zero, through last: LogIndex) {
    self.log = log
    self.last = last
    index = max(first, log.firstIndex)
  }

  /// The next batches and their size in memory; nil after the last one.
  func next() -> (element: OpenedRun, byteCount: Int)? {
    guard index <= last else { return nil }
    let opened = OpenedRun(index: index, run: log.place(index).flatMap(open))
    index = LogIndex(index.rawValue + UInt64(opened.run?.headers.count ?? 1))
    return (opened, opened.run?.heldByteCount ?? BatchHeader.byteCount)
  }

  private func open(_ place: BatchPlace) -> BatchRun? {
    let segment: ScannedSegment = log.segments[place.segment]
    part.extend(to: place.offset, of: segment)
    let range = place.offset..<min(place.offset + BatchRun.byteCountMax, segment.bytes.byteCount)
    let countMax = Int(clamping: last.rawValue - index.rawValue + 1)
    let run: BatchRun? = segment.bytes.withBytes(needing: range) {
      opener.openChain(
        at: place.offset, in: $0.extracting(first: range.upperBound), countMax: countMax)
    }
    // The hash of the last batch covers those before it.
    if let run, case let end = LogIndex(index.rawValue + UInt64(run.headers.count) - 1),
      run.headers.last?.hash == log.place(end)?.hash
    {
      return run
    }
    var records: [UInt8] = []
    return log.open(place, with: &opener, into: &records).map { BatchRun($0, records: records) }
  }
}

extension BatchRun {
  /// About the bytes that the run takes in memory.
  var heldByteCount: Int { headers.count * BatchHeader.byteCount + records.count }
}
