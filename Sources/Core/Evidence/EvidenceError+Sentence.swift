import Bytes

extension EvidenceError {
  /// What is wrong, as a clause.
  package var sentence: String {
    switch self {
    case .malformedNote: "it is not a signed note"
    case .malformedCheckpoint: "it is not a checkpoint of a syncpay log"
    case .malformedProof: "it is not a proof (c2sp.org/tlog-proof)"
    case .malformedKey: "it is not a verifier key"
    case .malformedPolicy(let line): "it is not a trust policy: line \(line) is wrong"
    case .falseSignature(let name): "a signature in the name of \(name) is invalid"
    case .untrustedLog(let origin):
      "no key that the policy trusts has signed for the log \(origin)"
    case .otherLog(let origin):
      "it belongs to the log \(origin), which the trust policy does not name"
    case .unverifiableWitness:
      "the policy's quorum needs a witness whose key is not Ed25519, which cannot be verified here"
    case .tooFewSignatures: "fewer trusted nodes have signed it than the policy requires"
    case .notIncluded:
      "this receipt does not prove it: the event or the proof was changed, or they do not belong "
        + "together"
    case .outcomeUnproven:
      "this receipt does not prove its outcome: that part was removed or changed, so it may hide a "
        + "rejection"
    case .notConsistent: "it does not prove that the older log is a prefix of the newer one"
    case .unreadable: "the file is missing, unreadable or not a text file; check its path"
    case .malformedSuccession: "it is not a file of signed membership changes"
    case .outOfDate:
      "the trust policy is out of date: the members have changed since, and no signed "
        + "membership changes connect it to the new ones"
    case .newerVersion(let reason): Release.newerSentence(about: "it", reason: reason)
    case .superseded:
      "its signers had been replaced by an earlier signed membership change"
    }
  }
}
