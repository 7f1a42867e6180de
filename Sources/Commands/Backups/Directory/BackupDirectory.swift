package import Audit
package import Bytes
package import Evidence
import LedgerRecords
package import SegmentLog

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
    do { making = try PartialDirectory(path, in: files) } catch {
      guard case .taken(let path) = error,
        (try? files.list(path))?.contains(BackupLayout.listName) == true
      else { throw error }
      throw .hasBackup(path)
    }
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
    // The list leaves the claims out: they follow from the log.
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
