import Evidence
import TerminalKit
import Bytes
import HostFiles
import SegmentLog

/// Bytes of a segment from a node. Each batch is verified, and continues the one before it.
struct FetchedPiece {
  /// Identifies the batch that precedes a range of bytes.
  struct Link: Equatable {
    var index = LogIndex.zero
    var hash = Digest256.zero
  }

  let segment: SegmentID
  let offset: Int
  let isSealed: Bool
  private(set) var bytes = MappedBytes(UnsafeRawBufferPointer(start: nil, count: 0)) { _ in }
  /// The batch before this piece, and the piece's own last batch.
  private(set) var before: Link, last: Link
  /// The greatest corrected time of the last batch, in nanoseconds since 1970.
  private(set) var timeNanoseconds: Int64 = 0
  /// The batch at the index that was asked for, or nil if it is not here.
  private(set) var marked: Link?

  /// Creates a sealed segment, with its footer. Returns nil if the node's copy is corrupted.
  init?(
    sealed listed: BackupSource.Listed, successor: SegmentID, marking mark: LogIndex?,
    from source: BackupSource
  ) async throws {
    segment = listed.id
    offset = 0
    isSealed = true
    let file = try PosixFileSystem().scratchFile(byteCount: Int(clamping: listed.byteCount))
    var count = 0
    while case let part = try await source.bytes(of: segment, from: count), !part.isEmpty {
      try file.write(part.span.bytes, at: UInt64(count))
      count += part.count
      guard count < Self.byteCountMax else { return nil }
    }
    bytes = try file.mapped() ?? bytes
    do throws(LogError) {
      guard
        let scanned = try SegmentScanner<PosixFileSystem>.segment(
          segment, successor: successor, bytes, looksSealed: true)
      else { return nil }
      before = Link(index: segment.firstIndex.previous, hash: scanned.header.previousHash)
      last = before
      var batches = SegmentIterator(scanned)
      var passedCount = 0
      while let header = try batches.next() {
        take(header, mark)
        passedCount += header.batchByteCount
        guard passedCount > 1 << 20 else { continue }
        bytes.putAside()
        passedCount = 0
      }
      guard case .sealed? = batches.tail, last.index.next == successor.firstIndex else {
        return nil
      }
    } catch {
      try Self.refuse(error.newerVersion(in: source.name))
      return nil
    }
  }

  /// Creates the batches of a segment up to a checkpoint: all with the file's header, or those
  /// after a link at an offset. Returns nil if the node's bytes there are others, or end earlier.
  init?(
    of segment: SegmentID, after start: (link: Link, offset: Int)?, through end: LogCheckpoint,
    marking mark: LogIndex?, from source: BackupSource
  ) async throws {
    self.segment = segment
    offset = start?.offset ?? 0
    isSealed = false
    var waiting = try await source.bytes(of: segment, from: offset)
    var writtenCount = 0
    var place = 0
    if let start {
      before = start.link
    } else {
      guard let header = try Self.header(waiting, of: source), header.clusterID == end.cluster,
        header.firstIndex == segment.firstIndex
      else { return nil }
      before = Link(index: segment.firstIndex.previous, hash: header.previousHash)
      place = SegmentHeader.byteCount
    }
    last = before
    let file = try PosixFileSystem().scratchFile(byteCount: 16 << 20)
    while true {
      guard try verifyBatches(waiting, &place, through: end.index, mark, source.name) else {
        return nil
      }
      try file.write(waiting.span.bytes.extracting(0..<place), at: UInt64(writtenCount))
      writtenCount += place
      if last.index >= end.index { break }
      waiting.removeFirst(exchange(&place, with: 0))
      let more = try await source.bytes(of: segment, from: offset + writtenCount + waiting.count)
      guard !more.isEmpty, writtenCount < Self.byteCountMax else { return nil }
      waiting += more
    }
    guard last == Link(index: end.index, hash: end.hash) else { return nil }
    bytes = try file.mapped() ?? bytes
  }

  /// An upper limit on the size of a segment with its footer.
  private static let byteCountMax = 3 << 29

  /// Verifies the whole batches from `place` on. False if there is something else.
  private mutating func verifyBatches(
    _ bytes: [UInt8], _ place: inout Int, through end: LogIndex, _ mark: LogIndex?, _ name: String
  ) throws(CommandFailure) -> Bool {
    var opener = BatchOpener()
    var records: [UInt8] = []
    let span = bytes.span.bytes
    do throws(BatchError) {
      while last.index < end, bytes.count - place >= BatchHeader.byteCount {
        let header = try BatchHeader.decode(at: place, in: span)
        guard header.index == last.index.next, header.previousHash == last.hash else {
          return false
        }
        guard header.batchByteCount <= bytes.count - place else { break }
        try opener.openRecords(header, batch: span.extracting(droppingFirst: place), into: &records)
        take(header, mark)
        place += header.batchByteCount
      }
      return true
    } catch {
      if error.isOfNewerVersion { try Self.refuse(.newer(place: name, reason: "a batch's header")) }
      return false
    }
  }

  private mutating func take(_ header: BatchHeader, _ mark: LogIndex?) {
    last = Link(index: header.index, hash: header.hash)
    timeNanoseconds = header.fields.correctedMax
    if header.index == mark { marked = last }
  }

  /// Returns the header with which a segment's file begins, or nil if it is corrupted.
  static func header(_ bytes: [UInt8], of source: BackupSource) throws(CommandFailure)
    -> SegmentHeader?
  {
    do { return try SegmentHeader.decode(bytes.span.bytes) } catch {
      if error.isOfNewerVersion { try refuse(.newer(place: source.name, reason: error.sentence)) }
      guard case .unsupportedVersion(1) = error else { return nil }
      throw CommandFailure(.refused, "\(source.name) has format 1: upgrade the cluster first.")
    }
  }

  private static func refuse(_ version: OtherVersion?) throws(CommandFailure) {
    if let version { throw CommandFailure(.newerVersion, version.sentence + ".") }
  }
}
