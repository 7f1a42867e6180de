import LedgerRecords
import Bytes
package import Evidence
import SegmentLog

/// What a log is compared with.
struct LogExpectation {
  /// Checkpoints that should match this log.
  var checkpoints: [FoundCheckpoint] = []
  /// The checkpoint at which reading began; nil if the log was read from its start.
  var since: FoundCheckpoint?
  /// Paths of checkpoints that may be ahead of the log, because its node may have lagged behind.
  var mayBeAhead: Set<String> = []
  /// Whether there is a trust policy, so that signatures are checked.
  var hasPolicy = false
}

extension LogVerification {
  /// Compares the log with the checkpoints that should match it.
  ///
  /// A mismatch is a fault if the checkpoint has a trusted signature, or if there is no policy to
  /// check signatures with. If signatures are checked and none is trusted, the mismatch proves
  /// nothing and is only noted.
  mutating func evaluate(_ expecting: LogExpectation) {
    guard fault == nil, failure == nil else { return }
    if let since = expecting.since, since.checkpoint.cluster == cluster,
      marks[since.checkpoint.index] == nil
    {
      fault =
        lastIndex < since.checkpoint.index
        ? missingEnd(before: since)
        : fault(since, "the log does not contain the batch that \(since.path) covers")
      return
    }
    let all = expecting.checkpoints + [expecting.since].compactMap { $0 }
    for found in all.sorted(by: { $0.checkpoint.index < $1.checkpoint.index }) {
      guard let cluster, found.checkpoint.cluster == cluster else {
        if cluster != nil { foreign.append(found) } else { unreached.append(found) }
        continue
      }
      if let rejection = found.rejection, rejection.isDamage {
        fault = LogFault(
          path: found.path, offset: 0, index: found.checkpoint.index, reason: rejection.sentence)
        return
      }
      guard found.checkpoint.index >= firstIndex else { continue }
      guard compare(found, expecting) else { return }
    }
  }

  /// Returns false after a fault.
  private mutating func compare(_ found: FoundCheckpoint, _ expecting: LogExpectation) -> Bool {
    let counts = !expecting.hasPolicy || !found.signers.isEmpty
    let checkpoint = found.checkpoint
    guard let mark = marks[checkpoint.index] else {
      if expecting.mayBeAhead.contains(found.path) {
        unreached.append(found)
        return true
      }
      guard counts else {
        unsignedContradictions.append(found)
        return true
      }
      fault = missingEnd(before: found)
      return false
    }
    if let part = difference(checkpoint, mark, ledgerMarks[checkpoint.index]) {
      guard counts else {
        unsignedContradictions.append(found)
        return true
      }
      fault = fault(found, "the log does not match \(found.path): \(part)")
      return false
    }
    confirmed.append(found)
    return true
  }

  private func missingEnd(before found: FoundCheckpoint) -> LogFault {
    missingEnd(
      "the log ends before the batch that \(found.path) covers",
      "\(found.path) covers batch \(found.checkpoint.index.rawValue), so it was written completely")
  }

  private func fault(_ found: FoundCheckpoint, _ reason: String) -> LogFault {
    let segment = segments.last { $0.id.firstIndex <= found.checkpoint.index }
    return LogFault(
      path: segment.map { path($0.id) } ?? directory, offset: 0, index: found.checkpoint.index,
      reason: reason)
  }

  /// Whether the log matches a checkpoint; nil if the log does not have that batch.
  package func agrees(with checkpoint: LogCheckpoint) -> Bool? {
    marks[checkpoint.index].map { difference(checkpoint, $0, nil) == nil }
  }

  private func difference(
    _ checkpoint: LogCheckpoint, _ mark: CheckpointMark, _ ledger: LedgerMark?
  ) -> String? {
    if checkpoint.lastSequence != mark.lastSequence { return "the number of events differs" }
    if checkpoint.hash != mark.hash { return "the chain hash differs" }
    if let root = mark.root, root != checkpoint.root {
      return "the root of the Merkle tree differs"
    }
    guard let ledger else { return nil }
    if ledger.digest != checkpoint.ledgerDigest { return "the ledger digest differs" }
    if ledger.members != checkpoint.members { return "the members differ" }
    if let signed = try? OutcomeTreeHead(among: checkpoint.otherLines), signed != ledger.outcomes {
      return "the outcomes differ"
    }
    if RestoreLineage(among: checkpoint.otherLines) != ledger.restores {
      return "the restore marks differ"
    }
    return nil
  }
}

extension EvidenceError {
  /// Whether the error proves that the file was changed after it was written.
  var isDamage: Bool {
    switch self {
    case .falseSignature: true
    case .malformedNote, .malformedCheckpoint, .malformedProof, .malformedKey, .malformedPolicy,
      .malformedSuccession, .untrustedLog, .otherLog, .tooFewSignatures, .notConsistent,
      .unreadable, .superseded, .outOfDate, .notIncluded, .newerVersion, .unverifiableWitness,
      .outcomeUnproven:
      false
    }
  }
}
