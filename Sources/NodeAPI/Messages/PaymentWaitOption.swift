/// What the answer to a payment waits for, in addition to the outcome.
enum PaymentWaitOption: Hashable {
  /// Nothing more.
  case none
  /// The latest time of the payment's stamp has passed: `?time=certain`.
  case certain

  static let parameter = "time"

  /// Parses the query of `POST /payment`.
  init(_ query: QueryText) throws(HTTPProblem) {
    guard let value = query[Self.parameter] else {
      self = .none
      return
    }
    guard value == Array("certain".utf8) else {
      throw HTTPProblem(
        400, "parameter_invalid", "time must be certain, or absent", field: "time")
    }
    self = .certain
  }
}
