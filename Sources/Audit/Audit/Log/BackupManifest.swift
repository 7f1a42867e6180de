package import Bytes
package import SegmentLog

/// The list of a backup's files with their SHA-256 (`SHA256SUMS`).
package struct BackupManifest {
  /// Maximum size of the list, in bytes.
  private static let byteCountMax: UInt64 = 16 << 20

  /// The files' names, relative to the backup.
  package let names: [String]

  /// Reads the list of the backup at `backup` and compares every file with it. Throws if the backup
  /// is incomplete, or if a file is missing, changed or not listed.
  package init(_ backup: String, in files: some LogFileSystem) throws(BackupProblem) {
    var names: [String] = []
    for (name, digest) in try Self.entries(of: backup, in: files) {
      let found: Digest256
      do throws(FileError) { found = try files.digest("\(backup)/\(name)") } catch {
        // ENOENT.
        throw error.errno == 2 ? .missing("\(backup)/\(name)") : .audit(.file(error))
      }
      guard found == digest else { throw .changed("\(backup)/\(name)") }
      names.append(name)
    }
    let segments = try backing { () throws(FileError) in
      try files.list("\(backup)/\(BackupLayout.logName)")
    }
    for name in segments where !names.contains("\(BackupLayout.logName)/\(name)") {
      throw .changed("\(backup)/\(BackupLayout.logName)/\(name)")
    }
    self.names = names
  }

  /// The lines of a backup's list. Throws if the backup is incomplete.
  package static func entries(
    of backup: String, in files: some LogFileSystem
  ) throws(BackupProblem) -> [(name: String, digest: Digest256)] {
    let path = "\(backup)/\(BackupLayout.listName)"
    let present = try backing { () throws(FileError) in try files.list(backup) }
    guard present.contains(BackupLayout.listName) else { throw .unfinished(backup) }
    let text = try backing { () throws(FileError) -> String in
      let file = try files.open(path, .read)
      let size = min(try file.size(), Self.byteCountMax)
      return String(decoding: try file.read(at: 0, count: Int(size)), as: UTF8.self)
    }
    return try text.split(separator: "\n").map { line throws(BackupProblem) in
      guard let gap = line.firstRange(of: "  "),
        let digest = Digest256(hexadecimal: String(line[..<gap.lowerBound])),
        case let name = String(line[gap.upperBound...]), isName(name)
      else { throw .changed(path) }
      return (name, digest)
    }
  }

  /// Whether `name` is a file name that a backup can contain. Rejects paths outside of the backup.
  private static func isName(_ name: String) -> Bool {
    let kept = OtherVersion.originalsName + "/"
    guard name.hasPrefix(kept) else { return isOwnName(name) }
    let original = String(name.dropFirst(kept.count))
    return original == BackupLayout.listName || isOwnName(original)
  }

  private static func isOwnName(_ name: String) -> Bool {
    if [BackupLayout.checkpointName, BackupLayout.policyName, BackupLayout.successionName]
      .contains(name)
    {
      return true
    }
    let prefix = BackupLayout.logName + "/"
    return name.hasPrefix(prefix)
      && SegmentID(fileName: String(name.dropFirst(prefix.count))) != nil
  }
}

extension LogFault {
  /// What is wrong with the files of the backup at `directory`; nil if it is not a backup or all
  /// files are unchanged.
  init?(backup directory: String, in files: some LogFileSystem) {
    guard let names = try? files.list(directory), names.contains(BackupLayout.listName),
      names.contains(BackupLayout.logName)
    else { return nil }
    do throws(BackupProblem) {
      _ = try BackupManifest(directory, in: files)
      return nil
    } catch {
      switch error {
      case .missing(let path):
        self.init(
          path: path, offset: 0, index: .zero,
          reason: "the file is missing, although \(BackupLayout.listName) lists it", isCut: true)
      case .changed(let path):
        self.init(
          path: path, offset: 0, index: .zero,
          reason: "the file differs from its entry in \(BackupLayout.listName)")
      case .taken, .hasBackup, .notADirectory, .unnamed, .notTheKey, .unfinished, .unproven,
        .notAMember, .numberTaken, .unreachable, .newerVersion, .notReached, .reopens, .sandbox,
        .revives, .untrusted, .audit, .log:
        self.init(path: directory, offset: 0, index: .zero, reason: error.sentence)
      }
    }
  }
}
