package import Bytes
package import Evidence
import LedgerRecords
package import SegmentLog

/// What is wrong with a segment of format 1, and where.
package struct FormatOneError: Error, Hashable, Sendable {
  /// The offset of the frame in its file.
  package let offset: Int
  /// The index of the batch that is expected there.
  package let index: LogIndex
  /// What is wrong.
  package let reason: Damage
}

/// Reads the segments of a log of format 1 in order, verifies every byte, and converts each batch.
///
/// A converted batch has the same fields and events as its original. It depends only on the batches
/// up to it, so all nodes get the same bytes.
///
/// HAZARD: audits repeat the conversion and compare the hashes. If it ever gives other hashes, all
/// converted logs are reported as changed.
package struct FormatOneReader: ~Copyable {
  /// How a segment ends.
  package enum End: Hashable, Sendable {
    /// The segment ends with a complete batch.
    case whole
    /// The segment ends with a footer, which states this about the log of format 1.
    case sealed(LogCheckpoint)
    /// The segment ends with the bytes of an interrupted write.
    case torn(byteCount: Int)
  }

  /// The log's cluster, or nil before the first whole file header.
  package private(set) var cluster: ClusterID?
  /// How the current segment ends, or nil until ``next()`` has returned nil.
  package private(set) var end: End? = .whole
  private var builder: BatchBuilder
  private var decompressor = FrameDecompressor()
  private var file: MappedBytes?
  private var successor: SegmentID?
  private var offset = 0
  /// The index and the first sequence of the next batch, and the least term that it may have.
  private var expectedNext = (index: LogIndex(1), sequence: EventSequence(1), term: Term.zero)
  /// The hash of the last batch in both formats. A journal whose oldest segments were removed
  /// begins with the same hash in both.
  private var hashes = (original: Digest256.zero, converted: Digest256.zero)

  /// Creates a reader that compresses the converted batches with this LZ4 level.
  package init(compressionLevel: Int = 0) {
    builder = BatchBuilder(compressionLevel: compressionLevel)
  }

  /// Begins the next segment. `successor` is the one after it, if there is one.
  package mutating func open(
    _ id: SegmentID, _ bytes: MappedBytes, successor: SegmentID?
  ) throws(FormatOneError) {
    file = bytes
    self.successor = successor
    offset = 0
    end = nil
    if cluster == nil { expectedNext.index = id.firstIndex }
    do throws(Damage) {
      let header = try FormatOneFileHeader(read(at: 0, count: FormatOneFileHeader.byteCount))
      guard header.firstIndex == id.firstIndex else { throw .misnamed(found: header.firstIndex) }
      if cluster == nil, id.firstIndex > LogIndex(1) {
        expectedNext.sequence = header.firstSequence
        hashes = (header.previousHash, header.previousHash)
      }
      try requireNext(header.firstIndex, header.firstSequence, header.previousHash)
      guard header.cluster == cluster ?? header.cluster else { throw .brokenChain }
      cluster = header.cluster
      offset = FormatOneFileHeader.byteCount
    } catch {
      try stop(at: error)
    }
  }

  /// Returns the next batch of the current segment, converted, or nil at the segment's end.
  package mutating func next() throws(FormatOneError) -> Batch? {
    guard end == nil, let cluster else { return nil }
    do throws(Damage) {
      if offset == byteCount {
        end = .whole
      } else if read(at: offset + 8, count: 4).elementsEqual("SPFT".utf8) {
        end = .sealed(try footer(cluster))
      } else {
        return try batch()
      }
    } catch {
      try stop(at: error)
    }
    return nil
  }

  private mutating func batch() throws(Damage) -> Batch {
    let header = try FormatOneBatchHeader(read(at: offset, count: FormatOneBatchHeader.byteCount))
    var fields = header.fields
    try requireNext(fields.index, fields.firstSequence, fields.previousHash)
    guard fields.term >= expectedNext.term else { throw .termBelow(fields.term) }
    let isFirst = offset == FormatOneFileHeader.byteCount
    guard fields.startsSegment == isFirst || fields.index == LogIndex(1) else {
      throw .misplacedBoundary
    }
    let start = offset + FormatOneBatchHeader.byteCount
    guard header.frameByteCount <= byteCount - start else { throw .truncated }
    let frame = read(at: start, count: header.frameByteCount)
    guard decompressor.decompress(frame.span.bytes, byteCount: header.recordsByteCount) else {
      throw .batch(.invalidFrame)
    }
    let original = Array(decompressor.output)
    guard FormatOneBatchHeader.hash(fields, records: original) == header.hash else {
      throw .batch(.hashMismatch)
    }
    guard let records = FormatOneRecords.converted(original) else { throw .batch(.invalidRecords) }
    fields.previousHash = hashes.converted
    let batch: Batch
    do { batch = try builder.build(fields, records: records) } catch { throw .batch(error) }
    hashes = (header.hash, batch.header.hash)
    expectedNext = (fields.index.next, batch.header.sequenceAfter, fields.term)
    offset = start + header.frameByteCount
    return batch
  }

  private func footer(_ cluster: ClusterID) throws(Damage) -> LogCheckpoint {
    let frame = read(at: offset, count: SegmentFormat.footerByteCountMax + 1)
    let stated = try FormatOneFooter.statement(frame, cluster: cluster)
    guard offset > FormatOneFileHeader.byteCount, stated.index == expectedNext.index.previous,
      stated.hash == hashes.original
    else { throw .footerMismatch }
    return stated
  }

  private func requireNext(
    _ index: LogIndex, _ sequence: EventSequence, _ previousHash: Digest256
  ) throws(Damage) {
    guard index == expectedNext.index else {
      throw .outOfOrder(expected: expectedNext.index, found: index)
    }
    guard sequence == expectedNext.sequence else {
      throw .sequenceGap(expected: expectedNext.sequence, found: sequence)
    }
    guard previousHash == hashes.original else { throw .brokenChain }
  }

  /// Ends the segment at bytes that are not valid. Throws unless an interrupted write explains
  /// them, by the rules with which a node of format 1 cut such bytes.
  private mutating func stop(at reason: Damage) throws(FormatOneError) {
    let isUnwritten =
      switch reason {
      case .batch(.checkMismatch), .batch(.invalidFrame), .batch(.hashMismatch): true
      case .truncated, .unknownFrame, .fileHeader, .footer: true
      case .batch, .misnamed, .unsupportedVersion, .unknownFlags, .outOfOrder, .sequenceGap,
        .brokenChain, .termBelow, .misplacedBoundary, .footerMismatch, .afterFooter, .missingFile:
        false
      }
    let isSealed = read(at: max(0, byteCount - 4), count: 4).elementsEqual("SPFE".utf8)
    // Before a later segment only the footer can be incomplete.
    let isLast = successor.map { $0.firstIndex == expectedNext.index } ?? !hasLaterBatch
    guard isUnwritten, !isSealed, isLast else {
      throw FormatOneError(offset: offset, index: expectedNext.index, reason: reason)
    }
    end = .torn(byteCount: byteCount - offset)
  }

  /// Whether a valid batch header follows the current frame's first byte.
  private var hasLaterBatch: Bool {
    let rest = read(at: offset + 1, count: byteCount)
    let count = FormatOneBatchHeader.byteCount
    let prefix = FormatOneFrame.prefix("SPBH", byteCount: count)
    return rest.indices.contains {
      rest[$0] == prefix[0] && rest[$0...].starts(with: prefix)
        && (try? FormatOneBatchHeader(Array(rest[$0...].prefix(count)))) != nil
    }
  }

  private var byteCount: Int { file?.byteCount ?? 0 }

  /// Up to `count` bytes of the current segment; fewer at its end.
  private func read(at start: Int, count: Int) -> [UInt8] {
    guard let file, start < byteCount else { return [] }
    let range = start..<min(start + count, byteCount)
    return file.withBytes { $0.extracting(range).withUnsafeBytes { [UInt8]($0) } }
  }
}
