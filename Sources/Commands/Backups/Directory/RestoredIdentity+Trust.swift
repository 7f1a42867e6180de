import LedgerRecords
import Audit
import Evidence
import HostFiles
import SegmentLog
import Trust

extension RestoredIdentity {
  /// Throws unless the node's key has signed the backup's last checkpoint. Returns the path of the
  /// trust policy that follows from that, or nil if the backup's own will do.
  ///
  /// The signature covers the log's hash, and the hash of its last change of members. Those members
  /// therefore replace the keys that lie in the backup. A log of format 1 names no keys, which
  /// matters only with `needsMembers`: for an earlier checkpoint, or for a saved state.
  func verifySignature(
    of backup: String, needsMembers: Bool, policyAt path: String, in files: some LogFileSystem
  ) throws(BackupProblem) -> String? {
    let end: FoundCheckpoint
    do throws(AuditError) {
      end = try SignedCheckpoints.read(
        "\(backup)/\(BackupLayout.checkpointName)", under: nil, in: files)
    } catch { throw .audit(error) }
    let origin: String = LogCheckpoint.origin(of: end.checkpoint.cluster)
    let hasSigned: Bool = publicKeys.contains { publicKey in
      let key = NoteKey(name: origin, kind: .note, publicKey: publicKey)
      return (try? key?.time(ofSignatureUnder: end.note)) != nil
    }
    guard hasSigned else {
      throw .untrusted("\(keyPath) has not signed the backup's last checkpoint")
    }
    let steps: [SuccessionStep]? = try? SignedCheckpoints.succession(
      "\(backup)/\(BackupLayout.successionName)", in: files)
    guard let step = steps?.first(where: { $0.members == end.checkpoint.members }),
      let policy = TrustPolicy(
        step.change, cluster: end.checkpoint.cluster, at: step.members.sequence)
    else {
      guard needsMembers else { return nil }
      throw .untrusted("--key proves only the end of this backup, which names no members' keys")
    }
    try backing { () throws(FileError) in
      try files.createDirectory(LogSource.parent(of: path))
      try files.replace(path, Array(policy.description.utf8))
    }
    return path
  }
}
