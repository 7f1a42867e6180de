import Bytes
import Evidence
import Ledger
import SegmentLog

/// The state of a log's files after a batch that a signed checkpoint covers.
struct CheckpointMark: Hashable, Sendable {
  /// The chain hash of the batch.
  let hash: Digest256
  /// The last event up to and including the batch.
  let lastSequence: EventSequence
  /// The root of the Merkle tree; nil if the tree was not built.
  let root: Digest256?
}

/// The result of re-reading every byte of one segment, as far as it does not depend on the segments
/// before it.
struct SegmentCheck: Sendable {
  let segment: ScannedSegment
  /// Summary of the whole batches before the first fault.
  private(set) var summary: SegmentSummary
  /// The first batch's term.
  private(set) var firstTerm: Term?
  /// The whole batches.
  private(set) var places = BatchPlaces(holding: 1)
  /// How the segment ends; nil after a fault.
  private(set) var tail: SegmentTail?
  /// The first fault.
  private(set) var fault: LogFault?
  /// Why the segment could not be read.
  private(set) var failure: LogError?
  /// The Merkle tree before and after the segment's events; nil if the tree before them is unknown.
  private(set) var tree: SegmentTree?
  /// Whether the index in its footer differs from the index computed from its records.
  private(set) var hasOtherIndex = false
  /// The reason of the fault if it does.
  static let otherIndex = "the footer's index does not match the events"
  /// By batch index.
  private(set) var marks: [LogIndex: CheckpointMark] = [:]

  /// Re-reads a segment.
  ///
  /// - `before`: the Merkle tree before its first event; nil if unknown.
  /// - `marking`: the batches that checkpoints cover.
  /// - `checksIndex`: the records are replicated events, and the ledger check does not read them.
  ///   The footer's index is then computed again from them.
  init(
    _ segment: ScannedSegment, directory: String, after before: MerkleFrontier?,
    marking: Set<LogIndex>, checksIndex: Bool
  ) {
    self.segment = segment
    summary = SegmentSummary(header: segment.header, lastTerm: .zero)
    let isInTree = before?.size == segment.header.firstSequence.rawValue &- 1
    var tree = EventTree(before ?? .empty)
    // Records that cannot be read have no index; the ledger check reports them.
    var keys =
      checksIndex ? segment.footer.map { _ in SegmentKeys(segment.header, .payments) } : nil
    do throws(LogError) {
      try walk(directory, marking) { header, iterator in
        if keys != nil, iterator.withRecords({ keys?.append($0, of: header) }) == false {
          keys = nil
        }
        guard isInTree else { return true }
        tree.append(iterator.leaves)
        return true
      } root: {
        isInTree ? tree.frontier.root : nil
      }
    } catch {
      fault = LogFault(error, directory: directory)
      if fault == nil { failure = error }
    }
    if isInTree { self.tree = tree.segment }
    if case .sealed(let footer) = tail, let keys {
      hasOtherIndex = !footer.hasIndex(keys.index(through: summary.lastSequence))
    }
  }

  private mutating func walk(
    _ directory: String, _ marking: Set<LogIndex>,
    _ visit: (BatchHeader, borrowing SegmentIterator) -> Bool, root: () -> Digest256?
  ) throws(LogError) {
    var iterator = SegmentIterator(segment)
    var part = ReadPart()
    while let header = try iterator.next() {
      part.extend(to: Int(iterator.summary.byteCount), of: segment)
      guard visit(header, iterator) else {
        fault = LogFault(
          path: "\(directory)/\(segment.id.fileName)", offset: summary.byteCount,
          index: header.index, reason: "the number of its records differs from its header")
        return
      }
      if firstTerm == nil { firstTerm = header.term }
      places.append(
        BatchPlace(header, segment: 0, offset: Int(summary.byteCount)),
        byteCount: header.batchByteCount, in: segment)
      if marking.contains(header.index) {
        marks[header.index] = CheckpointMark(
          hash: header.hash, lastSequence: header.lastSequence, root: root())
      }
      summary = iterator.summary
    }
    tail = iterator.tail
  }
}
