import LedgerRecords
package import Bytes
package import Evidence

/// The tree of outcomes while it grows (<doc:OutcomeTree>).
///
/// It is stored as one stream of bytes: each leaf, and after it the hashes of the nodes that it
/// completes, from ``storedHeight`` on. Each segment has the part that its events add, in pages.
struct OutcomeTree: Sendable {
  /// The height of the lowest inner nodes that are stored.
  static let storedHeight = 4
  /// The number of bytes of the stream in a page.
  static let pageByteCount = ResultsFile.checkOffset

  /// Pending leaves are hashed once they take this many bytes, while they are still in the
  /// processor's cache.
  private static let pendingByteCountMax = 64 << 10

  var frontier = MerkleFrontier.empty
  /// The open segment's full pages.
  private(set) var fullPages: [[UInt8]] = []
  /// The bytes of the open segment's last, incomplete page.
  private(set) var tail = ByteWriter()
  /// Leaves of the current batch that are not in the tree yet.
  private var pendingLeaves = PendingOutcomeLeaves()
  /// A record of the current batch: its index and its offset.
  private var recordCursor = (index: 0, offset: 0)

  /// Length of the stream of a tree with `size` leaves.
  static func byteCount(size: UInt64) -> UInt64 {
    let lowest = size >> UInt64(storedHeight)
    return size * UInt64(OutcomeLeaf.byteCount)
      + (2 * lowest - UInt64(lowest.nonzeroBitCount)) * UInt64(Digest256.byteCount)
  }

  /// All pages of the open segment; the last one may be shorter.
  var pages: [[UInt8]] { tail.count > 0 ? fullPages + [tail.bytes] : fullPages }

  mutating func beginBatch() { recordCursor = (0, 0) }

  /// Adds the leaf of the batch's record at `index`. Indexes ascend within a batch.
  @inline(__always)
  mutating func add(
    at index: Int, in records: borrowing RawSpan, sequence: UInt64, statementByteCountMax: Int,
    isKept: Bool, writeStatement: (inout ByteOutput) -> Void
  ) {
    var cursor = RecordCursor(records, from: recordCursor.offset)
    for _ in recordCursor.index..<index { _ = try? cursor.next(in: records) }
    let start = cursor.offset
    _ = try? cursor.next(in: records)
    recordCursor = (index + 1, cursor.offset)
    pendingLeaves.add(
      sequence: sequence, record: records.extracting(start..<cursor.offset),
      statementByteCountMax: statementByteCountMax, writeStatement: writeStatement)
    if pendingLeaves.byteCount >= Self.pendingByteCountMax { hashPending(isKept: isKept) }
  }

  /// Takes the pending leaves into the tree. Call it at the end of each batch.
  mutating func hashPending(isKept: Bool) {
    guard pendingLeaves.byteCount > 0 else { return }
    let (leaves, hashes) = pendingLeaves.take()
    var size = frontier.size
    var stored = [ArraySlice<Digest256>]()
    frontier.append(hashes) { height, nodes in
      if isKept, height >= Self.storedHeight { stored.append(nodes[...]) }
    }
    guard isKept else { return }
    var start = 0
    for end in stride(from: OutcomeLeaf.byteCount, through: leaves.count, by: OutcomeLeaf.byteCount)
    {
      size += 1
      guard size.trailingZeroBitCount >= Self.storedHeight || end == leaves.count else { continue }
      tail.append(contentsOf: leaves[start..<end])
      start = end
      for level in 0..<max(size.trailingZeroBitCount + 1 - Self.storedHeight, 0) {
        stored[level].removeFirst().withBytes { tail.append(contentsOf: $0) }
      }
      endFullPage()
    }
  }

  /// Adds a page of a snapshot.
  mutating func append(_ page: [UInt8]) {
    tail.append(contentsOf: page)
    endFullPage()
  }

  private mutating func endFullPage() {
    guard tail.count >= Self.pageByteCount else { return }
    fullPages.append(Array(tail.bytes.prefix(Self.pageByteCount)))
    tail.bytes.removeFirst(Self.pageByteCount)
  }

  /// Returns the open segment's pages, and begins those of the next one.
  mutating func takePages() -> [[UInt8]] {
    defer {
      fullPages = []
      tail = ByteWriter()
    }
    return pages
  }
}

/// The tree of outcomes as of one moment of the ledger. Any thread can read it; that reads files.
package struct OutcomeHistory: Sendable {
  fileprivate let storage: any DerivedFileStorage
  fileprivate let sealed: [SealedResults]
  fileprivate let open: (fullPages: [[UInt8]], tail: [UInt8])
  /// Number of leaves.
  package let size: UInt64

  /// Returns for each of these ascending events whether it is an applied plain payment. Only those
  /// have no leaf.
  package func areAppliedPlain(_ sequences: [EventSequence]) throws(DerivedFileProblem) -> [Bool] {
    let stream = StreamReader(self)
    // The first leaf that is not before the last event, or else the end of that event's segment.
    var next: (index: UInt64, sequence: UInt64, isLeaf: Bool) = (0, 0, false)
    return try sequences.map { sequence throws(DerivedFileProblem) in
      if sequence.rawValue > next.sequence {
        let (all, last) = leaves(ofSegmentWith: sequence)
        // An event has at most one leaf.
        let near: Range<UInt64> = next.index..<next.index + (sequence.rawValue - next.sequence)
        let index: UInt64 = try stream.firstLeaf(from: sequence, in: near.clamped(to: all))
        next =
          all.contains(index)
          ? (index, try stream.leaf(index).sequence, true) : (index, last, false)
      }
      return !next.isLeaf || next.sequence != sequence.rawValue
    }
  }

  private func leaves(ofSegmentWith sequence: EventSequence) -> (
    all: Range<UInt64>, lastEvent: UInt64
  ) {
    let count: Int = partition(sealed.count) { sealed[$0].events.upperBound < sequence }
    guard count < sealed.count else {
      return ((sealed.last?.facts.leaves.upperBound ?? 0)..<size, .max)
    }
    return (sealed[count].facts.leaves, sealed[count].events.upperBound.rawValue)
  }

  /// The leaf of an event in the tree of the first `size` leaves; if it has none, its neighbours.
  ///
  /// Precondition: this tree is not smaller.
  package func branches(
    for sequence: EventSequence, size: UInt64
  ) throws(DerivedFileProblem) -> [OutcomeProof.Branch] {
    precondition(size <= self.size, "the tree is smaller than its checkpoint")
    let stream = StreamReader(self)
    let next: UInt64 = try stream.firstLeaf(
      from: sequence, in: leaves(ofSegmentWith: sequence).all.clamped(to: 0..<size))
    let isOwn = next < size ? try stream.leaf(next).sequence == sequence.rawValue : false
    let prover = MerkleProver<DerivedFileProblem> { range throws(DerivedFileProblem) in
      try stream.hash(range)
    }
    return try ((isOwn ? next : max(next, 1) - 1)..<min(next + 1, size)).map {
      index throws(DerivedFileProblem) in
      OutcomeProof.Branch(
        index: index, leaf: try stream.leaf(index),
        path: try prover.inclusion(of: index, size: size))
    }
  }
}

/// Reads the stream for one proof.
private final class StreamReader {
  private let history: OutcomeHistory
  /// The pages that were read, by their offsets in the stream.
  private var pages: [UInt64: [UInt8]] = [:]

  init(_ history: OutcomeHistory) { self.history = history }

  func leaf(_ index: UInt64) throws(DerivedFileProblem) -> OutcomeLeaf {
    let bytes = try bytes(after: 0, ofLeaf: index, count: OutcomeLeaf.byteCount)
    var reader = ByteReader(0..<bytes.count)
    do { return try OutcomeLeaf(from: &reader, in: bytes.span.bytes) } catch { throw .damaged }
  }

  /// The first of these leaves that is not before an event, or else their end.
  func firstLeaf(from sequence: EventSequence, in leaves: Range<UInt64>) throws(DerivedFileProblem)
    -> UInt64
  {
    var rest: Range<UInt64> = leaves
    while !rest.isEmpty {
      let middle = rest.lowerBound + UInt64(rest.count / 2)
      let isBefore = try leaf(middle).sequence < sequence.rawValue
      rest = isBefore ? middle + 1..<rest.upperBound : rest.lowerBound..<middle
    }
    return rest.lowerBound
  }

  /// The hash over a range of leaves, or nil if it is not stored.
  func hash(_ range: Range<UInt64>) throws(DerivedFileProblem) -> Digest256? {
    if range.count == 1 { return try leaf(range.lowerBound).hash }
    let above = range.count.trailingZeroBitCount - OutcomeTree.storedHeight
    guard range.count.nonzeroBitCount == 1, above >= 0 else { return nil }
    let bytes = try bytes(
      after: OutcomeLeaf.byteCount + above * Digest256.byteCount, ofLeaf: range.upperBound - 1,
      count: Digest256.byteCount)
    return Digest256(at: 0, in: bytes.span.bytes)
  }

  /// Some of the bytes that a leaf added to the stream.
  private func bytes(
    after skipped: Int, ofLeaf index: UInt64, count: Int
  ) throws(DerivedFileProblem) -> [UInt8] {
    let sealed = history.sealed
    let segment = partition(sealed.count) { sealed[$0].facts.leaves.upperBound <= index }
    let start = OutcomeTree.byteCount(
      size: segment > 0 ? sealed[segment - 1].facts.leaves.upperBound : 0)
    let offset = Int(OutcomeTree.byteCount(size: index) - start) + skipped
    var bytes: [UInt8] = []
    while bytes.count < count {
      let (number, within) = (offset + bytes.count).quotientAndRemainder(
        dividingBy: OutcomeTree.pageByteCount)
      let key = start + UInt64(number * OutcomeTree.pageByteCount)
      if pages[key] == nil {
        pages[key] =
          segment < sealed.count
          ? try sealed[segment].outcomePage(number, in: history.storage)
          : number == history.open.fullPages.count
            ? history.open.tail : history.open.fullPages.dropFirst(number).first
      }
      guard let page = pages[key], within < page.count else { throw .damaged }
      bytes += page[within...].prefix(count - bytes.count)
    }
    return bytes
  }
}

extension LedgerState {
  /// The size and the root of the tree of outcomes.
  package var outcomeHead: OutcomeTreeHead { OutcomeTreeHead(results.outcomes.frontier) }

  /// The tree of outcomes, or nil if this ledger keeps no results.
  package var outcomeHistory: OutcomeHistory? {
    results.storage.map {
      OutcomeHistory(
        storage: $0, sealed: results.sealed,
        open: (results.outcomes.fullPages, results.outcomes.tail.bytes),
        size: results.outcomes.frontier.size)
    }
  }
}
