import Bytes
import Evidence
package import NodeRuntime
import SegmentLog

/// Checks signed checkpoints: all checkpoints at one index have the same text, and describe the
/// batch that is committed there.
package struct SignedHistory {
  private var known: [LogIndex: LogCheckpoint] = [:]

  /// Starts without known checkpoints.
  package init() {}

  /// Checks a checkpoint that is signed by a majority.
  package mutating func holds(_ signed: CosignedCheckpoint) throws(Violation) {
    let checkpoint = signed.checkpoint
    let index = checkpoint.index.rawValue
    // Each key makes two signatures. A node with an evidence key signs with two keys, or three
    // while one replaces another.
    let isSigned = signed.note.signatures.count >= 2 * signed.signers.count
    guard signed.note.text == checkpoint.text, isSigned else {
      throw Violation(
        "signed checkpoints are committed",
        "the signed note at index \(index) does not match its checkpoint")
    }
    guard let other = known[checkpoint.index] else {
      known[checkpoint.index] = checkpoint
      return
    }
    guard other == checkpoint else {
      throw Violation(
        "checkpoints agree", "two different checkpoints are signed at index \(index)")
    }
  }

  /// Checks that every signed checkpoint describes a committed batch.
  package func check(_ committed: CommittedLog) throws(Violation) {
    for (index, checkpoint) in known.sorted(by: { $0.key < $1.key }) {
      guard let batch = committed[index]?.header, batch.hash == checkpoint.hash,
        batch.lastSequence == checkpoint.lastSequence
      else {
        throw Violation(
          "signed checkpoints are committed",
          "no committed batch matches the checkpoint at index \(index.rawValue)")
      }
    }
  }
}
