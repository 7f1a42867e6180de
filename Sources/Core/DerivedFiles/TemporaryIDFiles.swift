package import Bytes
package import Ledger
package import SegmentLog

/// Files of old transaction ids for a ledger that is rebuilt for a report. They have no names, so
/// nothing is left when the process ends, however it ends.
package final class TemporaryIDFiles<FileSystem: LogFileSystem>: DerivedFileStorage {
  private let fileSystem: FileSystem
  private let tasks = BackgroundTasks()

  /// Files in the temporary directory of `fileSystem`.
  package init(_ fileSystem: FileSystem) { self.fileSystem = fileSystem }

  deinit { tasks.finish() }

  /// None: only the ledger that created a file can use it.
  package func ranges() -> [ClosedRange<EventSequence>] { [] }

  /// Fails: there is no file to open.
  package func open(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    throw .file("a temporary file cannot be opened again")
  }

  /// Creates a file. It is gone when the ledger releases it.
  package func create(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    OpenIDFile(
      try idFiles { () throws(FileError) in
        guard let file = try fileSystem.temporaryFile() else { throw FileError.noRoom("") }
        return file
      }, isDurable: false)
  }

  /// Does nothing: the file has no name.
  package func complete(_ range: ClosedRange<EventSequence>) {}

  /// Does nothing: the file has no name.
  package func remove(_ range: ClosedRange<EventSequence>) {}

  /// Starts work on a thread of its own.
  package func beside(_ work: @escaping @Sendable () -> Void) { tasks.start(in: fileSystem, work) }

  /// Not known. If a file does not fit, its payments stay in memory.
  package var freeByteCount: UInt64? { nil }

  /// Reports that the payments stay in memory.
  package func failed(_ problem: DerivedFileProblem) {
    let reason =
      switch problem {
      case .file(let reason): reason
      case .damaged: "a temporary file has changed since it was written"
      case .crowded: "too many transaction ids have almost the same hash"
      }
    fileSystem.temporaryFileFailed(reason: reason)
  }

  /// Zero: no file outlives the ledger.
  package var savedThrough: EventSequence { .zero }

  /// Does nothing: no snapshot is written.
  package func saved(through sequence: EventSequence) {}
}
