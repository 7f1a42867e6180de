package import Bytes

/// Changes of members, through a joint configuration whenever the voters change (Raft §6).
extension RaftNode {
  /// Most committed entries that a learner may lack and still become a voter.
  package static let promotionLagMax: UInt64 = 128

  /// Returns the configuration to write for a change to `voters` and `learners`, the complete new
  /// lists. It is a joint configuration if the voters change. The caller must propose it before the
  /// next step.
  package func membershipChange(
    voters: [NodeID], learners: [NodeID]
  ) throws(MembershipRefusal) -> Membership {
    guard case .leader(let leader) = state, leader.transfer == nil, log.term(at: commit) == term
    else { throw .notReady }
    guard !membership.isJoint, memberships.current.index <= commit else { throw .changing }
    guard Membership.canBe(voters: voters, outgoing: [], learners: learners) else {
      throw .malformed
    }
    guard !voters.isEmpty else { throw .noVoters }
    let target = Membership(voters: voters, learners: learners)
    guard target != membership else { throw .unchanged }
    if target.voters == membership.voters { return target }
    try requireCaughtUp(leader, target)
    return Membership(voters: voters, outgoing: membership.voters, learners: learners)
  }

  /// The configuration that this node, as the leader, must write next: the one that ends a
  /// committed joint configuration. Nil if there is none.
  package var membershipDue: Membership? {
    guard case .leader(let leader) = state, leader.transfer == nil, membership.isJoint,
      memberships.current.index <= commit
    else { return nil }
    return Membership(voters: membership.voters, learners: membership.learners)
  }

  private func requireCaughtUp(
    _ leader: LeaderState, _ target: Membership
  ) throws(MembershipRefusal) {
    var heard: UInt64 = 0
    let counted = VoterSet(target, own: id)
    for voter in target.voters {
      guard let position = voterSet.position(of: voter), membership.members.contains(voter) else {
        throw .notLearner(voter)
      }
      let progress = leader.progress[position]
      // Learners receive entries when they are committed.
      let lag = commit.rawValue - min(progress.match, commit).rawValue
      let canVote = voter == id || canVote(progress, in: leader)
      // In an idle or young cluster, a learner that is down has a small lag too.
      if !membership.voters.contains(voter), lag > Self.promotionLagMax || !canVote {
        throw .behind(voter, entryCount: lag)
      }
      if canVote, let position = counted.position(of: voter) { heard |= 1 << position }
    }
    guard counted.outcome(granted: heard, refused: 0) == .won else { throw .wouldStop }
  }

  /// Appends an entry with `membership` to the log, uses that configuration at once, and sends the
  /// entry.
  mutating func propose(_ membership: Membership, into effects: inout [RaftEffect]) {
    guard !isTransferring, case .leader = state, memberships.current.index <= commit else {
      effects.append(.proposalDropped(count: 1))
      return
    }
    memberships.append(MembershipEntry(index: last.index.next, membership: membership))
    let before = voterSet.ids
    useMembership(departing: before, into: &effects)
    propose(count: 1, into: &effects)
  }

  /// Starts to use the latest configuration in the log. `departing`: removed members that must
  /// still be told of its commit.
  mutating func useMembership(departing: [NodeID] = [], into effects: inout [RaftEffect]) {
    let before = voterSet
    voterSet = VoterSet(membership, own: id, departing: departing)
    effects.append(.membershipChanged(memberships.current))
    rearrangeProgress(from: before)
  }

  /// After a configuration is committed: forgets removed members, which have been told. A leader
  /// that is itself removed transfers leadership and becomes a follower.
  mutating func leaveIfRemoved(into effects: inout [RaftEffect]) {
    guard case .leader(let leader) = state, memberships.current.index <= commit else { return }
    if !membership.isJoint && !voterSet.hasOwnVote {
      if let successor = mostCaughtUp(leader) {
        effects.append(.send(.timeoutNow(term: term), to: voterSet.ids[successor]))
      }
      becomeFollower(term: term, leader: nil, into: &effects)
    }
    guard voterSet.hasDeparting else { return }
    let before = voterSet
    voterSet = VoterSet(membership, own: id)
    rearrangeProgress(from: before)
  }

  /// Reorders the leader's progress entries to match the members' new positions.
  private mutating func rearrangeProgress(from before: VoterSet) {
    guard var leader = takeLeader() else { return }
    leader.progress = voterSet.ids.map { member in
      before.position(of: member).map { leader.progress[$0] }
        ?? Progress(
          match: .zero, next: last.index.next,
          inFlightMessagesMax: configuration.inFlightMessagesMax)
    }
    state = .leader(leader)
  }
}
