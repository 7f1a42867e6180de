import TerminalKit
import Bytes
import FoundationEssentials
import HostFiles
import SegmentLog

/// The log for the replay benchmark. It is generated once and can be reused.
struct ReplayLog {
  let directory: String
  private(set) var fileByteCount: UInt64 = 0
  private(set) var recordsByteCount: UInt64 = 0

  /// Opens the log with these settings under `parent`, or generates it if it does not exist.
  init(_ settings: ReplaySettings, in parent: String) throws {
    directory =
      "\(parent)/log-\(settings.events)-\(settings.accounts)-\(settings.batch)-\(settings.seed)"
    if !FileManager.default.fileExists(atPath: directory) {
      // Generate it under another name, so that an incomplete log is never reused.
      let draft = directory + ".part"
      try? FileManager.default.removeItem(atPath: draft)
      try Self.make(settings, in: draft)
      try FileManager.default.moveItem(atPath: draft, toPath: directory)
    }
    let report = try SegmentStore.open(
      PosixFileSystem(), directory: directory, clusterID: BatchMaker.cluster, visiting: { _ in }
    ).recoveryReport
    guard report.eventCount == UInt64(settings.events) else {
      throw CommandFailure(.refused, "\(directory) has \(report.eventCount) events; remove it.")
    }
    (fileByteCount, recordsByteCount) = (report.fileByteCount, report.recordsByteCount)
  }

  /// Generates the log in `directory` and returns the index of its last batch.
  @discardableResult
  static func make(_ settings: ReplaySettings, in directory: String) throws -> LogIndex {
    var store = try SegmentStore.open(
      PosixFileSystem(), directory: directory, clusterID: BatchMaker.cluster, visiting: { _ in })
    var maker = BatchMaker(accounts: settings.accounts, seed: settings.seed)
    var left = settings.events
    while left > 0 {
      Terminal.progress("generating the log, \(left) payments left …")
      let made = try maker.records(min(left, settings.batch))
      left -= made.count
      let starts = store.currentSegmentByteCount > BatchMaker.segmentByteCountMax
      try store.append([maker.close(made, startsSegment: starts)])
    }
    try store.sync()
    return store.lastIndex
  }
}
