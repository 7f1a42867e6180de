package import Bytes
package import HybridTime

/// What all records of clients have: a timestamp, a transaction id, a fingerprint and a feature
/// level. Replication needs no more of them. The record is read in place.
package struct ClientRecord: Sendable {
  private enum Form {
    case plain(TransferView)
    case enveloped(OperationView)
  }

  private let form: Form

  /// Reads and checks the whole record. Returns nil if no client sent it.
  @inline(__always)
  package init?(_ record: Record, in bytes: borrowing RawSpan) throws(DecodeError) {
    if record.kind == .payment {
      form = .plain(try TransferView(record, in: bytes))
    } else if let kind = record.kind, kind.isFromClient {
      form = .enveloped(try OperationView(kind, body: record.body, in: bytes))
    } else {
      return nil
    }
  }

  /// Reads the payload of a record that has no stamp yet.
  init(_ kind: EventKind, payload: Range<Int>, flags: UInt8, in bytes: borrowing RawSpan)
    throws(DecodeError)
  {
    let reader = ByteReader(payload)
    form =
      kind == .payment
      ? .plain(try TransferView(payload: reader, flags: flags, .unset, in: bytes))
      : .enveloped(try OperationView(kind, payload: reader, flags: flags, .unset, in: bytes))
  }

  /// Returns who sent the operation, or nil if the client was not authenticated.
  package func principal(in bytes: borrowing RawSpan) -> String? {
    let isAbsent: Bool =
      switch form {
      case .plain(let payment): payment.principal(in: bytes).isEmpty
      case .enveloped(let view): view.principal.count == 0
      }
    return isAbsent ? nil : operation(in: bytes).principal
  }

  /// The node that accepted the record, and when.
  package var stamp: Stamp {
    switch form {
    case .plain(let payment): payment.stamp
    case .enveloped(let view): view.stamp
    }
  }

  /// Returns the transaction id.
  package func id(in bytes: borrowing RawSpan) -> TransactionID {
    switch form {
    case .plain(let payment): payment.id(in: bytes)
    case .enveloped(let view): view.id(in: bytes)
    }
  }

  /// Returns whether the record has this transaction id.
  package func has(_ id: TransactionID, in bytes: borrowing RawSpan) -> Bool {
    switch form {
    case .plain(let payment): payment.has(id, in: bytes)
    case .enveloped(let view): view.id(in: bytes) == id
    }
  }

  /// The lowest level of the log at which the record may be logged.
  ///
  /// HAZARD: a payment in its usual form (``UsualPayment``) is never asked, so that form must need
  /// no more than ``FeatureLevel/base``.
  package var featureLevel: Int64 {
    switch form {
    case .plain: EventKind.payment.featureLevel
    case .enveloped(let view): view.featureLevel
    }
  }

  /// Returns a hash of the request's contents. Two records with one id are the same request only if
  /// their fingerprints are equal.
  package func fingerprint(in bytes: borrowing RawSpan) -> UInt64 {
    switch form {
    case .plain(let payment): payment.fingerprint(in: bytes)
    case .enveloped(let view): view.fingerprint(in: bytes)
    }
  }

  /// Returns whether the record names an account with this name (UTF-8).
  package func concerns(_ name: [UInt8], in bytes: borrowing RawSpan) -> Bool {
    switch form {
    case .plain(let payment): payment.concerns(name, in: bytes)
    case .enveloped: operation(in: bytes).content.accounts.contains { $0.name == name }
    }
  }

  /// Returns the operation, copied out of the records.
  package func operation(in bytes: borrowing RawSpan) -> ClientOperation {
    switch form {
    case .plain(let payment): ClientOperation(payment.draft(in: bytes))
    case .enveloped(let view): ClientOperation(view, in: bytes)
    }
  }

  /// See ``ClientOperation/payment(moved:)``.
  package func payment(moved: Int128? = nil, in bytes: borrowing RawSpan) -> PaymentDraft? {
    switch form {
    case .plain(let payment): payment.draft(in: bytes)
    case .enveloped: operation(in: bytes).payment(moved: moved)
    }
  }

  /// Returns the ids and fingerprints of the clients' records in `records`, in order.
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
