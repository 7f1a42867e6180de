import Glibc
import SegmentLog

/// Keeps every file that this process creates private. It narrows the umask, so that no writer can
/// forget it, libraries included.
package enum FileModes {
  /// Allows at most the mode 0640 for files, and 0750 for directories.
  package static func restrict() { narrow(by: 0o027) }

  /// Allows the group nothing if it cannot read a source of this process's output: the file, or the
  /// directory and the log in it.
  package static func follow(source path: String) {
    func isPrivate(_ path: String) -> Bool {
      var status = stat()
      return stat(path, &status) == 0 && [S_IFREG, S_IFDIR].contains(status.st_mode & S_IFMT)
        && status.st_mode & S_IRGRP == 0
    }
    let segments: [String] = [path, path + "/log"].compactMap { folder in
      (try? PosixFileSystem().list(folder))?.first { SegmentID(fileName: $0) != nil }.map {
        "\(folder)/\($0)"
      }
    }
    if ([path, path + "/log"] + segments).contains(where: isPrivate) { narrow(by: 0o077) }
  }

  /// Takes from an existing file the permissions that a new one would not get. Call it before a
  /// write that keeps the file's mode.
  package static func restrict(existing path: String) {
    var status = stat()
    guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return }
    chmod(path, status.st_mode & 0o777 & ~narrow(by: 0))
  }

  @discardableResult
  private static func narrow(by bits: mode_t) -> mode_t {
    let mask: mode_t = umask(0o077) | bits
    umask(mask)
    return mask
  }
}
