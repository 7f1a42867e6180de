import Bytes
import Glibc
import Ledger
import DerivedFiles
import SegmentLog
import Synchronization

/// Takes the results that a replay makes, and compares them with a node's files instead of writing
/// them. A missing file is no fault: the node writes it after the segment, or at its next start.
final class ComparedResults: DerivedFileStorage {
  /// Compares what is written with a file.
  private final class Comparison: DerivedFile {
    let stored: (any DerivedFile)?
    /// The length that was written, and whether the file has other bytes there.
    let state = Mutex((byteCount: UInt64(0), differs: false))

    init(_ stored: (any DerivedFile)?) { self.stored = stored }

    func size() -> UInt64 { state.withLock { $0.byteCount } }

    func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer)
      throws(DerivedFileProblem)
    {
      throw .file("compared results are not kept")
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) {
      guard let stored, let ours = bytes.baseAddress else { return }
      let theirs = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: 8)
      defer { theirs.deallocate() }
      let isRead = (try? stored.read(at: offset, into: theirs)) != nil
      let isEqual = isRead && theirs.baseAddress.map { memcmp($0, ours, bytes.count) } == 0
      state.withLock { $0 = (offset + UInt64(bytes.count), $0.differs || !isEqual) }
    }

    func sync() {}

    var differs: Bool {
      guard let stored, !stored.isResultsOfOtherVersion else { return false }
      return state.withLock { $0.differs || (try? stored.size()) != $0.byteCount }
    }
  }

  private let stored: any DerivedFileStorage
  private let path: @Sendable (ClosedRange<EventSequence>) -> String
  private let state = Mutex<(open: Comparison?, fault: LogFault?)>((nil, nil))

  /// Creates the results in the data directory of a log. Returns nil if it has none.
  convenience init?(ofLog directory: String, in files: some LogFileSystem) {
    guard directory.hasSuffix("/log") else { return nil }
    let data = String(directory.dropLast("/log".count))
    guard (try? files.list("\(data)/\(DerivedFileKind.results.rawValue)"))?.isEmpty == false else {
      return nil
    }
    self.init(in: data, files)
  }

  init(in data: String, _ files: some LogFileSystem) {
    let stored = DerivedFileDirectory(files, .results, dataDirectory: data)
    self.stored = stored
    path = { stored.name($0) }
  }

  /// The first file that differs.
  var fault: LogFault? { state.withLock { $0.fault } }

  func create(_ range: ClosedRange<EventSequence>) -> any DerivedFile {
    let comparison = Comparison(try? stored.open(range))
    state.withLock { $0.open = comparison }
    return comparison
  }

  func complete(_ range: ClosedRange<EventSequence>) {
    state.withLock { state in
      guard state.open.take()?.differs == true, state.fault == nil else { return }
      state.fault = LogFault(
        path: path(range), offset: 0, index: .zero,
        reason: "these results differ from a replay of the log. The log is not affected: remove "
          + "the file and restart the node, which rebuilds it")
    }
  }

  func open(_ range: ClosedRange<EventSequence>) throws(DerivedFileProblem) -> any DerivedFile {
    throw .file("compared results are not kept")
  }

  func beside(_ work: @escaping @Sendable () -> Void) { work() }
  func ranges() -> [ClosedRange<EventSequence>] { [] }
  func remove(_ range: ClosedRange<EventSequence>) {}
  func failed(_ problem: DerivedFileProblem) {}
  func saved(through sequence: EventSequence) {}
  var freeByteCount: UInt64? { nil }
  var savedThrough: EventSequence { .zero }
}
