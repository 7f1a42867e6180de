package import Bytes
import Ledger
package import OldPayments
import Raft
package import SegmentLog

/// Replays the log from its beginning beside a running ledger, and writes those files of results
/// again that are missing or damaged. It takes as much memory as that ledger.
package struct ResultsReplay<FileSystem: LogFileSystem>: ~Copyable, Sendable {
  /// Why it cannot go on.
  package enum Failure: Error {
    /// The log cannot be read.
    case log(LogError)
    /// The ledger cannot apply a batch, for this reason.
    case ledger(String)
  }

  /// Bytes of the log in one call of ``advance()``.
  private static var stepByteCount: Int { 256 << 10 }

  private let reader: LogReader<FileSystem>
  private var ledger: LedgerState
  private var next = LogIndex(1)
  /// The last event whose results it has checked or written.
  package private(set) var writtenThrough = EventSequence.zero

  /// `heldCount`: the ids that it keeps in memory. The others are in temporary files.
  package init(
    _ files: FileSystem, reader: LogReader<FileSystem>, results: DerivedFileDirectory<FileSystem>,
    heldCount: Int
  ) {
    self.reader = reader
    ledger = LedgerState(seed: files.hashSeed)
    ledger.waitsForFiles = true
    let isKept =
      ledger.keepResults(in: SharedResults(results))
      && ledger.keep(
        newest: heldCount, past: SealedTransactions(reader), ids: TemporaryIDFiles(files))
    precondition(isKept, "an empty ledger needs no files")
  }

  /// Applies some batches. It stops at the end of a segment, and writes its results.
  ///
  /// Precondition: the running ledger has ended the segment with the event after
  /// ``writtenThrough``. So all batches that are read are committed.
  package mutating func advance() throws(Failure) {
    let batches: [Batch]
    do { batches = try reader.batches(from: next, byteLimit: Self.stepByteCount) } catch {
      throw .log(error)
    }
    guard !batches.isEmpty else { throw .log(.failed) }
    var outcomes: [Outcome] = []
    for batch in batches {
      if batch.header.startsSegment, ledger.lastSequence > writtenThrough {
        ledger.endSegment()
        writtenThrough = ledger.lastSequence
        return
      }
      let records = batch.records
      outcomes.removeAll(keepingCapacity: true)
      do throws(LedgerError) {
        try ledger.apply(batch.header.context, records: records.span.bytes, outcomes: &outcomes)
      } catch { throw .ledger("\(error)") }
      next = batch.index.next
    }
  }
}

/// A running ledger's results for a second one. That leaves the first one's unfinished files alone,
/// and writes its own at once.
private final class SharedResults: DerivedFileStorage {
  private let files: any DerivedFileStorage

  init(_ files: any DerivedFileStorage) { self.files = files }

  func ranges() -> [ClosedRange<EventSequence>] { [] }

  func open(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) -> any DerivedFile {
    try files.open(range)
  }

  func create(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) -> any DerivedFile {
    try files.create(range)
  }

  func complete(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) {
    try files.complete(range)
  }

  func remove(_ range: ClosedRange<EventSequence>) { files.remove(range) }
  func beside(_ work: @escaping @Sendable () -> Void) { work() }
  var freeByteCount: UInt64? { files.freeByteCount }
  func failed(_ problem: DerivedFileProblem) { files.failed(problem) }
  var savedThrough: EventSequence { .zero }
  func saved(through sequence: EventSequence) {}
}
