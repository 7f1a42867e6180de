package import LedgerRecords
package import Bytes

/// A payment in the log.
package struct LoggedTransaction: Hashable, Sendable {
  /// 64-bit fingerprint of the payload, as the ledger compares it.
  let fingerprint: UInt64
  /// What it asked for, if it is a payment.
  let payment: PaymentOperation?
}

/// Why old transactions cannot be searched.
package enum TransactionHistoryError: Error, Hashable, Sendable {
  /// The segment of the log that begins at this index is damaged; zero if a read failed that may
  /// succeed later.
  case segment(LogIndex)
  /// A file of old ids or of results is damaged. The next start of the node writes it again.
  case idFile(DerivedFileProblem)
}

/// Reads transactions that a ledger no longer holds in memory. It must read the log that the ledger
/// was built from.
package protocol TransactionHistory: AnyObject, Sendable {
  /// The last event of the sealed segments. The ledger keeps the ids of later ones in memory.
  var searchableThrough: EventSequence { get }
  /// The payment with the id at event `sequence`; nil if that event is not a payment with the id.
  /// Throws if the log cannot be read; never returns nil in that case.
  func find(
    _ id: TransactionID, at sequence: EventSequence
  ) throws(TransactionHistoryError) -> LoggedTransaction?
}

extension LoggedTransaction {
  /// The payment of a record; nil if it is none with this id. Errors: the record cannot be decoded.
  package init?(
    _ id: TransactionID, _ record: Record, in records: borrowing RawSpan
  ) throws(DecodeError) {
    guard let client = try ClientRecord(record, in: records), client.has(id, in: records) else {
      return nil
    }
    fingerprint = client.fingerprint(in: records)
    payment = client.operation(in: records).content.asPayment
  }
}
