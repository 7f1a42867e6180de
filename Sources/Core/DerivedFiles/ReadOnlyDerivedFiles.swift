package import Bytes
package import Ledger
package import SegmentLog

/// The derived files of a node that may be running, for a report. It changes nothing in the node's
/// directory, so what the ledger would write stays in its memory.
package final class ReadOnlyDerivedFiles<FileSystem: LogFileSystem>: DerivedFileStorage {
  private let directory: DerivedFileDirectory<FileSystem>

  package init(_ files: FileSystem, _ kind: DerivedFileKind, dataDirectory: String) {
    directory = DerivedFileDirectory(files, kind, dataDirectory: dataDirectory)
  }

  package func ranges() -> [ClosedRange<EventSequence>] { Array(directory.present()) }

  package func open(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    try directory.open(range)
  }

  package func create(
    _ range: ClosedRange<EventSequence>
  ) throws(DerivedFileProblem) -> any DerivedFile {
    throw .file("a report writes no file of a node")
  }

  package func complete(_ range: ClosedRange<EventSequence>) {}
  package func remove(_ range: ClosedRange<EventSequence>) {}
  package func beside(_ work: @escaping @Sendable () -> Void) { work() }
  package var freeByteCount: UInt64? { 0 }
  package func failed(_ problem: DerivedFileProblem) {}
  package var savedThrough: EventSequence { .zero }
  package func saved(through sequence: EventSequence) {}
}
