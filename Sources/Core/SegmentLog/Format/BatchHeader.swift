package import Bytes
package import HybridTime

/// The header fields that the leader chooses when it closes a batch.
package struct BatchFields: Sendable, Hashable {
  /// Whether a new segment begins with this batch. The leader decides, so that segment boundaries
  /// are part of the log's content and equal on all nodes.
  package var startsSegment: Bool
  /// Whether the batch's single event changes the cluster's members. The flag is in the header
  /// because consensus must know it without reading records.
  package var changesMembers: Bool
  /// The batch's index in the log, from 1.
  package var index: LogIndex
  /// The term of the leader that closed the batch; 0 in a journal.
  package var term: Term
  /// The sequence of the first event. For an empty batch, the sequence of the next event.
  package var firstSequence: EventSequence
  /// Number of events in the records. At most `UInt32.max`.
  package var count: Int
  /// The leader's commit index when it closed the batch. Invariant: `commit < index`.
  package var commit: LogIndex
  /// The leader's clock reading when it closed the batch.
  package var stamp: Stamp
  /// Least corrected time of the events, nanoseconds since 1970; of the stamp if the batch is
  /// empty.
  package var correctedMin: Int64
  /// Greatest corrected time of the events, nanoseconds since 1970; of the stamp if the batch is
  /// empty.
  package var correctedMax: Int64
  /// Greatest hybrid time of the events; of the stamp if the batch is empty.
  package var hybridMax: HybridTimestamp
  /// No event of a later batch has this hybrid time or an older one. Never older than in the batch
  /// before; ``HybridTime/HybridTimestamp/zero`` promises nothing.
  package var closed: HybridTimestamp
  /// The hash of the previous batch; ``Digest256/zero`` for the first batch.
  package var previousHash: Digest256

  /// Creates the fields of a batch.
  package init(
    startsSegment: Bool, changesMembers: Bool = false, index: LogIndex, term: Term,
    firstSequence: EventSequence, count: Int, commit: LogIndex, stamp: Stamp,
    correctedMin: Int64, correctedMax: Int64, hybridMax: HybridTimestamp,
    closed: HybridTimestamp = .zero, previousHash: Digest256
  ) {
    self.closed = closed
    self.changesMembers = changesMembers
    self.startsSegment = startsSegment
    self.index = index
    self.term = term
    self.firstSequence = firstSequence
    self.count = count
    self.commit = commit
    self.stamp = stamp
    self.correctedMin = correctedMin
    self.correctedMax = correctedMax
    self.hybridMax = hybridMax
    self.previousHash = previousHash
  }
}

/// The fields of the batch header in order (`Formats.md`, "SPBH"). They are computed properties, so
/// that the compiler turns their offsets into constants.
private enum Field {
  static var version: HeaderField<UInt16> { .first }
  static var flags: HeaderField<UInt16> { version.then(UInt16.self) }
  static var index: HeaderField<LogIndex> { flags.then(LogIndex.self) }
  static var term: HeaderField<Term> { index.then(Term.self) }
  static var firstSequence: HeaderField<EventSequence> { term.then(EventSequence.self) }
  static var count: HeaderField<UInt32> { firstSequence.then(UInt32.self) }
  static var recordsByteCount: HeaderField<UInt32> { count.then(UInt32.self) }
  static var commit: HeaderField<LogIndex> { recordsByteCount.then(LogIndex.self) }
  static var node: HeaderField<UInt16> { commit.then(UInt16.self) }
  static var status: HeaderField<UInt8> { node.then(UInt8.self) }
  static var reference: HeaderField<UInt8> { status.then(UInt8.self) }
  static var epoch: HeaderField<UInt32> { reference.then(UInt32.self) }
  static var raw: HeaderField<Int64> { epoch.then(Int64.self) }
  static var correction: HeaderField<Int64> { raw.then(Int64.self) }
  static var bound: HeaderField<Int64> { correction.then(Int64.self) }
  static var hybrid: HeaderField<HybridTimestamp> { bound.then(HybridTimestamp.self) }
  static var correctedMin: HeaderField<Int64> { hybrid.then(Int64.self) }
  static var correctedMax: HeaderField<Int64> { correctedMin.then(Int64.self) }
  static var hybridMax: HeaderField<HybridTimestamp> { correctedMax.then(HybridTimestamp.self) }
  static var closed: HeaderField<HybridTimestamp> { hybridMax.then(HybridTimestamp.self) }
  static var reserved: HeaderField<UInt64> { closed.then(UInt64.self) }
  static var previousHash: HeaderField<Digest256> { reserved.then(Digest256.self) }
  static var hash: HeaderField<Digest256> { previousHash.then(Digest256.self) }
  static var frameByteCount: HeaderField<UInt32> { hash.then(UInt32.self) }
  static var check: HeaderField<UInt64> { frameByteCount.then(UInt64.self) }
}

/// The header frame before the records of a batch (`Formats.md`, "SPBH").
package struct BatchHeader: Sendable, Hashable {
  /// Length of the whole skippable frame in bytes.
  package static var byteCount: Int { Field.check.end }
  /// The header bytes covered by the chained hash: from the tag to the previous hash.
  static let hashedRange = SegmentFormat.framePrefixByteCount..<Field.previousHash.end
  /// The bytes covered by the check.
  static let checkedRange = SegmentFormat.framePrefixByteCount..<Field.check.offset
  private static let flagStartsSegment: UInt16 = 1
  private static let flagChangesMembers: UInt16 = 2

  /// The fields that the leader chose.
  package let fields: BatchFields
  /// Length of the uncompressed records in bytes. Invariant: zero if and only if `count` is zero.
  package let recordsByteCount: Int
  /// SHA-256 over the header bytes of ``hashedRange`` and the leaf hashes of the records.
  package let hash: Digest256
  /// Length of the following LZ4 frame in bytes. Invariant: zero if and only if `count` is zero.
  package let frameByteCount: Int

  /// ``BatchFields/startsSegment``.
  package var startsSegment: Bool { fields.startsSegment }
  /// ``BatchFields/changesMembers``.
  package var changesMembers: Bool { fields.changesMembers }
  /// ``BatchFields/index``.
  package var index: LogIndex { fields.index }
  /// ``BatchFields/term``.
  package var term: Term { fields.term }
  /// ``BatchFields/firstSequence``.
  package var firstSequence: EventSequence { fields.firstSequence }
  /// ``BatchFields/count``.
  package var count: Int { fields.count }
  /// ``BatchFields/commit``.
  package var commit: LogIndex { fields.commit }
  /// ``BatchFields/stamp``.
  package var stamp: Stamp { fields.stamp }
  /// ``BatchFields/correctedMin``, nanoseconds since 1970.
  package var correctedMin: Int64 { fields.correctedMin }
  /// ``BatchFields/correctedMax``, nanoseconds since 1970.
  package var correctedMax: Int64 { fields.correctedMax }
  /// ``BatchFields/hybridMax``.
  package var hybridMax: HybridTimestamp { fields.hybridMax }
  /// ``BatchFields/closed``.
  package var closed: HybridTimestamp { fields.closed }
  /// ``BatchFields/previousHash``.
  package var previousHash: Digest256 { fields.previousHash }

  /// The sequence of the last event in this batch, or before it if it is empty.
  package var lastSequence: EventSequence {
    EventSequence(firstSequence.rawValue + UInt64(count) - 1)
  }

  /// The sequence of the first event after this batch.
  package var sequenceAfter: EventSequence {
    EventSequence(firstSequence.rawValue + UInt64(count))
  }

  /// Length of the header frame and the LZ4 frame together, in bytes.
  package var batchByteCount: Int { Self.byteCount + frameByteCount }

  /// What the ledger gets of this header.
  package var context: BatchContext {
    BatchContext(
      firstSequence: firstSequence, count: UInt64(count), hash: hash, stamp: stamp,
      startsSegment: startsSegment, correctedMin: correctedMin)
  }
}

extension BatchHeader {
  /// Writes a header without hash, frame length and check, which are not known yet. `writer` must
  /// be empty.
  static func encodeHashed(
    _ fields: BatchFields, recordsByteCount: Int, into writer: inout ByteWriter
  ) {
    writer.skippablePrefix(byteCount: byteCount, tag: FrameTag.batchHeader)
    writer.append(contentsOf: repeatElement(0, count: byteCount - writer.count))
    writer.put(SegmentFormat.version, Field.version)
    writer.put(
      (fields.startsSegment ? flagStartsSegment : 0)
        | (fields.changesMembers ? flagChangesMembers : 0), Field.flags)
    writer.put(fields.index, Field.index)
    writer.put(fields.term, Field.term)
    writer.put(fields.firstSequence, Field.firstSequence)
    writer.put(UInt32(fields.count), Field.count)
    writer.put(UInt32(recordsByteCount), Field.recordsByteCount)
    writer.put(fields.commit, Field.commit)
    encode(fields.stamp, into: &writer)
    writer.put(fields.correctedMin, Field.correctedMin)
    writer.put(fields.correctedMax, Field.correctedMax)
    writer.put(fields.hybridMax, Field.hybridMax)
    writer.put(fields.closed, Field.closed)
    writer.put(fields.previousHash, Field.previousHash)
  }

  private static func encode(_ stamp: Stamp, into writer: inout ByteWriter) {
    writer.put(stamp.node.rawValue, Field.node)
    writer.put(stamp.reading.status.rawValue, Field.status)
    writer.put(stamp.reading.reference.rawValue, Field.reference)
    writer.put(stamp.reading.epoch, Field.epoch)
    writer.put(stamp.reading.rawNanoseconds, Field.raw)
    writer.put(stamp.reading.correctionNanoseconds, Field.correction)
    writer.put(stamp.reading.boundNanoseconds, Field.bound)
    writer.put(stamp.hybrid, Field.hybrid)
  }

  /// Writes the hash, the frame length and the check. `writer` must begin with this header.
  func encodeRest(into writer: inout ByteWriter) {
    writer.put(hash, Field.hash)
    Self.setFrame(byteCount: frameByteCount, in: &writer)
  }

  /// Sets the length of the LZ4 frame in the header at the start of `writer`, and computes the
  /// check.
  package static func setFrame(byteCount: Int, in writer: inout ByteWriter) {
    writer.put(UInt32(byteCount), Field.frameByteCount)
    writer.put(
      Digest256Hasher.digest(writer.bytes.span.bytes.extracting(checkedRange)).check, Field.check)
  }

  /// Reads the header at `offset`. Verifies its check and its limits before any field is used.
  package static func decode(
    at offset: Int, in bytes: borrowing RawSpan
  ) throws(BatchError) -> BatchHeader {
    if let newer = SegmentFormat.newerVersion(ofHeader: FrameTag.batchHeader, at: offset, in: bytes)
    {
      throw .unsupportedVersion(newer)
    }
    guard offset >= 0, bytes.byteCount - offset >= byteCount else {
      throw .truncated(byteCount: max(0, bytes.byteCount - offset), expected: byteCount)
    }
    let header = bytes.extracting(offset..<offset + byteCount)
    guard hasPrefix(header) else { throw .notABatch }
    guard Digest256Hasher.digest(header.extracting(checkedRange)).check == header[Field.check]
    else { throw .checkMismatch }
    let version = header[Field.version]
    guard version == SegmentFormat.version else { throw .unsupportedVersion(version) }
    return try decodeChecked(header)
  }

  private static func hasPrefix(_ header: borrowing RawSpan) -> Bool {
    header.littleEndian(at: 0) == SegmentFormat.skippableMagic
      && header.littleEndian(at: 4, as: UInt32.self) == UInt32(byteCount - 8)
      && header.littleEndian(at: 8) == FrameTag.batchHeader
  }

  /// The few fields of a header that lead to the next one. None of them is verified.
  struct Outline {
    let index, sequenceAfter, check: UInt64
    let count, batchByteCount: Int

    /// Returns nil unless a whole header of this version seems to begin at `offset`.
    init?(at offset: Int, in bytes: borrowing RawSpan) {
      guard offset >= 0, bytes.byteCount - offset >= byteCount else { return nil }
      let header: RawSpan = bytes.extracting(offset..<offset + byteCount)
      guard hasPrefix(header), header[Field.version] == SegmentFormat.version else { return nil }
      (index, check) = (header[Field.index].rawValue, header[Field.check])
      sequenceAfter = header[Field.firstSequence].rawValue &+ UInt64(header[Field.count])
      count = Int(header[Field.count])
      batchByteCount = byteCount + Int(header[Field.frameByteCount])
    }
  }

  /// Returns the fields that identify the batch at `offset`. None of them is verified.
  package static func statedIdentity(at offset: Int, in bytes: borrowing RawSpan) -> (
    hash: Digest256, previousHash: Digest256, term: Term, firstSequence: EventSequence,
    batchByteCount: Int
  )? {
    guard let outline = Outline(at: offset, in: bytes) else { return nil }
    let header: RawSpan = bytes.extracting(offset..<offset + byteCount)
    return (
      header[Field.hash], header[Field.previousHash], header[Field.term],
      header[Field.firstSequence], outline.batchByteCount
    )
  }

  /// Reads the header at `offset` and verifies its limits, but not its check. The caller must
  /// verify the check, or open the batch and compare its hash with a known one.
  package static func decodeUnchecked(at offset: Int, in bytes: borrowing RawSpan) -> BatchHeader? {
    guard Outline(at: offset, in: bytes) != nil else { return nil }
    return try? decodeChecked(bytes.extracting(offset..<offset + byteCount))
  }

  /// The length of the records that the header at `offset` states, bytes; nil if the bytes end too
  /// early. Nothing is verified: use it only to estimate the work of opening the batch.
  package static func statedRecordsByteCount(at offset: Int, in bytes: borrowing RawSpan) -> Int? {
    guard offset >= 0, bytes.byteCount - offset >= byteCount else { return nil }
    return Int(bytes.extracting(offset..<offset + byteCount)[Field.recordsByteCount])
  }

  private static func decodeChecked(
    _ header: borrowing RawSpan
  ) throws(BatchError) -> BatchHeader {
    let flags = header[Field.flags]
    guard flags & ~(flagStartsSegment | flagChangesMembers) == 0 else {
      throw .invalidField(.flags)
    }
    guard header[Field.reserved] == 0 else { throw .invalidField(.reserved) }
    let fields = BatchFields(
      startsSegment: flags & flagStartsSegment != 0,
      changesMembers: flags & flagChangesMembers != 0,
      index: header[Field.index], term: header[Field.term],
      firstSequence: header[Field.firstSequence], count: Int(header[Field.count]),
      commit: header[Field.commit], stamp: try decodeStamp(header),
      correctedMin: header[Field.correctedMin], correctedMax: header[Field.correctedMax],
      hybridMax: header[Field.hybridMax], closed: header[Field.closed],
      previousHash: header[Field.previousHash])
    let result = BatchHeader(
      fields: fields, recordsByteCount: Int(header[Field.recordsByteCount]),
      hash: header[Field.hash], frameByteCount: Int(header[Field.frameByteCount]))
    try fields.validate(recordsByteCount: result.recordsByteCount)
    guard (result.frameByteCount == 0) == (fields.count == 0),
      result.frameByteCount <= SegmentFormat.frameByteCountMax
    else { throw .invalidField(.frameByteCount) }
    return result
  }

  private static func decodeStamp(_ header: borrowing RawSpan) throws(BatchError) -> Stamp {
    let (node, bound) = (header[Field.node], header[Field.bound])
    guard let status = ClockStatus(rawValue: header[Field.status]),
      let reference = ClockReference(rawValue: header[Field.reference]),
      node <= NodeID.countMax, bound >= 0
    else { throw .invalidField(.stamp) }
    return Stamp(
      reading: ClockReading(
        rawNanoseconds: header[Field.raw], correctionNanoseconds: header[Field.correction],
        boundNanoseconds: bound, epoch: header[Field.epoch], status: status,
        reference: reference),
      hybrid: header[Field.hybrid], node: NodeID(node))
  }
}

extension BatchFields {
  /// Throws unless the fields satisfy the limits and invariants of every batch. Called before
  /// writing and after reading.
  func validate(recordsByteCount: Int) throws(BatchError) {
    guard recordsByteCount <= SegmentFormat.recordsByteCountMax else {
      throw .recordsTooLarge(byteCount: recordsByteCount)
    }
    guard index.rawValue > 0, index.rawValue < .max else { throw .invalidField(.index) }
    guard commit < index else { throw .invalidField(.commit) }
    guard firstSequence.rawValue > 0,
      firstSequence.rawValue <= .max - UInt64(UInt32.max)
    else { throw .invalidField(.firstSequence) }
    // An event occupies at least one byte.
    guard count >= 0, count <= Int(UInt32.max), (count == 0) == (recordsByteCount == 0),
      count <= recordsByteCount
    else { throw .invalidField(.count) }
    guard !changesMembers || count == 1 else { throw .invalidField(.count) }
    guard correctedMin <= correctedMax else { throw .invalidField(.correctedRange) }
    guard stamp.node.rawValue <= NodeID.countMax, stamp.reading.boundNanoseconds >= 0 else {
      throw .invalidField(.stamp)
    }
  }
}
