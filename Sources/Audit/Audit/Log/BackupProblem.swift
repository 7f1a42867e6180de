package import SegmentLog

/// Why a backup could not be made or cannot be used.
package enum BackupProblem: Error, Sendable {
  /// The target directory (of a backup or a restore) already exists and is not empty.
  case taken(String)
  /// The target directory of a new backup already contains a backup.
  case hasBackup(String)
  /// The target path is a file or a dangling symbolic link.
  case notADirectory(String)
  /// The given directory name is empty.
  case unnamed
  /// The file is not a node's private key, or is the key of another node than the one with this
  /// number.
  case notTheKey(String, UInt16)
  /// The backup was interrupted: its list of files is missing.
  case unfinished(String)
  /// The content of a file differs from its entry in the list.
  case changed(String)
  /// The list names a file that is missing.
  case missing(String)
  /// The log does not match its signed checkpoint. The string gives the reason.
  case unproven(String)
  /// A newer version wrote a part of the log. The string says which.
  case newerVersion(String)
  /// The log names no member with this number.
  case notAMember(UInt16, members: [UInt16])
  /// A new member needs a higher number than this.
  case numberTaken(highest: UInt16)
  /// The store with the backup does not respond. The string says why.
  case unreachable(String)
  /// The backup has no checkpoint for the end that a restore is to have. The string says why.
  case notReached(String)
  /// The restore would open closed periods. The string names them.
  case reopens(String)
  /// The restore would omit a revocation, or cannot rule that out.
  case revives(String)
  /// No key outside the backup certifies it.
  case untrusted(String)
  /// The backup is that of a sandbox.
  case sandbox
  /// A file operation failed, or the log or the evidence is invalid.
  case audit(AuditError)
  /// The hard state could not be written.
  case log(LogError)

  /// What went wrong and what to do about it.
  package var sentence: String {
    switch self {
    case .taken(let path): "\(path) already exists and is not empty: specify another directory."
    case .hasBackup(let path):
      "\(path) already exists and is not empty: pass --incremental to extend the backup in it, or "
        + "specify another directory."
    case .notADirectory(let path):
      "\(path) exists and is not a directory. It was not changed. Specify another name."
    case .unnamed: "the name of the directory is empty."
    case .notTheKey(let path, let number):
      "\(path) is not the private key of node \(number) (evidence/key in its data directory)."
    case .unfinished(let path):
      "\(path) is not a complete backup (\(BackupLayout.listName) is missing): it was interrupted "
        + "and must not be used. Make it again."
    case .changed(let path): "\(path) was changed after the backup was made."
    case .missing(let path): "\(path) is missing, although \(BackupLayout.listName) lists it."
    case .unproven(let reason): "the log does not match its signed checkpoint: \(reason)"
    case .newerVersion(let sentence): sentence
    case .notReached(let reason): "nothing is restored: \(reason)"
    case .reopens(let reason):
      "nothing is restored: \(reason) Pass a later --until, or --reopen-periods."
    case .revives(let reason):
      "nothing is restored: \(reason) To continue, pass --revive-access, and repeat the "
        + "revocations before clients connect."
    case .untrusted(let reason):
      "nothing is restored: \(reason). Pass your own trust policy with --policy, or --trust-backup "
        + "if you trust all who could write to the backup."
    case .notAMember(let number, let members):
      "the log names no member \(number), only "
        + "\(members.map(String.init).joined(separator: ", ")). To add a node with a new "
        + "number to the running cluster, pass --join."
    case .numberTaken(let highest):
      "nothing is restored: the log has had members up to \(highest). With --join, pass a "
        + "higher --number."
    case .unreachable(let sentence): sentence
    case .sandbox:
      "nothing is restored: this is the backup of a sandbox, which can never become a production"
        + " ledger."
    case .audit(let error): error.description
    case .log(let error): error.sentence
    }
  }

  /// Whether downloading the segments again might fix the problem. That would not help with a full
  /// disk.
  package var mayBeOfCopy: Bool {
    if case .audit(.file(let error)) = self { return error.isAbsent || error.isUnreadable }
    if case .audit = self { return !isOfNewerVersion }
    return if case .unproven = self { true } else { false }
  }

  /// Whether another run, with other options or later, can use the files that were copied.
  package var leavesCopyUsable: Bool {
    switch self {
    case .notTheKey, .notAMember, .numberTaken, .unreachable, .untrusted: true
    case .taken, .hasBackup, .notADirectory, .unnamed, .unfinished, .changed, .missing, .unproven,
      .newerVersion, .notReached, .reopens, .revives, .sandbox, .audit, .log:
      false
    }
  }

  /// Whether a newer version wrote the log or its evidence.
  package var isOfNewerVersion: Bool {
    if case .audit(let error) = self { return error.status == .newerVersion }
    return if case .newerVersion = self { true } else { false }
  }
}

/// Runs file operations and wraps their error.
package func backing<T>(_ body: () throws(FileError) -> T) throws(BackupProblem) -> T {
  do { return try body() } catch { throw .audit(.file(error)) }
}
