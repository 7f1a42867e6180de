import Bytes
import Evidence
import HybridTime
import SegmentLog

/// The frames of a segment of format 1.
enum FormatOneFrame {
  static let version: UInt16 = 1

  /// Returns the first bytes of a skippable frame of `byteCount` bytes: magic number, size, tag,
  /// version.
  static func prefix(_ tag: String, byteCount: Int) -> [UInt8] {
    var writer = ByteWriter(capacity: 14)
    writer.integer(SegmentFormat.skippableMagic)
    writer.integer(UInt32(byteCount - 8))
    writer.append(contentsOf: tag.utf8)
    writer.integer(version)
    return writer.bytes
  }

  /// Returns whether the last 8 bytes of a header are the check of its bytes from the tag on.
  static func isChecked(_ header: [UInt8]) -> Bool {
    let digest = Digest256Hasher.digest(header.span.bytes.extracting(8..<header.count - 8))
    return digest.bytes.prefix(8).elementsEqual(header.suffix(8))
  }
}

/// The file header of a segment ("SPFH").
struct FormatOneFileHeader {
  static let byteCount = 96

  let cluster: ClusterID
  let firstIndex: LogIndex
  let firstSequence: EventSequence
  let previousHash: Digest256

  init(_ bytes: [UInt8]) throws(Damage) {
    guard bytes.count == Self.byteCount else { throw .truncated }
    guard FormatOneFrame.isChecked(bytes) else { throw .fileHeader }
    let version: UInt16 = bytes.integer(at: 12)
    guard version == FormatOneFrame.version else { throw .unsupportedVersion(version) }
    guard bytes.starts(with: FormatOneFrame.prefix("SPFH", byteCount: Self.byteCount) + [0, 0]),
      bytes.integer(at: 80) == UInt64(0), let cluster = ClusterID(bytes: Array(bytes[16..<32]))
    else { throw .fileHeader }
    self.cluster = cluster
    firstIndex = LogIndex(bytes.integer(at: 32))
    firstSequence = EventSequence(bytes.integer(at: 40))
    previousHash = bytes.digest(at: 48)
  }
}

/// The header of a batch ("SPBH"). Its hash is SHA-256 over the header from its tag to the previous
/// hash, and the records.
struct FormatOneBatchHeader {
  static let byteCount = 212
  /// The maximum number of bytes in a batch's uncompressed records.
  static let recordsByteCountMax = 1 << 20
  private static let hashOffset = 168

  /// The fields; `previousHash` is a hash of format 1.
  let fields: BatchFields
  let recordsByteCount: Int
  let hash: Digest256
  let frameByteCount: Int

  init(_ bytes: [UInt8]) throws(Damage) {
    guard bytes.count == Self.byteCount else { throw .truncated }
    guard bytes.starts(with: FormatOneFrame.prefix("SPBH", byteCount: Self.byteCount)) else {
      throw .unknownFrame
    }
    guard FormatOneFrame.isChecked(bytes) else { throw .batch(.checkMismatch) }
    guard let status = ClockStatus(rawValue: bytes[58]),
      let reference = ClockReference(rawValue: bytes[59])
    else { throw .batch(.invalidField(.stamp)) }
    let reading = ClockReading(
      rawNanoseconds: bytes.integer(at: 64), correctionNanoseconds: bytes.integer(at: 72),
      boundNanoseconds: bytes.integer(at: 80), epoch: bytes.integer(at: 60), status: status,
      reference: reference)
    func hybrid(at offset: Int) -> HybridTimestamp {
      HybridTimestamp(
        era: 0, wallNanoseconds: bytes.integer(at: offset), logical: bytes.integer(at: offset + 8))
    }
    fields = BatchFields(
      startsSegment: bytes[14] & 1 != 0, changesMembers: bytes[14] & 2 != 0,
      index: LogIndex(bytes.integer(at: 16)), term: Term(bytes.integer(at: 24)),
      firstSequence: EventSequence(bytes.integer(at: 32)),
      count: Int(bytes.integer(at: 40) as UInt32), commit: LogIndex(bytes.integer(at: 48)),
      stamp: Stamp(reading: reading, hybrid: hybrid(at: 88), node: NodeID(bytes.integer(at: 56))),
      correctedMin: bytes.integer(at: 104), correctedMax: bytes.integer(at: 112),
      hybridMax: hybrid(at: 120), previousHash: bytes.digest(at: 136))
    recordsByteCount = Int(bytes.integer(at: 44) as UInt32)
    hash = bytes.digest(at: Self.hashOffset)
    frameByteCount = Int(bytes.integer(at: 200) as UInt32)
    guard recordsByteCount <= Self.recordsByteCountMax else {
      throw .batch(.recordsTooLarge(byteCount: recordsByteCount))
    }
    // Bytes that no field has read are reserved, and zero.
    guard bytes.starts(with: Self.beforeHash(fields, recordsByteCount: recordsByteCount)) else {
      throw .unknownFrame
    }
  }

  /// Returns the hash of a batch of format 1.
  static func hash(_ fields: BatchFields, records: [UInt8]) -> Digest256 {
    let header = beforeHash(fields, recordsByteCount: records.count)
    var hasher = Digest256Hasher()
    hasher.update(header.span.bytes.extracting(droppingFirst: 8))
    hasher.update(records.span.bytes)
    return hasher.finalize()
  }

  /// Returns the header's bytes before its hash.
  static func beforeHash(_ fields: BatchFields, recordsByteCount: Int) -> [UInt8] {
    var writer = ByteWriter(capacity: byteCount)
    func hybrid(_ time: HybridTimestamp) {
      writer.integer(time.wallNanoseconds)
      writer.integer(time.logical)
      writer.integer(time.era)
    }
    let reading = fields.stamp.reading
    writer.append(contentsOf: FormatOneFrame.prefix("SPBH", byteCount: byteCount))
    writer.integer(UInt16((fields.startsSegment ? 1 : 0) | (fields.changesMembers ? 2 : 0)))
    writer.integer(fields.index.rawValue)
    writer.integer(fields.term.rawValue)
    writer.integer(fields.firstSequence.rawValue)
    writer.integer(UInt32(fields.count))
    writer.integer(UInt32(recordsByteCount))
    writer.integer(fields.commit.rawValue)
    writer.integer(fields.stamp.node.rawValue)
    writer.integer(reading.status.rawValue)
    writer.integer(reading.reference.rawValue)
    writer.integer(reading.epoch)
    writer.integer(reading.rawNanoseconds)
    writer.integer(reading.correctionNanoseconds)
    writer.integer(reading.boundNanoseconds)
    hybrid(fields.stamp.hybrid)
    writer.integer(fields.correctedMin)
    writer.integer(fields.correctedMax)
    hybrid(fields.hybridMax)
    writer.append(contentsOf: fields.previousHash.bytes)
    assert(writer.count == hashOffset)
    return writer.bytes
  }
}

/// The footer of a sealed segment ("SPFT").
enum FormatOneFooter {
  private static let fixedByteCount = 192
  /// The length of an index section before its body: tag, length, head.
  private static let indexHeadByteCount = 64
  /// The length of the check, the frame's length and the end tag.
  private static let endByteCount = 40

  /// Verifies every byte of a footer, and returns what it states about the log after its segment.
  static func statement(_ frame: [UInt8], cluster: ClusterID) throws(Damage) -> LogCheckpoint {
    let end = frame.count - endByteCount
    guard end >= fixedByteCount, frame.count <= SegmentFormat.footerByteCountMax,
      frame.starts(with: FormatOneFrame.prefix("SPFT", byteCount: frame.count)),
      frame.integer(at: frame.count - 8) == UInt32(frame.count),
      frame.suffix(4).elementsEqual("SPFE".utf8)
    else { throw .footer }
    let plainEnd = fixedByteCount + Int(frame.integer(at: 188) as UInt32)
    let span = frame.span.bytes
    var hasher = Digest256Hasher()
    var hashed = 8
    var offset = plainEnd
    // The check covers the head of each of the two indexes. A head has the digest of its body.
    for _ in 0..<2 {
      let body = offset + indexHeadByteCount
      guard body <= end else { throw .footer }
      let next = offset + 8 + Int(frame.integer(at: offset + 4) as UInt32)
      guard body <= next, next <= end,
        Digest256Hasher.digest(span.extracting(body..<next)) == frame.digest(at: offset + 24)
      else { throw .footer }
      hasher.update(span.extracting(hashed..<body))
      hashed = next
      offset = next
    }
    guard offset == end, hasher.finalize() == frame.digest(at: end) else { throw .footer }
    return LogCheckpoint(
      cluster: cluster, index: LogIndex(frame.integer(at: 24)), hash: frame.digest(at: 72),
      lastSequence: EventSequence(frame.integer(at: 40)),
      root: try merkleRoot(frame, before: plainEnd),
      ledgerDigest: frame.digest(at: 136))
  }

  /// Returns the root of the Merkle tree: the first hash of the section "STRE".
  private static func merkleRoot(_ frame: [UInt8], before end: Int) throws(Damage) -> Digest256 {
    var offset = fixedByteCount
    while offset + 8 + Digest256.byteCount <= end {
      if frame[offset...].starts(with: "STRE".utf8) { return frame.digest(at: offset + 8) }
      offset += 8 + Int(frame.integer(at: offset + 4) as UInt32)
    }
    throw .footerMismatch
  }
}

extension [UInt8] {
  /// Returns a little-endian integer. Precondition: its bytes are in the array.
  func integer<T: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> T {
    T(littleEndian: span.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: T.self))
  }

  /// Returns a digest. Precondition: its bytes are in the array.
  func digest(at offset: Int) -> Digest256 { Digest256(at: offset, in: span.bytes) }
}
