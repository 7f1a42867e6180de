import Backups
import TerminalKit
import ArgumentParser
import Audit
import Buckets
import HostFiles
import Synchronization

typealias AuditFiles = BucketFiles<PosixFileSystem>

private let wasMemoryNoted = Atomic(false)

/// The local file system. If temporary data must stay in memory, it warns immediately, because the
/// kernel may kill the process before the report is complete.
private let localFiles = PosixFileSystem { reason in
  guard !wasMemoryNoted.exchange(true, ordering: .relaxed) else { return }
  Terminal.complain(
    "note: temporary files cannot be used (\(reason)). The report stays correct, but its memory"
      + " grows with the log. Set TMPDIR to a directory with free space.")
}

private let backups = AttachedBackups()

/// The files of all reports.
let hostFiles = AuditFiles(localFiles, with: backups)
/// The file system for arguments that may also name a pipe.
let givenFiles = BucketFiles(GivenFiles(localFiles), with: backups)

/// Makes a backup readable if a path is the URL of one, and returns its history. With
/// `allowsDamage`, an older manifest stands in for a corrupted one.
@discardableResult
func attach(_ path: String, allowsDamage: Bool = false) throws -> BucketHistory? {
  do throws(BucketError) {
    if BucketURL.isMeant(by: path) { return try backups.attach(path, allowsDamage: allowsDamage) }
    try BucketHistory.requireNoDownload(at: path)
    FileModes.follow(source: path)
    return nil
  } catch {
    throw complain(of: error, isVerdict: allowsDamage)
  }
}

/// Prints an error. With `isVerdict`, corruption is reported as a finding rather than as an
/// unreadable file.
func complain(of error: BucketError, isVerdict: Bool) -> ExitCode {
  Terminal.complain(error.failure.message)
  return switch error {
  case .damaged: ExitCode(isVerdict ? .fault : .unreadable)
  case .refused, .unreachable: ExitCode(.unreadable)
  case .settings: ExitCode(.usage)
  case .newerVersion: ExitCode(.newerVersion)
  }
}

private let wasSandboxNoted: Atomic<Bool> = Atomic(false)

/// Says once on standard error that the ledger is a sandbox, because CSV has no place for that.
func noteSandbox() {
  guard !wasSandboxNoted.exchange(true, ordering: .relaxed) else { return }
  Terminal.complain("note: " + Provenance.sandboxNote)
}
