import Bytes

/// A fault in a segment and its position.
struct SegmentFault: Error {
  /// Offset of the faulty frame.
  let offset: Int
  /// The index of the batch expected there.
  let index: LogIndex
  let reason: Damage
}

/// The next frame of a segment, or its end.
enum SegmentItem {
  /// A verified batch that begins at `offset`. The walker holds its records.
  case batch(BatchHeader, offset: Int)
  /// The footer, verified against all batches before it.
  case footer(SegmentFooter, offset: Int)
  /// The file ends after a complete frame.
  case end
}

/// How a walker processes the records of batches.
enum RecordReading {
  /// Decodes and hashes them.
  case verified
  /// Ignores them; this process has verified them before.
  case skipped
}

/// Reads the frames of a segment after its file header, in order, and verifies every byte.
struct SegmentWalker: ~Copyable {
  /// The summary of the batches read so far.
  private(set) var summary: SegmentSummary
  private var opener: BatchOpener
  private var headers: AdjacentHeaders = AdjacentHeaders()
  private let reading: RecordReading

  /// Creates a walker that begins after the batches of `summary`.
  /// `aheadCountMax`: see ``BatchOpener/init(aheadCountMax:)``.
  init(after summary: SegmentSummary, reading: RecordReading = .verified, aheadCountMax: Int = 1) {
    opener = BatchOpener(aheadCountMax: aheadCountMax)
    self.summary = summary
    self.reading = reading
  }

  /// Offset of the next frame.
  var offset: Int { Int(summary.byteCount) }

  /// Verifies the next frame. `bytes` is the whole file; at each call it must be the same or
  /// longer.
  mutating func next(in bytes: borrowing RawSpan) throws(SegmentFault) -> SegmentItem {
    let start = offset
    do throws(Damage) {
      guard start <= bytes.byteCount else { throw .truncated }
      if start == bytes.byteCount { return .end }
      guard bytes.byteCount - start >= 12 else { throw .truncated }
      if bytes.littleEndian(at: start + 8) == FrameTag.footer {
        return .footer(try footer(at: start, in: bytes), offset: start)
      }
      return .batch(try batch(at: start, in: bytes), offset: start)
    } catch {
      throw SegmentFault(offset: start, index: summary.lastIndex.next, reason: error)
    }
  }

  /// Verifies the small batches that follow. Returns nil if the next frame is anything else, or has
  /// a fault; ``next(in:)`` then reads it.
  mutating func nextRun(in bytes: borrowing RawSpan) -> BatchRun? {
    guard offset < bytes.byteCount else { return nil }
    var link: SegmentSummary.Link = summary.link
    var checked: AdjacentHeaders = headers
    headers = AdjacentHeaders()
    let run: BatchRun? = opener.openRun(at: offset, in: bytes) {
      guard let header = try? checked.decode(at: $0, in: bytes), (try? link.check(header)) != nil
      else { return nil }
      link = SegmentSummary.Link(after: header)
      return header
    }
    headers = checked
    run?.forEach { header, _ in
      summary.append(header)
      return true
    }
    return run
  }

  /// Copies the records of the last batch. Does not allocate if `records` has enough capacity.
  func copyRecords(into records: inout [UInt8]) { opener.copyRecords(into: &records) }

  /// The leaf hashes of the last verified batch.
  var leaves: [Digest256] { opener.leaves }

  /// Calls `body` with the records of the last batch.
  func withRecords<R, E: Error>(_ body: (borrowing RawSpan) throws(E) -> R) throws(E) -> R {
    try opener.withRecords(body)
  }

  private mutating func batch(
    at start: Int, in bytes: borrowing RawSpan
  ) throws(Damage) -> BatchHeader {
    let header: BatchHeader
    do {
      header = try headers.decode(at: start, in: bytes)
    } catch {
      throw Damage(error)
    }
    // The header's check is valid, so a torn write cannot explain a wrong value in it.
    try summary.check(header)
    let end = start + header.batchByteCount
    guard end <= bytes.byteCount else { throw .truncated }
    if reading != .skipped {
      do {
        try opener.decode(header, batch: bytes.extracting(droppingFirst: start))
      } catch {
        throw Damage(error)
      }
    }
    summary.append(header)
    return header
  }

  private func footer(
    at start: Int, in bytes: borrowing RawSpan
  ) throws(Damage) -> SegmentFooter {
    let footer = try SegmentFooter.decode(at: start, in: bytes)
    guard footer.matches(summary) else { throw .footerMismatch }
    return footer
  }
}

/// Finds the first valid batch header after an offset. If one follows a fault, the fault is damage,
/// not a torn write.
///
/// HAZARD: records can contain the bytes of such a header. A torn batch is then classified as
/// damaged and the node requests a repair; nothing is cut by mistake.
package func laterBatch(
  after offset: Int, in bytes: borrowing RawSpan
) -> (offset: Int, header: BatchHeader)? {
  var position = offset + 1
  let last = bytes.byteCount - BatchHeader.byteCount
  while position <= last {
    if bytes.unsafeLoad(fromByteOffset: position, as: UInt8.self) == 0x50,
      bytes.littleEndian(at: position) == SegmentFormat.skippableMagic,
      let header = try? BatchHeader.decode(at: position, in: bytes)
    {
      return (position, header)
    }
    position += 1
  }
  return nil
}
