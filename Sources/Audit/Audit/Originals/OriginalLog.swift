package import Bytes
package import Evidence
import FormatOne
import PlainText
package import SegmentLog

/// The result of reading every byte of a log or a journal of format 1.
package struct OriginalLog: Sendable {
  /// A segment and the path of its file.
  package typealias Segment = (id: SegmentID, path: String)

  /// The log's cluster, or nil if no file header is whole.
  private(set) var cluster: ClusterID?
  /// The last whole batch, or zero if there is none.
  package private(set) var lastIndex = LogIndex.zero
  /// The number of events.
  package private(set) var eventCount: UInt64 = 0
  /// Greatest commit index in a batch header.
  private(set) var commit = LogIndex.zero
  /// What the footers state.
  package private(set) var seals: [FormatOneStatement] = []
  /// Remarks about the bytes of interrupted writes.
  package private(set) var notes: [String] = []

  /// Reads the segments in order, and passes each converted batch to `visit`. `level` is the LZ4
  /// level of these batches.
  package init(
    _ segments: [Segment], level: Int = 0, in files: some LogFileSystem, meter: ProgressMeter,
    _ visit: (Segment, ClusterID, Batch) throws(UpgradeError) -> Void
  ) throws(UpgradeError) {
    var reader = FormatOneReader(compressionLevel: level)
    for (place, segment) in segments.enumerated() {
      let bytes = try upgrading { () throws(FileError) in try files.map(segment.path) }
      let successor = place + 1 < segments.count ? segments[place + 1].id : nil
      do { try reader.open(segment.id, bytes, successor: successor) } catch {
        throw .fault(LogFault(error, path: segment.path))
      }
      cluster = reader.cluster
      while true {
        let batch: Batch?
        do { batch = try reader.next() } catch { throw .fault(LogFault(error, path: segment.path)) }
        guard let batch, let cluster else { break }
        (lastIndex, commit) = (batch.index, max(commit, batch.header.commit))
        eventCount += UInt64(batch.header.count)
        try visit(segment, cluster, batch)
      }
      switch reader.end {
      case .sealed(let stated): seals.append(FormatOneStatement(stated, path: segment.path))
      case .torn(let byteCount):
        notes.append(
          "\(segment.path) ends with \(ReportText.count(byteCount, "byte")) of an interrupted "
            + "write. Only the original has them.")
      case .whole, nil: break
      }
      meter.advance(by: UInt64(bytes.byteCount))
    }
  }

  /// Returns the segments in a directory, in order, or none if it does not exist.
  package static func segments(in directory: String, _ files: some LogFileSystem)
    throws(UpgradeError)
    -> [Segment]
  {
    try upgrading { () throws(FileError) in try files.listIfPresent(directory) ?? [] }.compactMap {
      name in
      SegmentID(fileName: name).map { ($0, "\(directory)/\(name)") }
    }
  }
}

/// What a footer or a signed checkpoint states about a log of format 1.
package struct FormatOneStatement: Sendable {
  package let checkpoint: LogCheckpoint
  /// The footer's segment or the checkpoint's file.
  let path: String

  init(_ checkpoint: LogCheckpoint, path: String) {
    self.checkpoint = checkpoint
    self.path = path
  }

  /// The fault if a replay of the converted log gives something else.
  package var mismatch: LogFault {
    LogFault(
      path: path, offset: 0, index: checkpoint.index,
      reason: "the log does not have the hash, the Merkle root and the ledger digest that this "
        + "file states")
  }
}

extension LogFault {
  fileprivate init(_ fault: FormatOneError, path: String) {
    self.init(
      path: path, offset: UInt64(fault.offset), index: fault.index, reason: fault.reason.sentence)
  }
}
