import LedgerRecords

/// Decides what the failed attempts of one operation prove. Everything in Swift that sends an
/// operation uses it.
///
/// An operation is "not made" only if no try can have reached a node, or if a node itself says so
/// for every attempt. Everything else is in doubt.
package struct OutcomeClassifier: Sendable {
  /// What follows from an attempt that has not returned the applied operation.
  package enum Verdict: Sendable {
    /// Another try may give the outcome.
    case retry
    /// The ledger has rejected the operation.
    case rejected
    /// No try has made the operation, and another one would be refused too.
    case refused
    /// Another try would be refused too, but one may have made the operation.
    case inDoubt
  }

  /// Whether one of the attempts so far may have made the operation.
  package private(set) var isInDoubt = false

  /// Creates a classifier for an operation that has not been sent yet.
  package init() {}

  /// Notes a request that failed as a whole, or whose response cannot be used.
  package mutating func note(_ reply: Result<Answer, NoAnswer>) -> Verdict {
    switch reply {
    case .failure(let silence):
      isInDoubt = isInDoubt || !silence.isUnsent
      return .retry
    case .success(let answer):
      if let code = answer.nodeErrorCode {
        return answer.isRejection ? .rejected : noteRefusal(status: answer.status, code: code)
      }
      isInDoubt = true
      // A proxy would refuse the size again. It may also have refused the response, after the
      // operation was applied.
      return answer.status == 413 ? .inDoubt : .retry
    }
  }

  /// Notes an error in an element of a batch response. Its status is part of the body, so the node
  /// has written it.
  package mutating func note(status: Int, code: String) -> Verdict {
    if status == 409, OutcomeCode.rejectionNames.contains(code) { return .rejected }
    return noteRefusal(status: status, code: code)
  }

  /// Notes a node's own error about an operation that the ledger has not rejected.
  private mutating func noteRefusal(status: Int, code: String) -> Verdict {
    // Like a rejection, this error concerns the id, so it holds for all attempts. Any other error
    // describes only its own attempt.
    if code == OutcomeCode.idReused.name { return .refused }
    guard code != "outcome_unknown", status / 100 == 4 || status == 503 || status == 507 else {
      isInDoubt = true
      return .retry
    }
    if Answer.isTransient(status: status, code: code) { return .retry }
    return isInDoubt ? .inDoubt : .refused
  }
}

extension OutcomeCode {
  fileprivate static let rejectionNames = Set(allCases.filter(\.isRejection).map(\.name))
}

extension Answer {
  /// Whether the body says that the ledger has rejected the operation. The status and the code do
  /// not prove that: a gateway may change the status, and some refusals have a rejection's code.
  package var isRejection: Bool {
    guard let code = body?["code"]?.text, OutcomeCode.rejectionNames.contains(code),
      code != OutcomeCode.idReused.name
    else { return false }
    // The routes for plain payments have no such field, but always use these words.
    return body?["status"] == "rejected"
      || body?["error"]?.text?.hasPrefix("The payment was rejected at sequence ") == true
  }

  /// The code of an error that a node has written, or nil if a gateway may have written it.
  ///
  /// Gateways use the same codes, such as `overloaded`. Only a node's errors have the field
  /// `source`, and a rejection is the record of its operation.
  package var nodeErrorCode: String? {
    guard !isSuccess, body?["source"] == "syncpay" || isRejection,
      case .string(let code) = body?["code"], body?["error"]?.text != nil
    else { return nil }
    // A node sends the elements of a batch response only with status 200. A gateway has changed
    // that status, so the element says nothing about the request as a whole.
    return body?["http_status"] == nil ? code : nil
  }

  /// Returns whether the same request may succeed later or at another node.
  static func isTransient(status: Int, code: String?) -> Bool {
    [408, 425, 429].contains(status) || status >= 500 || code == "other_ledger"
  }
}

extension Result<Answer, NoAnswer> {
  /// Why an attempt gave no outcome, for display.
  package var failureReason: String {
    switch self {
    case .failure(let silence): silence.reason
    case .success(let answer) where answer.isSuccess:
      "no syncpay node responds there, or its response does not match the request"
    case .success(let answer) where answer.isOfNode: answer.sentence
    case .success(let answer) where answer.status == 413:
      "A proxy refused the request as too large (body_too_large)"
    case .success(let answer): "no syncpay node responds there (\(answer.status))"
    }
  }
}
