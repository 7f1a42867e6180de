import Glibc
package import SegmentLog

/// Locks a data directory for this process. A second daemon on the same directory fails to start.
///
/// Uses an advisory `flock` on the file `lock` in the directory. The kernel releases it whenever
/// the process ends. HAZARD: over NFS, other hosts may not see the lock.
package struct DirectoryLock: ~Copyable, Sendable {
  /// The lock file's name.
  package static let fileName = "lock"

  private let descriptor: Int32

  /// Locks a directory. Creates it if it is missing.
  ///
  /// Errors: file errors. ``isTaken(_:)`` returns whether the reason is that another process holds
  /// the lock.
  package init(_ directory: String) throws(FileError) {
    try PosixFileSystem().createDirectory(directory)
    try self.init(directory + "/" + Self.fileName, flags: O_RDWR | O_CREAT)
  }

  /// Locks an existing directory itself, and creates no file. This excludes only other locks of
  /// this kind, not a daemon.
  package init(withoutFile directory: String) throws(FileError) {
    try self.init(directory, flags: O_RDONLY | O_DIRECTORY)
  }

  private init(_ path: String, flags: Int32) throws(FileError) {
    let descriptor = Int32(try retrying(.lock, path) { Glibc.open(path, flags | O_CLOEXEC, 0o640) })
    let code = flock(descriptor, LOCK_EX | LOCK_NB)
    guard code == 0 else {
      let error = FileError(operation: .lock, path: path, errno: errno)
      close(descriptor)
      throw error
    }
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  /// Whether a process holds the lock of a directory, without keeping the lock. Returns true if
  /// that cannot be determined, and false if the directory has no lock file, for example a copy.
  ///
  /// HAZARD: the check holds a shared lock for a few microseconds. A daemon that starts at that
  /// moment finds the directory locked, exits, and must be started again.
  package static func isHeld(_ directory: String) -> Bool {
    let descriptor = Glibc.open(directory + "/" + fileName, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return errno != ENOENT }
    defer { close(descriptor) }
    guard flock(descriptor, LOCK_SH | LOCK_NB) == 0 else { return true }
    flock(descriptor, LOCK_UN)
    return false
  }

  /// Whether an error means that another process holds the lock.
  package static func isTaken(_ error: FileError) -> Bool {
    error.operation == .lock && error.errno == EWOULDBLOCK
  }
}
