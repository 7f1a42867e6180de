import LedgerRecords
import Bytes
import SegmentLog

/// The last batch that a node had applied, according to its journal. Applied batches are durable
/// and committed, so the node's log never ends before it.
struct JournalEnd: Sendable {
  /// The cluster of the journal's node.
  let cluster: ClusterID
  /// The last batch that the node had applied.
  let applied: LogIndex

  /// Reads the last segment in `directory` that contains log progress; nil if there is none.
  init?(_ directory: String, in files: some LogFileSystem) {
    let scanner = SegmentScanner(files, directory: directory)
    for id in ((try? scanner.segments()) ?? []).reversed() {
      guard let segment = try? scanner.open(id, successor: nil) else { continue }
      var iterator = SegmentIterator(segment)
      var last = LogIndex.zero
      while let header = try? iterator.next() {
        guard header.count > 0 else { continue }
        last = max(last, iterator.withRecords { Self.lastApplied(in: $0) })
      }
      guard last > .zero else { continue }
      (cluster, applied) = (segment.header.clusterID, last)
      return
    }
    return nil
  }

  private static func lastApplied(in records: borrowing RawSpan) -> LogIndex {
    var last = LogIndex.zero
    var cursor = RecordCursor(records)
    while let record = try? cursor.next(in: records) {
      guard record.kind == .logProgress, let progress = try? LogProgress(record.body, in: records)
      else { continue }
      last = max(last, progress.marks.last?.position.applied ?? .zero)
    }
    return last
  }
}
