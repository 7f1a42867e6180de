package import Bytes
package import Ledger
import DerivedFiles
package import SegmentLog
import Synchronization

extension LedgerState {
  /// Memory for a log whose payments all stay there, bytes: about nine million. This takes less
  /// time than files.
  private static var wholeByteCountMax: Int { 420_000_000 }
  /// A payment in memory takes about as many bytes.
  private static var heldByteCount: Int { 46 }
  /// Payments of a longer log in one file of ids. The newest ones stay in memory: up to twice as
  /// many, and an eighth more.
  private static var fileIDCount: Int { 1 << 20 }
  /// The same if a report needs only a part of the log.
  private static var fileIDCountOfPart: Int { 1 << 16 }
  /// The filter of the ids that are in files takes at most as many bytes: enough for 110 million.
  private static var filterByteCountMax: Int { 192 << 20 }

  /// Number of the newest ids with which a report begins.
  static var recentIDCountDefault: Int { 1 << 18 }
  /// A report on so many events keeps all ids from the start. That takes little memory, whereas
  /// starting over would repeat a large part of the work.
  private static var mediumEventCounts: ClosedRange<UInt64> { 1 << 18...1 << 21 }

  /// Creates the empty ledger with which a report on about `eventCount` events begins. It keeps
  /// only the newest ids (<doc:0003-reports-begin-with-the-newest-ids-only>).
  init(for eventCount: UInt64, recentIDCount: Int, in files: some LogFileSystem) {
    self.init(seed: files.hashSeed)
    spillSteps(to: TemporaryIDFiles(files))
    keep(onlyNewest: Self.mediumEventCounts.contains(eventCount) ? Int(eventCount) : recentIDCount)
    reserve(eventCount)
  }

  /// Creates an empty ledger for the payments of a log with about `eventCount` events.
  ///
  /// Of a long log, it keeps the newest `heldCount` in memory, or as many as fit into a limited
  /// one. The ids of older ones go to temporary files, and `past` reads the payments themselves
  /// again. If there are no such files, all stay in memory. `isPartial`: the report may need only a
  /// part of the log, so memory is not reserved for all of it. `besides`: bytes that the report
  /// holds meanwhile.
  package init(
    for eventCount: UInt64, of past: any TransactionHistory, in files: some LogFileSystem,
    holding heldCount: Int? = nil, isPartial: Bool = false, besides byteCount: Int = 0
  ) {
    self.init(seed: files.hashSeed)
    spillSteps(to: TemporaryIDFiles(files))
    let roomCount = max(0, Self.wholeByteCountMax - byteCount) / Self.heldByteCount
    let isLong = heldCount != nil || isPartial || eventCount > roomCount
    if isLong, files.temporaryFileIfPossible() != nil {
      let fileIDCount = isPartial ? Self.fileIDCountOfPart : Self.fileIDCount
      if heldCount == nil { awaitFiles(of: fileIDCount) }
      let isKept = keep(
        newest: heldCount ?? fileIDCount / 8,
        past: past, ids: TemporaryIDFiles(files), filterByteCountMax: Self.filterByteCountMax,
        expectedCount: isPartial ? 0 : eventCount)
      precondition(isKept, "an empty ledger needs no files")
    } else {
      readOriginals(from: past)
    }
    if !isPartial { reserve(eventCount) }
  }
}

extension LedgerState {
  /// Decodes the batches that are applied next.
  mutating func decodeAhead(_ run: BatchRun) {
    beginRun()
    run.forEach { header, records in
      addToRun(
        first: header.firstSequence, count: header.count, records: records, batchHash: header.hash)
      return true
    }
  }
}

extension SealedTransactions {
  /// Reads the payments before `last`, the first event of the last segment in `directory`.
  /// Precondition: the part that they are read from has been verified.
  convenience init(
    directory: String, in files: some LogFileSystem, _ ids: [SegmentID], before last: EventSequence
  ) {
    let end = EventSequence(max(1, last.rawValue) - 1)
    self.init(directory: directory, in: files, ids) { end }
  }

  /// Reads the payments in `directory` up to `end`, the last event of a sealed segment.
  package convenience init(
    directory: String, in files: some LogFileSystem, _ ids: [SegmentID],
    through end: @escaping @Sendable () -> EventSequence
  ) {
    let scanner = SegmentScanner(files, directory: directory, copiesUnsealed: true)
    // The readable segments with their first events, when they are first needed.
    let firsts = Mutex<[(id: SegmentID, first: EventSequence)]>([])
    let unsealed = UnsealedBatches()
    self.init(through: end) { sequence throws(TransactionHistoryError) in
      let firsts = firsts.withLock { known in
        if known.isEmpty {
          known = ids.compactMap { id in scanner.firstSequence(of: id).map { (id, $0) } }
        }
        return known
      }
      let count = partition(firsts.count) { firsts[$0].first <= sequence }
      guard count > 0 else { throw .segment(.zero) }
      let id = firsts[count - 1].id
      var found: LoggedBatch?
      do {
        var lookup = try SegmentLookup(id, files.open("\(directory)/\(id.fileName)", .read))
        try lookup?.visit(sequence...sequence) { batch in
          found = LoggedBatch(batch.header, records: batch.records, segment: id.firstIndex)
          return false
        }
        if lookup == nil { found = try unsealed.batch(containing: sequence, of: id, scanner) }
      } catch {
        throw .segment(id.firstIndex)
      }
      guard let found else { throw .segment(id.firstIndex) }
      return found
    }
  }

  /// Reads the payments of `log`. Batches that are damaged there are read from `copies`.
  convenience init(_ log: LogSurvey, copies: [LogSurvey]) {
    let mappedByteCount = Mutex(0)
    self.init(through: { log.lastSequence }) { sequence throws(TransactionHistoryError) in
      guard let index = log.index(containing: sequence), let expected = log.place(index) else {
        throw .segment(.zero)
      }
      var opener = BatchOpener()
      var records: [UInt8] = []
      for survey in [log] + copies {
        guard let place = survey.place(index), place.hash == expected.hash,
          let header = survey.open(place, with: &opener, into: &records)
        else { continue }
        // Each old batch brings its pages back into memory, and the kernel adds up to 64 KiB.
        mappedByteCount.withLock { byteCount in
          byteCount += header.batchByteCount + (64 << 10)
          guard byteCount > 2 << 20 else { return }
          byteCount = 0
          for segment in log.segments { segment.bytes.putAside() }
        }
        return LoggedBatch(header, records: records, segment: index)
      }
      throw .segment(index)
    }
  }
}
