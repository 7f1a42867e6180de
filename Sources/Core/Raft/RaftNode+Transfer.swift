import Bytes

/// Leadership transfer (thesis §3.10): the leader stops accepting proposals, brings the target up
/// to date, and lets it campaign without waiting for its timeout.
extension RaftNode {
  /// Starts a transfer. Each request leads to exactly one ``RaftEffect/transferEnded(succeeded:)``,
  /// with one exception: while a transfer is in progress, a request for the same target or for any
  /// target changes nothing.
  mutating func transferLeadership(to asked: NodeID?, into effects: inout [RaftEffect]) {
    guard var leader = takeLeader() else {
      effects.append(.transferEnded(succeeded: false))
      return
    }
    defer { state = .leader(leader) }
    if let current = leader.transfer {
      guard let asked, asked != current.target else { return }
      leader.transfer = nil
      effects.append(.transferEnded(succeeded: false))
    }
    let position = asked.map { voterPosition(of: $0) } ?? mostCaughtUp(leader)
    guard let position, position != voterSet.ownPosition else {
      effects.append(.transferEnded(succeeded: position != nil))
      return
    }
    leader.transfer = LeaderState.Transfer(target: voterSet.ids[position])
    leader.hasTransferred = true
    sendAppends(&leader, to: position, evenIfEmpty: false, into: &effects)
    continueTransfer(leader, to: position, into: &effects)
  }

  /// Asks the follower at `position` to campaign if it is the target and holds the whole log. The
  /// request is repeated after each answer of the target, in case it was lost.
  func continueTransfer(
    _ leader: LeaderState, to position: Int, into effects: inout [RaftEffect]
  ) {
    guard let transfer = leader.transfer, transfer.target == voterSet.ids[position] else { return }
    guard leader.progress[position].match == last.index else { return }
    effects.append(.send(.timeoutNow(term: term), to: transfer.target))
  }

  /// Processes the request of the leader of `leaderTerm` to take over: campaigns at once.
  mutating func receiveTimeoutNow(
    term leaderTerm: Term, from sender: NodeID, into effects: inout [RaftEffect]
  ) {
    guard leaderTerm >= term, follow(sender, term: leaderTerm, into: &effects) else { return }
    guard mayCampaign else { return }
    becomeCandidate(isTransfer: true, into: &effects)
  }

  /// Most terms that one ``RaftInput/outgrow(_:)`` moves ahead. A faulty learner could otherwise
  /// bring the leader so far ahead that the voters refuse its terms.
  static let outgrownTermsMax: UInt64 = 64

  /// Leads again in a term after `later`: a transfer of leadership to this node itself. The voters
  /// grant it although they hear their leader, so nobody waits for an election timeout. Does
  /// nothing unless a majority is reachable and can vote.
  mutating func outgrow(_ later: Term, into effects: inout [RaftEffect]) {
    guard case .leader(let leader) = state, !isTransferring, mayCampaign, later > term,
      voterSet.hasMajority({ position in
        position == voterSet.ownPosition || canVote(leader.progress[position], in: leader)
      })
    else { return }
    let reached = min(later, Term(term.rawValue + Self.outgrownTermsMax))
    becomeFollower(term: reached, leader: nil, into: &effects)
    becomeCandidate(isTransfer: true, into: &effects)
  }

  /// Whether a member is reachable and holds an entry of this leader's term. Then it can vote, even
  /// if it earlier lost entries that it had acknowledged.
  func canVote(_ progress: Progress, in leader: LeaderState) -> Bool {
    progress.ticksSilent < configuration.electionTicksMin && progress.match >= leader.firstOfTerm
  }

  /// The position of `id` if it is a voter; nil otherwise.
  private func voterPosition(of id: NodeID) -> Int? {
    voterSet.position(of: id).flatMap { voterSet.isVoter($0) ? $0 : nil }
  }

  /// The position of the other voter with the highest match index, among those that answered within
  /// `electionTicksMin` ticks.
  func mostCaughtUp(_ leader: LeaderState) -> Int? {
    var best: Int?
    for (position, progress) in leader.progress.enumerated()
    where position != voterSet.ownPosition && voterSet.isVoter(position) {
      guard progress.ticksSilent < configuration.electionTicksMin else { continue }
      if let best, leader.progress[best].match >= progress.match { continue }
      best = position
    }
    return best
  }
}
