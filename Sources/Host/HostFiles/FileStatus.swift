package import Glibc

/// What stat(2) says of a file.
package struct FileStatus: Sendable {
  /// The number of the user who owns the file.
  package let owner: UInt32
  /// The file's length.
  package let byteCount: UInt64
  /// The file's last change, in seconds since 1970.
  package let modifiedSeconds: Int
  private let path: String
  private let group: UInt32

  /// Returns nil if the path cannot be reached.
  package init?(_ path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    self.path = path
    owner = status.st_uid
    group = status.st_gid
    byteCount = UInt64(status.st_size)
    modifiedSeconds = status.st_mtim.tv_sec
  }

  /// Whether this process is root's, and the file another user's.
  package var isForeignToRoot: Bool { geteuid() == 0 && owner != 0 }

  /// Lets root act as the owner of this directory from now on. Returns false, and stays root, if
  /// that user cannot write to it.
  package func becomeOwner() -> Bool {
    var group = group
    guard isForeignToRoot else { return false }
    if setgroups(1, &group) == 0, setegid(group) == 0, seteuid(owner) == 0,
      faccessat(AT_FDCWD, path, W_OK | X_OK, AT_EACCESS) == 0
    {
      return true
    }
    _ = (seteuid(0), setegid(getgid()))
    return false
  }
}

extension stat {
  /// Whether the file is a pipe, a socket or a character device. Reading or writing it can wait for
  /// another program.
  package var isStream: Bool { [S_IFIFO, S_IFSOCK, S_IFCHR].contains(st_mode & S_IFMT) }
}
