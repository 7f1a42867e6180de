import Bytes

/// Role changes (Raft figure 4, with the pre-candidate of thesis §9.6).
extension RaftNode {
  /// Becomes a follower in `newTerm`, of `leader` if it is known.
  ///
  /// A follower that only learns of a new term keeps its election timer, because the node that sent
  /// the term may be unable to win (Raft §5.2 restarts the timer only for leaders and granted
  /// votes).
  mutating func becomeFollower(
    term newTerm: Term, leader: NodeID?, into effects: inout [RaftEffect]
  ) {
    failReads(into: &effects)
    if newTerm > term { setVotingState(VotingState(term: newTerm, vote: nil)) }
    var target = transferTarget
    if role != .follower { timer.redraw() }
    if let leader {
      hasYielded = false
      timer.restart()
      if let awaited = target {
        effects.append(.transferEnded(succeeded: awaited == leader))
        target = nil
      }
    }
    state = .follower(FollowerState(leader: leader, transferTarget: target))
    reportRole(into: &effects)
  }

  /// Handles a possible loss of entries that this node acknowledged, in terms up to this one and up
  /// to that of the next leader that it receives a message from. The node starts a new term, in
  /// which it does not vote or campaign.
  mutating func restrictVote(into effects: inout [RaftEffect]) {
    restrictsVoteByNextLeader = true
    restrictVote(term, into: &effects)
  }

  /// Stops voting and campaigning until the log holds a durable entry of a term after `lost`, and
  /// moves to a term after `lost`.
  mutating func restrictVote(_ lost: Term, into effects: inout [RaftEffect]) {
    voteRestriction = max(voteRestriction ?? .zero, lost)
    failReads(into: &effects)
    giveUpTransfer(into: &effects)
    becomeFollower(term: max(lost, term).next, leader: nil, into: &effects)
  }

  /// Handles an election timeout on a node that may not campaign: it received no message from a
  /// leader for the whole timeout.
  mutating func forgetLeader(into effects: inout [RaftEffect]) {
    giveUpTransfer(into: &effects)
    timer.redraw()
    becomeFollower(term: term, leader: nil, into: &effects)
  }

  /// Asks the voters whether a campaign could succeed, before it changes any node's term (thesis
  /// §9.6). Repeats this every heartbeat interval until it succeeds or a leader appears:
  ///
  /// - A voter that received the leader's last message a little later than this node refuses at
  ///   first. It grants when its own timeout is over (§4.2.3).
  /// - Lost requests are sent again (Raft §5.1).
  ///
  /// Each round counts its answers from zero, because a voter that granted earlier may have
  /// received a leader's message since. A single voter has no other node to ask and campaigns
  /// directly.
  mutating func becomePreCandidate(into effects: inout [RaftEffect]) {
    guard !voterSet.isAlone else {
      becomeCandidate(isTransfer: false, into: &effects)
      return
    }
    giveUpTransfer(into: &effects)
    state = .preCandidate(Ballot(ownPosition: voterSet.ownPosition))
    timer.restart(limit: configuration.heartbeatTicks)
    reportRole(into: &effects)
    for peer in voterSet.voters where peer != id {
      effects.append(.send(.preVoteRequest(term: term.next, last: last), to: peer))
    }
  }

  /// Campaigns in a new term and votes for itself. The vote is durable before any vote request is
  /// sent.
  mutating func becomeCandidate(isTransfer: Bool, into effects: inout [RaftEffect]) {
    giveUpTransfer(into: &effects)
    setVotingState(VotingState(term: term.next, vote: id))
    emitVotingState(into: &effects)
    let ballot = Ballot(ownPosition: voterSet.ownPosition)
    guard ballot.outcome(in: voterSet) == .open else {
      becomeLeader(into: &effects)
      return
    }
    state = .candidate(ballot)
    timer.redraw(extraTicks: 2 * writeTicks)
    reportRole(into: &effects)
    for peer in voterSet.voters where peer != id {
      promise(
        .voteRequest(term: term, last: last, transfer: isTransfer), to: peer, into: &effects)
    }
  }

  /// Becomes the leader and sends a heartbeat to all members at once. The caller then proposes a
  /// no-op entry (``RaftEffect/roleChanged``).
  mutating func becomeLeader(into effects: inout [RaftEffect]) {
    hasYielded = false
    voterSet = VoterSet(membership, own: id)
    let fresh = Progress(
      match: .zero, next: last.index.next, inFlightMessagesMax: configuration.inFlightMessagesMax)
    var leader = LeaderState(
      progress: [Progress](repeating: fresh, count: voterSet.ids.count),
      firstOfTerm: last.index.next)
    leader.progress[voterSet.ownPosition].match = durable
    sendHeartbeats(&leader, into: &effects)
    state = .leader(leader)
    reportRole(into: &effects)
  }

  /// The target of a leadership transfer that this node started and whose result is not known yet.
  private var transferTarget: NodeID? {
    switch state {
    case .follower(let follower): follower.transferTarget
    case .preCandidate, .candidate: nil
    case .leader(let leader): leader.transfer?.target
    }
  }

  /// Reports an open leadership transfer as failed, because this node campaigns itself or cannot
  /// learn the result. Then makes the node a follower without a leader in any case: only this
  /// removes the target from its state. The caller sets the next role and reports it.
  private mutating func giveUpTransfer(into effects: inout [RaftEffect]) {
    if transferTarget != nil { effects.append(.transferEnded(succeeded: false)) }
    state = .follower(FollowerState())
  }
}
