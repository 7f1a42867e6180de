package import Bytes

/// The fields of a file header in order (`Formats.md`, "SPFH").
private enum Field {
  static let version = HeaderField<UInt16>.first
  static let flags = version.then(UInt16.self)
  static let clusterID = flags.then(ClusterID.self)
  static let firstIndex = clusterID.then(LogIndex.self)
  static let firstSequence = firstIndex.then(EventSequence.self)
  static let previousHash = firstSequence.then(Digest256.self)
  static let reserved = previousHash.then(UInt64.self)
  static let check = reserved.then(UInt64.self)
}

/// The first frame of a segment file (`Formats.md`, "SPFH"). Identical on all nodes.
package struct SegmentHeader: Hashable, Sendable {
  /// Length of the whole skippable frame in bytes.
  package static let byteCount = Field.check.end
  private static let checkedRange =
    SegmentFormat.framePrefixByteCount..<Field.check.offset

  /// The cluster that the log belongs to.
  package let clusterID: ClusterID
  /// The index of the segment's first batch.
  package let firstIndex: LogIndex
  /// The sequence of the segment's first event.
  package let firstSequence: EventSequence
  /// The hash of the last batch before the segment.
  package let previousHash: Digest256

  init(
    clusterID: ClusterID, firstIndex: LogIndex, firstSequence: EventSequence,
    previousHash: Digest256
  ) {
    self.clusterID = clusterID
    self.firstIndex = firstIndex
    self.firstSequence = firstSequence
    self.previousHash = previousHash
  }

  /// Creates the header of the segment that begins with this batch.
  init(clusterID: ClusterID, startingWith batch: BatchHeader) {
    self.init(
      clusterID: clusterID, firstIndex: batch.index, firstSequence: batch.firstSequence,
      previousHash: batch.previousHash)
  }

  /// The frame's bytes.
  var encoded: [UInt8] {
    var writer = ByteWriter(capacity: Self.byteCount)
    writer.skippablePrefix(byteCount: Self.byteCount, tag: FrameTag.fileHeader)
    writer.append(contentsOf: repeatElement(0, count: Self.byteCount - writer.count))
    writer.put(SegmentFormat.version, Field.version)
    writer.put(clusterID, Field.clusterID)
    writer.put(firstIndex, Field.firstIndex)
    writer.put(firstSequence, Field.firstSequence)
    writer.put(previousHash, Field.previousHash)
    writer.put(
      Digest256Hasher.digest(writer.bytes.span.bytes.extracting(Self.checkedRange)).check,
      Field.check)
    return writer.bytes
  }

  /// Reads and verifies the header at the start of `bytes`.
  package static func decode(_ bytes: borrowing RawSpan) throws(Damage) -> SegmentHeader {
    if let version = SegmentFormat.newerVersion(ofHeader: FrameTag.fileHeader, at: 0, in: bytes) {
      throw .unsupportedVersion(version)
    }
    guard bytes.byteCount >= byteCount else { throw .truncated }
    guard bytes.littleEndian(at: 0) == SegmentFormat.skippableMagic,
      bytes.littleEndian(at: 4, as: UInt32.self) == UInt32(byteCount - 8),
      bytes.littleEndian(at: 8) == FrameTag.fileHeader,
      Digest256Hasher.digest(bytes.extracting(checkedRange)).check == bytes[Field.check]
    else { throw .fileHeader }
    let version = bytes[Field.version]
    guard version == SegmentFormat.version else { throw .unsupportedVersion(version) }
    guard bytes[Field.flags] == 0, bytes[Field.reserved] == 0 else { throw .unknownFlags }
    let header = SegmentHeader(
      clusterID: bytes[Field.clusterID], firstIndex: bytes[Field.firstIndex],
      firstSequence: bytes[Field.firstSequence], previousHash: bytes[Field.previousHash])
    // These values are impossible in a batch. Excluding them prevents overflow in later arithmetic.
    guard header.firstIndex > .zero, header.firstIndex.rawValue < .max,
      header.firstSequence > .zero
    else { throw .fileHeader }
    return header
  }
}
