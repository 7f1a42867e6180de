import Evidence
package import TerminalKit
import Audit
import Bytes
import CHost
import CommandKit
import FoundationEssentials
import Glibc
import HostFiles
import SegmentLog

/// Continues a backup. The new one is made beside it, with hard links to its sealed segments, and
/// then both change places at once. So the directory has a complete backup at every moment.
package struct BackupIncrement {
  let earlier: EarlierBackup
  /// Where the new backup is made.
  let staging: String
  /// The open lock file. It has the name of the segment that was hashed last.
  private let lockFile: Int32
  let checksAll: Bool

  /// Returns how many bytes of the earlier segments a run rehashes, so that hourly runs cover all
  /// of them in a week.
  static func share(of byteCount: UInt64) -> UInt64 { max(byteCount / 168, 256 << 20) }

  /// What a run has found out about the earlier segments.
  struct Check {
    /// The segments that are missing, are not listed, or differ from the list.
    var doubtful: [SegmentID] = []
    var unreadCount = 0
    /// The last segment that this run has rehashed.
    var last: SegmentID?
  }

  /// Returns why a directory that exists cannot be replaced by the next backup, or nil if it can.
  package static func obstacle(at path: String) -> String? {
    // A rename compares the mounts before it looks for the file, so this also finds a bind mount.
    if rename("\(path)/.no-such-file", "\(path)/../.no-such-file") != 0, errno == EXDEV {
      return "\(path) is a mount point, so an incremental backup cannot replace it. "
        + "Use a directory inside it."
    }
    guard faccessat(AT_FDCWD, "\(path)/..", W_OK, AT_EACCESS) != 0, errno == EACCES else {
      return nil
    }
    return "the user \(geteuid()) cannot write to the parent directory of \(path), so an "
      + "incremental backup cannot replace it. Use a directory inside it."
  }

  /// Returns nil if there is no complete backup at `given`. The lock stays until the process ends.
  package init?(of given: String, checksAll: Bool) throws(CommandFailure) {
    self.checksAll = checksAll
    let marks = [BackupLayout.listName, BackupLayout.checkpointName]
    guard marks.contains(where: { Files.mayExist("\(given)/\($0)") }) else { return nil }
    if let obstacle = Self.obstacle(at: given) { throw CommandFailure(.refused, obstacle) }
    let url = URL(filePath: given).resolvingSymlinksInPath()
    let path = url.path(percentEncoded: false)
    let parent = url.deletingLastPathComponent()
    staging = parent.appending(path: ".\(url.lastPathComponent).increment").path(
      percentEncoded: false)
    lockFile = open(staging + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    guard lockFile >= 0 else { throw Self.failure("\(staging).lock cannot be written") }
    guard flock(lockFile, LOCK_EX | LOCK_NB) == 0 else {
      throw CommandFailure(.refused, "another backup run is writing to \(given).")
    }
    do { earlier = try EarlierBackup(path, in: PosixFileSystem()) } catch {
      if error.isOfNewerVersion { throw CommandFailure(.newerVersion, error.sentence) }
      throw CommandFailure(
        .refused, error.sentence + " Move \(given) away: the next run then makes a full backup.")
    }
    let inLog = (try? PosixFileSystem().list("\(path)/\(BackupLayout.logName)")) ?? []
    let others = ((try? PosixFileSystem().list(path)) ?? []).filter {
      !BackupLayout.names.contains($0)
    }
    if let other = (others + inLog.filter { SegmentID(fileName: $0) == nil }.map { "log/" + $0 })
      .first
    {
      throw CommandFailure(.refused, "\(other) in \(given) is not part of a backup; move it away.")
    }
  }

  private static func failure(_ what: String) -> CommandFailure {
    CommandFailure(.refused, "\(what): \(systemErrorText(errno)). The earlier backup is unchanged.")
  }

  /// Removes what an earlier attempt or run has left.
  package func clear() {
    for path in [staging, staging + BackupLayout.partialSuffix] {
      try? FileManager.default.removeItem(atPath: path)
    }
  }

  /// Compares the earlier segments with a node's list. It hashes those that have another length or
  /// were written after the backup, and the next share of the others.
  func check(_ listed: [BackupSource.Listed]) -> Check {
    var name = [UInt8](repeating: 0, count: 64)
    let count = max(0, pread(lockFile, &name, name.count, 0))
    let hashedLast = SegmentID(fileName: String(decoding: name[..<count], as: UTF8.self))
    let old = listed.filter { $0.id < earlier.last }
    let split = old.count { $0.id <= hashedLast ?? earlier.last }
    let share = Self.share(of: old.reduce(0) { $0 + $1.byteCount })
    var check = Check()
    var hashed = UInt64(0)
    let made = FileStatus("\(earlier.path)/\(BackupLayout.listName)")?.modifiedSeconds ?? 0
    for segment in old[split...] + old[..<split] {
      let path = "\(earlier.path)/log/\(segment.id.fileName)"
      if checksAll || hashed < share {
        (hashed, check.last) = (hashed + segment.byteCount, segment.id)
      } else if earlier.sealed[segment.id] != nil, let file = FileStatus(path),
        file.byteCount == segment.byteCount, file.modifiedSeconds <= made
      {
        check.unreadCount += 1
        continue
      }
      let digest = try? PosixFileSystem().digest(path)
      if digest == nil || digest != earlier.sealed[segment.id] { check.doubtful.append(segment.id) }
    }
    return check
  }

  /// Shares the sealed segments with the incomplete directory `partial`.
  func link(into partial: String) throws(CommandFailure) {
    for name in earlier.segments.filter({ $0 < earlier.last }).map({ "log/" + $0.fileName })
    where Glibc.link("\(earlier.path)/\(name)", "\(partial)/\(name)") != 0 && errno != ENOENT {
      throw Self.failure("cannot create a hard link to \(name) in \(partial)")
    }
    // Claims can be rebuilt, and the backup is whole without earlier checkpoints.
    for folder in [SegmentClaims.directoryName, BackupLayout.earlierName] {
      try? Files.makeDirectory("\(partial)/\(folder)")
      for name in (try? PosixFileSystem().list("\(earlier.path)/\(folder)")) ?? [] {
        _ = Glibc.link("\(earlier.path)/\(folder)/\(name)", "\(partial)/\(folder)/\(name)")
      }
    }
    let kept = "\(partial)/\(BackupLayout.earlierName)"
    _ = Glibc.link(
      "\(earlier.path)/\(BackupLayout.checkpointName)",
      "\(kept)/\(LogCheckpoint.fileName(at: earlier.checkpoint.index))")
    try? PosixFileSystem().syncDirectory(kept)
  }

  /// Puts the complete new backup in the place of the earlier one.
  func finish(after check: Check) throws(CommandFailure) {
    let files = PosixFileSystem()
    try? files.copyPermissions(of: earlier.path, to: staging)
    guard chost_exchange_paths(staging, earlier.path) == 0,
      (try? files.syncDirectory(staging + "/..")) != nil
    else { throw Self.failure("cannot atomically exchange \(earlier.path) with \(staging)") }
    if let name = check.last?.fileName { _ = pwrite(lockFile, name, name.utf8.count, 0) }
    clear()
  }
}
