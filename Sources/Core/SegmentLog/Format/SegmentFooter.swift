package import Bytes
package import HybridTime

/// The fixed fields at the start of a footer, in order (`Formats.md`, "SPFT").
private enum Field {
  static let version = HeaderField<UInt16>.first
  static let flags = version.then(UInt16.self)
  static let firstIndex = flags.then(LogIndex.self)
  static let lastIndex = firstIndex.then(LogIndex.self)
  static let firstSequence = lastIndex.then(EventSequence.self)
  static let lastSequence = firstSequence.then(EventSequence.self)
  static let eventCount = lastSequence.then(UInt64.self)
  static let batchCount = eventCount.then(UInt64.self)
  static let recordsByteCount = batchCount.then(UInt64.self)
  static let lastHash = recordsByteCount.then(Digest256.self)
  static let ledgerBefore = lastHash.then(Digest256.self)
  static let ledgerAfter = ledgerBefore.then(Digest256.self)
  static let correctedMin = ledgerAfter.then(Int64.self)
  static let correctedMax = correctedMin.then(Int64.self)
  static let sectionsByteCount = correctedMax.then(UInt32.self)
  static let plainByteCount = sectionsByteCount.then(UInt32.self)
}

/// The last frame of a sealed segment (`Formats.md`, "SPFT"). Identical on all nodes.
package struct SegmentFooter: Hashable, Sendable {
  /// Length of a footer with empty sections: fixed fields, the heads of the index, check and
  /// trailer.
  static let byteCountMin = fixedByteCount + 2 * indexHeadByteCount + endByteCount
  static let fixedByteCount = Field.plainByteCount.end
  /// Length of an index section before its body: tag, length, head.
  static let indexHeadByteCount = FooterSections.headByteCount + IndexHead.byteCount
  /// Length of check and trailer.
  static let endByteCount = Digest256.byteCount + trailerByteCount
  /// Length of the trailer: the frame's length and the end tag.
  static let trailerByteCount = 8

  /// The counts and ranges of the segment's batches.
  package let totals: SegmentTotals
  /// The ledger digests and the Merkle tree after the batches were applied.
  package let evidence: SegmentEvidence
  /// One entry for every 64 KiB of the file.
  package let sparseIndex: [SparseIndexEntry]
  /// The first index of each term, beginning with the first batch. Ascending by index and by term.
  package let termRuns: [TermRun]
  /// Length and hash of the index by transaction id.
  let ids: IndexHead
  /// Length and hash of the index by account name.
  let names: IndexHead

  /// Creates the footer of a segment after its last batch was added to `summary`.
  ///
  /// Precondition: the evidence covers the same events as the summary.
  init(_ summary: SegmentSummary, _ evidence: SegmentEvidence, _ index: SegmentIndex) {
    precondition(evidence.isOf(summary), "the evidence belongs to another segment")
    ids = index.ids.head
    names = index.names.head
    self.evidence = evidence
    totals = SegmentTotals(summary)
    sparseIndex = summary.sparseIndex
    termRuns = summary.termRuns
  }

  /// Whether the footer contains this index, which was computed from the segment's records.
  package func hasIndex(_ index: SegmentIndex) -> Bool {
    ids == index.ids.head && names == index.names.head
  }

  /// Whether the footer describes exactly these batches.
  func matches(_ summary: SegmentSummary) -> Bool {
    totals == SegmentTotals(summary) && sparseIndex == summary.sparseIndex
      && termRuns == summary.termRuns
  }
}

/// The counts and ranges of a footer.
package struct SegmentTotals: Hashable, Sendable {
  /// The index of the first batch.
  package let firstIndex: LogIndex
  /// The index of the last batch.
  package let lastIndex: LogIndex
  /// The sequence of the first event.
  package let firstSequence: EventSequence
  /// The sequence of the last event.
  package let lastSequence: EventSequence
  /// Number of events.
  package let eventCount: UInt64
  /// Number of batches.
  package let batchCount: UInt64
  /// Length of the uncompressed records in bytes.
  package let recordsByteCount: UInt64
  /// The last batch's hash.
  package let lastHash: Digest256
  /// Least corrected time, nanoseconds since 1970.
  package let correctedMin: Int64
  /// Greatest corrected time, nanoseconds since 1970.
  package let correctedMax: Int64
  /// Greatest commit index in a batch header.
  package let commit: LogIndex
  /// Greatest hybrid time in a batch header.
  package let hybridMax: HybridTimestamp
  /// Greatest ``BatchFields/closed``.
  package let closed: HybridTimestamp

  init(_ summary: SegmentSummary) {
    firstIndex = summary.header.firstIndex
    lastIndex = summary.lastIndex
    firstSequence = summary.header.firstSequence
    lastSequence = summary.lastSequence
    eventCount = summary.eventCount
    batchCount = summary.batchCount
    recordsByteCount = summary.recordsByteCount
    lastHash = summary.lastHash
    correctedMin = summary.correctedMin
    correctedMax = summary.correctedMax
    commit = summary.commit
    hybridMax = summary.hybridMax
    closed = summary.closed
  }

  /// Whether the ranges are valid for a segment, so that arithmetic on their ends cannot overflow.
  fileprivate var isPossible: Bool {
    firstIndex > .zero && firstIndex <= lastIndex && lastIndex.rawValue < .max
      && firstSequence > .zero && lastSequence.rawValue < .max
  }

  /// Reads the fixed fields of a footer whose check was verified, and its `SMAX` section at
  /// `maxima`.
  init(_ frame: borrowing RawSpan, maxima: Int) {
    firstIndex = frame[Field.firstIndex]
    lastIndex = frame[Field.lastIndex]
    firstSequence = frame[Field.firstSequence]
    lastSequence = frame[Field.lastSequence]
    eventCount = frame[Field.eventCount]
    batchCount = frame[Field.batchCount]
    recordsByteCount = frame[Field.recordsByteCount]
    lastHash = frame[Field.lastHash]
    correctedMin = frame[Field.correctedMin]
    correctedMax = frame[Field.correctedMax]
    let commit = HeaderField<LogIndex>(offset: maxima)
    self.commit = frame[commit]
    let hybridMax = commit.then(HybridTimestamp.self)
    self.hybridMax = frame[hybridMax]
    closed = frame[hybridMax.then(HybridTimestamp.self)]
  }
}

extension SegmentFooter {
  /// The frame's bytes. Precondition: `index` is the one that the footer was created with.
  package func encoded(_ index: SegmentIndex) -> [UInt8] {
    precondition(hasIndex(index), "the index belongs to another footer")
    let plainByteCount = FooterSections.byteCount(self)
    let indexByteCount = index.ids.body.count + index.names.body.count
    let byteCount = Self.byteCountMin + plainByteCount + indexByteCount
    precondition(byteCount <= SegmentFormat.footerByteCountMax)
    var writer = ByteWriter(capacity: byteCount)
    writer.skippablePrefix(byteCount: byteCount, tag: FrameTag.footer)
    encodeFixed(
      sectionsByteCount: byteCount - Self.fixedByteCount - Self.endByteCount,
      plainByteCount: plainByteCount, into: &writer)
    FooterSections.encode(self, into: &writer)
    // The check covers everything except the bodies of the index. Their hashes are in the heads,
    // which the check covers.
    var hasher = Digest256Hasher()
    var start = 8
    for (section, tag) in [(index.ids, FrameTag.transactions), (index.names, FrameTag.accounts)] {
      section.head.encode(tag, into: &writer)
      hasher.update(writer.bytes.span.bytes.extracting(start..<writer.count))
      writer.append(contentsOf: section.body)
      start = writer.count
    }
    writer.digest(hasher.finalize())
    writer.integer(UInt32(byteCount))
    writer.integer(FrameTag.trailer)
    assert(writer.count == byteCount)
    return writer.bytes
  }

  private func encodeFixed(
    sectionsByteCount: Int, plainByteCount: Int, into writer: inout ByteWriter
  ) {
    writer.append(contentsOf: repeatElement(0, count: Self.fixedByteCount - writer.count))
    writer.put(SegmentFormat.version, Field.version)
    writer.put(totals.firstIndex, Field.firstIndex)
    writer.put(totals.lastIndex, Field.lastIndex)
    writer.put(totals.firstSequence, Field.firstSequence)
    writer.put(totals.lastSequence, Field.lastSequence)
    writer.put(totals.eventCount, Field.eventCount)
    writer.put(totals.batchCount, Field.batchCount)
    writer.put(totals.recordsByteCount, Field.recordsByteCount)
    writer.put(totals.lastHash, Field.lastHash)
    writer.put(evidence.ledgerBefore, Field.ledgerBefore)
    writer.put(evidence.ledgerAfter, Field.ledgerAfter)
    writer.put(totals.correctedMin, Field.correctedMin)
    writer.put(totals.correctedMax, Field.correctedMax)
    writer.put(UInt32(sectionsByteCount), Field.sectionsByteCount)
    writer.put(UInt32(plainByteCount), Field.plainByteCount)
  }

  /// Offset of the end of the sections before the index. Precondition: the span contains the fixed
  /// fields.
  static func plainEnd(_ fixed: borrowing RawSpan) -> Int {
    fixedByteCount + Int(fixed[Field.plainByteCount])
  }

  /// Finds the footer at the end of the file `bytes`. Nil if there is no valid one.
  static func find(in bytes: borrowing RawSpan) -> (offset: Int, footer: SegmentFooter)? {
    guard let byteCount = announcedByteCount(bytes, fileByteCount: UInt64(bytes.byteCount))
    else { return nil }
    let offset = bytes.byteCount - byteCount
    guard let footer = try? decode(at: offset, in: bytes) else { return nil }
    return (offset, footer)
  }

  /// Reads the footer's length from the trailer at the end of `bytes`, the last bytes of a file of
  /// `fileByteCount` bytes. Nil if there is no trailer or the length is impossible.
  static func announcedByteCount(
    _ bytes: borrowing RawSpan, fileByteCount: UInt64
  ) -> Int? {
    guard bytes.byteCount >= trailerByteCount,
      fileByteCount >= UInt64(SegmentHeader.byteCount + byteCountMin),
      bytes.littleEndian(at: bytes.byteCount - 4) == FrameTag.trailer
    else { return nil }
    let byteCount = Int(
      bytes.littleEndian(at: bytes.byteCount - trailerByteCount, as: UInt32.self))
    let room = fileByteCount - UInt64(SegmentHeader.byteCount)
    guard byteCount >= byteCountMin, byteCount <= SegmentFormat.footerByteCountMax,
      UInt64(byteCount) <= room
    else { return nil }
    return byteCount
  }

  /// Reads and verifies the footer at `offset`. It must be the last frame of the file.
  static func decode(at offset: Int, in bytes: borrowing RawSpan) throws(Damage) -> SegmentFooter {
    let available = bytes.byteCount - offset
    guard available >= byteCountMin else { throw .truncated }
    let frame = bytes.extracting(offset..<bytes.byteCount)
    let length = 8 + Int(frame.littleEndian(at: 4, as: UInt32.self))
    guard frame.littleEndian(at: 0) == SegmentFormat.skippableMagic,
      frame.littleEndian(at: 8) == FrameTag.footer,
      (byteCountMin...SegmentFormat.footerByteCountMax).contains(length)
    else { throw .footer }
    guard length <= available else { throw .truncated }
    guard frame.littleEndian(at: length - 4) == FrameTag.trailer,
      frame.littleEndian(at: length - 8, as: UInt32.self) == UInt32(length),
      let cuts = FooterIndexRanges(frame, byteCount: length)
    else { throw .footer }
    let footer = try SegmentFooter(
      frame.extracting(0..<cuts.ids.lowerBound),
      frame.extracting(cuts.ids.upperBound..<cuts.names.lowerBound),
      frame.extracting(cuts.names.upperBound..<length))
    guard Digest256Hasher.digest(frame.extracting(cuts.ids)) == footer.ids.digest,
      Digest256Hasher.digest(frame.extracting(cuts.names)) == footer.names.digest
    else { throw .footer }
    guard length == available else { throw .afterFooter }
    return footer
  }

  /// Reads and verifies a footer without the bodies of its two indexes. `opening` is everything
  /// before the first body, `middle` the bytes between the bodies, `end` everything after the
  /// second body.
  init(
    _ opening: borrowing RawSpan, _ middle: borrowing RawSpan, _ end: borrowing RawSpan
  ) throws(Damage) {
    var hasher = Digest256Hasher()
    hasher.update(opening.extracting(8..<opening.byteCount))
    hasher.update(middle)
    guard hasher.finalize() == Digest256(at: 0, in: end) else { throw .footer }
    let version = opening[Field.version]
    guard version == SegmentFormat.version else { throw .unsupportedVersion(version) }
    let plainEnd = opening.byteCount - Self.indexHeadByteCount
    let sectionsByteCount = Int(opening[Field.sectionsByteCount])
    guard opening[Field.flags] == 0 else { throw .unknownFlags }
    guard
      sectionsByteCount + Self.fixedByteCount + Self.endByteCount
        == Int(end.littleEndian(at: Digest256.byteCount, as: UInt32.self)),
      opening[Field.plainByteCount] == UInt32(plainEnd - Self.fixedByteCount)
    else { throw .footerMismatch }
    ids = try IndexHead(at: plainEnd, in: opening, .ids)
    names = try IndexHead(at: 0, in: middle, .names)
    let sections = try FooterSections(opening, Self.fixedByteCount..<plainEnd)
    totals = SegmentTotals(opening, maxima: sections.maxima)
    guard totals.isPossible, let tree = sections.tree(of: totals, in: opening) else {
      throw .footerMismatch
    }
    evidence = SegmentEvidence(
      ledgerBefore: opening[Field.ledgerBefore], ledgerAfter: opening[Field.ledgerAfter],
      tree: tree)
    sparseIndex = sections.sparseIndex
    termRuns = sections.termRuns
  }
}
