import LedgerRecords

/// The events that a skew report orders and counts. The report's types call them payments in
/// either case. The raw value is the noun for one of them in a sentence.
enum SkewSubject: String, Hashable, Sendable {
  /// Every operation of a client. A group counts as one.
  case operation
  /// Payments outside groups.
  case payment

  var plural: String { "\(rawValue)s" }

  /// The plural at the start of a sentence.
  var title: String { self == .payment ? "Payments" : "Operations" }

  func includes(_ record: Record) -> Bool {
    self == .payment ? record.isPayment : record.isFromClient
  }
}
