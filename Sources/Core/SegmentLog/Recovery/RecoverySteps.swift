import Bytes

/// What recovery finds in a segment's file.
enum RecoveryStep: Sendable {
  /// Verified batches that begin at `offset`, and those of them that a visitor receives.
  case run([BatchHeader], offset: Int, visited: [Batch])
  /// The end: the summary of the whole batches, the footer's evidence, and the fault if the file
  /// does not end after a whole frame.
  indirect case end(SegmentSummary, SegmentEvidence?, SegmentFault?)
}

/// Verifies a segment's batches one after the other, ahead of the ledger that applies them.
final class RecoverySteps {
  private let bytes: MappedBytes
  private var walker: SegmentWalker
  private let options: RecoveryOptions
  private var isAtEnd = false

  init(_ bytes: MappedBytes, _ walker: consuming SegmentWalker, _ options: RecoveryOptions) {
    self.bytes = bytes
    self.walker = walker
    self.options = options
  }

  /// The next step and the length of its records; nil after the last one.
  func next() -> (element: RecoveryStep, byteCount: Int)? {
    guard !isAtEnd else { return nil }
    let step = step()
    guard case .run(let headers, _, _) = step else {
      isAtEnd = true
      return (step, 0)
    }
    return (step, headers.reduce(0) { $0 + BatchHeader.byteCount + $1.recordsByteCount })
  }

  private func step() -> RecoveryStep {
    bytes.withBytes { bytes in
      let offset: Int = walker.offset
      if let run = walker.nextRun(in: bytes) {
        let isVisited: Bool = options.isVisited(walker.summary.lastIndex)
        let all: [Batch] = isVisited ? run.batches(in: bytes.extracting(droppingFirst: offset)) : []
        return .run(
          run.headers, offset: offset, visited: Array(all.drop { !options.isVisited($0.index) }))
      }
      let item: SegmentItem
      do throws(SegmentFault) { item = try walker.next(in: bytes) } catch {
        return .end(walker.summary, nil, error)
      }
      switch item {
      case .batch(let header, _):
        let visited = options.isVisited(header.index) ? [batch(header, at: offset, in: bytes)] : []
        return .run([header], offset: offset, visited: visited)
      case .footer(let footer, _): return .end(walker.summary, footer.evidence, nil)
      case .end: return .end(walker.summary, nil, nil)
      }
    }
  }

  private func batch(_ header: BatchHeader, at offset: Int, in bytes: borrowing RawSpan) -> Batch {
    var records: [UInt8] = []
    walker.copyRecords(into: &records)
    return Batch(
      header: header,
      bytes: bytes.extracting(offset..<offset + header.batchByteCount)
        .withUnsafeBytes { [UInt8]($0) },
      records: records, leaves: walker.leaves)
  }
}

extension RecoveryOptions {
  /// Whether the visitor receives a batch: one after the snapshot, or from ``visitedFrom`` on.
  func isVisited(_ index: LogIndex) -> Bool {
    guard let point = trustedThrough, index <= point.index else { return true }
    return visitedFrom.map { index >= $0 } ?? false
  }
}
