import Ledger
import SegmentLog

/// An open file of old transaction ids.
final class OpenIDFile<File: LogFile>: DerivedFile {
  private let file: File
  private let isDurable: Bool

  /// `isDurable`: the file must outlast the machine's next failure.
  init(_ file: File, isDurable: Bool = true) {
    self.file = file
    self.isDurable = isDurable
  }

  var isLinked: Bool { file.isLinked }

  func size() throws(DerivedFileProblem) -> UInt64 {
    try idFiles { () throws(FileError) in try file.size() }
  }

  func read(
    at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
  ) throws(DerivedFileProblem) {
    let count = try idFiles { () throws(FileError) in try file.read(at: offset, into: buffer) }
    guard count == buffer.count else { throw .damaged }
  }

  func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(DerivedFileProblem) {
    try idFiles { () throws(FileError) in try file.write(bytes.bytes, at: offset) }
  }

  func sync() throws(DerivedFileProblem) {
    guard isDurable else { return }
    try idFiles { () throws(FileError) in try file.sync() }
  }
}

/// Runs a file operation and turns its error into an ``Ledger/DerivedFileProblem``.
func idFiles<T>(_ body: () throws(FileError) -> T) throws(DerivedFileProblem) -> T {
  do { return try body() } catch { throw .file("\(error)") }
}
