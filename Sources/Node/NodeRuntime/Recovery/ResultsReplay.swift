package import Bytes
import Ledger
package import DerivedFiles
import Raft
package import Replica
package import SegmentLog

/// Replays the log beside a running ledger, and writes those results files again that are missing
/// or corrupted. It takes as much memory as that ledger. Its snapshots and its files of ids are in
/// a directory of its own, so that a later one continues from there.
///
/// `@unchecked Sendable`: it cannot be copied, and nothing else refers to its ledger.
package struct ResultsReplay<FileSystem: LogFileSystem>: ~Copyable, @unchecked Sendable {
  /// Why the replay cannot continue.
  package enum Failure: Error {
    /// The log cannot be read.
    case log(LogError)
    /// The ledger cannot apply a batch, for this reason.
    case ledger(String)
  }

  /// The number of bytes of the log in one call of ``advance()``.
  private static var stepByteCount: Int { 256 << 10 }

  private let reader: LogReader<FileSystem>
  private let snapshots: SnapshotDirectory<FileSystem>
  private var recovery: ReplicaRecovery

  /// The last event whose results the replay has checked or written.
  package var writtenThrough: EventSequence { recovery.endedThrough }

  /// Continues from the newest snapshot in `directory` that has not passed the results of `event`.
  package init(
    _ files: FileSystem, directory: String, toward event: EventSequence,
    reader: LogReader<FileSystem>,
    results: DerivedFileDirectory<FileSystem>, configuration given: ReplicaConfiguration
  ) {
    var configuration = given
    configuration.collectsKeys = false
    configuration.restoresResults = false
    configuration.cacheByteCountMax = 0
    func keep(_ ledger: inout LedgerState) -> Bool {
      ledger.keepResults(in: SharedResults(results), isRestored: true)
        && ledger.keep(
          newest: given.heldTransactionsMax, past: SealedTransactions(reader),
          ids: DerivedFileDirectory(files, .ids, dataDirectory: directory),
          filterByteCountMax: given.idFilterByteCountMax, log: reader.recordReader)
    }
    let snapshots = SnapshotDirectory(files, dataDirectory: directory, clusterID: given.cluster)
    self.reader = reader
    self.snapshots = snapshots
    if var saved = snapshots.newest({ _ in }), saved.ledger.endedThrough < event,
      keep(&saved.ledger)
    {
      recovery = saved.recovery(configuration, knownCommitted: LogIndex(.max))
      return
    }
    snapshots.remove(after: .zero)
    var ledger = LedgerState(seed: files.hashSeed)
    let isKept = keep(&ledger)
    precondition(isKept, "an empty ledger needs no files")
    recovery = ReplicaRecovery(
      configuration: configuration, knownCommitted: LogIndex(.max), ledger: ledger)
  }

  /// Applies some batches. It stops after the one that ends a segment, and writes those results.
  ///
  /// Precondition: the running ledger has ended the segment with the event after
  /// ``writtenThrough``. So all batches that are applied are committed.
  package mutating func advance() throws(Failure) {
    let next = recovery.applied.index.next
    let before = writtenThrough
    let batches: [Batch]
    do { batches = try reader.batches(from: next, byteLimit: Self.stepByteCount) } catch {
      throw .log(error)
    }
    guard !batches.isEmpty else { throw .log(.failed) }
    for batch in batches where writtenThrough == before {
      do throws(RestoreError) { try recovery.restore(batch) } catch {
        // The log may have been cut since the snapshot.
        if case .otherHistory = error { snapshots.remove(after: .zero) }
        throw .ledger("\(error)")
      }
    }
  }

  /// Writes a snapshot. A failure only costs time after the next start.
  package func save() {
    if let image = recovery.image() { _ = try? snapshots.write(image) }
  }

  /// Removes the files of a replay that is not needed any more.
  package static func discard(_ directory: String, in files: FileSystem) {
    for folder in ["/snapshots", "/ids", ""].map({ directory + $0 }) {
      for name in (try? files.list(folder)) ?? [] { try? files.remove(folder + "/" + name) }
    }
    try? files.remove(directory)
  }
}

/// Lets a replaying ledger share the results files of the running one. It leaves the running
/// ledger's unfinished files alone, and writes its own immediately.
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
  var restorer: (any ResultsRestorer)? { files.restorer }
}
