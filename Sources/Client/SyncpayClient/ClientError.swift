/// Why a call of a ``LedgerClient`` has no result. The case says what became of an operation.
public enum ClientError: Error, Sendable, CustomStringConvertible {
  /// The ledger has logged and rejected the operation. Its id stays rejected.
  case rejected(LedgerEvent)
  /// A node has refused the request, and logged nothing: it is wrong, or not allowed.
  case refused(status: Int, code: String, message: String)
  /// The time is up, and the operation may or may not have been applied. Send it again with the
  /// same id.
  case inDoubt(transactionID: String, cause: String)
  /// The time is up, and this call has changed nothing.
  case unavailable(cause: String)
  /// The client's options or the call's arguments are wrong.
  case invalidOptions(String)

  /// The error message.
  public var description: String {
    switch self {
    case .rejected(let event): "\(event.error ?? "rejected") (\(event.code))"
    case .refused(_, let code, let message): "\(message) (\(code))"
    case .inDoubt(let id, let cause): "\(id) may or may not have been applied: \(cause)."
    case .unavailable(let cause): "no node could serve the request: \(cause)."
    case .invalidOptions(let sentence): sentence
    }
  }

  /// Creates the refusal of a whole request.
  init(_ answer: Answer) {
    self =
      answer.status == 413 && !answer.isOfNode
      ? .refused(
        status: 413, code: "body_too_large", message: "A proxy refused the request as too large")
      : ClientError(answer.body, status: answer.status)
  }

  /// Creates the refusal in a response, or in an element of a batch response.
  init(_ body: JSONDocument?, status: Int) {
    self = .refused(
      status: status, code: body?["code"]?.text ?? "",
      message: body?["error"]?.text ?? "the node responded with \(status)")
  }
}
