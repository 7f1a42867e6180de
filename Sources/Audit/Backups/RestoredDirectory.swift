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
  /// What the backup has beyond it; nil if it was restored whole.
  package let leftOut: LeftOut?
  /// Nil if no saved state was wanted.
  package let stateUse: StateUse?

  /// Copies the backup at `backup` into a new data directory for the node with `number`. The
  /// directory gets its final name only after every byte and hash is verified and the ledger is
  /// replayed to the signed checkpoint.
  ///
  /// The restored node abstains from votes until it holds an entry of a later leader, because other
  /// nodes may have acknowledged entries after the backup.
  ///
  /// - `policyPath`: the trust policy whose signatures count; by default the backup's own.
  /// - `keyPath`: the file with the node's private key, which a backup never contains. Without it
  ///   the node creates a new key, which a running cluster refuses.
  /// - `newDirectoryID`: the id of the data directory if the log does not name one.
  /// - `stop`: where the log is to end; nil for the backup's end.
  /// - `state`: used in place of a replay of the whole log, if it fits.
  /// - `joiningSeed`: the random seed of the key of a new member; nil for a member of the log.
  /// - `isCopy`: whether a file of an interrupted restore has all bytes of one of the backup.
  package init(
    _ backup: String, at path: String, number: UInt16, policyPath: String?, keyPath: String? = nil,
    newDirectoryID: UInt64, stop: RestoreStop? = nil, isBucket: Bool = false,
    state: (any SavedState)? = nil, joiningSeed: [UInt8]? = nil,
    isCopy: @escaping (String, String) -> Bool = { _, _ in false },
    in files: some LogFileSystem, meter: ProgressMeter
  ) throws(BackupProblem) {
    let making = try PartialDirectory(path, in: files)
    var key = try keyPath.map { path throws(BackupProblem) in
      try Self.key(path, number, files)
    }
    if let joiningSeed {
      key = NodeKeyFile(path: "", bytes: Array(NoteSigner.fileText(seeds: [joiningSeed]).utf8))
    }
    let backup = LogSource.withoutTrailingSlashes(backup)
    if let version = OtherVersion(of: backup, in: files) { throw .audit(.otherVersion(version)) }
    var copy = try BackupCopy(
      of: backup, isBucket: isBucket, isWhole: stop == nil, to: making.partial,
      policyPath: policyPath, files, meter)
    (copy.isCopy, copy.state) = (isCopy, state)
    do throws(BackupProblem) {
      (log, leftOut) = if let stop { try copy.until(stop) } else { (try copy.whole(), nil) }
      stateUse = copy.stateUse
      var (members, highest) = (log.members, log.memberNumberMax)
      if case .used(_, let facts) = stateUse {
        (members, highest) = (facts.membership?.members, facts.memberNumberMax)
      }
      guard joiningSeed == nil || NodeID(number) > highest else {
        throw .notReached(
          "the log has had members up to \(highest.rawValue). Give --join a higher --number.")
      }
      try Self.writeHardState(
        log, members, making.partial, number: number, joins: joiningSeed != nil,
        newDirectoryID: newDirectoryID, files)
      try Self.complete(making, log, members, copy.policyPath, key, number: number, files)
    } catch {
      making.abandon()
      throw error
    }
    self.path = making.path
  }

  /// Writes the other files that a node needs, and gives the directory its final name.
  private static func complete<Files: LogFileSystem>(
    _ making: PartialDirectory<Files>, _ verified: LogVerification, _ members: [ClusterMember]?,
    _ policyPath: String,
    _ key: NodeKeyFile?, number: UInt16, _ files: Files
  ) throws(BackupProblem) {
    let partial = making.partial
    if let key {
      // A running cluster identifies its members by their keys.
      let member = members?.first { $0.id == NodeID(number) }
      // A log of format 1 names no keys. Then the policy that has proved it names them.
      let isKeyless = members?.allSatisfy(\.publicKey.isEmpty) ?? false
      let policy = isKeyless ? try? SignedCheckpoints.policy(policyPath, in: files) : nil
      let earlier = verified.cluster.flatMap { policy?.publicKeys(in: $0)[NodeID(number)] }
      if let known = earlier ?? member?.publicKey, !known.isEmpty, known != key.publicKey {
        throw .notTheKey(key.path, number)
      }
      try backing { () throws(FileError) in
        try files.createDirectory("\(partial)/evidence")
        try? files.remove("\(partial)/evidence/key")
        let copy = try files.open("\(partial)/evidence/key", .createSecret)
        try copy.write(key.bytes.span.bytes, at: 0)
        try copy.sync()
        if let policy {
          try files.replace("\(partial)/evidence/policy", Array(policy.description.utf8))
        }
        try files.syncDirectory("\(partial)/evidence")
      }
    }
    try backing { () throws(FileError) in try making.finish(last: hardStateName) }
  }

  private static func key(
    _ path: String, _ number: UInt16, _ files: some LogFileSystem
  ) throws(BackupProblem) -> NodeKeyFile {
    let bytes = try backing { () throws(FileError) in
      let file = try files.open(path, .read)
      return try file.read(at: 0, count: Int(min(try file.size(), keyByteCountMax)))
    }
    guard let key = NodeKeyFile(path: path, bytes: bytes) else { throw .notTheKey(path, number) }
    return key
  }

  /// Maximum size of a key file, in bytes.
  private static let keyByteCountMax: UInt64 = 4096

  private static func writeHardState(
    _ log: LogVerification, _ members: [ClusterMember]?, _ directory: String, number: UInt16,
    joins: Bool, newDirectoryID: UInt64,
    _ files: some LogFileSystem
  ) throws(BackupProblem) {
    var directoryID = newDirectoryID
    if let members, !joins {
      guard let member = members.first(where: { $0.id == NodeID(number) }) else {
        throw .notAMember(number)
      }
      if member.directoryID != 0 { directoryID = member.directoryID }
    }
    guard let cluster = log.cluster else { throw .unproven("the log is empty") }
    try? files.remove("\(directory)/\(hardStateName)")
    do throws(LogError) {
      var file = try HardStateFile(
        files, directory: directory, clusterID: cluster, logIsEmpty: true,
        newDirectoryID: directoryID)
      // A new member has never voted, and has acknowledged nothing that it could have lost.
      try file.write(
        HardState(
          term: log.lastTerm, knownDurable: log.lastIndex, isTailSuspect: !joins,
          directoryID: directoryID,
          number: NodeID(number), isRestored: !joins))
    } catch {
      throw .log(error)
    }
  }

  private static let hardStateName = "hardstate"
}

/// A node's private keys as stored in their file. The first one identifies the node.
private struct NodeKeyFile {
  let path: String
  let bytes: [UInt8]
  let publicKey: [UInt8]

  init?(path: String, bytes: [UInt8]) {
    guard let seed = NoteSigner.seeds(ofFile: String(decoding: bytes, as: UTF8.self))?.first,
      let signer = NoteSigner(name: "key", kind: .note, seed: seed)
    else { return nil }
    (self.path, self.bytes, publicKey) = (path, bytes, signer.key.publicKey)
  }
}
