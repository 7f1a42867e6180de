import LedgerRecords
import Replica

extension HTTPProblem {
  static func operatorBodyNotObject(_ noun: String) -> HTTPProblem {
    HTTPProblem(400, "body_not_object", "The body is \(noun); send a JSON object")
  }

  /// The answer to an operator's request that was not carried out, or may not have been.
  ///
  /// 503: the same request may succeed later, or may have been carried out. 400 and 404: the
  /// request is wrong. 409: the state of the cluster blocks it.
  init(_ refusal: OperatorRefusal, retryAfterSeconds: Int) {
    self.init(Self.status(refusal), refusal.name, refusal.sentence)
    switch refusal {
    case .noLeader: self.retryAfterSeconds = retryAfterSeconds
    case .notReady, .changing, .behind: self.retryAfterSeconds = 1
    case .malformed, .noVoters, .notLearner, .wouldStop, .unchanged, .unknownMember, .numberTaken,
      .transferFailed, .valueInvalid, .inDoubt, .logNotAhead, .accessInvalid, .otherMember:
      break
    }
  }

  /// The answer to a request that a member's feature level blocks. `name`: that member's. It has no
  /// `Retry-After`, because an operator must act first.
  init(_ shortfall: LevelShortfall, name: String) {
    let sentence = "Nothing was changed: \(shortfall.reason(name: name))"
    self.init(503, PaymentObstacle.notUpgraded(shortfall).name, sentence)
  }

  private static func status(_ refusal: OperatorRefusal) -> Int {
    switch refusal {
    case .malformed, .valueInvalid: 400
    case .unknownMember: 404
    case .otherMember: 421
    case .changing, .noVoters, .notLearner, .behind, .wouldStop, .unchanged, .numberTaken,
      .logNotAhead, .accessInvalid:
      409
    case .noLeader, .notReady, .transferFailed, .inDoubt: 503
    }
  }
}
