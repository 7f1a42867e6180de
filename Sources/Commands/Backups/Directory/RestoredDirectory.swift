package import Audit
import Bytes
import Evidence
import LedgerRecords
package import SegmentLog
import Trust

/// A node's data directory, restored from a backup.
package struct RestoredDirectory: Sendable {
  /// The data directory.
  package let path: String
  /// The findings of the verification by replay.
  package let log: LogVerification
  /// What the backup has beyond it, or nil if it was restored whole.
  package let leftOut: LeftOut?
  /// How the saved state was used, or nil if none was requested.
  package let stateUse: StateUse?
  /// The corrected time of the last batch, in nanoseconds since 1970. After a clock step it is not
  /// the greatest one of the log.
  package let lastTime: Int64

  /// Copies the backup at `backup` into a new data directory for the node with `number`. The
  /// directory gets its final name only after every byte and hash is verified and the ledger is
  /// replayed to the signed checkpoint.
  ///
  /// The restored node abstains from votes until it holds an entry of a later leader, because other
  /// nodes may have acknowledged entries after the backup.
  ///
  /// - `policyPath`: the trust policy whose signatures count. Without it, the node's key must have
  ///   signed the backup, unless `trustsBackup` accepts the backup's own policy.
  /// - `keyPath`: the file with the node's private key, which a backup never contains. Without it
  ///   the node creates a new key, which a running cluster refuses.
  /// - `newDirectoryID`: the id of the data directory if the log does not name one.
  /// - `stop`: where the log is to end, or nil for the backup's end.
  /// - `state`: used in place of a replay of the whole log, if it fits.
  /// - `joiningSeed`: the random seed of the key of a new member, or nil if the log already lists
  ///   the node.
  /// - `isCopy`: whether a file of an interrupted restore has all bytes of one of the backup.
  /// - `warn`: gets each warning as soon as its cause is known, and may get it again later.
  package init(
    _ backup: String, at path: String, number: UInt16, policyPath: String?, keyPath: String? = nil,
    trustsBackup: Bool = false,
    newDirectoryID: UInt64, stop: RestoreStop? = nil, isBucket: Bool = false,
    state: (any SavedState)? = nil, joiningSeed: [UInt8]? = nil,
    isCopy: @escaping (String, String) -> Bool = { _, _ in false },
    warn: @escaping (String) -> Void = { _ in }, in files: some LogFileSystem,
    meter: ProgressMeter
  ) throws(BackupProblem) {
    let making = try PartialDirectory(path, in: files)
    let identity = try RestoredIdentity(
      number: number, keyPath: keyPath, joiningSeed: joiningSeed, in: files)
    let backup = LogSource.withoutTrailingSlashes(backup)
    func requireVersion() throws(BackupProblem) {
      if let version = OtherVersion(of: backup, in: files) { throw .audit(.otherVersion(version)) }
    }
    // This reads segments, which a bucket must download, so its options are checked first.
    if !isBucket { try requireVersion() }
    let derivedPath: String = making.partial + ".policy"
    defer { try? files.remove(derivedPath) }
    var policyPath: String? = policyPath
    if policyPath == nil, !trustsBackup {
      policyPath = try identity.verifySignature(
        of: backup, needsMembers: stop != nil || state != nil, policyAt: derivedPath, in: files)
    }
    var copy = try BackupCopy(
      of: backup, isBucket: isBucket, isWhole: stop == nil, to: making.partial,
      policyPath: policyPath, files, meter)
    copy.isCopy = isCopy
    copy.state = state
    copy.warn = warn
    try Self.check(identity, stop, against: copy.evidence, warn: warn)
    if isBucket { try requireVersion() }
    do throws(BackupProblem) {
      (log, leftOut) = if let stop { try copy.until(stop) } else { (try copy.whole(), nil) }
      stateUse = copy.stateUse
      lastTime = try Self.lastTime(of: making.partial, in: files)
      var members = log.members
      var highest = log.memberNumberMax
      if case .used(_, let facts) = stateUse {
        members = facts.membership?.members
        highest = facts.memberNumberMax
      }
      try identity.check(against: [members].compactMap(\.self), highest: highest)
      if let warning = identity.warning(for: members ?? []) { warn(warning) }
      let member: ClusterMember? = members?.first { $0.id == identity.number }
      try Self.writeHardState(
        log, identity, in: making.partial, directoryID: member?.directoryID ?? 0,
        newDirectoryID: newDirectoryID, files)
      try Self.writeEvidence(identity, log, members, of: copy, in: making.partial, files)
      try backing { () throws(FileError) in try making.finish(last: Self.hardStateName) }
    } catch {
      // The next run continues with what was downloaded.
      if !isBucket || !error.leavesCopyUsable { making.abandon() }
      throw error
    }
    self.path = making.path
  }

  private static func lastTime(
    of directory: String, in files: some LogFileSystem
  ) throws(BackupProblem) -> Int64 {
    do throws(AuditError) {
      let log = try AgreedLog([directory], in: files)
      return try log.withBatch(log.lastIndex) { header, _ in header.correctedMax }
    } catch { throw .audit(error) }
  }

  /// Finds the mistakes that show without the log.
  private static func check(
    _ identity: RestoredIdentity, _ stop: RestoreStop?, against evidence: BackupEvidence,
    warn: (String) -> Void
  ) throws(BackupProblem) {
    if evidence.end?.checkpoint.cluster.isSandbox == true { throw .sandbox }
    if let rejection = evidence.end?.rejection {
      guard stop != nil else { throw .unproven(rejection.sentence) }
      warn(
        "the trust policy does not accept the backup's last checkpoint (\(rejection.sentence))."
          + " The restore fails unless it accepts the one at --until.")
    }
    let lists: [[ClusterMember]] = evidence.possibleMembers(at: stop)
    let highest: NodeID? = evidence.steps.flatMap(\.change.members).map(\.id).max()
    try identity.check(against: lists, highest: highest ?? NodeID(0))
    if let warning = identity.warning(for: lists.last ?? []), stop == nil { warn(warning) }
  }

  /// Writes the node's keys, and the signed membership changes that its signatures continue. A node
  /// without its keys begins a new succession.
  private static func writeEvidence<Files: LogFileSystem>(
    _ identity: RestoredIdentity, _ log: LogVerification, _ members: [ClusterMember]?,
    of backup: BackupCopy<Files>, in directory: String, _ files: Files
  ) throws(BackupProblem) {
    guard let key = identity.keyFile else { return }
    // A log of format 1 names no keys. Then the policy that has proved it names them.
    let isKeyless = members?.allSatisfy(\.publicKey.isEmpty) ?? false
    let policy = isKeyless ? try? SignedCheckpoints.policy(backup.policyPath, in: files) : nil
    if let earlier = log.cluster.flatMap({ policy?.publicKeys(in: $0)[identity.number] }) {
      try identity.check(keys: [earlier])
    }
    let folder = "\(directory)/evidence"
    let steps = backup.evidence.stepsToKeep
    try backing { () throws(FileError) in
      try files.createDirectory(folder)
      try? files.remove("\(folder)/key")
      let copy = try files.open("\(folder)/key", .createSecret)
      try copy.write(key.span.bytes, at: 0)
      try copy.sync()
      if let policy { try files.replace("\(folder)/policy", Array(policy.description.utf8)) }
      for step in steps {
        try files.replace("\(folder)/\(step.fileName)", Array(step.description.utf8))
      }
      try files.syncDirectory(folder)
    }
  }

  /// Writes the node's hard state. `directoryID` is the id that the log names for the node, or 0 if
  /// it names none.
  private static func writeHardState(
    _ log: LogVerification, _ identity: RestoredIdentity, in directory: String,
    directoryID named: UInt64, newDirectoryID: UInt64, _ files: some LogFileSystem
  ) throws(BackupProblem) {
    let directoryID: UInt64 = named == 0 ? newDirectoryID : named
    guard let cluster = log.cluster else { throw .unproven("the log is empty") }
    guard !cluster.isSandbox else { throw .sandbox }
    try? files.remove("\(directory)/\(hardStateName)")
    do throws(LogError) {
      var file = try HardStateFile(
        files, directory: directory, clusterID: cluster, logIsEmpty: true,
        newDirectoryID: directoryID)
      // A new member has never voted, and has acknowledged nothing that it could have lost.
      try file.write(
        HardState(
          term: log.lastTerm, knownDurable: log.lastIndex, isTailSuspect: !identity.joins,
          directoryID: directoryID, number: identity.number, isRestored: !identity.joins))
    } catch {
      throw .log(error)
    }
  }

  private static let hardStateName = "hardstate"
}
