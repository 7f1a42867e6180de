package import Bytes
package import HybridTime

/// An entry of a segment's sparse index.
package struct SparseIndexEntry: Hashable, Sendable {
  /// Length in bytes in the footer.
  static let byteCount = 40

  /// The index of the batch at `offset`.
  package let index: LogIndex
  /// The sequence of that batch's first event.
  package let firstSequence: EventSequence
  /// Least corrected time of the batches from here to the next entry, nanoseconds since 1970.
  package internal(set) var correctedMin: Int64
  /// Greatest corrected time of the batches from here to the next entry, nanoseconds since 1970.
  package internal(set) var correctedMax: Int64
  /// Offset of the batch's header in the file.
  package let offset: UInt64
}

/// The state of a segment after some of its batches: the end of the hash chain, and the counts that
/// its footer will contain. A function of the segment's bytes alone.
package struct SegmentSummary: Hashable, Sendable {
  /// The segment's file header.
  package let header: SegmentHeader
  /// The last batch's index. While there is no batch, the index before the segment's first.
  package private(set) var lastIndex: LogIndex
  /// The last batch's term.
  package private(set) var lastTerm: Term
  /// The sequence of the last event.
  package private(set) var lastSequence: EventSequence
  /// The last batch's hash.
  package private(set) var lastHash: Digest256
  /// Greatest commit index in a batch header.
  package private(set) var commit = LogIndex.zero
  /// Number of events.
  package private(set) var eventCount: UInt64 = 0
  /// Number of batches.
  package private(set) var batchCount: UInt64 = 0
  /// Length of the uncompressed records in bytes.
  package private(set) var recordsByteCount: UInt64 = 0
  /// Least corrected time, nanoseconds since 1970. Meaningless while there is no batch.
  package private(set) var correctedMin = Int64.max
  /// Greatest corrected time, nanoseconds since 1970. Meaningless while there is no batch.
  package private(set) var correctedMax = Int64.min
  /// Greatest hybrid time in a batch header; zero while there is no batch.
  package private(set) var hybridMax = HybridTimestamp.zero
  /// The last batch's ``BatchFields/closed``.
  package private(set) var closed = HybridTimestamp.zero
  /// The first index of each term, beginning with the first batch. Ascending by index and by term.
  package private(set) var termRuns: [TermRun] = []
  /// Offset of the end of the last batch in the file.
  package private(set) var byteCount = UInt64(SegmentHeader.byteCount)
  /// One entry for every 64 KiB of the file.
  package internal(set) var sparseIndex: [SparseIndexEntry] = []

  /// Creates the summary of a segment without batches. `lastTerm` is the term of the batch before
  /// it.
  package init(header: SegmentHeader, lastTerm: Term) {
    self.header = header
    self.lastTerm = lastTerm
    lastIndex = header.firstIndex.previous
    lastSequence = EventSequence(header.firstSequence.rawValue &- 1)
    lastHash = header.previousHash
  }

  /// Creates the summary of a sealed segment from its footer. `byteCount` is the end of its last
  /// batch.
  init(header: SegmentHeader, footer: SegmentFooter, byteCount: UInt64) {
    let totals = footer.totals
    self.header = header
    self.byteCount = byteCount
    lastIndex = totals.lastIndex
    lastTerm = footer.termRuns.last?.term ?? .zero
    lastSequence = totals.lastSequence
    lastHash = totals.lastHash
    commit = totals.commit
    eventCount = totals.eventCount
    batchCount = totals.batchCount
    recordsByteCount = totals.recordsByteCount
    correctedMin = totals.correctedMin
    correctedMax = totals.correctedMax
    hybridMax = totals.hybridMax
    closed = totals.closed
    termRuns = footer.termRuns
    sparseIndex = footer.sparseIndex
  }

  /// The segment's id.
  package var id: SegmentID { SegmentID(header.firstIndex) }

  /// What the next batch of a segment must continue.
  struct Link {
    let lastIndex: LogIndex
    let lastTerm: Term
    let lastSequence: EventSequence
    let lastHash: Digest256
    let isAtStart: Bool

    /// Throws unless the batch is the next one.
    func check(_ batch: BatchHeader) throws(Damage) {
      guard batch.index == lastIndex.next else {
        throw .outOfOrder(expected: lastIndex.next, found: batch.index)
      }
      let sequence = EventSequence(lastSequence.rawValue &+ 1)
      guard batch.firstSequence == sequence else {
        throw .sequenceGap(expected: sequence, found: batch.firstSequence)
      }
      guard batch.previousHash == lastHash else { throw .brokenChain }
      guard batch.term >= lastTerm else { throw .termBelow(batch.term) }
      // The first batch of the log always begins a segment, whatever its flag says.
      guard batch.startsSegment == isAtStart || batch.index == LogIndex(1) else {
        throw .misplacedBoundary
      }
    }
  }

  var link: Link {
    Link(
      lastIndex: lastIndex, lastTerm: lastTerm, lastSequence: lastSequence, lastHash: lastHash,
      isAtStart: batchCount == 0)
  }

  /// Throws unless the batch is the next one of this segment.
  func check(_ batch: BatchHeader) throws(Damage) { try link.check(batch) }

  /// Adds the next batch. Precondition: ``check(_:)`` accepted it.
  mutating func append(_ batch: BatchHeader) {
    if let last = sparseIndex.last,
      byteCount - last.offset < UInt64(SegmentFormat.indexIntervalByteCount)
    {
      sparseIndex[sparseIndex.count - 1].correctedMin = min(last.correctedMin, batch.correctedMin)
      sparseIndex[sparseIndex.count - 1].correctedMax = max(last.correctedMax, batch.correctedMax)
    } else {
      sparseIndex.append(
        SparseIndexEntry(
          index: batch.index, firstSequence: batch.firstSequence,
          correctedMin: batch.correctedMin, correctedMax: batch.correctedMax, offset: byteCount))
    }
    if termRuns.last.map({ $0.term < batch.term }) ?? true {
      termRuns.append(TermRun(firstIndex: batch.index, term: batch.term))
    }
    lastIndex = batch.index
    lastTerm = batch.term
    lastSequence = batch.lastSequence
    lastHash = batch.hash
    commit = max(commit, batch.commit)
    eventCount += UInt64(batch.count)
    batchCount += 1
    recordsByteCount += UInt64(batch.recordsByteCount)
    correctedMin = min(correctedMin, batch.correctedMin)
    correctedMax = max(correctedMax, batch.correctedMax)
    hybridMax = max(hybridMax, batch.hybridMax)
    closed = max(closed, batch.closed)
    byteCount += UInt64(batch.batchByteCount)
  }
}

extension SegmentSummary.Link {
  init(after batch: borrowing BatchHeader) {
    self.init(
      lastIndex: batch.index, lastTerm: batch.term, lastSequence: batch.lastSequence,
      lastHash: batch.hash, isAtStart: false)
  }
}
