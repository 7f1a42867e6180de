import LedgerRecords

/// Decides what the failed attempts of one operation prove.
///
/// An operation is "not made" only if no try can have reached a node, or if a node itself says so
/// for every attempt. Everything else is in doubt.
package struct OutcomeClassifier: Sendable {
  /// What follows from an attempt that has not returned the applied operation.
  enum Verdict: Sendable {
    /// Another try may give the outcome.
    case retry
    /// No try has made the operation, and another one would be refused too.
    case refused
    /// Another try would be refused too, but one may have made the operation.
    case inDoubt
  }

  /// Whether one of the attempts so far may have made the operation.
  package private(set) var isInDoubt = false
  /// The number of attempts that have failed.
  package private(set) var failureCount: Int = 0

  /// Notes a request that failed as a whole, or whose response cannot be used.
  mutating func note(_ reply: Result<Answer, NoAnswer>) -> Verdict {
    if case .success(let answer) = reply, let code = answer.nodeErrorCode {
      return note(status: answer.status, code: code)
    }
    failureCount += 1
    switch reply {
    case .failure(let silence):
      isInDoubt = isInDoubt || !silence.isUnsent
      return .retry
    case .success(let answer):
      isInDoubt = true
      // A proxy would refuse the size again. It may also have refused the response, after the
      // operation was applied.
      return answer.status == 413 ? .inDoubt : .retry
    }
  }

  /// Notes a node's own error about an operation that the ledger has not decided.
  mutating func note(status: Int, code: String) -> Verdict {
    failureCount += 1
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

extension Answer {
  /// The code of an error that a node has written, or nil if a gateway may have written it.
  ///
  /// Gateways use the same codes, such as `overloaded`. Only a node's errors have the field
  /// `source`.
  package var nodeErrorCode: String? {
    guard !isSuccess, body?["source"] == "syncpay",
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
