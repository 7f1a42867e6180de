package import Bytes
package import Evidence
import Synchronization

/// A record and the proof that it is an event of a log.
package struct EventProof: Hashable, Sendable {
  /// The record including its length field: the Merkle leaf.
  package let record: [UInt8]
  /// The audit path (RFC 6962 §2.1.1).
  package let path: [Digest256]
}

/// Creates Merkle proofs from a log while its writer is running. The hashes of complete tiles come
/// from the footers of sealed segments, the rest from the events.
///
/// HAZARD: the first call reads all footers and the events of the unsealed segment. Concurrent
/// calls block their threads until it is done.
package final class EventProver<FS: LogFileSystem>: Sendable {
  private struct Grown {
    var forest: MerkleForest
    /// The tree's frontier after the tiles in `forest`, including leaves of the next, incomplete
    /// tile.
    var edge = MerkleFrontier.empty
  }

  private let reader: LogReader<FS>
  private let grown: Mutex<Grown>

  /// Creates a prover for the log that `reader` reads. Precondition: `forest` is empty.
  package init(_ reader: LogReader<FS>, forest: MerkleForest = MerkleForest()) {
    self.reader = reader
    grown = Mutex(Grown(forest: forest))
  }

  /// Returns the event with a sequence, and the proof that it is in the tree of the first `size`
  /// events.
  ///
  /// Precondition: `sequence` is between 1 and `size`. Errors: damage; the log ends before `size`.
  package func inclusion(
    of sequence: EventSequence, size: UInt64
  ) throws(LogError) -> EventProof {
    let index = sequence.rawValue - 1
    let prover = try prover(size: size)
    return EventProof(
      record: try record(sequence), path: try prover.inclusion(of: index, size: size))
  }

  /// Returns the proof that the tree of the first `oldSize` events is a prefix of the tree of the
  /// first `size` events.
  ///
  /// Precondition: `oldSize <= size`.
  package func consistency(
    from oldSize: UInt64, to size: UInt64
  ) throws(LogError) -> [Digest256] {
    try prover(size: size).consistency(from: oldSize, to: size)
  }

  /// Returns the root of the tree over the first `size` events.
  package func root(size: UInt64) throws(LogError) -> Digest256 {
    try prover(size: size).root(size: size)
  }

  private func prover(size: UInt64) throws(LogError) -> MerkleProver<LogError> {
    let reader = reader
    let result = grown.withLock { grown -> Result<MerkleForest, LogError> in
      do throws(LogError) {
        try Self.grow(&grown, size: size, reader)
        return .success(grown.forest)
      } catch {
        return .failure(error)
      }
    }
    // The tiles of one proof are neighbours, so most are in the footer that was read last.
    var last: (segment: SegmentID, tree: SegmentTree?)?
    return MerkleProver(try result.get()) { range throws(LogError) in
      var leaves: [Digest256] = []
      try reader.forEachEvent(in: range) { leaf in leaves.append(MerkleHash.leaf(leaf)) }
      return leaves
    } tile: { position in
      let end = EventSequence((position + 1) * MerkleTile.leafCount)
      guard case .place(let place) = reader.positions.lookup(end) else { return nil }
      if last?.segment != place.segment {
        last = (place.segment, try? reader.sealedTree(at: place))
      }
      return last?.tree?.tile(position)
    }
  }

  private func record(_ sequence: EventSequence) throws(LogError) -> [UInt8] {
    var record: [UInt8] = []
    let index = sequence.rawValue - 1
    try reader.forEachEvent(in: index..<index + 1) { leaf in
      record = leaf.withUnsafeBytes { [UInt8]($0) }
    }
    return record
  }

  /// Adds all complete tiles of the tree of `size` events.
  private static func grow(
    _ grown: inout Grown, size: UInt64, _ reader: LogReader<FS>
  ) throws(LogError) {
    let end = size / MerkleTile.leafCount * MerkleTile.leafCount
    while grown.edge.size < end {
      if let sealed = try reader.sealedTree(after: grown.edge) {
        for tile in sealed.tiles { grown.forest.append(tile) }
        grown.edge = sealed.after
        continue
      }
      let from = grown.edge.size
      // Stop at the segment's end: the next segment's footer may provide the remaining tiles.
      let segmentEnd = reader.events(ofSegmentWith: EventSequence(from + 1))?.last
      guard let segmentEnd else { throw .ended(before: EventSequence(from + 1)) }
      let to = min(end, segmentEnd.rawValue)
      try reader.forEachEvent(in: from..<to) { leaf in
        if let tile = grown.edge.append(MerkleHash.leaf(leaf)) { grown.forest.append(tile) }
      }
    }
  }
}

extension LogReader {
  /// Calls `body` with the Merkle leaves of a range of events. Positions count from 0.
  ///
  /// Errors: damage; ``LogError/ended(before:)`` if the log does not contain the whole range.
  func forEachEvent(
    in range: Range<UInt64>, _ body: (borrowing RawSpan) -> Void
  ) throws(LogError) {
    guard !range.isEmpty else { return }
    var next = range.lowerBound
    try visit(EventSequence(next + 1)...EventSequence(range.upperBound)) { batch in
      let records = batch.records
      let span = records.span.bytes
      var offset = 0
      var place = batch.header.firstSequence.rawValue - 1
      while next < range.upperBound, let leaf = EventLeaf.range(at: offset, in: span) {
        if place == next {
          body(span.extracting(leaf))
          next += 1
        }
        place += 1
        offset = leaf.upperBound
      }
      return next < range.upperBound
    }
    guard next == range.upperBound else { throw .ended(before: EventSequence(next + 1)) }
  }

  /// Reads from a footer what a sealed segment adds to the tree that ends before its first event.
  /// Nil if no segment begins there, if the segment has no valid footer, or if its footer continues
  /// another tree.
  func sealedTree(after edge: MerkleFrontier) throws(LogError) -> SegmentTree? {
    guard let place = positions.segment(beginningWith: EventSequence(edge.size + 1)) else {
      return nil
    }
    let tree = try sealedTree(at: place)
    return tree?.before == edge ? tree : nil
  }

  /// Reads a segment's part of the tree from its footer. Nil if it has no valid one.
  fileprivate func sealedTree(at place: LogPositions.Place) throws(LogError) -> SegmentTree? {
    let file = try file(of: place)
    return try files { () throws(FileError) in try FooterInFile(file)?.footer.evidence.tree }
  }
}
