import LedgerRecords

/// The header `Idempotency-Key`, by which many clients and libraries name a request that they may
/// send again. It gives an id to a payment that has none.
package struct IdempotencyKey: Sendable {
  /// The values of all such fields of a request.
  package var values: [String] = []

  /// The name of another header that was probably meant to be this one.
  private(set) var nearMiss: String?

  package init() {}

  /// Takes the name of a header that the node does not read.
  package mutating func note(unknownHeader name: String) {
    guard (10...100).contains(name.utf8.count),
      name.utf8.lazy.map({ $0 | 0x20 }).contains("idempot".utf8)
    else { return }
    nearMiss = name
  }

  /// Returns the id of a request's payment, or nil without the header. `position` is its place in a
  /// list, from 1.
  func id(position: Int? = nil) throws(HTTPProblem) -> [UInt8]? {
    guard let value = values.first else { return nil }
    var key = Array(value.utf8)[...]
    // The draft of the IETF has it as a string in quotes (RFC 9651 §3.3.3); most clients do not.
    if key.count >= 2, key.first == 0x22, key.last == 0x22 { key = key.dropFirst().dropLast() }
    let id = Array(key) + (position.map { Array("#\($0)".utf8) } ?? [])
    guard !key.isEmpty, values.allSatisfy({ $0 == value }),
      (try? TransactionID(validating: id.span.bytes)) != nil
    else {
      let problem = PaymentProblem.transactionIDInvalid
      throw HTTPProblem(
        400, problem.code,
        "Idempotency-Key gives the payment its id, and may be sent once. \(problem.sentence)",
        field: "Idempotency-Key")
    }
    return id
  }
}

extension HTTPProblem {
  /// The refusal of a request without an id whose retry would move money again.
  static let transactionIDMissing = HTTPProblem(
    400, "transaction_id_missing",
    "A request that moves or reserves money needs an id, so that a retry is not applied again; "
      + "send transaction_id, or the header Idempotency-Key", field: "transaction_id")
}
