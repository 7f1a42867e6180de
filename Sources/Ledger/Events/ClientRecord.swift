package import Bytes
package import HybridTime

/// What all records of clients have: a stamp, a transaction id, a fingerprint and a feature level.
/// Replication needs no more of them.
package struct ClientRecord: Sendable {
  private let payment: TransferView

  /// Reads and checks the whole record; nil if no client sent it.
  @inline(__always)
  package init?(_ record: Record, in bytes: borrowing RawSpan) throws(DecodeError) {
    guard record.isFromClient else { return nil }
    payment = try TransferView(record, in: bytes)
  }

  /// The node that accepted it, and when.
  package var stamp: Stamp { payment.stamp }

  /// The transaction id.
  package func id(in bytes: borrowing RawSpan) -> TransactionID { payment.id(in: bytes) }

  /// Whether the record has this transaction id.
  package func has(_ id: TransactionID, in bytes: borrowing RawSpan) -> Bool {
    payment.has(id, in: bytes)
  }

  /// The lowest level of the log at which the record may be logged.
  package func featureLevel(in bytes: borrowing RawSpan) -> Int64 {
    payment.featureLevel(in: bytes)
  }

  /// Two records with one id ask for the same only if their fingerprints are equal.
  func fingerprint(in bytes: borrowing RawSpan) -> UInt64 { payment.fingerprint(in: bytes) }

  /// The ids and fingerprints of the clients' records in `records`, in order.
  package static func identities(in records: borrowing RawSpan) -> [SubmittedRecords.Identity] {
    var identities: [SubmittedRecords.Identity] = []
    var cursor = RecordCursor(records)
    while let record = try? cursor.next(in: records) {
      guard let client = try? ClientRecord(record, in: records) else { continue }
      identities.append(
        SubmittedRecords.Identity(
          id: client.id(in: records), fingerprint: client.fingerprint(in: records)))
    }
    return identities
  }
}
