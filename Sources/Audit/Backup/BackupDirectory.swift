package import Bytes
package import Evidence
import Ledger
package import SegmentLog

/// Why a backup could not be made or cannot be used.
package enum BackupProblem: Error, Sendable {
  /// The target directory (of a backup or a restore) already exists and is not empty.
  case taken(String)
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
  case notAMember(UInt16)
  /// A file operation failed, or the log or the evidence is invalid.
  case audit(AuditError)
  /// The hard state could not be written.
  case log(LogError)

  /// What went wrong and what to do about it.
  package var sentence: String {
    switch self {
    case .taken(let path): "\(path) already exists and is not empty: give another directory."
    case .notADirectory(let path):
      "\(path) exists and is not a directory. It was not changed. Give another name."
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
    case .notAMember(let number):
      "the log names no member \(number). Add a node with a new number to the running cluster; it "
        + "then gets the log from the cluster."
    case .audit(let error): error.description
    case .log(let error): error.sentence
    }
  }

  /// Whether other bytes of the segments may end it. A full disk would only fill again.
  package var mayBeOfCopy: Bool {
    if case .audit(.file(let error)) = self { return error.isAbsent || error.isUnreadable }
    if case .audit = self { return !isOfNewerVersion }
    return if case .unproven = self { true } else { false }
  }

  /// Whether a newer version wrote the log or its evidence.
  package var isOfNewerVersion: Bool {
    if case .audit(let error) = self { return error.status == .newerVersion }
    return if case .newerVersion = self { true } else { false }
  }
}

/// File names inside a backup.
package enum BackupLayout {
  /// The list of all files with their SHA-256, in the format of sha256sum(1).
  package static let listName = "SHA256SUMS"
  /// Suffix of the directory name while the backup is incomplete.
  package static let partialSuffix = ".partial"
  /// The signed checkpoint.
  package static let checkpointName = "checkpoint"
  static let policyName = "trust-policy"
  static let successionName = "succession"
  /// The folder of the segments.
  package static let logName = "log"
  /// All names that a backup's directory may have.
  package static let names = [
    listName, SegmentClaims.directoryName, logName, checkpointName, policyName, successionName,
  ]
}

/// A copy of a log up to a signed checkpoint. It holds `log/` with the segments, `checkpoint`,
/// `trust-policy`, `succession` (only if there are signed membership changes) and `SHA256SUMS`,
/// which is written last; and `claims/`. The directory gets its final name only when it is
/// complete.
package struct BackupDirectory<Files: LogFileSystem> {
  private let making: PartialDirectory<Files>
  private let files: Files
  /// Whether an interrupted run has left segments.
  package let isResumed: Bool

  /// Starts a backup at `path`, or continues an interrupted one. Throws if a finished backup or
  /// anything else exists at `path`.
  package init(making path: String, in files: Files) throws(BackupProblem) {
    self.files = files
    making = try PartialDirectory(path, in: files)
    let log = "\(making.partial)/\(BackupLayout.logName)"
    isResumed = try backing { () throws(FileError) in
      try files.createDirectory(log)
      return try !files.list(log).isEmpty
    }
  }

  /// Removes the segments that were copied so far.
  package func discardSegments() throws(BackupProblem) {
    let (files, log) = (files, log)
    try backing { () throws(FileError) in
      for name in try files.list(log) { try files.remove("\(log)/\(name)") }
    }
  }

  /// The directory's path while the backup is incomplete.
  package var partial: String { making.partial }

  private var log: String { "\(partial)/\(BackupLayout.logName)" }

  private func name(_ segment: SegmentID) -> String { "\(log)/\(segment.fileName)" }

  /// Bytes of a segment that an interrupted run has left. They are trusted only after
  /// ``finish(_:policy:succession:after:replays:meter:)`` has verified the whole log.
  package func byteCount(of segment: SegmentID) -> UInt64 {
    (try? files.open(name(segment), .read).size()) ?? 0
  }

  /// Writes a piece of a segment at `offset`, which must be the segment's present length.
  package func write(
    _ bytes: [UInt8], to segment: SegmentID, at offset: UInt64
  ) throws(BackupProblem) {
    let (files, name) = (files, name(segment))
    try backing { () throws(FileError) in
      let file = try files.open(name, offset == 0 ? .create : .update)
      try file.write(bytes.span.bytes, at: offset)
    }
  }

  /// Whether a segment verifies by itself: up to its successor, or the last one up to `index`.
  package func isSound(_ segment: SegmentID, successor: SegmentID?, through index: LogIndex) -> Bool
  {
    guard
      let scanned = try? SegmentScanner(files, directory: log).open(segment, successor: successor)
    else { return false }
    var batches = SegmentIterator(scanned)
    do throws(LogError) {
      while successor != nil || batches.summary.lastIndex < index, try batches.next() != nil {}
    } catch { return false }
    guard let successor else { return batches.summary.lastIndex == index }
    return batches.summary.lastIndex.next == successor.firstIndex && scanned.footer != nil
  }

  func digest(of segment: SegmentID) -> Digest256? { try? files.digest(name(segment)) }

  /// Removes what was written of a segment, to start it again.
  package func remove(_ segment: SegmentID) { try? files.remove(name(segment)) }

  /// Cuts everything after the checkpoint, verifies everything before it, and gives the backup its
  /// final name. `succession`: the signed membership changes as text. `earlier`: the backup whose
  /// sealed segments this one shares. `replays`: these are verified too.
  package func finish(
    _ note: SignedNote, policy: String, succession: String?, after earlier: EarlierBackup? = nil,
    replays: Bool = false, meter: ProgressMeter
  ) throws(BackupProblem) {
    let checkpoint: LogCheckpoint
    do throws(EvidenceError) { checkpoint = try LogCheckpoint(note) } catch {
      throw .audit(.evidence(BackupLayout.checkpointName, error))
    }
    try files.cut(log, after: checkpoint.index)
    let (files, partial, making, log) = (files, partial, making, log)
    let checkpointPath = "\(partial)/\(BackupLayout.checkpointName)"
    let policyPath = "\(partial)/\(BackupLayout.policyName)"
    let successionPath = "\(partial)/\(BackupLayout.successionName)"
    try backing { () throws(FileError) in
      try files.replace(checkpointPath, Array(note.description.utf8))
      try files.replace(policyPath, Array(policy.utf8))
      if try files.openIfPresent(successionPath) != nil { try files.remove(successionPath) }
      if let succession { try files.replace(successionPath, Array(succession.utf8)) }
    }
    // The list leaves the claims out: earlier versions refuse a list with names that they lack.
    for since in replays ? [earlier, nil] : [earlier] {
      _ = try files.prove(
        log, checkpoint: checkpointPath, policy: policyPath,
        succession: succession.map { _ in successionPath }, after: since,
        claims: "\(partial)/\(SegmentClaims.directoryName)", meter: meter)
    }
    try backing { () throws(FileError) in
      var lines: [String] = []
      let segments = try files.list(log)
      let evidence = [BackupLayout.checkpointName, BackupLayout.policyName]
      for name in evidence + (succession.map { _ in [BackupLayout.successionName] } ?? [])
        + segments.map({ "\(BackupLayout.logName)/\($0)" })
      {
        if let id = SegmentID(fileName: String(name.dropFirst(BackupLayout.logName.count + 1))),
          let digest = earlier?.sealed[id]
        {
          lines.append("\(digest.hexadecimal)  \(name)\n")
          continue
        }
        try files.open("\(partial)/\(name)", .update).sync()
        lines.append("\(try files.digest("\(partial)/\(name)").hexadecimal)  \(name)\n")
      }
      try files.syncDirectory(log)
      try files.replace("\(partial)/\(BackupLayout.listName)", Array(lines.joined().utf8))
      try making.finish(last: BackupLayout.listName)
    }
  }
}
