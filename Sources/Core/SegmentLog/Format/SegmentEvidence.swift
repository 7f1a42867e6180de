package import Bytes
package import Evidence

/// The evidence in a sealed segment's footer, in addition to its batches: ledger digests and the
/// Merkle tree.
package struct SegmentEvidence: Hashable, Sendable {
  /// The ledger's digest before the segment's first batch.
  package let ledgerBefore: Digest256
  /// The ledger's digest after the segment's last batch.
  package let ledgerAfter: Digest256
  /// The segment's part of the Merkle tree over all events.
  package let tree: SegmentTree

  /// Creates the evidence from its parts.
  package init(ledgerBefore: Digest256, ledgerAfter: Digest256, tree: SegmentTree) {
    self.ledgerBefore = ledgerBefore
    self.ledgerAfter = ledgerAfter
    self.tree = tree
  }

  /// Whether the tree covers exactly the events of `summary`.
  func isOf(_ summary: SegmentSummary) -> Bool {
    tree.before.size == summary.header.firstSequence.rawValue - 1
      && tree.after.size == summary.lastSequence.rawValue
  }
}

/// A segment's evidence without its tiles, which grow with its events and follow from them. A
/// writer keeps it for each sealed segment.
struct EvidenceEnds: Hashable, Sendable {
  let ledgerBefore, ledgerAfter: Digest256
  let treeBefore, treeAfter: MerkleFrontier

  init(_ evidence: SegmentEvidence) {
    (ledgerBefore, ledgerAfter) = (evidence.ledgerBefore, evidence.ledgerAfter)
    (treeBefore, treeAfter) = (evidence.tree.before, evidence.tree.after)
  }

  /// The whole evidence; nil if `tree` has other ends.
  func completed(by tree: SegmentTree) -> SegmentEvidence? {
    let evidence = SegmentEvidence(ledgerBefore: ledgerBefore, ledgerAfter: ledgerAfter, tree: tree)
    return EvidenceEnds(evidence) == self ? evidence : nil
  }
}
