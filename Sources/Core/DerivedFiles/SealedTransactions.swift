package import LedgerRecords
package import Bytes
package import Ledger
package import SegmentLog
import Synchronization

/// Reads transactions from a log's sealed segments. The ledger uses it for transactions that it no
/// longer holds in memory.
package final class SealedTransactions: TransactionHistory {
  /// Returns the records of the batch that contains an event.
  package typealias Read = @Sendable (EventSequence) throws(TransactionHistoryError) -> LoggedBatch

  private let read: Read
  private let end: @Sendable () -> EventSequence
  /// Batches that were read last, the newest last. A client that repeats old payments often repeats
  /// many of one batch.
  private let recent = Mutex<[LoggedBatch]>([])
  private static var recentCountMax: Int { 4 }

  /// Creates a lookup for a log. `end`: the last event before the first unsealed segment.
  package init(through end: @escaping @Sendable () -> EventSequence, _ read: @escaping Read) {
    self.read = read
    self.end = end
  }

  /// Creates a lookup for the log that `reader` reads while a node writes it.
  package convenience init(_ reader: LogReader<some LogFileSystem>) {
    self.init(through: { reader.sealedThrough }) { sequence throws(TransactionHistoryError) in
      do throws(LogError) {
        guard let batch = try reader.batch(containing: sequence) else { throw LogError.failed }
        return LoggedBatch(
          batch.header, records: batch.records, segment: reader.segment(containing: sequence))
      } catch {
        throw .segment(error.damagedSegment?.firstIndex ?? reader.segment(containing: sequence))
      }
    }
  }

  /// The last event before the first unsealed segment.
  package var searchableThrough: EventSequence { end() }

  /// The payment with the id at event `sequence`; nil if that event is not a payment with the id.
  package func find(
    _ id: TransactionID, at sequence: EventSequence
  ) throws(TransactionHistoryError) -> LoggedTransaction? {
    let known = recent.withLock { recent in recent.first { $0.events.contains(sequence) } }
    if let known { return try known.find(id, at: sequence) }
    let batch = try read(sequence)
    recent.withLock { recent in
      if recent.count >= Self.recentCountMax { recent.removeFirst() }
      recent.append(batch)
    }
    return try batch.find(id, at: sequence)
  }
}

/// The records of one batch of a log.
package struct LoggedBatch: Sendable {
  fileprivate let events: ClosedRange<EventSequence>
  private let segment: LogIndex
  private let bytes: [UInt8]
  private let records: [Record]

  /// `segment`: the first index of the batch's segment. Precondition: the batch has events.
  package init(_ header: BatchHeader, records bytes: [UInt8], segment: LogIndex) {
    events = header.firstSequence...header.lastSequence
    self.segment = segment
    var found: [Record] = []
    var cursor = RecordCursor(bytes.span.bytes)
    while let record = try? cursor.next(in: bytes.span.bytes) { found.append(record) }
    self.bytes = bytes
    records = found
  }

  fileprivate func find(
    _ id: TransactionID, at sequence: EventSequence
  ) throws(TransactionHistoryError) -> LoggedTransaction? {
    let place = Int(sequence.rawValue - events.lowerBound.rawValue)
    guard records.indices.contains(place) else { throw .segment(segment) }
    do throws(DecodeError) {
      return try LoggedTransaction(id, records[place], in: bytes.span.bytes)
    } catch {
      throw .segment(segment)
    }
  }
}

extension LogReader {
  /// Reads this log for a ledger that makes a file of old ids again.
  package var recordReader: RecordReader {
    { [self] sequence throws(TransactionHistoryError) in
      do throws(LogError) {
        guard let first = try batch(containing: sequence) else { throw LogError.failed }
        // A later segment may be damaged, or out of reach.
        let more = (try? batches(from: first.index.next, byteLimit: 256 << 10)) ?? []
        return (first.header.firstSequence, ([first] + more).flatMap(\.records))
      } catch {
        throw .segment(error.damagedSegment?.firstIndex ?? segment(containing: sequence))
      }
    }
  }
}
