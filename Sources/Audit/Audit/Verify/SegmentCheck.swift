import Bytes
import Evidence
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
  fileprivate(set) var summary: SegmentSummary
  /// The first batch's term.
  fileprivate(set) var firstTerm: Term?
  /// The whole batches.
  fileprivate(set) var places = BatchPlaces(holding: 1)
  /// How the segment ends; nil after a fault.
  fileprivate(set) var tail: SegmentTail?
  /// The first fault.
  fileprivate(set) var fault: LogFault?
  /// Why the segment could not be read.
  fileprivate(set) var failure: LogError?
  /// The Merkle tree before and after the segment's events; nil if the tree before them is unknown.
  fileprivate(set) var tree: SegmentTree?
  /// Whether the index in its footer differs from the index computed from its records.
  fileprivate(set) var hasOtherIndex = false
  /// The reason of the fault if it does.
  static let otherIndex = "the footer's index does not match the events"
  /// By batch index.
  fileprivate(set) var marks: [LogIndex: CheckpointMark] = [:]

  /// Compares the index in the footer, if there is one, with the keys of all records.
  mutating func compareIndex(with keys: SegmentKeys) {
    guard case .sealed(let footer) = tail else { return }
    hasOtherIndex = !footer.hasIndex(keys.index(through: summary.lastSequence))
  }
}

/// Re-reads a segment.
final class SegmentChecker {
  /// What was found. Complete when ``next()`` has returned nil.
  private(set) var check: SegmentCheck
  private let directory: String
  private let marking: Set<LogIndex>
  private var iterator: SegmentIterator
  private var part = ReadPart()
  private var tree: EventTree?
  /// The leaves that `tree` still lacks. Those of small batches are hashed together.
  private var pendingLeaves: [Digest256] = []

  /// - `before`: the Merkle tree before the segment's first event; nil if unknown.
  /// - `marking`: the batches that checkpoints cover.
  init(
    _ segment: ScannedSegment, directory: String, after before: MerkleFrontier?,
    marking: Set<LogIndex>
  ) {
    (self.directory, self.marking) = (directory, marking)
    iterator = SegmentIterator(segment, aheadCountMax: BatchOpener.aheadCountPreferred)
    check = SegmentCheck(
      segment: segment, summary: SegmentSummary(header: segment.header, lastTerm: .zero))
    if let before, before.size == segment.header.firstSequence.rawValue &- 1 {
      tree = EventTree(before)
    }
  }

  /// The next batches; nil at the segment's end or at its first fault.
  func next() -> CheckedRun? {
    let offset = iterator.summary.byteCount
    do throws(LogError) {
      if let run = try iterator.nextRun() {
        let checked = CheckedRun(run: run, offset: offset)
        note(checked)
        return checked
      }
    } catch {
      check.fault = LogFault(error, directory: directory)
      if check.fault == nil { check.failure = error }
    }
    addPendingLeaves()
    (check.summary, check.tail, check.tree) = (iterator.summary, iterator.tail, tree?.segment)
    check.segment.bytes.putAside()
    return nil
  }

  private func addPendingLeaves() {
    tree?.append(pendingLeaves)
    pendingLeaves.removeAll(keepingCapacity: true)
  }

  private func note(_ checked: CheckedRun) {
    let segment: ScannedSegment = check.segment
    let leaves: [Digest256] = checked.run.leaves
    part.extend(to: Int(checked.offset) + checked.run.byteCount, of: segment)
    if check.firstTerm == nil { check.firstTerm = checked.run.headers[0].term }
    var added: Int = 0
    var end: Int = 0
    checked.forEach { header, _, offset in
      check.places.append(
        BatchPlace(header, segment: 0, offset: Int(offset)), byteCount: header.batchByteCount,
        in: segment)
      end += header.count
      guard marking.contains(header.index) else { return }
      pendingLeaves += leaves[added..<end]
      added = end
      addPendingLeaves()
      check.marks[header.index] = CheckpointMark(
        hash: header.hash, lastSequence: header.lastSequence, root: tree?.frontier.root)
    }
    pendingLeaves += leaves[added...]
    if pendingLeaves.count >= 512 { addPendingLeaves() }
  }
}
