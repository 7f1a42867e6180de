import LedgerRecords
import Bytes

/// Whether a payment waited for its result on this node at one moment.
package enum PendingLookup: Sendable {
  /// The answer.
  case known(Bool)
  /// It may be among the records that clients sent together. These have no index by id. Calling
  /// the function reads them all, so the event loop must not do that.
  case search(@Sendable () -> Bool)

  /// The look-up of an id in lists of encoded records.
  init(_ id: TransactionID, in lists: [[UInt8]]) {
    self =
      lists.isEmpty ? .known(false) : .search { lists.contains { Self.has(id, $0.span.bytes) } }
  }

  private static func has(_ id: TransactionID, _ records: borrowing RawSpan) -> Bool {
    var cursor = RecordCursor(records)
    while let record = try? cursor.next(in: records) {
      if (try? ClientRecord(record, in: records))?.has(id, in: records) == true { return true }
    }
    return false
  }
}
