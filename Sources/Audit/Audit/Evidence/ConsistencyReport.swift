import Bytes
package import Evidence
package import PlainText
package import Reports
package import SegmentLog
import Trust

/// A proof that a log only grew between two signed checkpoints.
package struct ConsistencyReport: Sendable {
  /// The older checkpoint.
  package let old: LogCheckpoint
  /// The newer one.
  package let new: LogCheckpoint
  /// The files that were used for the check.
  package private(set) var provenance: Provenance

  /// Verifies, without any log, that the log of the checkpoint in `oldPath` is a prefix of the log
  /// of the checkpoint in the proof.
  package init(
    from oldPath: String, proofPath: String, policyPath: String, successionPaths: [String] = [],
    in files: some LogFileSystem
  ) throws(AuditError) {
    let trust = try SignedCheckpoints.trust(policyPath, successionPaths, in: files)
    provenance = try Provenance(
      files: [oldPath, proofPath, policyPath] + successionPaths, in: files)
    let before = try SignedCheckpoints.read(oldPath, under: trust, in: files)
    let first: TrustedCheckpoint
    do throws(EvidenceError) { first = try trust.verify(before.note) } catch {
      throw .evidence(oldPath, error)
    }
    var isAcrossUpgrade = false
    do throws(EvidenceError) {
      let file = try ConsistencyFile(parsing: try SignedCheckpoints.text(proofPath, in: files))
      let last = try trust.verify(file.checkpoint)
      let later = try LogCheckpoint(last.checkpoint)
      isAcrossUpgrade =
        before.checkpoint.members == nil && later.members != nil
        && before.checkpoint.lastSequence.rawValue == file.oldSize
      try file.requireConsistent(first, last)
      old = try LogCheckpoint(first.checkpoint)
      new = later
    } catch {
      if isAcrossUpgrade, error == .notConsistent { throw .checkpointOfFormatOne(oldPath) }
      throw .evidence(proofPath, error)
    }
    provenance.isSandbox = new.cluster.isSandbox
  }

  /// What is proven, as a sentence.
  package var sentence: String {
    "Proven: the \(ReportText.grouped(old.lastSequence.rawValue)) events up to batch "
      + "\(old.index.rawValue) are the beginning of the "
      + "\(ReportText.grouped(new.lastSequence.rawValue)) up to batch \(new.index.rawValue) of "
      + "\(new.checkpoint.origin)."
  }
}

extension ConsistencyReport: Report {
  package var title: (heading: String, kind: String) { ("Consistency", "proof of consistency") }

  package var sections: [ReportSection] {
    let facts = ReportTable(
      ["proven", "origin", "old_index", "old_size", "new_index", "new_size"].map { ($0, .left) },
      [
        [
          "true", .text(new.checkpoint.origin), .number(old.index.rawValue),
          .number(old.lastSequence.rawValue), .number(new.index.rawValue),
          .number(new.lastSequence.rawValue),
        ]
      ])
    return [
      ReportSection(role: .facts, table: facts), provenance.section,
      ReportSection(role: .verdict(.good), sentences: [sentence]),
    ]
  }

  package var json: JSONMembers {
    func checkpoint(_ checkpoint: LogCheckpoint) -> JSONMembers {
      ["index": checkpoint.index, "size": checkpoint.lastSequence]
    }
    return [
      "proven": true, "origin": new.checkpoint.origin, "old": checkpoint(old),
      "new": checkpoint(new), "provenance": provenance,
    ]
  }
}

extension AuditError {
  /// The exit status of a proof that was not accepted.
  package var proofStatus: AuditStatus {
    guard case .evidence(_, let error) = self else { return .unreadable }
    switch error {
    case .tooFewSignatures, .untrustedLog, .unverifiableWitness: return .notSignedEnough
    case .outOfDate: return .policyOutOfDate
    case .otherLog: return .otherLog
    case .newerVersion: return .newerVersion
    case .falseSignature, .notIncluded, .notConsistent, .malformedProof, .malformedNote,
      .malformedCheckpoint, .superseded, .outcomeUnproven:
      return .fault
    case .malformedKey, .malformedPolicy, .malformedSuccession, .unreadable: return .unreadable
    }
  }
}
