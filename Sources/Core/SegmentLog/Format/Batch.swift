package import Bytes
import Evidence
import Synchronization

/// Why bytes are not a valid batch, or fields cannot form one.
package enum BatchError: Error, Hashable, Sendable {
  /// The records are longer than ``SegmentFormat/recordsByteCountMax``.
  case recordsTooLarge(byteCount: Int)
  /// The bytes end inside the batch.
  case truncated(byteCount: Int, expected: Int)
  /// Extra bytes follow the batch.
  case trailingBytes(byteCount: Int)
  /// The bytes are not the start of a batch header.
  case notABatch
  /// This build cannot read the batch's format version.
  case unsupportedVersion(UInt16)
  /// A field has a value that is not allowed.
  case invalidField(BatchField)
  /// The header's check does not match: its bytes have changed since they were written.
  case checkMismatch
  /// The LZ4 frame does not decode to exactly the length in the header.
  case invalidFrame
  /// The records are not as many as the header says, or not records.
  case invalidRecords
  /// The hash does not match the records and the header.
  case hashMismatch
}

/// A field of the batch header, named as on the format page.
package enum BatchField: Hashable, Sendable {
  /// `flags` has a bit that this version does not define.
  case flags
  /// `reserved` is not 0.
  case reserved
  /// `index` is 0 or `UInt64.max`.
  case index
  /// `commit` is not lower than `index`.
  case commit
  /// `firstSequence` is 0, or so large that the events' sequences could overflow.
  case firstSequence
  /// `count` and the length of the records contradict each other, or a members change does not hold
  /// exactly one event.
  case count
  /// The stamp's node, status, reference or bound is invalid.
  case stamp
  /// `correctedMin` is greater than `correctedMax`.
  case correctedRange
  /// `frameByteCount` is above the limit, or contradicts `count`.
  case frameByteCount
}

/// A closed and hashed batch of events: the content of one Raft entry.
package final class Batch: Sendable {
  /// The header before the records.
  package let header: BatchHeader
  /// Header frame and LZ4 frame, exactly as on the wire and on disk.
  package let bytes: [UInt8]
  /// The uncompressed records.
  package let records: [UInt8]
  /// The leaf hash of each record (``Evidence/EventLeaves``).
  package let leaves: [Digest256]
  /// What a check of the records has shown; see ``recordsVerdict(_:)``. 0 before the check, -1 if
  /// it has failed.
  private let verdict = Atomic<Int64>(0)

  init(header: BatchHeader, bytes: [UInt8], records: [UInt8], leaves: [Digest256]) {
    assert(bytes.count == header.batchByteCount && records.count == header.recordsByteCount)
    self.header = header
    self.bytes = bytes
    self.records = records
    self.leaves = leaves
  }

  /// The result of a check of the records, which runs only at the first call: a positive number, or
  /// nil if they fail it. Any thread may call it.
  package func recordsVerdict(_ check: (Batch) -> Int64?) -> Int64? {
    var known = verdict.load(ordering: .relaxed)
    if known == 0 {
      known = check(self) ?? -1
      verdict.store(known, ordering: .relaxed)
    }
    return known > 0 ? known : nil
  }

  /// The batch's index in the log.
  package var index: LogIndex { header.index }
  /// The term of the leader that closed it.
  package var term: Term { header.term }
}

/// Closes batches: compresses and hashes each one once.
package struct BatchBuilder: ~Copyable {
  /// Fewest bytes of records that are hashed on another thread. Hashing them takes several times as
  /// long as starting it.
  static let besideByteCountMin = 256 << 10

  private var compressor: FrameCompressor

  /// Creates a builder with an LZ4 level: 0 is the fast default, negative levels are faster, 3 to
  /// 12 are the high-compression levels.
  package init(compressionLevel: Int = 0) {
    compressor = FrameCompressor(level: compressionLevel)
  }

  /// Encodes, hashes and compresses a batch. Throws if a field or the records are outside their
  /// limits. A large batch is hashed by `beside` while the calling thread compresses it.
  package mutating func build(
    _ fields: BatchFields, records: [UInt8], beside: Beside = .never
  ) throws(BatchError) -> Batch {
    try fields.validate(recordsByteCount: records.count)
    var writer = ByteWriter(capacity: BatchHeader.byteCount)
    BatchHeader.encodeHashed(fields, recordsByteCount: records.count, into: &writer)
    let hashed = writer.bytes
    let (hashes, frame) = (records.count < Self.besideByteCountMin ? .never : beside).run {
      () throws(BatchError) in
      var leaves = EventLeaves()
      let hash = try leaves.hash(records.span.bytes, count: fields.count, header: hashed.span.bytes)
      return (hash, leaves)
    } meanwhile: {
      records.isEmpty ? nil : compressor.compress(records.span.bytes)
    }
    let (hash, leaves) = try hashes.get()
    let header = BatchHeader(
      fields: fields, recordsByteCount: records.count, hash: hash,
      frameByteCount: frame?.count ?? 0)
    header.encodeRest(into: &writer)
    assert(writer.count == BatchHeader.byteCount)
    if let frame {
      writer.bytes.reserveCapacity(BatchHeader.byteCount + frame.count)
      writer.append(contentsOf: frame)
    }
    return Batch(header: header, bytes: writer.bytes, records: records, leaves: leaves.hashes)
  }
}

extension EventLeaves {
  /// Hashes the records of a batch and returns the hash of the batch: of its encoded header and the
  /// leaf hashes of its records. So each byte of a record is hashed only once, for the chain and
  /// for the tree.
  fileprivate mutating func hash(
    _ records: borrowing RawSpan, count: Int, header: borrowing RawSpan
  ) throws(BatchError) -> Digest256 {
    var hasher: Optional = Digest256Hasher(batchHeader: header)
    guard hash(records, count: count, into: &hasher), let hasher else { throw .invalidRecords }
    return hasher.finalize()
  }
}

extension Digest256Hasher {
  /// Begins the hash of a batch with its encoded header. The leaf hashes of its records follow.
  init(batchHeader: borrowing RawSpan) {
    self.init()
    update(batchHeader.extracting(BatchHeader.hashedRange))
  }
}

/// Opens batches from a disk or a peer. Verifies limits, check and hash.
///
/// Reuses its buffers, so opening into them allocates nothing.
package struct BatchOpener: ~Copyable {
  private var decompressor = FrameDecompressor()
  private var verifiedLeaves = EventLeaves()
  private var ahead: BatchesAhead
  private var runs = RunOpener()
  /// The last batch, if it was opened ahead and is not in the buffers.
  private var taken: BatchesAhead.Opened?

  /// Creates an opener with its own buffers.
  ///
  /// `aheadCountMax`: most batches that it opens together. With more than one it allocates, and is
  /// only for a reader of all batches of one log in order.
  package init(aheadCountMax: Int = 1) { ahead = BatchesAhead(countMax: aheadCountMax) }

  /// The best `aheadCountMax` on this processor.
  package static var aheadCountPreferred: Int { [Digest256Hasher].preferredCount }

  /// Opens bytes that contain exactly one batch.
  package mutating func open(_ bytes: [UInt8]) throws(BatchError) -> Batch {
    let header = try BatchHeader.decode(at: 0, in: bytes.span.bytes)
    guard bytes.count >= header.batchByteCount else {
      throw .truncated(byteCount: bytes.count, expected: header.batchByteCount)
    }
    guard bytes.count == header.batchByteCount else {
      throw .trailingBytes(byteCount: bytes.count - header.batchByteCount)
    }
    try decode(header, batch: bytes.span.bytes)
    return lastBatch(header, bytes: bytes)
  }

  /// Opens the batches in these ranges of a peer's frame together. It stops before the first that
  /// is invalid or has many events, and before their records exceed `recordsByteCountMax`.
  package mutating func openSmall(
    _ ranges: [Range<Int>], of frame: borrowing RawSpan, recordsByteCountMax: Int
  ) -> [Batch] {
    var (joined, room): ([UInt8], Int) = ([], recordsByteCountMax)
    for range in ranges {
      guard let stated = BatchHeader.decodeUnchecked(at: 0, in: frame.extracting(range)),
        stated.batchByteCount == range.count, stated.count < BatchRun.largeEventCount,
        stated.recordsByteCount <= room
      else { break }
      frame.extracting(range).withUnsafeBytes { joined.append(contentsOf: $0) }
      room -= stated.recordsByteCount
    }
    var (headers, offset): (AdjacentHeaders, Int) = (AdjacentHeaders(), 0)
    var batches: [Batch] = []
    let all: RawSpan = joined.span.bytes
    while let run = openRun(at: offset, in: all, { try? headers.decode(at: $0, in: all) }) {
      batches += run.batches(in: all.extracting(droppingFirst: offset))
      offset += run.byteCount
    }
    return batches
  }

  /// Opens the small batches from `offset` on, up to the first that is invalid, or for whose offset
  /// `header` returns nil. Returns nil if there are none.
  @inline(__always)
  mutating func openRun(
    at offset: Int, in bytes: borrowing RawSpan, countMax: Int = BatchRun.countMax,
    _ header: (Int) -> BatchHeader?
  ) -> BatchRun? {
    let rest: RawSpan = bytes.extracting(droppingFirst: offset)
    let headers: [BatchHeader] = BatchRun.smallHeaders(in: rest, countMax: countMax) {
      header(offset + $0)
    }
    return runs.open(headers, in: rest, &decompressor)
  }

  /// Opens up to `countMax` small batches from `offset` on, each of which continues the chain of
  /// hashes. Their headers are not checked, so the caller must know the hash of the last one.
  package mutating func openChain(at offset: Int, in bytes: borrowing RawSpan, countMax: Int)
    -> BatchRun?
  {
    var last: Digest256?
    return openRun(at: offset, in: bytes, countMax: min(countMax, BatchRun.countMax)) {
      guard let header = BatchHeader.decodeUnchecked(at: $0, in: bytes),
        header.previousHash == last ?? header.previousHash
      else { return nil }
      last = header.hash
      return header
    }
  }

  /// The batch of the last ``decode(_:batch:)``, which has these bytes.
  func lastBatch(_ header: BatchHeader, bytes: [UInt8]) -> Batch {
    var records: [UInt8] = []
    copyRecords(into: &records)
    return Batch(header: header, bytes: bytes, records: records, leaves: leaves)
  }

  /// Decodes and verifies a batch's records and replaces the content of `records` with them. The
  /// caller has decoded `header` from the start of `batch`.
  package mutating func openRecords(
    _ header: BatchHeader, batch: borrowing RawSpan, into records: inout [UInt8]
  ) throws(BatchError) {
    try decode(header, batch: batch)
    copyRecords(into: &records)
  }

  /// Decodes the records and verifies their hash. They stay in the opener until the next call.
  /// `batch` may continue with the batches that follow in its file.
  mutating func decode(_ header: BatchHeader, batch: borrowing RawSpan) throws(BatchError) {
    guard batch.byteCount >= header.batchByteCount else {
      throw .truncated(byteCount: batch.byteCount, expected: header.batchByteCount)
    }
    taken = ahead.take(header, from: batch, &decompressor, &verifiedLeaves)
    guard taken == nil else { return }
    let frame = batch.extracting(BatchHeader.byteCount..<header.batchByteCount)
    guard decompressor.decompress(frame, byteCount: header.recordsByteCount) else {
      throw .invalidFrame
    }
    let hash = try verifiedLeaves.hash(
      decompressor.output.bytes, count: header.count, header: batch)
    guard hash == header.hash else { throw .hashMismatch }
  }

  /// The leaf hashes of the last batch that was verified.
  var leaves: [Digest256] {
    guard let taken else { return verifiedLeaves.hashes }
    return ahead.leaves(of: taken)
  }

  /// Copies the records of the last ``decode(_:batch:)``. Does not allocate if `records`
  /// has enough capacity.
  func copyRecords(into records: inout [UInt8]) {
    if let taken {
      records = taken.records
    } else {
      records.removeAll(keepingCapacity: true)
      records.append(contentsOf: decompressor.output)
    }
  }

  /// Calls `body` with the records of the last ``decode(_:batch:)``.
  func withRecords<R, E: Error>(_ body: (borrowing RawSpan) throws(E) -> R) throws(E) -> R {
    guard let records = taken?.records else { return try body(decompressor.output.bytes) }
    return try body(records.span.bytes)
  }
}
