import Ledger
import LedgerRecords
import Bytes
import HybridTime

extension Record {
  /// The event of a record that no client sent. Throws unless it is canonical and may be forwarded.
  fileprivate func forwardedEvent(
    in records: borrowing RawSpan
  ) throws(DecodeError) -> any EventContent {
    guard kind?.type.writer == .node else {
      throw .invalidField("forward.kind", offset: bytes.lowerBound)
    }
    return try content(in: records)
  }
}

/// The times of a forward frame's records, after checks: each is canonical, and their number
/// matches the frame's count.
struct ForwardedSummary: Hashable, Sendable {
  let times: EventTimes
  /// Whether a client sent one of the records.
  let hasPayments: Bool
  /// The highest feature level that a record needs.
  let featureLevel: Int64

  /// Reads the frame's records, at least one.
  init(_ events: ForwardedEvents) throws(DecodeError) {
    let span = events.records.span.bytes
    var cursor = RecordCursor(span)
    var count = cursor.skipUsualPayments(in: span)
    var times: EventTimes?
    var level = FeatureLevel.base
    func add(_ next: EventTimes) { if times == nil { times = next } else { times?.add(next) } }
    while let record = try cursor.next(in: span) {
      if let client = try ClientRecord(record, in: span) {
        level = max(level, client.featureLevel)
      } else {
        let event = try record.forwardedEvent(in: span)
        level = max(level, event.featureLevel)
        add(EventTimes(event.stamp))
      }
      count += 1 + cursor.skipUsualPayments(in: span)
    }
    let runs = try StampRun.all(in: span)
    for run in runs { add(EventTimes(run.first, count: run.places.count)) }
    hasPayments = !runs.isEmpty
    featureLevel = level
    guard let times, count == events.count else {
      throw .invalidField("forward.count", offset: 0)
    }
    self.times = times
  }
}

/// The records of a forward frame after checks: each is canonical, and their number matches the
/// frame's count.
struct ForwardedRecords {
  struct Record {
    let range: Range<Int>
    let stamp: Stamp
    /// The transaction ID of a client's record; nil for a record of the node itself (clock report
    /// or beacon).
    let id: TransactionID?
  }

  private(set) var records: [Record] = []

  init(records bytes: [UInt8], count: Int) throws(DecodeError) {
    records.reserveCapacity(count)
    let span = bytes.span.bytes
    var cursor = RecordCursor(span)
    while let record = try cursor.next(in: span) {
      if let client = try ClientRecord(record, in: span) {
        records.append(Record(range: record.bytes, stamp: client.stamp, id: client.id(in: span)))
      } else {
        let stamp = try record.forwardedEvent(in: span).stamp
        records.append(Record(range: record.bytes, stamp: stamp, id: nil))
      }
    }
    guard records.count == count else { throw .invalidField("forward.count", offset: 0) }
  }
}
