import LedgerRecords
package import Bytes
import HybridTime
import Ledger
import Raft
import SegmentLog

/// Feature levels (``Ledger/FeatureLevel``): what the log may hold, and when its level rises.
///
/// Three gates keep a record out of a log whose level is too low. The ingress node holds it back
/// until the level is committed, the leader refuses it, and followers refuse its batch.
extension Replica {
  /// The level of the log at the last applied batch. No later leader's log has a lower one.
  var appliedLevel: Int64 { state.cluster.policy[.featureLevel] }

  /// Returns the level of the log after the batch at `index`, which must not be before the applied
  /// one.
  func logLevel(through index: LogIndex) -> Int64 {
    max(appliedLevel, levels.raised(through: index))
  }

  /// The level at the end of the log, committed or not.
  var logLevel: Int64 { logLevel(through: raft.last.index) }

  /// Returns the level of a node: this one, a connected peer, or one that was just refused for its
  /// level. Returns nil for all others.
  package func featureLevel(of node: NodeID) -> Int64? {
    node == id ? configuration.features.level : levels.level(of: node, tick: tick)
  }

  /// Records the decision on a peer that has proved its identity, so that an operator learns why a
  /// node of a lower level or with another history does not join.
  package mutating func note(_ admission: PeerAdmission, of peer: NodeID, _ identity: PeerIdentity)
  {
    let isTooOld = admission == .refused(.versionTooOld)
    levels.setRefused(peer, level: isTooOld ? identity.featureLevel : nil, tick: tick)
    // A second process under the number of a connected peer says nothing about that peer.
    guard levels.connected[peer] == nil, raft.membership.includes(peer),
      admission == .admitted || admission == .refused(.otherHistory)
    else { return }
    note(identity.history, of: peer)
  }

  /// Records the feature level of a batch that was appended to the log, if it sets one.
  mutating func noteLevel(of batch: Batch) {
    if let level = batch.raisedLevel { levels.append(raise: level, at: batch.index) }
  }
}

// MARK: - Raising the level

extension Replica {
  /// Returns the level that a request needs. A request to raise the level that names none asks for
  /// the highest level of any member, so it fails while an upgrade is incomplete.
  func neededLevel(for request: OperatorRequest) -> Int64 {
    guard case .raiseLevel(nil) = request else { return request.featureLevel }
    return raft.membership.members.compactMap { featureLevel(of: $0) }
      .reduce(configuration.features.level, max)
  }

  /// Returns the result of a request that must not be passed to the leader, because this node or
  /// the leader would not understand it, or nil if it may be passed on.
  func resultWithoutLeader(_ request: OperatorRequest, leader: NodeID) -> OperatorResult? {
    let needed = neededLevel(for: request)
    guard needed > appliedLevel else { return request.isRaise ? .done(state.last.index) : nil }
    if let shortfall = shortfall(of: [id, leader], below: needed) {
      return .notUpgraded(shortfall)
    }
    return levels.connected[leader] == nil ? .refused(.noLeader) : nil
  }

  /// Returns the first of these nodes that is known to have a lower level than `needed`.
  func shortfall(of nodes: [NodeID], below needed: Int64) -> LevelShortfall? {
    for node in nodes {
      guard let level = featureLevel(of: node), level < needed else { continue }
      return LevelShortfall(needed: needed, member: node, announced: level)
    }
    return nil
  }

  /// On the leader: why the log's level cannot be raised to `needed` now. Returns nil if it can.
  ///
  /// HAZARD: a member may stop just after this check and return with an earlier version. Its peers
  /// then refuse it until it is upgraded again.
  func obstacleToRaise(to needed: Int64) -> OperatorResult? {
    let members = raft.membership.members
    if let shortfall = shortfall(of: [id] + members, below: needed) {
      return .notUpgraded(shortfall)
    }
    let progress = raft.progress.filter { $0.id != id && members.contains($0.id) }
    for member in progress {
      // The connection to a machine that has lost its power stays open for some seconds.
      let isSilent = member.ticksSilent >= configuration.raft.electionTicksMax
      let isDown = levels.connected[member.id] == nil || isSilent
      if isDown, configuration.features.canary != .countsDownMembers {
        return .notUpgraded(LevelShortfall(needed: needed, member: member.id, announced: nil))
      }
    }
    let haveAnswered =
      configuration.features.canary == .countsDownMembers
      || progress.allSatisfy { $0.match > .zero }
    return haveAnswered ? nil : .refused(.notReady)
  }

  /// On the leader: writes the log's new level. Precondition: there is no obstacle.
  mutating func raise(to level: Int64, reading: ClockReading, into effects: inout [ReplicaEffect]) {
    let change = PolicyChange(stamp: batchStamp(reading), key: .featureLevel, value: level)
    _ = propose(.policy(change), reading: reading, into: &effects)
  }

  /// On the leader: writes the log's level if that is below ``Ledger/FeatureLevel/base``. No peer
  /// has a lower one, so this needs only a majority. Until then the leader writes no other event.
  ///
  /// A new ledger gets the highest level that the members seen so far allow. A log of the first
  /// level has no operations but payments, so without those nobody needs a way back.
  mutating func writeFirstLevel(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    guard raft.role == .leader, !raft.isTransferring, isRouteKnown, logLevel < FeatureLevel.base
    else { return }
    let isNew: Bool = logLevel == FeatureLevel.first && state.counts.noted == state.counts.events
    let level: Int64 = min(configuration.features.level, levels.lowestAnnounced)
    raise(to: isNew ? level : FeatureLevel.base, reading: reading, into: &effects)
  }

  /// Returns whether the log may hold an event that this node proposes by itself. Such an event
  /// never raises the level: it waits, and the node reports that once.
  mutating func mayLogOwn(_ event: some EventContent, into effects: inout [ReplicaEffect]) -> Bool {
    let needed = event.featureLevel
    guard needed > max(appliedLevel, FeatureLevel.base) else { return true }
    if needed > logLevel, levels.reportedMissing != needed {
      effects.append(.note(.levelMissing(needed, kind: type(of: event).name)))
      levels.reportedMissing = needed
    }
    return false
  }
}

// MARK: - Clients' records

extension Replica {
  /// Returns the level that a client's timestamped records need, or nil if the log has it.
  func missingLevel(for records: [UInt8]) -> Int64? {
    // A node makes no record above its own level.
    guard appliedLevel < configuration.features.level,
      configuration.features.canary != .logsAboveLevel
    else { return nil }
    guard let survey = try? RecordSurvey(records) else {
      preconditionFailure("only checked records are submitted")
    }
    let needed = configuration.features.level(of: records, stated: survey.featureLevel)
    return needed > appliedLevel ? needed : nil
  }

  /// On the leader: whether the log's level allows forwarded records that state this level.
  func mayLog(_ records: [UInt8], stated: Int64) -> Bool {
    configuration.features.level(of: records, stated: stated) <= max(logLevel, FeatureLevel.base)
      || configuration.features.canary == .logsAboveLevel
  }

  /// Submits the held records whose level is applied, gives up those that have waited too long, and
  /// asks the leader for the level that the others need.
  mutating func continueHeld(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    guard !held.isEmpty else { return }
    let level = appliedLevel
    let limit = tick - configuration.answerTicksMax
    for var submission in held.remove(where: { $0.level <= level }) {
      held.askTick = tick
      // By the reading at its arrival, the log's time would seem to be ahead of this node's clock.
      submission.reading = reading
      submit(submission, into: &effects)
    }
    refuse(held.remove { $0.tick <= limit }, because: .noLeader, into: &effects)
    guard tick >= held.askTick, let needed = held.lowestLevel else { return }
    // The request or its response may be lost.
    held.askTick = tick + configuration.resendTicks
    administer(
      .raiseLevel(to: needed), by: "", for: .held(level: needed), reading: reading, into: &effects)
  }

  /// The number of ticks after which a leader that was not ready is asked for a level again.
  private static var askAgainTicks: Int { 5 }

  /// Processes the result of the request for the level that held records need.
  mutating func finishRaise(
    to level: Int64, _ result: OperatorResult, into effects: inout [ReplicaEffect]
  ) {
    switch result {
    case .done: break  // The records go on when this node has applied the level.
    case .refused: held.askTick = min(held.askTick, tick + Self.askAgainTicks)
    case .notUpgraded(let shortfall):
      guard level > appliedLevel else { return }
      refuse(held.remove { $0.level >= level }, because: .notUpgraded(shortfall), into: &effects)
    }
  }

  private mutating func refuse(
    _ submissions: [Submission], because obstacle: PaymentObstacle,
    into effects: inout [ReplicaEffect]
  ) {
    for submission in submissions {
      let results = refusals(of: submission.records, because: obstacle)
      effects.append(.settle(SubmissionAnswer(token: submission.token, results: results)))
    }
  }
}

// MARK: - A leader's batches

extension Replica {
  /// Returns why a batch with sound records cannot follow a log of this level, or nil if it can.
  /// `stated` is the level that its records need.
  func levelFault(of batch: Batch, stated: Int64, after level: Int64) -> String? {
    let needed = configuration.features.level(of: batch.records, stated: stated)
    // A node that catches up also receives the batches from before the log had the base level.
    guard needed <= max(level, FeatureLevel.base) else {
      return "needs feature level \(needed) in a log of level \(level)"
    }
    guard let raised = batch.raisedLevel else { return nil }
    guard raised >= level else { return "lowers the feature level" }
    return raised > configuration.features.level
      ? "raises the feature level to \(raised): upgrade this node" : nil
  }
}
