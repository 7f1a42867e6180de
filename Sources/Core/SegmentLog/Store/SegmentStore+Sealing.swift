package import Bytes
import Evidence

extension SegmentStore {
  /// Writes the footer of a segment that has a successor, and makes it durable. Calling it again
  /// with the same evidence does nothing.
  ///
  /// `index` is the segment's index. If nil, it is built from the segment's file, which is slow.
  /// Precondition: the first batch of the successor is committed. A sealed segment is never written
  /// again, but a new leader could otherwise add batches to it.
  package mutating func seal(
    segment firstIndex: LogIndex, _ evidence: SegmentEvidence, index: SegmentIndex? = nil
  ) throws(LogError) {
    guard let footer = try footer(of: firstIndex, evidence, index: index) else { return }
    do throws(LogError) { try footer.write() } catch {
      hasFailed = true
      throw error
    }
    sealed(footer)
  }

  /// The footer of a segment that has a successor; nil if the segment is sealed already. Write it
  /// on any thread, and then call ``sealed(_:)``. Appending goes on meanwhile, and the process must
  /// end if writing fails.
  ///
  /// `index` and the precondition are those of ``seal(segment:_:index:)``.
  package mutating func footer(
    of firstIndex: LogIndex, _ evidence: SegmentEvidence, index: SegmentIndex?
  ) throws(LogError) -> UnwrittenFooter<FS>? {
    let place = try placeToSeal(firstIndex)
    if let seal = segments[place].seal {
      guard seal == EvidenceEnds(evidence) else { throw .sealMismatch(segments[place].id) }
      return nil
    }
    guard evidence.isOf(segments[place].summary) else { throw .notSealable(segments[place].id) }
    let built: SegmentIndex
    if let index { built = index } else { built = try self.index(at: place) }
    // The successor's directory entry must be durable before the footer is.
    do throws(LogError) { try syncWritten() } catch {
      hasFailed = true
      throw error
    }
    let summary = segments[place].summary
    return UnwrittenFooter(
      fileSystem: fileSystem, path: path(summary.id), summary: summary, evidence: evidence,
      index: built)
  }

  /// Notes that a footer is durable.
  package mutating func sealed(_ footer: UnwrittenFooter<FS>) {
    let id = footer.summary.id
    guard let place = segments.lastIndex(where: { $0.id == id }) else { return }
    segments[place].seal = EvidenceEnds(footer.evidence)
    segments[place].summary.sparseIndex = []
    positions.sealed(id)
  }

  /// Like ``seal(segment:_:index:)``, for a caller that knows only the ledger digests. The Merkle
  /// tree is computed from the records of this segment and of unsealed segments before it. Reads
  /// all of them.
  package mutating func seal(
    segment firstIndex: LogIndex, ledgerBefore: Digest256, ledgerAfter: Digest256
  ) throws(LogError) {
    let tree = try tree(at: try placeToSeal(firstIndex))
    try seal(
      segment: firstIndex,
      SegmentEvidence(ledgerBefore: ledgerBefore, ledgerAfter: ledgerAfter, tree: tree))
  }

  private func placeToSeal(_ firstIndex: LogIndex) throws(LogError) -> Int {
    try requireUsable()
    let id = SegmentID(firstIndex)
    guard let place = segments.lastIndex(where: { $0.id == id }), place < segments.count - 1
    else { throw .notSealable(id) }
    return place
  }

  /// Computes a segment's index from its records.
  private func index(at place: Int) throws(LogError) -> SegmentIndex {
    let segment = segments[place]
    var keys = SegmentKeys(segment.summary.header, self.keys)
    _ = try walk(segment, through: segment.summary.lastIndex, lastTerm: .zero, reading: .verified) {
      header, walker in
      walker.withRecords { keys.append($0, of: header) }
    }
    return keys.index(through: segment.summary.lastSequence)
  }

  /// Computes a segment's part of the Merkle tree from its records.
  private func tree(at place: Int) throws(LogError) -> SegmentTree {
    let segment = segments[place]
    var tree = EventTree()
    if let before = segment.seal?.treeBefore ?? segments[..<place].last?.seal?.treeAfter {
      tree = EventTree(before)
    } else if place > 0 {
      tree = EventTree(try self.tree(at: place - 1).after)
    } else if segment.summary.header.firstSequence != EventSequence(1) {
      throw .notSealable(segment.id)
    }
    _ = try walk(segment, through: segment.summary.lastIndex, lastTerm: .zero, reading: .verified) {
      header, walker in
      tree.append(walker.leaves)
      return true
    }
    return tree.segment
  }
}

/// A segment's footer with its index, before it is written.
package struct UnwrittenFooter<FS: LogFileSystem>: Sendable {
  let fileSystem: FS
  let path: String
  let summary: SegmentSummary
  let evidence: SegmentEvidence
  let index: SegmentIndex

  /// Writes the footer to the end of the segment's file, and makes it durable.
  package func write() throws(LogError) {
    let bytes = SegmentFooter(summary, evidence, index).encoded(index)
    try files { () throws(FileError) in
      let file = try fileSystem.open(path, .update)
      try file.write(bytes.span.bytes, at: summary.byteCount)
      // Truncating also releases the disk space reserved beyond the end.
      try file.truncate(to: summary.byteCount + UInt64(bytes.count))
      try file.sync()
    }
  }
}
