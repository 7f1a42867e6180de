import Bytes
package import SegmentLog
import Synchronization

/// A file system that counts the bytes read from it.
package struct ByteCountingFiles<Base: LogFileSystem>: LogFileSystem {
  private let base: Base
  private let counter: ByteCounter

  /// Counts the bytes read from `base` through this value.
  package init(_ base: Base) {
    self.base = base
    counter = ByteCounter()
  }

  /// Number of bytes read so far.
  package var byteCount: UInt64 { counter.byteCount }

  /// Forwards to the base file system.
  package func createDirectory(_ path: String) throws(FileError) { try base.createDirectory(path) }

  /// Forwards to the base file system.
  package func list(_ directory: String) throws(FileError) -> [String] { try base.list(directory) }

  /// Forwards to the base file system. Reads of the file are counted.
  package func open(_ path: String, _ mode: FileMode) throws(FileError) -> CountedFile<Base.File> {
    CountedFile(try base.open(path, mode), counter)
  }

  /// Forwards to the base file system, and counts the whole file.
  package func map(_ path: String) throws(FileError) -> MappedBytes {
    let bytes = try base.map(path)
    counter.add(bytes.byteCount)
    return bytes
  }

  /// Forwards to the base file system.
  package func remove(_ path: String) throws(FileError) { try base.remove(path) }

  /// Forwards to the base file system.
  package func rename(_ path: String, to newPath: String) throws(FileError) {
    try base.rename(path, to: newPath)
  }

  /// Forwards to the base file system.
  package func syncDirectory(_ directory: String) throws(FileError) {
    try base.syncDirectory(directory)
  }
}

/// A file whose read bytes are counted.
package final class CountedFile<Base: LogFile>: LogFile {
  private let base: Base
  private let counter: ByteCounter

  fileprivate init(_ base: Base, _ counter: ByteCounter) {
    self.base = base
    self.counter = counter
  }

  /// Forwards to the base file, and counts the bytes read.
  package func read(
    at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer
  ) throws(FileError) -> Int {
    let count = try base.read(at: offset, into: buffer)
    counter.add(count)
    return count
  }

  /// Forwards to the base file.
  package func write(_ bytes: borrowing RawSpan, at offset: UInt64) throws(FileError) {
    try base.write(bytes, at: offset)
  }

  /// Forwards to the base file.
  package func size() throws(FileError) -> UInt64 { try base.size() }

  /// Forwards to the base file.
  package func sync() throws(FileError) { try base.sync() }

  /// Forwards to the base file.
  package func truncate(to byteCount: UInt64) throws(FileError) {
    try base.truncate(to: byteCount)
  }

}

private final class ByteCounter: Sendable {
  private let count = Atomic<UInt64>(0)

  var byteCount: UInt64 { count.load(ordering: .relaxed) }

  func add(_ bytes: Int) { count.add(UInt64(bytes), ordering: .relaxed) }
}
