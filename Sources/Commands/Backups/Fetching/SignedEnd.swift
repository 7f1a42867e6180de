import Audit
import Evidence
import SegmentLog
import Trust

/// A checkpoint that covers all that was acknowledged before it was asked for, and what proves it.
struct SignedEnd {
  let note: SignedNote
  let checkpoint: LogCheckpoint
  let policy: String
  let succession: String?

  /// Fetches a signed checkpoint. `trusted` says whose signatures count, and if it is nil, the
  /// node's own policy is used. Without `isCurrent`, the node's last checkpoint is accepted, for
  /// which no majority needs to be running.
  init(from source: BackupSource, trusted: String?, isCurrent: Bool) async throws(SourceLost) {
    (note, checkpoint) =
      if isCurrent { try await source.newest() } else { try await source.checkpoint() }
    policy = if let trusted { trusted } else { try await source.policy() }
    succession = try await source.succession()
    guard let rejection = rejection(by: policy) else { return }
    let reason = "its checkpoint is not trusted: \(rejection.sentence)."
    // The node's own policy may be of members who came after the checkpoint.
    throw trusted == nil ? .unreachable(reason) : .unsound(reason)
  }

  /// Returns why a policy does not lead to the signers, or nil if it does.
  func rejection(by policy: String) -> EvidenceError? {
    do throws(EvidenceError) {
      _ = try MemberTrust(policy: policy, succession: succession).verify(note)
      return nil
    } catch {
      return error
    }
  }
}

extension MemberTrust {
  /// Parses the checkpoint and its evidence from a backup's files.
  init(policy: String, succession: String?) throws(EvidenceError) {
    let steps: [SuccessionStep]? = try succession.map { text throws(EvidenceError) in
      try SuccessionFile(parsing: text).steps
    }
    self.init(try TrustPolicy(parsing: policy), steps: steps ?? [])
  }
}
