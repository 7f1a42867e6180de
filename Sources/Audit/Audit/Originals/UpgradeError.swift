import Bytes
package import SegmentLog

/// Why a directory of format 1 cannot be converted.
package enum UpgradeError: Error, Sendable {
  /// The log or the journal is corrupted or cut, or does not match a footer or a checkpoint.
  case fault(LogFault)
  /// The hard state, a checkpoint or the policy was changed. The text names the file.
  case evidence(String)
  /// The backup's files are not those in its list.
  case backup(BackupProblem)
  /// A process holds the lock of this directory.
  case inUse(String)
  /// The directory is a part of another one, which must be converted as a whole.
  case partOf(String, whole: String)
  /// The directory of segments does not begin with the log's first batch.
  case withoutStart(String)
  /// The directory in which the original files would be kept already exists.
  case originalsExist(String)
  /// Files cannot be renamed between this directory and its parent.
  case otherFileSystem(String)
  /// The user may not read or write a part of this directory.
  case denied(String, FileError)
  /// The directory has a hard state again, although the exchange had moved it.
  case reopened(String)
  /// A file operation failed, or the directory is no log or is of a newer version.
  case audit(AuditError)

  /// What went wrong.
  var reason: String {
    switch self {
    case .fault(let fault): "\(fault.sentence)."
    case .evidence(let problem): "\(problem)."
    case .backup(let problem): problem.sentence
    case .inUse(let path):
      "\(path) is in use by a node or by another upgrade: stop all nodes of the cluster first."
    case .partOf(let path, let whole): "\(path) is a part of \(whole): specify that directory."
    case .withoutStart(let path):
      "\(path) does not begin with the first batch of its log. Specify the data directory "
        + "of the node: its archived segments are converted with it."
    case .originalsExist(let path):
      "\(path) already exists, and the originals would be kept there: move it away."
    case .otherFileSystem(let path):
      "\(path) is on another file system than the rest of the directory. Copy the whole directory "
        + "to one file system, convert the copy, and copy it back."
    case .denied(let path, let error):
      "\(path) cannot be converted: \(error). Run the command as the user who owns its files. If "
        + "they are read-only, convert a copy: `cp -RL \(OtherVersion.shellWord(path)) COPY && "
        + "chmod -R u+w COPY && syncpay upgrade COPY`."
    case .reopened(let path):
      "\(path) has a new hard state file, although an interrupted conversion had begun to "
        + "move its files. Move the files of \(UpgradeLayout.ready)/\(UpgradeLayout.originals) "
        + "that are missing in \(path) back, remove \(UpgradeLayout.ready), and convert again."
    case .audit(let error): error.description
    }
  }

  /// What went wrong and what to do about it.
  package var sentence: String {
    switch self {
    case .fault, .evidence:
      reason
        + " Nothing was converted. Put an intact copy of the file in its place. Or start the "
        + "cluster with its old version, which repairs a log from the other nodes. A journal can "
        + "also be moved out of the directory."
    case .backup, .inUse, .partOf, .withoutStart, .originalsExist, .otherFileSystem, .denied,
      .reopened, .audit:
      reason
    }
  }

  /// Whether a newer version wrote the directory.
  package var isOfNewerVersion: Bool {
    if case .audit(let error) = self { error.status == .newerVersion } else { false }
  }
}

/// Runs file operations and wraps their error.
package func upgrading<T>(_ body: () throws(FileError) -> T) throws(UpgradeError) -> T {
  do { return try body() } catch { throw .audit(.file(error)) }
}
