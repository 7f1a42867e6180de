import ClockSync

/// The versions of the peer protocol. Each connection uses the highest one that both nodes support.
///
/// A new frame, or a new form or value within one, gets a new version. Unless earlier versions have
/// an equivalent, it comes with a new feature level, so all members support it once it is used.
package enum PeerVersion {
  /// The oldest version that this build supports.
  package static let oldest: UInt16 = 11
  /// This version adds the request to raise the feature level, and the response that names a
  /// member.
  package static let levelRequests: UInt16 = 12
  /// This version adds the term in which requested batches were committed, leap seconds, and long
  /// client addresses.
  package static let additions: UInt16 = 13
  /// This version adds the request to set a time zone, and the transfer of results files, without
  /// which a node replays its own log.
  package static let results: UInt16 = 14
  /// This version adds the history of a node's log, in its greeting and as a frame, and the refusal
  /// of a different history.
  package static let histories: UInt16 = 15
  /// The newest version that this build supports.
  package static let newest = histories

  /// Returns the version of a connection with a peer that supports these, or nil if there is no
  /// common one.
  package static func agreed(with theirs: ClosedRange<UInt16>) -> UInt16? {
    theirs.overlaps(oldest...newest) ? min(theirs.upperBound, newest) : nil
  }
}

extension PeerMessage {
  /// The first version of the protocol that has this message.
  package var version: UInt16 {
    switch self {
    case .operatorRequest(_, let request): request.version
    case .operatorResponse(_, let result): result.version
    case .forwardRefused(let refusal): refusal.reason.version
    case .refused(let refusal): refusal.version
    case .batchesRequest(let request):
      request.committedIn == nil ? PeerVersion.oldest : PeerVersion.additions
    case .clockResponse(let answer):
      answer.leap == .none ? PeerVersion.oldest : PeerVersion.additions
    case .resultsRequest, .results: PeerVersion.results
    case .history: PeerVersion.histories
    case .raft, .append, .forward, .digest, .batches, .clockRequest, .checkpoint,
      .signedByRecipient, .succession:
      PeerVersion.oldest
    }
  }

  /// Returns what is sent for this message on a connection of that version: the message, or its
  /// nearest equivalent there. Returns nil if there is none; the message then counts as lost.
  package func expressed(in agreed: UInt16) -> PeerMessage? {
    guard version > agreed else { return self }
    if case .batchesRequest(var request) = self {
      request.committedIn = nil
      return .batchesRequest(request)
    }
    if case .clockResponse(var answer) = self {
      answer.leap = .none
      return .clockResponse(answer)
    }
    guard case .operatorResponse(let context, .notUpgraded) = self else { return nil }
    return .operatorResponse(context: context, .refused(.membersTooOld))
  }
}

extension OperatorRequest {
  fileprivate var version: UInt16 {
    switch self {
    case .raiseLevel: PeerVersion.levelRequests
    case .setZone: PeerVersion.results
    case .addLearner, .promote, .demote, .remove, .replace, .rotateKey, .transferLeadership,
      .setPolicy, .changeAccess:
      PeerVersion.oldest
    }
  }
}

extension OperatorResult {
  fileprivate var version: UInt16 {
    switch self {
    case .notUpgraded: PeerVersion.levelRequests
    case .done: PeerVersion.oldest
    case .refused(let refusal): refusal.version
    }
  }
}

extension OperatorRefusal {
  fileprivate var version: UInt16 {
    switch self {
    case .noLeader, .notReady, .changing, .malformed, .noVoters, .notLearner, .behind, .wouldStop,
      .unchanged, .unknownMember, .numberTaken, .transferFailed, .valueInvalid, .inDoubt,
      .logNotAhead, .membersTooOld, .accessInvalid, .otherMember:
      PeerVersion.oldest
    }
  }
}

extension ForwardRefusalReason {
  fileprivate var version: UInt16 {
    switch self {
    case .clockAhead, .malformed, .diskFull, .late: PeerVersion.oldest
    }
  }
}

extension PeerRefusal {
  fileprivate var version: UInt16 {
    switch self {
    case .otherHistory: PeerVersion.histories
    case .otherCluster, .noCommonVersion, .meantForAnother, .falseProof, .otherDirectory, .otherKey,
      .identityOfAnother, .notAMember, .alreadyConnected, .oldCopy, .busy, .otherCertificate,
      .certificateOfAnother, .certificateInvalid, .versionTooOld, .starting:
      PeerVersion.oldest
    }
  }
}
