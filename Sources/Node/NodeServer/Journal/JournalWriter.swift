import Ledger
import LedgerRecords
import Bytes
import HostFiles
import HybridTime
import SegmentLog

/// Records for one batch of the journal.
struct JournalBatch: Sendable {
  private var writer = ByteWriter(capacity: 4096)
  private(set) var recordCount = 0
  private(set) var correctedMin = Int64.max
  private(set) var correctedMax = Int64.min
  private(set) var hybridMax = HybridTimestamp.zero
  /// Stamp of the latest record.
  private(set) var newest: Stamp?

  var isEmpty: Bool { recordCount == 0 }
  var byteCount: Int { writer.count }
  var records: [UInt8] { writer.bytes }

  /// Appends an event as one or several records.
  mutating func append(_ event: JournalEvent) {
    guard case .logProgress(let progress) = event else {
      event.encode(into: &writer)
      return note(event.stamp, last: event.stamp)
    }
    var written: [(first: Stamp, last: Stamp)] = []
    progress.encode(into: &writer) { first, last in
      written.append((first, last.stamp(node: progress.node)))
    }
    for record in written { note(record.first, last: record.last) }
  }

  private mutating func note(_ stamp: Stamp, last: Stamp) {
    recordCount += 1
    correctedMin = min(correctedMin, stamp.correctedNanoseconds)
    correctedMax = max(correctedMax, last.correctedNanoseconds, stamp.correctedNanoseconds)
    hybridMax = max(hybridMax, stamp.hybrid, last.hybrid)
    newest = last
  }
}

/// Writes the journal's files. Opens the journal at the first batch, appends batches, and removes
/// the oldest segments above the size limit.
///
/// `@unchecked Sendable`: used by one job at a time (see ``JournalService``).
final class JournalWriter: @unchecked Sendable {
  /// A segment is closed when it reaches this fraction (1/16) of the size limit.
  private static let segmentShare: UInt64 = 16
  /// The least that a disk writes at once.
  private static let sectorByteCount = 512

  private let files = PosixFileSystem()
  private let directory: String
  private let cluster: ClusterID
  private let byteCountMax: UInt64
  private var store: SegmentStore<PosixFileSystem>?
  private var builder = BatchBuilder()
  private var last: BatchHeader?
  /// Directory that a damaged journal was renamed to; nil if none was.
  private(set) var setAside: String?

  /// A journal of at most `byteCountMax` bytes, plus one segment while it is written.
  init(directory: String, cluster: ClusterID, byteCountMax: UInt64) {
    self.directory = directory
    self.cluster = cluster
    self.byteCountMax = byteCountMax
  }

  /// Appends one batch, and makes it durable.
  func write(_ batch: JournalBatch) throws(LogError) {
    if store == nil { store = try open() }
    guard let newest = batch.newest else { return }
    let startsSegment =
      last == nil
      || store?.currentSegmentByteCount ?? 0 > byteCountMax / Self.segmentShare
    if startsSegment { try removeOldest() }
    let fields = BatchFields(
      startsSegment: startsSegment,
      index: last?.index.next ?? LogIndex(1), term: .zero,
      firstSequence: last?.lastSequence.next ?? EventSequence(1), count: batch.recordCount,
      commit: last?.index ?? .zero, stamp: newest, correctedMin: batch.correctedMin,
      correctedMax: batch.correctedMax, hybridMax: batch.hybridMax,
      previousHash: last?.hash ?? .zero)
    let built: Batch
    do { built = try builder.build(fields, records: batch.records) } catch {
      preconditionFailure("a journal's batch is within all limits: \(error)")
    }
    try store?.append([built])
    try store?.sync()
    last = built.header
  }

  /// Opens the journal. Renames a damaged one, and begins a new one.
  private func open() throws(LogError) -> SegmentStore<PosixFileSystem> {
    if !isOverwritten {
      do { return try openFiles() } catch {
        switch error {
        case .damaged, .missingSegment, .brokenSegmentChain, .wrongCluster: break
        case .file:
          guard error.damagedSegment != nil else { throw error }
        case .lost, .otherHistory, .contradicted, .notSegmentStart, .notCuttable, .stopped,
          .outOfOrder,
          .brokenChain, .beforeStart, .ended, .sealed, .notSealable, .sealMismatch, .failed,
          .hardStateDamaged, .hardStateMissing, .hardStateOfOtherCluster, .directoryOfOtherNode:
          throw error
        }
      }
    }
    do throws(FileError) {
      var number = 1
      let parent = String(directory[..<(directory.lastIndex(of: "/") ?? directory.startIndex)])
      let name = String(directory.dropFirst(parent.utf8.count + 1))
      let taken = try files.list(parent)
      while taken.contains("\(name).damaged-\(number)") { number += 1 }
      let aside = "\(directory).damaged-\(number)"
      try files.rename(directory, to: aside)
      try files.syncDirectory(parent)
      setAside = aside
    } catch { throw .file(error) }
    return try openFiles()
  }

  /// Whether the last file contains data that an interrupted write cannot leave. Recovery would cut
  /// such data as torn, without an error.
  ///
  /// An interrupted write leaves either the beginning of the written data, or zeros in place of
  /// its last sectors.
  private var isOverwritten: Bool {
    let scanner = SegmentScanner(files, directory: directory)
    guard let ids = try? scanner.segments(), let id = ids.last,
      let size = try? files.open("\(directory)/\(id.fileName)", .read).size(), size > 0
    else { return false }
    guard let opened = try? scanner.open(id, successor: nil) else {
      return size > UInt64(SegmentHeader.byteCount)
    }
    var iterator = SegmentIterator(opened)
    do throws(LogError) { while try iterator.next() != nil {} } catch { return true }
    guard case .torn(let offset, _, let reason) = iterator.tail, reason != .truncated else {
      return false
    }
    return opened.bytes.withBytes { bytes in
      let lastSector = (bytes.byteCount - 1) / Self.sectorByteCount * Self.sectorByteCount
      let start = reason == .unknownFrame ? Int(offset) : max(Int(offset), lastSector)
      return bytes.extracting(start...).withUnsafeBytes { $0.contains { $0 != 0 } }
    }
  }

  private func openFiles() throws(LogError) -> SegmentStore<PosixFileSystem> {
    var last: BatchHeader?
    let store = try SegmentStore.open(
      files, directory: directory, clusterID: cluster,
      recovery: RecoveryOptions(mayBeginLater: true, keys: .payments)
    ) { last = $0.header }
    self.last = last
    return store
  }

  /// Removes the oldest segments until there is room for one segment below the limit.
  private func removeOldest() throws(LogError) {
    do throws(FileError) {
      var segments: [(path: String, byteCount: UInt64)] = []
      for name in try files.list(directory) where SegmentID(fileName: name) != nil {
        let path = directory + "/" + name
        segments.append((path, try files.open(path, .read).size()))
      }
      var sum = segments.reduce(0) { $0 + $1.byteCount }
      let limit = byteCountMax - byteCountMax / Self.segmentShare
      var removed = false
      for segment in segments where sum > limit {
        try files.remove(segment.path)
        sum -= segment.byteCount
        removed = true
      }
      if removed { try files.syncDirectory(directory) }
    } catch {
      throw .file(error)
    }
  }
}
