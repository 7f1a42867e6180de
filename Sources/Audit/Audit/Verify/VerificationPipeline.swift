import Ledger
import Bytes
import SegmentLog
import Synchronization

/// Verifies a log in three stages, each on its own thread and in the log's order
/// (<doc:0004-verify-reads-each-batch-once>).
///
/// ``CheckedParts`` reads and hashes the batches. The calling thread applies their events. The
/// third stage compares the index of each segment, and merges the findings.
final class VerificationPipeline<FileSystem: LogFileSystem> {
  private final class Merged: Sendable {
    let log: Mutex<LogVerification>

    init(_ log: LogVerification) { self.log = Mutex(log) }
  }

  private let files: FileSystem
  private let merged: Merged
  private let results: HandledBehind<SegmentResult>
  private var ledger: LedgerCheck?
  private let collectsKeys: Bool
  /// The keys of the current segment, if no ledger collects them.
  private var keys: SegmentKeys?

  /// Prepares to add segments to `log`.
  ///
  /// - `isLedger`: the records are replicated events.
  /// - `ledger`: an empty one to rebuild it from the log; nil if that is not wanted.
  init(
    _ log: LogVerification, in files: FileSystem, _ scanner: SegmentScanner<FileSystem>,
    isLedger: Bool, rebuilding ledger: consuming LedgerCheck?
  ) {
    self.files = files
    collectsKeys = isLedger && ledger == nil
    self.ledger = ledger
    merged = Merged(log)
    results = HandledBehind(in: files) { [merged] result in
      let result = result.withIndexCompared()
      merged.log.withLock { if !$0.isStopped { $0.merge(result, scanner) } }
    }
  }

  /// Takes the parts up to the first fault. Call it once.
  func run(_ parts: CheckedParts<FileSystem>) -> LogVerification {
    let checked = PreparedAhead(in: files, burstCount: BatchOpener.aheadCountPreferred, parts.next)
    do throws(LogError) {
      try checked.forEach { part throws(LogError) in
        try take(part)
        return !merged.log.withLock { $0.isStopped }
      }
    } catch {
      results.add(.failed(error))
    }
    results.finish()
    var log = merged.log.withLock { $0 }
    if let ledger = ledger.take() { log.finish(ledger) }
    return log
  }

  private func take(_ part: CheckedPart) throws(LogError) {
    switch part {
    case .start(let segment):
      ledger?.begin(segment)
      keys = collectsKeys && segment.footer != nil ? SegmentKeys(segment.header, .payments) : nil
    case .batches(let checked):
      ledger?.expect(checked.run)
      try checked.forEach { header, records, offset throws(LogError) in
        try ledger?.apply(header, records, at: offset)
        // Records that cannot be read have no index.
        if keys?.append(records, of: header) == false { keys = nil }
      }
    case .end(var check):
      if let keys = keys.take() { check.compareIndex(with: keys) }
      results.add(.read(check, ledger?.end(check)))
    case .unread(let result): results.add(result)
    }
  }
}

/// What was found in one segment.
enum SegmentResult: Sendable {
  /// `SegmentReplay` is nil if no ledger is rebuilt.
  case read(SegmentCheck, SegmentReplay?)
  /// The node was stopped while it created the file.
  case incompleteHeader(SegmentID)
  case failed(LogError)

  fileprivate func withIndexCompared() -> SegmentResult {
    guard case .read(let check, var replay) = self else { return self }
    replay?.compareIndex()
    return .read(check, replay)
  }
}
