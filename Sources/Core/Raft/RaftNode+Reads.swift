import Bytes

/// Linearizable reads without a log entry (thesis §6.4): the leader returns its commit index after
/// it has confirmed that it still leads. Any node that has applied the log up to that index can
/// answer the read.
extension RaftNode {
  /// Most reads that wait for a majority. Further reads of this node's clients fail at once; those
  /// of other nodes get no answer.
  package static let waitingReadsMax = 4096

  /// Starts a read for a client of this node.
  mutating func read(
    context: UInt64, ticksOverdue overdue: Int, into effects: inout [RaftEffect]
  ) {
    switch state {
    case .follower(let follower):
      guard let leader = follower.leader else { break }
      effects.append(.send(.readRequest(term: term, context: context), to: leader))
      return
    case .preCandidate, .candidate: break
    case .leader:
      confirm(context: context, for: nil, ticksOverdue: overdue, into: &effects)
      return
    }
    effects.append(.readFailed(context: context))
  }

  /// Processes a read request from another node. A node that is not the leader does not answer; the
  /// sender asks again.
  mutating func receiveRead(
    context: UInt64, from sender: NodeID, into effects: inout [RaftEffect]
  ) {
    // Uses no lease, because the number of overdue ticks is not known here.
    confirm(
      context: context, for: sender, ticksOverdue: configuration.electionTicksMin, into: &effects)
  }

  /// Returns the read index: at once if it is certain that this node leads, otherwise after a
  /// heartbeat round.
  private mutating func confirm(
    context: UInt64, for origin: NodeID?, ticksOverdue overdue: Int,
    into effects: inout [RaftEffect]
  ) {
    guard var leader = takeLeader() else { return }
    defer { state = .leader(leader) }
    // Until the first entry of this term is committed, the commit index may be lower than what
    // earlier leaders committed. That first entry comes after all of it.
    let index = max(commit, leader.firstOfTerm)
    if voterSet.isAlone || hasLease(leader, ticksOverdue: overdue) {
      answer(context: context, index: index, for: origin, into: &effects)
      return
    }
    guard leader.reads.count < Self.waitingReadsMax else {
      if origin == nil { effects.append(.readFailed(context: context)) }
      return
    }
    sendHeartbeats(&leader, into: &effects)
    leader.reads.append(
      WaitingRead(context: context, origin: origin, index: index, round: leader.round))
  }

  /// Answers the reads whose heartbeat round a majority has answered.
  func answerReads(_ leader: inout LeaderState, into effects: inout [RaftEffect]) {
    guard !leader.reads.isEmpty else { return }
    let confirmed = voterSet.agreedValue { position in
      position == voterSet.ownPosition ? leader.round : leader.progress[position].roundHeard
    }
    let count = leader.reads.prefix { $0.round <= confirmed }.count
    for read in leader.reads.prefix(count) {
      answer(context: read.context, index: read.index, for: read.origin, into: &effects)
    }
    leader.reads.removeFirst(count)
  }

  /// This node is no longer the leader. Reads of its own clients fail; other nodes ask again.
  func failReads(into effects: inout [RaftEffect]) {
    guard case .leader(let leader) = state else { return }
    for read in leader.reads where read.origin == nil {
      effects.append(.readFailed(context: read.context))
    }
  }

  private func answer(
    context: UInt64, index: LogIndex, for origin: NodeID?, into effects: inout [RaftEffect]
  ) {
    guard let origin else {
      effects.append(.readReady(context: context, index: index))
      return
    }
    effects.append(
      .send(.readResponse(term: term, context: context, index: index), to: origin))
  }

  // MARK: The lease

  /// Whether a majority answered a heartbeat round that was sent so recently that no node of that
  /// majority can have voted for another candidate since: voters refuse other candidates for
  /// `electionTicksMin` after a leader's message (thesis §6.4.1).
  private func hasLease(_ leader: LeaderState, ticksOverdue overdue: Int) -> Bool {
    guard configuration.leaseTicks > 0, !leader.hasTransferred else { return false }
    let sent = voterSet.agreedValue { position in
      position == voterSet.ownPosition
        ? UInt64(leader.ticks) + 1 : leader.progress[position].roundSent
    }
    return sent > 0 && leader.ticks + 1 - Int(sent) + overdue < configuration.leaseTicks
  }

  /// Records when the leader's current round was sent, and drops rounds too old to give a lease.
  func noteRound(_ leader: inout LeaderState) {
    guard configuration.leaseTicks > 0 else { return }
    let now = leader.ticks
    leader.rounds.removeAll { now - $0.tick >= configuration.leaseTicks }
    leader.rounds.append(SentRound(round: leader.round, tick: now))
  }

  /// Records that the follower at `position` answered `round`. The answer counts for the lease only
  /// if the follower promises as much as this node would, because their settings may differ.
  func noteAnswer(_ leader: inout LeaderState, round: UInt64, promisedTicks: Int, by position: Int)
  {
    leader.progress[position].roundHeard = round
    if let awaited = leader.progress[position].awaitedRound, awaited.round <= round {
      let ticks: Int = unexplainedTicks(of: leader.progress[position], at: leader.ticks)
      leader.progress[position].wasSlow = ticks >= configuration.roundTripTicksMax
      leader.progress[position].awaitedRound = nil
    }
    guard promisedTicks >= configuration.promisedTicks else { return }
    if let sent = leader.rounds.first(where: { $0.round == round }) {
      leader.progress[position].roundSent = UInt64(sent.tick) + 1
    }
  }
}
