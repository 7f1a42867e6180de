import Audit
import Bytes
import HybridTime
import SegmentLog

/// Reads a node's journal batch by batch, up to the first damage.
///
/// The journal is evidence in addition to the log. Damage in it is reported and does not stop the
/// audit.
final class JournalReader<Files: LogFileSystem> {
  /// The directory.
  let directory: String
  /// Notes for the report, one sentence each.
  private(set) var notes: [String] = []
  /// Where the journal is damaged, as a sentence; nil if no damage was found so far.
  private(set) var damage: String?
  private var log: AgreedLog<Files>?
  private var next = LogIndex.zero
  private var last: LogIndex = LogIndex(.max)
  private var newest: Stamp?

  init(_ directory: String, in files: Files) {
    self.directory = directory
    do throws(AuditError) {
      let log = try AgreedLog([directory], in: files)
      self.log = log
      next = log.base.firstIndex
      notes = log.notes
      if let fault = log.surveys.lazy
        // A damaged batch with whole batches after it is not an interrupted write.
        .filter({ !$0.isTornTail || !$0.later.isEmpty }).compactMap(\.fault).first
      {
        damage = "what follows batch \(log.lastIndex.rawValue) of \(directory): \(fault.reason)"
      }
    } catch {
      switch error {
      case .nothingLogged, .emptyDirectory: break
      default:
        notes.append("\(directory): \(error)")
        damage = "\(directory): \(error)"
      }
    }
  }

  /// Hash of the first batch, which identifies the journal; nil if the journal is empty.
  var origin: Digest256? { log.flatMap { $0.base.place($0.base.firstIndex)?.hash } }

  /// Index of the last batch; zero if the journal is empty.
  var lastIndex: LogIndex { log?.lastIndex ?? .zero }

  /// Whether all batches have been read.
  var isAtEnd: Bool { log.map { next > min(last, $0.lastIndex) } ?? true }

  /// From now on, reads only the batches that may have entries with these corrected times.
  func limit(to period: Range<Int64>) {
    let batches: ClosedRange<LogIndex>? = log?.batches(during: period, through: lastIndex)
    (next, last) = (batches?.lowerBound ?? lastIndex.next, batches?.upperBound ?? .zero)
  }

  /// The time of the batch that was read last.
  func newestNanoseconds(_ order: TimelineOrder) -> Int64 { newest?.time(order) ?? .min }

  /// Calls `body` with the next batch. Returns false at the end or at damage.
  func nextBatch(
    _ body: (BatchHeader, borrowing RawSpan) throws(AuditError) -> Void
  ) -> Bool {
    guard let log, !isAtEnd else { return false }
    do throws(AuditError) {
      try log.withBatch(next) { header, records throws(AuditError) in
        newest = header.stamp
        try body(header, records)
      }
      next = next.next
      return true
    } catch {
      let reason = error.status == .newerVersion ? "a newer version wrote it" : "it is corrupted"
      damage = "what follows batch \(next.previous.rawValue) of \(directory): \(reason)"
      notes.append(
        "\(directory): the journal after batch \(next.previous.rawValue) is ignored: \(error)")
      self.log = nil
      return false
    }
  }
}
