import Audit
import SegmentLog

/// A directory that is filled under a temporary name and gets its final name when all its content
/// is complete. Existing files are never removed.
struct PartialDirectory<Files: LogFileSystem> {
  /// The final path, without trailing slashes.
  let path: String
  /// The path while the directory is incomplete.
  let partial: String
  /// Whether an empty directory exists already. It may be a mount point or have its own
  /// permissions, so it is kept.
  private let isThere: Bool
  private let files: Files

  private static var innerName: String { ".partial" }

  /// Checks the target before any work is done. Throws if it is a file, a dangling link, or a
  /// directory that is not empty.
  init(_ given: String, in files: Files) throws(BackupProblem) {
    self.files = files
    guard !given.isEmpty else { throw .unnamed }
    let path = LogSource.withoutTrailingSlashes(given)
    self.path = path
    let found: Result<[String], FileError> = Result { () throws(FileError) in try files.list(path) }
    switch found {
    case .success(let names):
      // A new file system has `lost+found`.
      guard names.allSatisfy([Self.innerName, "lost+found"].contains) else { throw .taken(path) }
      (partial, isThere) = ("\(path)/\(Self.innerName)", true)
    case .failure(let error):
      // 2 is ENOENT. A dangling link gives ENOENT too, although the name exists.
      let target = try? files.linkTarget(path)
      guard error.errno == 2, target == nil else {
        throw error.errno == 2 || error.errno == 20 ? .notADirectory(path) : .audit(.file(error))
      }
      (partial, isThere) = (path + BackupLayout.partialSuffix, false)
    }
  }

  /// Removes the incomplete directory after a failure.
  func abandon() { files.removeTree(partial) }

  /// Gives the directory its final name. `last`: the file whose absence marks the directory as
  /// incomplete; it is moved last.
  func finish(last: String) throws(FileError) {
    try files.syncDirectory(partial)
    guard isThere else {
      try files.rename(partial, to: path)
      return try files.syncDirectory(LogSource.parent(of: path))
    }
    for name in try files.list(partial) where name != last {
      try files.rename("\(partial)/\(name)", to: "\(path)/\(name)")
    }
    try files.syncDirectory(path)
    try files.rename("\(partial)/\(last)", to: "\(path)/\(last)")
    try files.remove(partial)
    try files.syncDirectory(path)
  }
}
