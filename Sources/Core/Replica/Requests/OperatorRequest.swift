package import LedgerRecords
package import Bytes

/// An operator's request to the cluster. The leader carries it out by logging an event.
package enum OperatorRequest: Hashable, Sendable {
  /// Add a new node as a learner: it receives the log but has no vote.
  case addLearner(ClusterMember)
  /// Make a learner that has caught up a voter.
  case promote(NodeID)
  /// Make a voter a learner.
  case demote(NodeID)
  /// Remove a voter or learner.
  case remove(NodeID)
  /// Replace a voter with a learner that has caught up, in one change.
  case replace(NodeID, with: NodeID)
  /// Give a member a new evidence key. Only the member itself can request this from the leader. The
  /// key is empty in an operator's request: the member's node makes the key and adds it. `isLost`:
  /// the member does not have its present evidence key, and cannot sign the change with it.
  case rotateKey(NodeID, publicKey: [UInt8], isLost: Bool = false)
  /// Transfer leadership to this node, or if nil to the voter with the longest log.
  case transferLeadership(to: NodeID?)
  /// Set a policy value for all nodes.
  case setPolicy(PolicyKey, to: Int64)
  /// Set the zone of the books.
  case setZone(BookZone)
  /// Change what clients may do. `requester`: the principal who requests it; empty for a request
  /// through an administration socket.
  case changeAccess(AccessAction, requester: String)
  /// Raise the log's feature level to at least this one, or if nil to the highest of any member.
  case raiseLevel(to: Int64?)

  /// Whether it only raises the feature level.
  var isRaise: Bool { if case .raiseLevel = self { true } else { false } }
}

extension OperatorRequest: FeatureGated {
  package var featureLevel: Int64 {
    switch self {
    case .setPolicy(let key, let value): key.featureLevel(of: value)
    case .raiseLevel(let level): level ?? FeatureLevel.base
    case .changeAccess(let action, _): action.featureLevel
    case .addLearner, .promote, .demote, .remove, .replace, .rotateKey, .transferLeadership,
      .setZone:
      FeatureLevel.base
    }
  }
}

/// Why a request was not carried out.
package enum OperatorRefusal: UInt8, Error, Hashable, Sendable, CaseIterable {
  /// No leader is known.
  case noLeader = 1
  /// The leader is new or is transferring leadership. Try again.
  case notReady
  /// An earlier change is still in progress.
  case changing
  /// The node would have two roles, there are too many members, or an address is invalid.
  case malformed
  /// The last voter cannot be removed.
  case noVoters
  /// Only a learner can become a voter.
  case notLearner
  /// The learner is down, or has not caught up.
  case behind
  /// Too few of the new voters are up: the cluster could stop committing.
  case wouldStop
  /// The requested state is already in effect.
  case unchanged
  /// No member has that number.
  case unknownMember
  /// A member has or had that number or a greater one. Numbers are never reused.
  case numberTaken
  /// The target did not become leader in time.
  case transferFailed
  /// The value is outside the allowed range.
  case valueInvalid
  /// The request was started, but this node does not know its result. Check the members.
  case inDoubt
  /// Hybrid time is not ahead of the clocks, so a new era is not needed.
  case logNotAhead
  /// The API key exists or does not exist, its principal has no rules, or there are too many.
  case accessInvalid = 17
  /// Only the member itself can carry this out: the request must be sent to its node.
  case otherMember

  /// The message for operators.
  package var sentence: String {
    switch self {
    case .noLeader: "No leader is known; a majority of the voters must be up"
    case .notReady: "The leader is not ready; retry"
    case .changing: "An earlier change of members is under way; retry when it is over"
    case .malformed:
      "The member list is invalid: each node needs one role and its own address, there can be at"
        + " most 15 voters and 15 learners, and a new number is at most 100 above the greatest one"
    case .noVoters: "The last voter cannot be removed or demoted"
    case .notLearner:
      "Only a learner can become a voter; this node is a voter already, or not a member"
    case .behind: "The learner is down, or has not caught up with the log yet; retry later"
    case .wouldStop: "Too few of the voters after this change are up: the cluster could stop"
    case .unchanged: "The requested state is already in effect"
    case .unknownMember: "No member has that number"
    case .numberTaken: "A new node needs a number greater than every number that a member ever had"
    case .transferFailed: "The node did not take over in time; it may be down or behind"
    case .valueInvalid: "The value is outside the allowed range"
    case .inDoubt: "The request was started, but its result is not known; check the members"
    case .logNotAhead:
      "The log's time is not ahead of the clocks of a majority: it does not need to be set back"
    case .otherMember: "A node generates its own keys: send the request to that node"
    case .accessInvalid:
      "The change is not possible. To revoke an API key, check its id with syncpay keys list. A "
        + "new key needs a principal with rules, and the limit is \(AccessTable.countMax) keys "
        + "and as many principals"
    }
  }

  /// The stable name in the API, in snake case.
  package var name: String {
    switch self {
    case .noLeader: "no_leader"
    case .notReady: "not_ready"
    case .changing: "change_under_way"
    case .malformed: "members_malformed"
    case .noVoters: "last_voter"
    case .notLearner: "not_a_learner"
    case .behind: "learner_behind"
    case .wouldStop: "would_stop"
    case .unchanged: "unchanged"
    case .unknownMember: "member_unknown"
    case .numberTaken: "number_taken"
    case .transferFailed: "transfer_failed"
    case .valueInvalid: "value_invalid"
    case .inDoubt: "in_doubt"
    case .logNotAhead: "log_not_ahead"
    case .accessInvalid: "access_invalid"
    case .otherMember: "other_member"
    }
  }
}

/// The result of an ``OperatorRequest``.
package enum OperatorResult: Hashable, Sendable {
  /// The request was carried out. Its event is committed and applied up to this index on the node
  /// that answers.
  case done(LogIndex)
  /// The request was not carried out, except possibly with ``OperatorRefusal/inDoubt``.
  case refused(OperatorRefusal)
  /// The request was not carried out, because of a member's feature level.
  case notUpgraded(LevelShortfall)
}

/// The answer to one ``ReplicaInput/administer(_:token:)``.
package struct OperatorAnswer: Hashable, Sendable {
  /// The request's token.
  package var token: UInt64
  /// The result of the request.
  package var result: OperatorResult
}
