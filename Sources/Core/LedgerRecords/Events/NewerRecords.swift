package import Bytes

extension DecodeError {
  /// What shows that a newer version wrote the record, as a clause, or nil if nothing does.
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
