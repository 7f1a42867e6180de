import Bytes

extension TrustPolicy {
  /// Returns why a checkpoint was not verified. That is `outOfDate` if it names later members than
  /// the policy, and a node that is not among the `known` witnesses has signed it.
  package func cause(
    of error: EvidenceError, in note: SignedNote, known: [(name: String, key: NoteKey)]
  ) -> EvidenceError {
    guard let log = try? LogCheckpoint(note), let members = log.members,
      members.sequence.rawValue > membersEvent ?? 0
    else { return error }
    let prefix: String = LogCheckpoint.origin(of: log.cluster) + "/node"
    let hasStranger: Bool = note.signatures.contains { signature in
      signature.name.hasPrefix(prefix)
        && !known.contains { $0.key.name == signature.name && $0.key.id == signature.keyID }
    }
    if case .untrustedLog = error, hasStranger { return .outOfDate }
    if case .tooFewSignatures = error, hasStranger { return .outOfDate }
    return error
  }
}
