import CHost
import Glibc
package import SegmentLog
import Synchronization

/// The files that a user names on a command line. `-` is standard input. A pipe (also `<(curl …)`
/// of a shell) is read once, completely, and kept in memory, because reports read files in any
/// order and more than once.
package struct GivenFiles: LogFileSystem {
  /// Maximum number of bytes read from a pipe.
  package static let pipeByteCountMax = 64 << 20

  private let base: PosixFileSystem
  private let kept = KeptPipes()

  /// Creates access to the host's files. `base` opens all that are not pipes.
  package init(_ base: PosixFileSystem = PosixFileSystem()) { self.base = base }

  /// A random number, like ``PosixFileSystem``.
  package var hashSeed: UInt64 { base.hashSeed }

  /// Reports the failure, like ``PosixFileSystem``.
  package func temporaryFileFailed(reason: String) { base.temporaryFileFailed(reason: reason) }

  /// Bytes to open ahead, like ``PosixFileSystem``.
  package var aheadByteCount: Int { base.aheadByteCount }

  /// Starts work on another thread, like ``PosixFileSystem``.
  package func beside(_ work: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
    base.beside(work)
  }

  /// Starts long work on a thread of its own, like ``PosixFileSystem``.
  package func inBackground(
    _ work: @escaping @Sendable () -> Void
  ) -> @Sendable () -> Void {
    base.inBackground(work)
  }

  /// Creates a directory, like ``PosixFileSystem``.
  package func createDirectory(_ path: String) throws(FileError) { try base.createDirectory(path) }

  /// Lists a directory, like ``PosixFileSystem``.
  package func list(_ directory: String) throws(FileError) -> [String] { try base.list(directory) }

  /// Opens a file, or the content that was read from a pipe. Errors: file errors; `EFBIG` for a
  /// pipe with more than ``pipeByteCountMax`` bytes.
  package func open(_ path: String, _ mode: FileMode) throws(FileError) -> PosixFile {
    guard mode == .read, Self.isPipe(path) else { return try base.open(path, mode) }
    return try kept.file(path)
  }

  /// Maps a file. Pipes cannot be mapped.
  package func map(_ path: String) throws(FileError) -> MappedBytes { try base.map(path) }

  /// Removes a file, like ``PosixFileSystem``.
  package func remove(_ path: String) throws(FileError) { try base.remove(path) }

  /// Renames a file, like ``PosixFileSystem``.
  package func rename(_ path: String, to newPath: String) throws(FileError) {
    try base.rename(path, to: newPath)
  }

  /// Creates a symbolic link, like ``PosixFileSystem``.
  package func link(_ path: String, to target: String) throws(FileError) {
    try base.link(path, to: target)
  }

  /// Reads a symbolic link, like ``PosixFileSystem``.
  package func linkTarget(_ path: String) throws(FileError) -> String? {
    try base.linkTarget(path)
  }

  /// Makes directory entries durable, like ``PosixFileSystem``.
  package func syncDirectory(_ directory: String) throws(FileError) {
    try base.syncDirectory(directory)
  }

  /// Creates a file without a name, like ``PosixFileSystem``.
  package func temporaryFile() throws(FileError) -> PosixFile? { try base.temporaryFile() }

  /// Returns the free disk space, like ``PosixFileSystem``.
  package func freeByteCount(_ directory: String) -> UInt64? { base.freeByteCount(directory) }

  private static func isPipe(_ path: String) -> Bool {
    guard path != "-" else { return true }
    var status = stat()
    return stat(path, &status) == 0 && status.isStream
  }
}

/// The contents of pipes, by path.
private final class KeptPipes: Sendable {
  private let files = Mutex<[String: PosixFile]>([:])

  func file(_ path: String) throws(FileError) -> PosixFile {
    if let file = files.withLock({ $0[path] }) { return file }
    let file = try Self.read(path)
    files.withLock { $0[path] = file }
    return file
  }

  /// Copies a pipe's content into an in-memory file (memfd_create(2)).
  private static func read(_ path: String) throws(FileError) -> PosixFile {
    let source =
      path == "-"
      ? STDIN_FILENO : Int32(try retrying(.open, path) { Glibc.open(path, O_RDONLY | O_CLOEXEC) })
    defer { if source != STDIN_FILENO { close(source) } }
    let memory = try retrying(.open, path) { chost_memory_file("pipe") }
    let file = PosixFile(descriptor: Int32(memory), path: path)
    var piece = [UInt8](repeating: 0, count: 1 << 16)
    var length = 0
    while true {
      let count = try retrying(.read, path) {
        piece.withUnsafeMutableBytes { Glibc.read(source, $0.baseAddress, $0.count) }
      }
      guard count > 0 else { return file }
      guard length + count <= GivenFiles.pipeByteCountMax else {
        throw FileError(operation: .read, path: path, errno: EFBIG)
      }
      try file.write(piece.span.bytes.extracting(0..<count), at: UInt64(length))
      length += count
    }
  }
}
