package import LedgerRecords
import Bytes
import HybridTime
import Raft
import SegmentLog

/// Operators' requests and changes of members.
extension Replica {
  /// Processes a request that was made on this node.
  mutating func administer(
    _ request: OperatorRequest, by principal: String, for asker: PendingOperatorRequests.Asker,
    reading: ClockReading, into effects: inout [ReplicaEffect]
  ) {
    guard !operatorRequests.isFull else {
      return answer(asker, .refused(.notReady), into: &effects)
    }
    if raft.role == .leader {
      return carryOut(request, by: principal, for: asker, reading: reading, into: &effects)
    }
    guard let leader = raft.leader else {
      return answer(asker, .refused(.noLeader), into: &effects)
    }
    if let result = resultWithoutLeader(request, leader: leader) {
      return answer(asker, result, into: &effects)
    }
    // A request is forwarded only once, so without a connection it could only end in doubt.
    guard !isDisconnected(leader) else { return answer(asker, .refused(.noLeader), into: &effects) }
    let context = operatorRequests.nextContext()
    let removal = PendingOperatorRequests.Removal(request, from: raft.membership)
    operatorRequests.add(asker, .leader(leader, context: context, removal), tick: tick)
    let named: String = logLevel >= FeatureLevel.safeDefaults ? principal : ""
    effects.append(.send(.operatorRequest(context: context, request, by: named), to: leader))
  }

  /// Processes an operator's request that another node passed on.
  mutating func administer(
    _ request: OperatorRequest, by principal: String, context: UInt64, from peer: NodeID,
    reading: ClockReading, into effects: inout [ReplicaEffect]
  ) {
    let asker = PendingOperatorRequests.Asker.there(peer, context: context)
    guard raft.role == .leader, !operatorRequests.isFull else {
      return answer(asker, .refused(.notReady), into: &effects)
    }
    if case .rotateKey(let node, _, _) = request, node != peer {
      return answer(asker, .refused(.otherMember), into: &effects)
    }
    carryOut(request, by: principal, for: asker, reading: reading, into: &effects)
  }

  /// Processes the leader's answer to a request that this node passed on.
  mutating func receive(
    _ result: OperatorResult, from peer: NodeID, context: UInt64,
    into effects: inout [ReplicaEffect]
  ) {
    let answered = operatorRequests.take { waiting in
      if case .leader(let asked, let own, _) = waiting.stage {
        asked == peer && own == context
      } else {
        false
      }
    }
    for waiting in answered {
      answer(waiting.asker, result, into: &effects)
    }
  }

  /// On the leader: writes the event for a request.
  private mutating func carryOut(
    _ request: OperatorRequest, by principal: String, for asker: PendingOperatorRequests.Asker,
    reading: ClockReading, into effects: inout [ReplicaEffect]
  ) {
    guard isRouteKnown, !raft.isTransferring, raft.last.index == raft.commit || canPropose else {
      return answer(asker, .refused(.notReady), into: &effects)
    }
    writeFirstEvents(reading: reading, into: &effects)
    do throws(OperatorRefusal) {
      if let shortfall = shortfall(of: request.newcomers, below: logLevel) {
        return answer(asker, .notUpgraded(shortfall), into: &effects)
      }
      // An invalid request is refused here, before it raises the level.
      var planned = try event(for: request, reading)
      let needed = max(neededLevel(for: request), planned?.content.featureLevel ?? 0)
      if needed > logLevel {
        if let result = obstacleToRaise(to: needed) { return answer(asker, result, into: &effects) }
        raise(to: needed, reading: reading, into: &effects)
        // Its stamp must be later than the batch with the level.
        planned = try event(for: request, reading)
      }
      // The principal alone is no reason to raise the level.
      if logLevel >= FeatureLevel.safeDefaults, !principal.isEmpty {
        planned = planned?.requested(by: principal)
        if case .membership(let change) = planned, !change.isWellFormed { throw .malformed }
      }
      let entry = planned.map { propose($0, reading: reading, into: &effects) } ?? raft.last
      let stage: PendingOperatorRequests.Stage
      switch request {
      case .setPolicy, .setZone, .raiseLevel: stage = .entry(entry)
      case .transferLeadership(let target): stage = .transfer(entry, to: target)
      case .changeAccess:
        accessChanged = entry.index
        stage = .entry(entry)
      case .rotateKey, .addLearner, .promote, .demote, .remove, .replace: stage = .members(entry)
      }
      operatorRequests.add(asker, stage, tick: tick)
    } catch {
      answer(asker, .refused(error), into: &effects)
    }
  }

  /// The event for a request, with a new stamp; nil if the request only raises the feature level.
  private mutating func event(
    for request: OperatorRequest, _ reading: ClockReading
  ) throws(OperatorRefusal) -> LogEvent? {
    var stamp = batchStamp(reading)
    switch request {
    case .raiseLevel: return nil
    case .setZone(let zone): return .zone(ZoneChange(stamp: stamp, zone: zone))
    case .setPolicy(let key, let value):
      // The level has a request of its own, which asks the members.
      guard key.range.contains(value), key != .featureLevel else { throw .valueInvalid }
      if key == .clockEra { stamp.hybrid = try beginEra(value, reading) }
      return .policy(PolicyChange(stamp: stamp, key: key, value: value))
    case .transferLeadership(let target):
      guard target.map({ raft.membership.voters.contains($0) }) ?? true else {
        throw .unknownMember
      }
      guard target != id else { throw .unchanged }
      guard !operatorRequests.isTransferring else { throw .notReady }
      return .leadership(LeadershipTransfer(stamp: stamp, target: target))
    case .changeAccess(let action, let requester):
      // The result of an earlier change is known only when it is applied.
      guard accessChanged <= state.last.index else { throw .notReady }
      guard state.cluster.access.allows(action) else { throw .accessInvalid }
      return .access(AccessChange(stamp: stamp, requester: requester, action: action))
    case .rotateKey(let node, let publicKey, let isLost):
      return .membership(try rotation(of: node, to: publicKey, isLost: isLost, stamp))
    case .addLearner, .promote, .demote, .remove, .replace:
      return .membership(try change(for: request, stamp))
    }
  }

  /// Starts a new era of hybrid time, which begins at the time of a majority's clocks. An operator
  /// requests this if the log's time is ahead of them.
  private mutating func beginEra(
    _ era: Int64, _ reading: ClockReading
  ) throws(OperatorRefusal) -> HybridTimestamp {
    let present = Int64(hybrid.last.era)
    guard era != present else { throw .unchanged }
    // Only the next era is allowed, so that a repeated request has no further effect.
    guard era == present + 1 else { throw .valueInvalid }
    guard aheadNanoseconds(reading) > configuration.hybridAheadNanosecondsMax else {
      throw .logNotAhead
    }
    return hybrid.beginEra(
      correctedNanoseconds: reading.correctedNanoseconds,
      agreedNanoseconds: agreedNanoseconds(reading))
  }

  /// How much greater a new node number may be than the greatest one so far. The limit prevents one
  /// mistake from using up all numbers.
  private static var numberStepMax: UInt16 { 100 }

  private var canPropose: Bool {
    raft.last.index.rawValue - min(raft.durable, raft.last.index).rawValue
      < UInt64(configuration.batchesUnsyncedMax)
  }

  /// The change of members for a request, if consensus allows it now.
  private func change(
    for request: OperatorRequest, _ stamp: Stamp
  ) throws(OperatorRefusal) -> MembershipChange {
    var voters = raft.membership.voters
    var learners = raft.membership.learners
    var members = changes.current
    switch request {
    case .addLearner(let member):
      // A number is never reused: its former node may still run, and other nodes may remember it.
      guard member.id > state.cluster.memberNumberMax,
        !members.contains(where: { $0.id == member.id })
      else { throw .numberTaken }
      guard member.isWellFormed, !member.peerAddress.isEmpty,
        !members.contains(where: { $0.peerAddress == member.peerAddress }),
        member.id.rawValue <= state.cluster.memberNumberMax.rawValue + Self.numberStepMax
      else { throw .malformed }
      learners.append(member.id)
      members.append(member)
    case .promote(let node):
      try requireRunningLearner(node)
      learners.removeAll { $0 == node }
      voters.append(node)
    case .demote(let node):
      guard voters.contains(node) else { throw .unknownMember }
      voters.removeAll { $0 == node }
      learners.append(node)
    case .remove(let node):
      guard voters.contains(node) || learners.contains(node) else { throw .unknownMember }
      voters.removeAll { $0 == node }
      learners.removeAll { $0 == node }
    case .replace(let old, let new):
      guard voters.contains(old) else { throw .unknownMember }
      try requireRunningLearner(new)
      voters.removeAll { $0 == old }
      learners.removeAll { $0 == new }
      voters.append(new)
    case .transferLeadership, .setPolicy, .setZone, .changeAccess, .rotateKey, .raiseLevel:
      preconditionFailure("not a change of members")
    }
    guard voters.sorted() == raft.membership.voters || isSuccessionKept else { throw .notReady }
    let membership: Membership
    do throws(MembershipRefusal) {
      membership = try raft.membershipChange(voters: voters.sorted(), learners: learners.sorted())
    } catch {
      throw OperatorRefusal(error)
    }
    return try self.change(to: membership, members, stamp)
  }

  /// Consensus notices a dead learner only after an election timeout; its connection ends sooner.
  private func requireRunningLearner(_ node: NodeID) throws(OperatorRefusal) {
    guard raft.membership.learners.contains(node) else { throw .notLearner }
    guard !isDisconnected(node) else { throw .behind }
  }

  /// Whether this node had a connection to the peer and has lost it.
  private func isDisconnected(_ peer: NodeID) -> Bool {
    identities[peer] != nil && levels.connected[peer] == nil
  }

  /// The change of members that gives a member a new evidence key.
  private func rotation(
    of node: NodeID, to publicKey: [UInt8], isLost: Bool, _ stamp: Stamp
  ) throws(OperatorRefusal) -> MembershipChange {
    guard !raft.membership.isJoint, raft.memberships.current.index <= state.last.index else {
      throw .changing
    }
    var members = changes.current
    guard let position = members.firstIndex(where: { $0.id == node }) else { throw .unknownMember }
    // If enough members have lost their keys, no signatures can lead to new ones.
    guard areKeysSucceeded || isLost, members[position].signingKey != publicKey else {
      throw .notReady
    }
    let isTaken = (members + state.cluster.former).contains {
      $0.publicKey == publicKey || $0.evidenceKey == publicKey
    }
    guard publicKey.count == ClusterMember.publicKeyByteCount, !isTaken else { throw .malformed }
    members[position].evidenceKey = publicKey
    return try change(to: raft.membership, members, stamp)
  }

  private func change(
    to membership: Membership, _ members: [ClusterMember], _ stamp: Stamp
  ) throws(OperatorRefusal) -> MembershipChange {
    let everybody = membership.members
    var listed = members.filter { everybody.contains($0.id) }
    for id in everybody where !listed.contains(where: { $0.id == id }) {
      listed.append(ClusterMember(id: id))
    }
    for position in listed.indices {
      let proved: [UInt8]? = identities[listed[position].id]?.publicKey
      if isKeyLost(listed[position]), proved != listed[position].publicKey {
        (listed[position].publicKey, listed[position].evidenceKey) = ([], [])
      }
      if listed[position].publicKey.isEmpty, configuration.earlierKeys[listed[position].id] != nil {
        listed[position].publicKey = publicKey(of: listed[position].id) ?? []
      }
      guard let identity = identities[listed[position].id] else { continue }
      if listed[position].directoryID == 0 { listed[position].directoryID = identity.directoryID }
      if listed[position].publicKey.isEmpty { listed[position].publicKey = identity.publicKey }
    }
    listed = announced(listed)
    let change = MembershipChange(
      stamp: stamp, voters: membership.voters, outgoing: membership.outgoing,
      learners: membership.learners, members: listed.sorted { $0.id < $1.id })
    guard change.isWellFormed else { throw .malformed }
    return change
  }

  /// The members with the names and client addresses that their nodes announce. A node cannot take
  /// a name that another member has.
  private func announced(_ members: [ClusterMember]) -> [ClusterMember] {
    var members = members
    for position in members.indices {
      guard let identity = identities[members[position].id] else { continue }
      if !identity.clientAddress.isEmpty {
        members[position].clientAddress = identity.clientAddress
      }
      var named = members[position]
      named.name = identity.name
      let isTaken = members.contains { $0.id != named.id && $0.displayName == named.displayName }
      if !identity.name.isEmpty, !isTaken { members[position] = named }
    }
    return members
  }

  /// On the leader: writes the next change of members that is due. This is the end of a joint
  /// change, or the members' identities and names if the log does not contain them yet.
  mutating func continueChanges(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    guard raft.role == .leader, !raft.isTransferring, isRouteKnown else { return }
    let isSettled = raft.memberships.current.index <= state.last.index
    let isUnwritten =
      changes.last == nil || (isSettled && (hasUnwrittenIdentities || hasUnwrittenNames))
    guard raft.membershipDue == nil || !holdsChange else { return }
    guard let membership = raft.membershipDue ?? (isUnwritten ? raft.membership : nil) else {
      return
    }
    let stamp = batchStamp(reading)
    guard let change = try? change(to: membership, changes.current, stamp) else {
      if !levels.hasReportedUnfit { effects.append(.note(.membersUnfit)) }
      levels.hasReportedUnfit = true
      return
    }
    levels.hasReportedUnfit = false
    guard mayLogOwn(change, into: &effects) else { return }
    namesWritten = tick
    _ = propose(.membership(change), reading: reading, into: &effects)
  }

  /// Whether the log lacks a data directory ID or key of a member that this node knows.
  private var hasUnwrittenIdentities: Bool {
    changes.current.contains(where: isKeyLost)
      || changes.current.contains { member in
        guard let identity = identities[member.id] else { return false }
        return (member.directoryID == 0 && identity.directoryID != 0)
          || (member.publicKey.isEmpty && !identity.publicKey.isEmpty)
      }
  }

  /// Whether a member's node announces another name or client address than the log has. False for a
  /// while after each change, so that a node whose announcements keep changing cannot fill the log.
  private var hasUnwrittenNames: Bool {
    mutating get {
      guard hasNewNames, tick - namesWritten >= Self.namesTicksMin else { return false }
      hasNewNames = announced(changes.current) != changes.current
      return hasNewNames
    }
  }

  /// Fewest ticks between two changes of members that only update names and addresses.
  private static var namesTicksMin: Int { 200 }

  /// Writes one operator event as a separate batch and returns its log entry.
  mutating func propose(
    _ event: LogEvent, reading: ClockReading, into effects: inout [ReplicaEffect]
  ) -> EntryID {
    precondition(
      event.content.featureLevel <= max(logLevel, FeatureLevel.base),
      "the level is raised before its use")
    var writer = ByteWriter(capacity: 256)
    event.encode(into: &writer)
    var batch = OpenBatch()
    batch.append(writer.bytes[...], count: 1, times: EventTimes(event.stamp))
    var membership: Membership?
    if case .membership(let change) = event { membership = change.membership }
    propose(batch, membership: membership, reading: reading, into: &effects)
    return raft.last
  }

  /// The members with their addresses, from the log; from the configuration if the log has none
  /// yet.
  package var members: [ClusterMember] { changes.reachable }

  /// Former members, as far as the ledger remembers them.
  package var formerMembers: [ClusterMember] { state.cluster.former }

  /// Reports new members to the runtime after the log's changes of members were extended or
  /// truncated.
  mutating func membersChanged(into effects: inout [ReplicaEffect]) {
    hasNewNames = true
    effects.append(.membersChanged(changes.reachable))
  }

  /// After batches were applied: drops members that a committed change has removed.
  mutating func noteMembers(into effects: inout [ReplicaEffect]) {
    guard changes.compact(applied: state.last.index) else { return }
    membersChanged(into: &effects)
    if !changes.current.contains(where: { $0.id == id }) { effects.append(.note(.removed)) }
  }

  /// Answers the requests whose events have been applied, and starts requested leadership
  /// transfers.
  mutating func answerOperators(into effects: inout [ReplicaEffect]) {
    guard !operatorRequests.waiting.isEmpty else { return }
    let applied = state.last.index
    for target in operatorRequests.beginTransfers(applied: applied) {
      raft.step(.transferLeadership(to: target), into: &raftEffects)
    }
    let isChanging = raft.membership.isJoint || raft.memberships.current.index > applied
    let over = operatorRequests.take { waiting in
      switch waiting.stage {
      case .entry(let entry): entry.index <= applied
      case .members(let entry): entry.index <= applied && !isChanging
      case .leader(_, _, let removal): !isChanging && removal?.isDone(in: raft.membership) == true
      case .transfer, .handover: false
      }
    }
    for waiting in over {
      switch waiting.stage {
      case .entry(let entry), .members(let entry):
        // Another leader may have written another entry at this index.
        let isSame = raft.term(at: entry.index) == entry.term
        answer(
          waiting.asker, isSame ? .done(applied) : .refused(.inDoubt), into: &effects)
      case .leader: answer(waiting.asker, .done(applied), into: &effects)
      case .transfer, .handover: break
      }
    }
  }

  /// Answers the operators that requested a leadership transfer.
  mutating func transferEnded(succeeded: Bool, into effects: inout [ReplicaEffect]) {
    for waiting in operatorRequests.take(where: {
      if case .handover = $0.stage { true } else { false }
    }) {
      answer(
        waiting.asker, succeeded ? .done(state.last.index) : .refused(.transferFailed),
        into: &effects)
    }
  }

  /// Answers requests that have waited too long; their result is in doubt.
  mutating func expireOperators(into effects: inout [ReplicaEffect]) {
    let limit = tick - configuration.answerTicksMax
    for waiting in operatorRequests.take(where: { $0.tick <= limit }) {
      answer(waiting.asker, .refused(.inDoubt), into: &effects)
    }
  }

  private mutating func answer(
    _ asker: PendingOperatorRequests.Asker, _ result: OperatorResult,
    into effects: inout [ReplicaEffect]
  ) {
    switch asker {
    case .here(let token):
      effects.append(.answerOperator(OperatorAnswer(token: token, result: result)))
    case .there(let peer, let context):
      effects.append(.send(.operatorResponse(context: context, result), to: peer))
    case .held(let level): finishRaise(to: level, result, into: &effects)
    }
  }
}

extension OperatorRequest {
  /// The nodes that this request makes members or voters.
  fileprivate var newcomers: [NodeID] {
    switch self {
    case .addLearner(let member): [member.id]
    case .promote(let node), .replace(_, let node): [node]
    case .demote, .remove, .rotateKey, .transferLeadership, .setPolicy, .setZone, .changeAccess,
      .raiseLevel:
      []
    }
  }
}

extension OperatorRefusal {
  /// The refusal for an operator that corresponds to a refusal of consensus.
  init(_ refusal: MembershipRefusal) {
    switch refusal {
    case .notReady: self = .notReady
    case .changing: self = .changing
    case .malformed: self = .malformed
    case .noVoters: self = .noVoters
    case .notLearner: self = .notLearner
    case .behind: self = .behind
    case .wouldStop: self = .wouldStop
    case .unchanged: self = .unchanged
    }
  }
}
