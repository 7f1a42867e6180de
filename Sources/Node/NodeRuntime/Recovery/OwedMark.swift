import SegmentLog

/// How a data directory remembers that its log needs a restore mark: by an empty file
/// `owes-mark-N`, where N is the number of marks that the log must reach.
struct OwedMark<FileSystem: LogFileSystem> {
  private static var prefix: String { "owes-mark-" }

  let files: FileSystem
  let directory: String

  /// Returns the number of marks that the log must reach, or 0 if no file is left. Removes the
  /// files of the `committedCount` marks that the log has.
  func count(beyond committedCount: UInt32) throws(LogError) -> UInt32 {
    var owed: UInt32 = 0
    for name in try wrapping({ () throws(FileError) in try files.list(directory) })
    where name.hasPrefix(Self.prefix) {
      guard let count = UInt32(name.dropFirst(Self.prefix.count)) else { continue }
      if count <= committedCount {
        try? files.remove("\(directory)/\(name)")
      } else {
        owed = max(owed, count)
      }
    }
    return owed
  }

  /// Records durably that one more mark than `loggedCount` is needed.
  func record(after loggedCount: UInt32) throws(LogError) {
    let name: String = "\(Self.prefix)\(loggedCount + 1)"
    try wrapping { () throws(FileError) in
      if try !files.list(directory).contains(name) {
        try files.open("\(directory)/\(name)", .create).sync()
      }
      try files.syncDirectory(directory)
    }
  }

  private func wrapping<Value>(_ body: () throws(FileError) -> Value) throws(LogError) -> Value {
    do { return try body() } catch { throw .file(error) }
  }
}
