package import PlainText

/// The reason why a request is not a valid operation. Such a request is not logged.
package enum OperationError: Error, Hashable, Sendable {
  /// The text is not JSON.
  case json(JSONError)
  /// The text is JSON, but not an object. The value names its actual type.
  case notObject(noun: String)
  /// A field is wrong. The code is the field's name and `fault`.
  case field(String, fault: String, sentence: String)
  /// A field other than `amount` has a fault of amounts, and gets the code that `amount` would.
  case amount(field: String, fault: String, sentence: String)
  /// The operation has no field of this name.
  case unknownField(String, sentence: String)
  /// A field is wrong, with one of the errors that all payment endpoints share.
  case payment(PaymentProblem)
  /// The leg of a group at this position is wrong.
  indirect case member(Int, OperationError)

  static func invalid(_ field: String, _ expected: String) -> OperationError {
    .field(field, fault: "invalid", sentence: "Field \(field) must be \(expected)")
  }

  static func missing(_ field: String) -> OperationError {
    .field(field, fault: "missing", sentence: "Field \(field) is missing; add it to the request")
  }
}
