import Glibc

/// What changes when an open file is written.
package struct FileVersion: Equatable, Sendable {
  /// Whether it is a file, and no pipe, terminal or directory.
  package let isRegular: Bool
  /// Its length.
  package let byteCount: Int
  private let seconds: Int
  private let nanoseconds: Int

  /// Nil if the system does not say; `errno` has the reason.
  package init?(of descriptor: Int32) {
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { return nil }
    isRegular = status.st_mode & S_IFMT == S_IFREG
    byteCount = status.st_size
    (seconds, nanoseconds) = (status.st_mtim.tv_sec, status.st_mtim.tv_nsec)
  }
}
