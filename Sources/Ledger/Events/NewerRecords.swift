package import Bytes

extension DecodeError {
  /// What shows that a newer version wrote the record, as a clause; nil if nothing does.
  ///
  /// Records are decoded only after their hash was verified. So a number that this version does not
  /// know, in a field that later versions extend, is not damage.
  package var newerReason: String? {
    guard case .invalidField(let field, _) = self else { return nil }
    let unknown: String? =
      switch field {
      case "record.kind": "kind of event"
      case "policy.key": "rule"
      case "policy.feature_level": "feature level"
      case "payment.flags": "flag of a payment"
      case "operation.flags", "operation.choice": "property of an operation"
      case "membership.unknown": "property of members"
      case "access.role": "role"
      case "access.kind": "kind of access change"
      case "source.kind", "measurement.kind": "kind of clock source"
      case "source.verdict": "verdict on a clock source"
      case "node_event.topic": "kind of node event"
      default: nil
      }
    return unknown.map { "it has a \($0) that this version does not know" }
  }
}

extension LedgerError {
  /// What shows that a newer version wrote the batch, as a clause; nil if nothing does.
  package var newerReason: String? {
    if case .unknownKind(let kind, let sequence) = self {
      return "event \(sequence.rawValue) is of kind \(kind), which this version does not know"
    }
    guard case .damagedRecord(let sequence, let error) = self else { return nil }
    return error.newerReason.map { "event \(sequence.rawValue): \($0)" }
  }
}

extension RecordCursor {
  /// The error of the first record that a newer version wrote; nil if there is none. `first` is the
  /// sequence of the first record.
  package static func newerRecord(
    in records: borrowing RawSpan, from first: EventSequence
  ) -> LedgerError? {
    var cursor = RecordCursor(records)
    var sequence = first
    while let record = try? cursor.next(in: records) {
      do { _ = try record.content(in: records) } catch {
        if error.newerReason != nil { return .damagedRecord(sequence: sequence, error: error) }
      }
      sequence = sequence.next
    }
    return nil
  }
}
