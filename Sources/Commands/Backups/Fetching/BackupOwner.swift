package import TerminalKit
import FoundationEssentials
import Glibc
import HostFiles

/// Keeps a backup with one user, because another one's next run could not replace its files.
package enum BackupOwner {
  /// If the process runs as root, switches to the owner of the backup or of its parent directory.
  package static func become(of path: String) {
    var place = URL(filePath: path).absoluteURL.standardized
    var directory: String { place.path(percentEncoded: false) }
    if FileStatus(directory)?.owner == 0, (try? PosixFileSystem().list(directory)) == [],
      let parent = FileStatus(directory + "/.."), parent.isForeignToRoot
    {
      _ = lchown(directory, parent.owner, .max)
    }
    while FileStatus(directory) == nil, place.pathComponents.count > 1 {
      place.deleteLastPathComponent()
    }
    guard let status = FileStatus(directory), status.becomeOwner() else { return }
    Terminal.note("Acting as the user \(status.owner), who owns \(directory)")
  }

  /// Throws if the backup is another user's, and this one cannot change it.
  package static func require(of path: String) throws(CommandFailure) {
    guard let status = FileStatus(path), status.owner != geteuid(),
      faccessat(AT_FDCWD, path, W_OK, AT_EACCESS) != 0, errno == EACCES
    else { return }
    throw CommandFailure(
      .refused,
      "\(path) belongs to the user \(status.owner). Run the backup as that user, or as root:"
        + " chown -R \(geteuid()) \(path)")
  }
}
