import Audit
import Bytes
import Evidence
import LedgerRecords
import SegmentLog
import Trust

/// The log of a backup, copied into the directory that a restore fills.
struct BackupCopy<Files: LogFileSystem> {
  private let backup: String
  private let partial: String
  private let files: Files
  private let meter: ProgressMeter
  /// The backup's files, relative to it.
  private let relativePaths: [String]
  /// The trust policy whose signatures count.
  let policyPath: String
  /// Whether a file of an interrupted restore has all bytes of the backup's file.
  var isCopy: (_ target: String, _ source: String) -> Bool = { _, _ in false }

  /// The saved state to use, or nil to replay the whole log.
  var state: (any SavedState)?
  private(set) var stateUse: StateUse?
  /// The list of the state whose files were copied.
  private var copiedState: StateList?
  /// Gets a warning before the work that it announces.
  var warn: (String) -> Void = { _ in }
  /// The signed evidence for the end of the backup, or after ``until(_:)`` for the end of the copy.
  private(set) var evidence: BackupEvidence

  private var log: String { "\(partial)/\(BackupLayout.logName)" }
  private var checkpointPath: String { "\(backup)/\(BackupLayout.checkpointName)" }
  private var successionPath: String? {
    relativePaths.contains(BackupLayout.successionName)
      ? "\(backup)/\(BackupLayout.successionName)" : nil
  }

  /// Opens a backup. With `isWhole`, all files of a directory must match its list. A bucket has no
  /// list, so each segment is checked when it is mapped.
  init(
    of backup: String, isBucket: Bool, isWhole: Bool, to partial: String, policyPath: String?,
    _ files: Files, _ meter: ProgressMeter
  ) throws(BackupProblem) {
    self.backup = backup
    self.partial = partial
    self.files = files
    self.meter = meter
    self.policyPath = policyPath ?? "\(backup)/\(BackupLayout.policyName)"
    if isBucket {
      relativePaths = try backing { () throws(FileError) in
        try files.list(backup)
          + files.list("\(backup)/\(BackupLayout.logName)").map { "\(BackupLayout.logName)/\($0)" }
      }
    } else if isWhole {
      relativePaths = try BackupManifest(backup, in: files).names
    } else {
      relativePaths = try BackupManifest.entries(of: backup, in: files).map(\.name)
    }
    let hasSteps: Bool = relativePaths.contains(BackupLayout.successionName)
    evidence = try BackupEvidence(
      checkpoint: "\(backup)/\(BackupLayout.checkpointName)",
      succession: hasSteps ? "\(backup)/\(BackupLayout.successionName)" : nil,
      policy: self.policyPath, in: files)
  }

  /// Copies the log, and the originals of a converted one. With `allowsDamage`, it copies what can
  /// be read, and returns the first damage.
  private func copy(allowsDamage: Bool) throws(FileError) -> FileError? {
    let folders = [BackupLayout.logName, OtherVersion.originalsName]
    let copied = relativePaths.filter { name in folders.contains { name.hasPrefix($0 + "/") } }
    let isLink: Bool = (try? files.linkTarget(log)) != nil
    let kept: Set<String> = Set(
      copied.filter { !isLink && isCopy("\(partial)/\($0)", "\(backup)/\($0)") })
    let present: [String] =
      kept.isEmpty ? [folders[0]] : try files.list(log).map { "\(folders[0])/\($0)" }
    for name in present + [folders[1], BackupLayout.leftOutName, "evidence"]
    where !kept.contains(name) {
      files.removeTree("\(partial)/\(name)")
    }
    let parents = Set(copied.map(LogSource.parent) + [BackupLayout.logName]).sorted()
    for parent in parents { try files.createDirectory("\(partial)/\(parent)") }
    let sizes = copied.map { (try? files.open("\(backup)/\($0)", .read).size()) ?? 0 }
    meter.begin(total: sizes.reduce(0, +), verb: "copied")
    var damage: FileError?
    func passes(_ error: FileError) throws(FileError) {
      guard allowsDamage, error.isUnreadable || error.isAbsent else { throw error }
      damage = damage ?? error
    }
    for (name, size) in zip(copied, sizes) {
      defer { meter.advance(by: size) }
      guard !kept.contains(name) else { continue }
      let source = "\(backup)/\(name)"
      let target = "\(partial)/\(name)"
      do throws(FileError) {
        let file = try files.open(source, .read)
        if file.isImmutable { _ = try file.mapped() }
      } catch { try passes(error) }
      do throws(FileError) { try files.copy(source, to: target) } catch {
        try passes(error)
        try copyBeginning(of: source, to: target)
      }
    }
    for parent in parents { try files.syncDirectory("\(partial)/\(parent)") }
    return damage
  }

  /// After a failed copy, saves the bytes before the corruption by reading ever smaller chunks.
  private func copyBeginning(of source: String, to target: String) throws(FileError) {
    guard let file = try? files.open(source, .read) else { return }
    let copy = try files.open(target, .update)
    var offset = try copy.size()
    var count = 1 << 19
    while count > 0 {
      if let bytes = try? file.read(at: offset, count: count) {
        try copy.write(bytes.span.bytes, at: offset)
        offset += UInt64(bytes.count)
      }
      count /= 2
    }
    try copy.sync()
  }

  /// Copies and verifies the whole backup.
  mutating func whole() throws(BackupProblem) -> LogVerification {
    try copyState()
    _ = try backing { () throws(FileError) in try copy(allowsDamage: false) }
    return try finish(at: checkpointPath)
  }

  /// Copies the whole backup, lists the operations after the stop, truncates the log there, and
  /// verifies it.
  mutating func until(_ stop: RestoreStop) throws(BackupProblem) -> (LogVerification, LeftOut?) {
    let unread = try backing { () throws(FileError) in try copy(allowsDamage: true) }
      .map { AuditError.file($0).description }
    let (end, copied): (FoundCheckpoint, AgreedLog<Files>)
    do throws(AuditError) {
      end = try SignedCheckpoints.read(checkpointPath, under: nil, in: files)
      copied = try AgreedLog([log], in: files)
    } catch {
      throw unread.map(BackupProblem.notReached) ?? .audit(error)
    }
    copied.meter = meter
    let note = try stop.checkpoint(in: copied, of: backup, end: end, unread: unread)
    guard let last = try? LogCheckpoint(note), note != end.note || stop.damage != nil else {
      try copyState()
      return (try finish(at: checkpointPath), nil)
    }
    let path = "\(partial)/\(BackupLayout.checkpointName)"
    try backing { () throws(FileError) in try files.replace(path, Array(note.description.utf8)) }
    defer { try? files.remove(path) }
    evidence = try BackupEvidence(
      checkpoint: path, succession: successionPath, policy: policyPath, in: files)
    try copyState()
    let leftOut = try LeftOut(
      of: copied, after: last.index, end: end.checkpoint.index, unread: stop.damage ?? unread,
      to: "\(partial)/\(BackupLayout.leftOutName)")
    if !stop.reopensPeriods { try leftOut.requireNoClosing() }
    if !stop.revivesAccess { try leftOut.requireNoRevocation() }
    // A newer trust policy does not know this checkpoint's signers. The backup's last checkpoint
    // then proves it through the hash chain.
    let isTrusted =
      evidence.end?.rejection != nil
      && (try? prove(checkpointPath, other: path))?.agrees(with: last) == true
    try files.cut(log, after: last.index)
    return (try finish(at: path, isTrusted: isTrusted), leftOut)
  }

  /// Copies and checks the files of a saved state that fits the checkpoint in ``evidence``.
  private mutating func copyState() throws(BackupProblem) {
    guard let state else { return }
    do {
      guard let end = evidence.end?.checkpoint, let trust = evidence.trust else {
        throw StateError("the checkpoint cannot be read")
      }
      copiedState = try state.copy(to: partial, for: end, under: trust)
    } catch BackupProblem.unreachable(let sentence) {
      throw .unreachable(sentence)
    } catch {
      giveUpState(error)
    }
  }

  private mutating func giveUpState(_ error: any Error) {
    let reason: String = (error as? BackupProblem)?.sentence ?? "\(error)"
    stateUse = .refused(reason)
    warn("no saved state can be used, so the whole log will be replayed: \(reason)")
  }

  /// Verifies the copy, which ends at the checkpoint: with the saved state, or else by a replay.
  private mutating func finish(at checkpoint: String, isTrusted: Bool = false)
    throws(BackupProblem) -> LogVerification
  {
    if let state, let list = copiedState, let end = evidence.end?.checkpoint {
      // A replay would not repair a log whose hashes or signatures are wrong.
      let log: LogVerification = try prove(checkpoint, isTrusted: isTrusted, replays: false)
      do {
        stateUse = .used(list, try state.replay(list, in: partial, to: end))
        return log
      } catch {
        giveUpState(error)
      }
    }
    // An interrupted restore may have left these too.
    for name in ["snapshots", "ids", "results"] { files.removeTree("\(partial)/\(name)") }
    return try prove(checkpoint, isTrusted: isTrusted)
  }

  private func prove(
    _ checkpoint: String, other: String? = nil, isTrusted: Bool = false, replays: Bool = true
  )
    throws(BackupProblem) -> LogVerification
  {
    try files.prove(
      log, checkpoint: checkpoint, policy: policyPath, succession: successionPath, other: other,
      isTrusted: isTrusted, replays: replays, meter: meter)
  }
}
