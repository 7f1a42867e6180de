import Audit
import CHost
import CommandKit
import FoundationEssentials
import Glibc
import HostFiles
import SegmentLog

/// Continues a backup. The new one is made beside it, with hard links to its sealed segments, and
/// then both change places at once. So the directory has a complete backup at every moment.
struct BackupIncrement {
  let earlier: EarlierBackup
  /// Where the new backup is made.
  let staging: String

  /// Nil if there is no complete backup at `given`. The lock stays until the process ends.
  init?(of given: String) throws(CommandFailure) {
    guard Files.mayExist("\(given)/\(BackupLayout.listName)") else { return nil }
    let url = URL(filePath: given).resolvingSymlinksInPath()
    let (path, parent) = (url.path(percentEncoded: false), url.deletingLastPathComponent())
    staging = parent.appending(path: ".\(url.lastPathComponent).increment").path(
      percentEncoded: false)
    let lock = open(staging + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    guard lock >= 0 else { throw Self.failure("\(staging).lock cannot be written") }
    guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
      throw CommandFailure(.refused, "another run continues \(given) now.")
    }
    do { earlier = try EarlierBackup(path, in: PosixFileSystem()) } catch {
      throw CommandFailure(error.isOfNewerVersion ? .newerVersion : .refused, error.sentence)
    }
    let own = [
      BackupLayout.listName, SegmentClaims.directoryName, "log", "checkpoint", "trust-policy",
      "succession",
    ]
    if let other = try? PosixFileSystem().list(path).first(where: { !own.contains($0) }) {
      throw CommandFailure(.refused, "\(other) in \(given) is no part of a backup; move it away.")
    }
  }

  private static func failure(_ what: String) -> CommandFailure {
    CommandFailure(.refused, "\(what): \(systemErrorText(errno)). The earlier backup stays.")
  }

  /// Removes what an earlier try or run has left.
  func clear() {
    for path in [staging, staging + BackupLayout.partialSuffix] {
      try? FileManager.default.removeItem(atPath: path)
    }
  }

  /// Shares the sealed segments with the incomplete directory `partial`.
  func link(into partial: String) throws(CommandFailure) {
    for name in earlier.sealed.keys
    where Glibc.link("\(earlier.path)/\(name)", "\(partial)/\(name)") != 0 {
      throw Self.failure("\(name) cannot get a hard link in \(partial)")
    }
    // Claims can be made again, so a failure does no harm.
    let claims = SegmentClaims.directoryName
    try? Files.makeDirectory("\(partial)/\(claims)")
    for name in (try? PosixFileSystem().list("\(earlier.path)/\(claims)")) ?? [] {
      _ = Glibc.link("\(earlier.path)/\(claims)/\(name)", "\(partial)/\(claims)/\(name)")
    }
  }

  /// Puts the complete new backup in the place of the earlier one.
  func finish() throws(CommandFailure) {
    let files = PosixFileSystem()
    try? files.copyPermissions(of: earlier.path, to: staging)
    guard chost_exchange_paths(staging, earlier.path) == 0,
      (try? files.syncDirectory(staging + "/..")) != nil
    else { throw Self.failure("\(earlier.path) cannot change places with \(staging)") }
    clear()
  }
}
