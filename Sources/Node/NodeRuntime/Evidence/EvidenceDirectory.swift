package import Bytes
package import Evidence
import Replica
package import SegmentLog
package import Trust

/// Why a node's key or evidence cannot be used.
package enum EvidenceProblem: Error, Hashable, Sendable {
  /// A file operation failed.
  case file(FileError)
  /// The file's content is not in the format that a node writes.
  case malformed(path: String)
  /// The key in the data directory has signed checkpoints as another node.
  case ofOtherNode(NodeID)
}

/// A node's evidence, in `evidence/` in its data directory: its private key, the trust policy,
/// signed checkpoints, and the succession of members.
///
/// Only the private keys cannot be recreated. Any other unreadable file is renamed, and the node
/// starts without it.
package struct EvidenceDirectory<FileSystem: LogFileSystem>: Sendable {
  /// The private keys (``Evidence/NoteSigner/fileText(seeds:)``).
  private static var keyFileName: String { "key" }
  /// The keys whose signatures count as of the newest checkpoint, as a trust policy (C2SP
  /// tlog-policy).
  private static var policyFileName: String { "policy" }
  /// The newest checkpoint. Checkpoints of segment ends are named by their batches.
  private static var newestFileName: String { "newest.checkpoint" }
  /// See ``Evidence/WitnessedCheckpoints``.
  private static var witnessedFileName: String { WitnessedCheckpoints.fileName }
  private static var partialSuffix: String { ".partial" }
  private static var asideSuffix: String { ".unreadable" }
  private static var fileByteCountMax: Int { SuccessionStep.byteCountMax }

  /// Path of the node's data directory.
  package let dataDirectory: String
  private let files: FileSystem
  private let path: String
  private let cluster: ClusterID
  private let node: NodeID

  /// The evidence of a node in the data directory `dataDirectory`.
  package init(
    _ files: FileSystem, dataDirectory: String, cluster: ClusterID, node: NodeID
  ) {
    self.files = files
    self.dataDirectory = dataDirectory
    path = dataDirectory + "/evidence"
    self.cluster = cluster
    self.node = node
  }

  /// Whether the private key file exists.
  package var hasKey: Bool { (try? files.list(path))?.contains(Self.keyFileName) ?? false }

  /// The node's keys. The first one is created from `newSeed` if there is none.
  package func keys(newSeed: [UInt8]) throws(EvidenceProblem) -> NodeKeyRing {
    let text = try read(Self.keyFileName)
    let seeds = text.map(NoteSigner.seeds) ?? [newSeed]
    guard let keys = seeds.flatMap({ NodeKeyRing(seeds: $0, node: node, cluster: cluster) }) else {
      throw .malformed(path: path + "/" + Self.keyFileName)
    }
    if text == nil { try write(keys) }
    return keys
  }

  /// Replaces the file of the node's keys.
  package func write(_ keys: NodeKeyRing) throws(EvidenceProblem) {
    try write(NoteSigner.fileText(seeds: keys.seeds), Self.keyFileName, mode: .createSecret)
  }

  /// The stored policy; `nil` if there is none. `setAside` receives the path of a file that is
  /// renamed because it is unreadable.
  package func policy(setAside: (String) -> Void) throws(EvidenceProblem) -> TrustPolicy? {
    guard let text = try readOrMove(Self.policyFileName, setAside) else { return nil }
    if let policy = try? TrustPolicy(parsing: text) { return policy }
    try moveAside(Self.policyFileName, setAside)
    return nil
  }

  /// Writes the policy to disk.
  package func write(_ policy: TrustPolicy) throws(EvidenceProblem) {
    try write(policy.description, Self.policyFileName)
  }

  /// The newest stored checkpoint; `nil` if there is none. `setAside` receives the path of a file
  /// that is renamed because it is unreadable or not signed by `keys`: this node stores only
  /// checkpoints with its own signatures.
  package func newest(
    signedBy keys: NodeKeys? = nil, setAside: (String) -> Void
  ) throws(EvidenceProblem) -> SignedNote? {
    guard let text = try readOrMove(Self.newestFileName, setAside) else { return nil }
    if let note = try? SignedNote(parsing: text), let checkpoint = try? LogCheckpoint(note),
      keys.map({ checkpoint.cluster == cluster && $0.haveSigned(note) }) ?? true
    {
      return note
    }
    if let owner = keys.flatMap({ Self.owner($0, text, cluster) }) { throw .ofOtherNode(owner) }
    try moveAside(Self.newestFileName, setAside)
    return nil
  }

  /// The number under which the same key has signed the checkpoint as another node; `nil` if it has
  /// not.
  private static func owner(_ keys: NodeKeys, _ text: String, _ cluster: ClusterID) -> NodeID? {
    guard let note = try? SignedNote(parsing: text) else { return nil }
    let prefix = LogCheckpoint.witnessName(of: 0, in: cluster).dropLast()
    return note.signatures.lazy
      .compactMap { $0.name.hasPrefix(prefix) ? UInt16($0.name.dropFirst(prefix.count)) : nil }
      .first {
        NodeKeys(publicKey: keys.publicKey, node: NodeID($0), cluster: cluster)?.haveSigned(note)
          ?? false
      }.map { NodeID($0) }
  }

  /// Renames the newest checkpoint, because the operator has confirmed a log that ends before it.
  package func disownNewest() throws(EvidenceProblem) {
    try moveAside(Self.newestFileName) { _ in }
  }

  /// Stores a signed checkpoint: as the newest one if `isNewest`, and permanently if it is at the
  /// end of a segment. The newest one is not synced, because the next one follows within a second.
  package func write(
    _ signed: CosignedCheckpoint, asNewest isNewest: Bool
  ) throws(EvidenceProblem) {
    let text = signed.note.description
    if signed.endsSegment {
      try write(text, LogCheckpoint.fileName(at: signed.checkpoint.index))
    }
    if isNewest { try write(text, Self.newestFileName, isSynced: false) }
  }

  /// The text of the checkpoints that outside witnesses have cosigned; nil if there is none.
  package func witnessed() throws(EvidenceProblem) -> String? { try read(Self.witnessedFileName) }

  /// Stores these checkpoints. Not synced, because the next ones follow within a second.
  package func write(_ witnessed: WitnessedCheckpoints) throws(EvidenceProblem) {
    try write(witnessed.description, Self.witnessedFileName, isSynced: false)
  }

  /// The stored steps of the succession of members, ascending by event. `setAside` receives the
  /// paths of files that are renamed because they are unreadable.
  package func succession(
    setAside: (String) -> Void
  ) throws(EvidenceProblem) -> [SuccessionStep] {
    let names = try evidenceFiles { () throws(FileError) in
      try files.createDirectory(path)
      return try files.list(path).filter { $0.hasSuffix(SuccessionStep.fileSuffix) }.sorted()
    }
    var steps: [SuccessionStep] = []
    for name in names {
      guard let text = try readOrMove(name, setAside) else { continue }
      if let file = try? SuccessionFile(parsing: text), file.steps.count == 1,
        file.steps[0].fileName == name, file.steps[0].checkpoint.cluster == cluster
      {
        steps.append(file.steps[0])
      } else {
        try moveAside(name, setAside)
      }
    }
    return steps
  }

  /// File names of the checkpoints at segment ends, ascending.
  package func checkpointNames() throws(EvidenceProblem) -> [String] {
    try evidenceFiles { () throws(FileError) in
      try files.createDirectory(path)
      return try files.list(path).filter {
        $0.hasSuffix(LogCheckpoint.fileSuffix) && $0 != Self.newestFileName
      }.sorted()
    }
  }

  /// Checks the stored checkpoint of a segment end. The file is renamed, and `setAside` receives
  /// its path, if its cluster, its batch or this node's own signatures are wrong.
  package func check(
    _ name: String, _ keys: NodeKeys, setAside: (String) -> Void
  ) throws(EvidenceProblem) {
    guard let text = try readOrMove(name, setAside) else { return }
    if let note = try? SignedNote(parsing: text), let log = try? LogCheckpoint(note),
      log.cluster == cluster, LogCheckpoint.fileName(at: log.index) == name,
      (try? keys.witness.time(ofSignatureUnder: note)) != nil,
      (try? keys.log.time(ofSignatureUnder: note)) != nil
    {
      return
    }
    try moveAside(name, setAside)
  }

  /// Stores a step permanently.
  package func write(_ step: SuccessionStep) throws(EvidenceProblem) {
    try write(step.description, step.fileName)
  }

  /// The content of a file; `nil` if it does not exist or cannot be read. An unreadable file is
  /// renamed.
  private func readOrMove(
    _ name: String, _ setAside: (String) -> Void
  ) throws(EvidenceProblem) -> String? {
    do { return try read(name) } catch {
      try moveAside(name, setAside)
      return nil
    }
  }

  private func moveAside(
    _ name: String, _ setAside: (String) -> Void
  ) throws(EvidenceProblem) {
    let full = path + "/" + name
    try evidenceFiles { () throws(FileError) in
      let taken = try files.list(path)
      var aside = name + Self.asideSuffix
      var number = 1
      while taken.contains(aside) {
        number += 1
        aside = "\(name)\(Self.asideSuffix)-\(number)"
      }
      try files.rename(full, to: "\(path)/\(aside)")
      try files.syncDirectory(path)
    }
    setAside(full)
  }

  private func read(_ name: String) throws(EvidenceProblem) -> String? {
    let full = path + "/" + name
    return try evidenceFiles { () throws(FileError) -> String? in
      try files.createDirectory(path)
      guard try files.list(path).contains(name) else { return nil }
      let file = try files.open(full, .read)
      let bytes = try file.read(at: 0, count: Self.fileByteCountMax)
      return String(decoding: bytes, as: UTF8.self)
    }
  }

  /// Writes a file. It gets its name only when it is complete, and then replaces an existing file
  /// of that name.
  private func write(
    _ text: String, _ name: String, mode: FileMode = .create, isSynced: Bool = true
  ) throws(EvidenceProblem) {
    let full = path + "/" + name
    let partial = full + Self.partialSuffix
    let bytes = Array(text.utf8)
    try evidenceFiles { () throws(FileError) in
      try files.createDirectory(path)
      if try files.list(path).contains(name + Self.partialSuffix) { try files.remove(partial) }
      let file = try files.open(partial, mode)
      try file.write(bytes.span.bytes, at: 0)
      if isSynced { try file.sync() }
      try files.rename(partial, to: full)
      if isSynced { try files.syncDirectory(path) }
    }
  }
}

private func evidenceFiles<T>(
  _ body: () throws(FileError) -> T
) throws(EvidenceProblem) -> T {
  do {
    return try body()
  } catch {
    throw .file(error)
  }
}
