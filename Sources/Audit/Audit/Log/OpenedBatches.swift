import Bytes
import SegmentLog

/// A batch of a log with its records. Without a header if it is damaged.
struct OpenedBatch: Sendable {
  let index: LogIndex
  let header: BatchHeader?
  let records: [UInt8]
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

  /// The next batch and its size in memory; nil after the last one.
  func next() -> (element: OpenedBatch, byteCount: Int)? {
    guard index <= last else { return nil }
    let place = log.place(index)
    if let place { part.extend(to: place.offset, of: log.segments[place.segment]) }
    var records: [UInt8] = []
    let header = place.flatMap { log.open($0, with: &opener, into: &records) }
    defer { index = index.next }
    return (
      OpenedBatch(index: index, header: header, records: records),
      BatchHeader.byteCount + records.count
    )
  }
}
