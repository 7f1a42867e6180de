import Bytes
package import Ledger
import DerivedFiles
package import SegmentLog

/// Replays the committed batches of running nodes while their logs grow.
///
/// A batch is committed once a later batch of the same log says so. Any node can supply the next
/// ones, so it does not matter which of them stop, lag or lead.
package final class LogFollower<Files: LogFileSystem> {
  package typealias Visit = (BatchHeader, borrowing RawSpan, [Outcome], borrowing LedgerState)
    throws(AuditError) -> VisitAction

  private struct Read {
    let header: BatchHeader
    let place: LogPlace
    let records: [UInt8]

    var next: LogPlace {
      LogPlace(segment: place.segment, offset: place.offset + header.batchByteCount)
    }
  }

  /// The bytes that are read at once. The largest batch fits.
  private static var pieceByteCount: Int { 2 * SegmentFormat.batchByteCountMax }

  private let logs: GrowingLogs<Files>
  private var ledger: ReplayedLedger
  private var outcomes: [Outcome] = []
  private var opener = BatchOpener()
  /// The last batch that was applied.
  private var last: Read?
  /// Whether the visitor wants no further batch.
  private var isStopped: Bool = false

  /// Prepares to follow the directories of `log` from their first batch on.
  package init(_ log: AgreedLog<Files>, listing: EntryListing) throws(AuditError) {
    try log.requireBeginning()
    logs = GrowingLogs(log.surveys.map(\.source.log), in: log.files)
    ledger = ReplayedLedger(
      LedgerState(for: log.lastSequence.rawValue, of: logs.history, in: log.files, isPartial: true))
    ledger.state.listing = listing
  }

  /// Applies some new committed batches, and returns whether there were any. Throws if no log has
  /// the last applied batch any more, as after a restore.
  package func advance(_ visit: Visit) throws(AuditError) -> Bool {
    var hasAdvanced: Bool = false
    for directory in logs.directories {
      if try advance(in: directory, committed: .zero, visit) { hasAdvanced = true }
    }
    guard !hasAdvanced, let last,
      !logs.directories.contains(where: {
        logs.header(at: last.place, in: $0)?.hash == last.header.hash
      })
    else { return hasAdvanced }
    throw .replaced(last.header.index)
  }

  /// Applies the rest of the batches that `log` proves committed. Throws if one of them is damaged
  /// or missing in all its directories.
  package func finish(with log: AgreedLog<Files>, _ visit: Visit) throws(AuditError) {
    while ledger.index < log.committed, !isStopped,
      try advance(in: log.base.source.log, committed: log.committed, visit)
    {}
    guard !isStopped else { return }
    if ledger.index < log.committed { try log.withBatch(ledger.index.next) { _, _ in } }
    if ledger.index <= log.lastIndex { try log.requireEnd() }
  }

  /// Whether a log continues after a batch that none can supply. That is damage, because an
  /// unfinished write is always the last thing in a log.
  package var isBlocked: Bool {
    var end: Read? = last
    while let next = try? read(after: end, preferring: nil).last { end = next }
    let due: LogIndex = end?.header.index.next ?? LogIndex(1)
    return logs.directories.contains { directory in
      logs.hasSegment(after: due, in: directory)
        || starts(after: end).contains { start in
          let bytes: [UInt8] = logs.bytes(at: start, count: Self.pieceByteCount, in: directory)
          return laterBatch(after: 0, in: bytes.span.bytes)?.header.index ?? .zero > due
        }
    }
  }

  private func advance(
    in directory: String, committed known: LogIndex, _ visit: Visit
  ) throws(AuditError) -> Bool {
    var ahead: [Read] = []
    var committed: LogIndex = known
    repeat {
      let piece: [Read] = try read(after: ahead.last ?? last, preferring: directory)
      guard !piece.isEmpty else { break }
      ahead += piece
      committed = piece.reduce(committed) { max($0, $1.header.commit) }
    } while committed <= ledger.index
    let before: LogIndex = ledger.index
    for batch in ahead where batch.header.index <= committed {
      let records: [UInt8] = batch.records
      logs.note(batch.header, at: batch.place)
      try ledger.apply(batch.header, records.span.bytes, &outcomes)
      last = batch
      isStopped = try visit(batch.header, records.span.bytes, outcomes, ledger.state) == .stop
      if isStopped { break }
    }
    return ledger.index > before
  }

  /// Returns some batches that continue `previous`, from any log if the preferred one has none.
  private func read(after previous: Read?, preferring own: String?) throws(AuditError) -> [Read] {
    for directory in logs.directories.filter({ $0 == own }) + logs.directories.filter({ $0 != own })
    {
      let found: [Read] = try read(after: previous, in: directory)
      if !found.isEmpty { return found }
    }
    return []
  }

  /// Returns the places at which the batch after `previous` may be.
  private func starts(after previous: Read?) -> [LogPlace] {
    let index: LogIndex = previous?.header.index.next ?? LogIndex(1)
    return [previous?.next, LogPlace(segment: SegmentID(index))].compactMap(\.self)
  }

  /// Returns some whole batches that continue `previous`, in its segment or in the next one.
  private func read(after previous: Read?, in directory: String) throws(AuditError) -> [Read] {
    var hash: Digest256 = previous?.header.hash ?? .zero
    for start in starts(after: previous) {
      let bytes: [UInt8] = logs.bytes(at: start, count: Self.pieceByteCount, in: directory)
      var found: [Read] = []
      var offset: Int = 0
      while let header = try header(at: offset, in: bytes, of: directory),
        header.previousHash == hash, header.batchByteCount <= bytes.count - offset
      {
        var records: [UInt8] = []
        let batch: RawSpan = bytes.span.bytes.extracting(droppingFirst: offset)
        guard (try? opener.openRecords(header, batch: batch, into: &records)) != nil else { break }
        let place = LogPlace(segment: start.segment, offset: start.offset + offset)
        found.append(Read(header: header, place: place, records: records))
        hash = header.hash
        offset += header.batchByteCount
      }
      if !found.isEmpty { return found }
    }
    return []
  }

  /// Returns nil at the end of the batches, and at a write that is not complete.
  private func header(
    at offset: Int, in bytes: [UInt8], of directory: String
  ) throws(AuditError) -> BatchHeader? {
    do { return try BatchHeader.decode(at: offset, in: bytes.span.bytes) } catch {
      guard error.isOfNewerVersion else { return nil }
      throw AuditError(
        .damaged(
          segment: last?.place.segment ?? SegmentID(LogIndex(1)), offset: 0,
          index: ledger.index.next,
          reason: .batch(error), proof: .wholeFrame), directory: directory)
    }
  }
}
