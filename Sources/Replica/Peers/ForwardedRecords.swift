import Bytes
import HybridTime
import Ledger

extension Record {
  /// The stamp of a record that no client sent. Throws unless it is canonical and may be forwarded.
  fileprivate func forwardedStamp(in records: borrowing RawSpan) throws(DecodeError) -> Stamp {
    guard kind?.type.writer == .node else {
      throw .invalidField("forward.kind", offset: bytes.lowerBound)
    }
    return try content(in: records).stamp
  }
}

/// The times of a forward frame's records, after checks: each is canonical, and their number
/// matches the frame's count.
struct ForwardedSummary: Hashable, Sendable {
  let times: EventTimes
  /// Whether a client sent one of the records.
  let hasPayments: Bool

  /// Reads the frame's records, at least one.
  init(_ events: ForwardedEvents) throws(DecodeError) {
    let span = events.records.span.bytes
    var cursor = RecordCursor(span)
    var count = cursor.skipUsualPayments(in: span)
    var times: EventTimes?
    func add(_ next: EventTimes) { if times == nil { times = next } else { times?.add(next) } }
    while let record = try cursor.next(in: span) {
      if record.kind?.isTransfer ?? false {
        _ = try TransferView(record, in: span)
      } else {
        add(EventTimes(try record.forwardedStamp(in: span)))
      }
      count += 1 + cursor.skipUsualPayments(in: span)
    }
    let runs = try StampRun.all(in: span)
    for run in runs { add(EventTimes(run.first, count: run.places.count)) }
    hasPayments = !runs.isEmpty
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
      if record.kind?.isTransfer ?? false {
        let transfer = try TransferView(record, in: span)
        records.append(
          Record(range: record.bytes, stamp: transfer.stamp, id: transfer.id(in: span)))
      } else {
        let stamp = try record.forwardedStamp(in: span)
        records.append(Record(range: record.bytes, stamp: stamp, id: nil))
      }
    }
    guard records.count == count else { throw .invalidField("forward.count", offset: 0) }
  }
}
