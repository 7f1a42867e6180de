/// The text of a Linux error number (errno(3)), for example `ENOSPC: no space left on device`.
package func systemErrorText(_ number: Int32) -> String {
  let known: (name: String, words: String)? =
    switch number {
    case 1: ("EPERM", "operation not permitted")
    case 2: ("ENOENT", "no such file or directory")
    case 5: ("EIO", "input/output error")
    case 9: ("EBADF", "bad file descriptor")
    case 11: ("EAGAIN", "resource temporarily unavailable")
    case 12: ("ENOMEM", "cannot allocate memory")
    case 13: ("EACCES", "permission denied")
    case 16: ("EBUSY", "device or resource busy")
    case 17: ("EEXIST", "file exists")
    case 18: ("EXDEV", "on another file system")
    case 20: ("ENOTDIR", "not a directory")
    case 21: ("EISDIR", "is a directory")
    case 22: ("EINVAL", "invalid argument")
    case 23: ("ENFILE", "too many open files in the system")
    case 24: ("EMFILE", "too many open files")
    case 26: ("ETXTBSY", "text file busy")
    case 27: ("EFBIG", "file too large")
    case 28: ("ENOSPC", "no space left on device")
    case 29: ("ESPIPE", "not a regular file, but a pipe or a device")
    case 30: ("EROFS", "read-only file system")
    case 31: ("EMLINK", "too many links")
    case 36: ("ENAMETOOLONG", "file name too long")
    case 39: ("ENOTEMPTY", "directory not empty")
    case 40: ("ELOOP", "too many levels of symbolic links")
    case 74: ("EBADMSG", "the file system is corrupted")
    case 95: ("EOPNOTSUPP", "operation not supported")
    case 98: ("EADDRINUSE", "address already in use")
    case 99: ("EADDRNOTAVAIL", "no such address on this host")
    case 110: ("ETIMEDOUT", "connection timed out")
    case 111: ("ECONNREFUSED", "connection refused")
    case 113: ("EHOSTUNREACH", "no route to host")
    case 116: ("ESTALE", "stale file handle")
    case 117: ("EUCLEAN", "the file system is corrupted")
    case 122: ("EDQUOT", "disk quota exceeded")
    default: nil
    }
  return known.map { "\($0.name): \($0.words)" } ?? "system error \(number)"
}

extension FileOperation {
  /// The operation as a verb phrase that follows "cannot".
  package var words: String {
    switch self {
    case .list: "list"
    case .createDirectory: "create the directory"
    case .open: "open"
    case .read: "read"
    case .write: "write"
    case .size: "read the size of"
    case .sync: "sync"
    case .truncate: "truncate"
    case .preallocate: "reserve disk space for"
    case .remove: "remove"
    case .rename: "rename"
    case .link: "create or read the link"
    case .syncDirectory: "sync the directory"
    case .map: "map"
    case .lock: "lock"
    }
  }
}
