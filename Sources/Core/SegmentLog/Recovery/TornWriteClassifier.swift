import Bytes

/// Classifies an unreadable part of a segment as torn or damaged (Alagappan et al., "Protocol-aware
/// recovery for consensus-based storage", FAST '18, §3.3). Torn bytes are the rest of a write that
/// a crash interrupted: they were never acknowledged and may be cut.
///
/// In doubt, the part is classified as damaged. Cutting an acknowledged batch could lose it;
/// keeping a node out until a peer has repaired its log cannot.
struct TornWriteClassifier {
  let segment: SegmentID
  /// The next segment, or nil if there is none.
  let successor: SegmentID?
  /// Batches up to this index are never torn.
  let knownDurable: LogIndex
  /// Whether the file ends with a valid footer.
  let isSealed: Bool
  /// Ranges that the disk could not read. They are zeros in the bytes. A crash cannot cause read
  /// errors.
  var unreadable: [Range<Int>] = []

  /// Whether the segment contains all its batches, so that only a footer can follow.
  func isSucceeded(_ summary: SegmentSummary) -> Bool {
    successor?.firstIndex == summary.lastIndex.next
  }

  /// Throws ``LogError/damaged(segment:offset:index:reason:proof:)`` unless the fault is torn.
  func requireTorn(
    _ fault: SegmentFault, after summary: SegmentSummary?, in bytes: borrowing RawSpan
  ) throws(LogError) {
    guard let proof = proof(of: fault, after: summary, in: bytes) else { return }
    throw .damaged(
      segment: segment, offset: UInt64(fault.offset), index: fault.index, reason: fault.reason,
      proof: proof)
  }

  /// Returns the evidence that the bytes were once written completely, or nil if there is none.
  func proof(
    of fault: SegmentFault, after summary: SegmentSummary?, in bytes: borrowing RawSpan
  ) -> DamageProof? {
    if !fault.reason.canBeTorn { return .wholeFrame }
    if isSealed { return .sealed }
    if let summary, isSucceeded(summary) { return nil }
    if successor != nil { return .laterSegment }
    if fault.index <= knownDurable { return .knownDurable(knownDurable) }
    if unreadable.contains(where: { $0.upperBound > fault.offset }) { return .unreadable }
    // A footer is written only after all batches are durable, so even a part of one proves that the
    // batches were complete.
    if fault.reason != .footer,
      SegmentFooter.announcedByteCount(bytes, fileByteCount: UInt64(bytes.byteCount)) != nil
    {
      return .sealed
    }
    if let later = laterBatch(after: fault.offset, in: bytes) {
      return .laterBatch(offset: UInt64(later.offset), index: later.header.index)
    }
    return nil
  }
}
