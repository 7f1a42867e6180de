package import Bytes
import Ledger
import Raft
package import Replica
import SegmentLog

/// Reads one snapshot file. The initializer verifies the frame (header, index, trailer). Each block
/// is verified before its content is used, so unverified data is never interpreted.
struct SnapshotReader<File: LogFile>: ~Copyable {
  private let file: File
  private let applied: LogIndex
  private let byteCount: UInt64
  private let blocks: [SnapshotFormat.Block]
  private var buffer = [UInt8](repeating: 0, count: SnapshotFormat.blockByteCountMax)

  init(_ file: File, clusterID: ClusterID, id: SnapshotID) throws(SnapshotProblem) {
    let byteCount = try snapshotFiles { () throws(FileError) in try file.size() }
    let header = try Self.bytes(of: file, at: 0, SnapshotFormat.headerByteCount)
    let index = try Self.verifiedIndex(file, byteCount: byteCount, header: header)
    // Header and index are verified from here on.
    let version = UInt16(header[8]) | UInt16(header[9]) << 8
    guard version == SnapshotFormat.version else { throw .unsupportedVersion(version) }
    guard ClusterID(bytes: Array(header[16..<32])) == clusterID else { throw .otherCluster }
    let applied = LogIndex(Self.word(32, in: header.span.bytes))
    guard applied == id.applied else { throw .misnamed(found: applied) }
    let blocks = try Self.blocks(index, end: byteCount)
    self.file = file
    self.byteCount = byteCount
    self.applied = applied
    self.blocks = blocks
  }

  private static func bytes(
    of file: File, at offset: UInt64, _ count: Int
  ) throws(SnapshotProblem) -> [UInt8] {
    let bytes = try snapshotFiles { () throws(FileError) in
      try file.read(at: offset, count: count)
    }
    guard bytes.count == count else { throw .length(offset + UInt64(bytes.count)) }
    return bytes
  }

  /// Reads the index and verifies it and the header with the digest. Before that, the trailer's
  /// lengths are only used to find the index, within the file and the limit.
  private static func verifiedIndex(
    _ file: File, byteCount: UInt64, header: [UInt8]
  ) throws(SnapshotProblem) -> [UInt8] {
    let trailerByteCount = UInt64(SnapshotFormat.trailerByteCount)
    let frameByteCount = UInt64(header.count) + trailerByteCount
    guard byteCount >= frameByteCount else { throw .length(byteCount) }
    let trailer = try bytes(
      of: file, at: byteCount - trailerByteCount, SnapshotFormat.trailerByteCount)
    let span = trailer.span.bytes
    let indexOffset = word(0, in: span)
    let blockCount = word(8, in: span)
    guard word(0, in: header.span.bytes) == SnapshotFormat.magic,
      word(24, in: span) == SnapshotFormat.endMagic
    else { throw .notASnapshot }
    guard blockCount <= SnapshotFormat.blockCountMax, indexOffset >= UInt64(header.count),
      indexOffset <= byteCount,
      blockCount * UInt64(SnapshotFormat.indexEntryByteCount)
        == (byteCount - indexOffset).subtractingReportingOverflow(trailerByteCount).partialValue
    else { throw .length(byteCount) }
    let index = try bytes(
      of: file, at: indexOffset, Int(blockCount) * SnapshotFormat.indexEntryByteCount)
    let digest = SnapshotFormat.digest(
      header: header.span.bytes, index: index.span.bytes, trailer: span.extracting(0..<32))
    guard digest == Digest256(at: 32, in: span) else { throw .digestMismatch(offset: 0) }
    return index
  }

  private static func word(_ offset: Int, in bytes: borrowing RawSpan) -> UInt64 {
    UInt64(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
  }

  /// The blocks listed in a verified index. They must fill the file between header and index.
  private static func blocks(
    _ index: [UInt8], end: UInt64
  ) throws(SnapshotProblem) -> [SnapshotFormat.Block] {
    var blocks: [SnapshotFormat.Block] = []
    var offset = UInt64(SnapshotFormat.headerByteCount)
    let span = index.span.bytes
    for entry in stride(from: 0, to: index.count, by: SnapshotFormat.indexEntryByteCount) {
      let opening = word(entry, in: span)
      let byteCount = Int(opening >> 32)
      guard let kind = SnapshotFormat.BlockKind(rawValue: UInt32(truncatingIfNeeded: opening)),
        byteCount > 0, byteCount <= SnapshotFormat.blockByteCountMax
      else { throw .malformed(.invalidField("index", offset: entry), offset: offset) }
      blocks.append(
        SnapshotFormat.Block(
          kind: kind, offset: offset, byteCount: byteCount,
          digest: Digest256(at: entry + 8, in: span)))
      offset += UInt64(byteCount)
    }
    guard offset + UInt64(index.count + SnapshotFormat.trailerByteCount) == end else {
      throw .length(end)
    }
    return blocks
  }

  /// Reads a block into the buffer and verifies it.
  private mutating func load(_ block: SnapshotFormat.Block) throws(SnapshotProblem) {
    let file = file
    var result: Result<Int, FileError> = .success(0)
    buffer.withUnsafeMutableBytes { bytes in
      let target = UnsafeMutableRawBufferPointer(rebasing: bytes[..<block.byteCount])
      result = Result { () throws(FileError) in try file.read(at: block.offset, into: target) }
    }
    let count = try snapshotFiles { () throws(FileError) in try result.get() }
    guard count == block.byteCount,
      Digest256Hasher.digest(buffer.span.bytes.extracting(0..<count)) == block.digest
    else { throw .digestMismatch(offset: block.offset) }
  }

  /// Verifies every block.
  consuming func check() throws(SnapshotProblem) {
    for block in blocks { try load(block) }
  }

  /// The cluster and the last event that a file's header states. They are not verified.
  static func header(of file: File) throws(SnapshotProblem) -> (
    cluster: ClusterID, lastSequence: EventSequence
  ) {
    let header: [UInt8] = try bytes(of: file, at: 0, SnapshotFormat.headerByteCount)
    guard let cluster = ClusterID(bytes: Array(header[16..<32])) else { throw .notASnapshot }
    return (cluster, EventSequence(word(48, in: header.span.bytes)))
  }

  private var pointCount: Int { blocks.prefix { $0.kind == .point }.count }

  /// Reads the recovery point and the ledger, and checks that they match.
  consuming func read() throws(SnapshotProblem) -> LoadedSnapshot {
    let point = try readPoint()
    let ledger = try readLedger(blocks[pointCount...])
    guard point.isOf(ledger) else { throw .otherLedger }
    return LoadedSnapshot(point: point, ledger: ledger)
  }

  mutating func readPoint() throws(SnapshotProblem) -> RecoveryPoint {
    guard pointCount <= SnapshotFormat.pointBlockCountMax else { throw .length(byteCount) }
    var pointBytes: [UInt8] = []
    for block in blocks[..<pointCount] {
      try load(block)
      pointBytes.append(contentsOf: buffer[..<block.byteCount])
    }
    var opener = BatchOpener()
    let point: RecoveryPoint
    do throws(DecodeError) {
      point = try RecoveryPoint(pointBytes.span.bytes, opener: &opener)
    } catch {
      throw .malformed(error, offset: UInt64(SnapshotFormat.headerByteCount))
    }
    guard point.applied.index == applied else { throw .misnamed(found: point.applied.index) }
    return point
  }

  private mutating func readLedger(
    _ blocks: ArraySlice<SnapshotFormat.Block>
  ) throws(SnapshotProblem) -> LedgerState {
    var loader = LedgerLoader(byteCount: byteCount)
    for block in blocks {
      guard block.kind == .ledger else {
        throw .malformed(.invalidField("index", offset: 0), offset: block.offset)
      }
      try load(block)
      do throws(DecodeError) {
        try loader.take(buffer.span.bytes.extracting(0..<block.byteCount))
      } catch {
        throw .malformed(error, offset: block.offset)
      }
    }
    do throws(DecodeError) { return try loader.finish() } catch {
      throw .malformed(error, offset: byteCount)
    }
  }
}

/// A verified and loaded snapshot.
package struct LoadedSnapshot: ~Copyable {
  /// The recovery point of the snapshot.
  let point: RecoveryPoint
  /// The ledger at the recovery point.
  var ledger: LedgerState

  /// Creates a recovery that continues from this snapshot.
  package consuming func recovery(
    _ configuration: ReplicaConfiguration, knownCommitted: LogIndex
  ) -> ReplicaRecovery {
    ReplicaRecovery(
      configuration: configuration, knownCommitted: knownCommitted, point: point, ledger: ledger)
  }
}
