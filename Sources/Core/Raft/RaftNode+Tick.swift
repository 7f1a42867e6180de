import Bytes

extension RaftNode {
  /// Processes one tick.
  mutating func tick(into effects: inout [RaftEffect]) {
    boundTicks = max(boundTicks - 1, 0)
    guard var leader = takeLeader() else {
      // A single voter campaigns without waiting for the timeout, unless a leader that was just
      // removed may still hold a lease.
      guard timer.tick() && !isBoundByLease || voterSet.isAlone && !hearsLeader else { return }
      guard mayCampaign else {
        forgetLeader(into: &effects)
        return
      }
      becomePreCandidate(into: &effects)
      return
    }
    countTicks(&leader, into: &effects)
    let hearsMajority = voterSet.hasMajority { position in
      position == voterSet.ownPosition
        || leader.progress[position].ticksSilent < configuration.electionTicksMin
          && !isLate(leader.progress[position], at: leader.ticks)
    }
    if hearsMajority && leader.ticksSinceHeartbeat >= configuration.heartbeatTicks {
      sendHeartbeats(&leader, into: &effects)
    }
    sendLateCommits(&leader, into: &effects)
    state = .leader(leader)
    guard !hearsMajority else { return }
    // Check-quorum (thesis §6.2): by now the other nodes may have elected another leader.
    becomeFollower(term: term, leader: nil, into: &effects)
    // The others wait until this node's messages have crossed its slow links. They go first then.
    if leader.progress.contains(where: {
      isLate($0, at: leader.ticks) && $0.ticksSilent < configuration.electionTicksMin
    }) {
      timer.redraw(extraTicks: 6 * configuration.electionTicksMin)
    }
  }

  /// Whether the member's link is too slow for requests to succeed: one round is very late, or two
  /// in a row are late.
  private func isLate(_ progress: Progress, at tick: Int) -> Bool {
    guard !configuration.canary.contains(.countsLateAnswers) else { return false }
    let limit: Int =
      progress.wasSlow ? configuration.roundTripTicksMax : 3 * configuration.electionTicksMin
    return unexplainedTicks(of: progress, at: tick) >= limit
  }

  /// For how long the awaited round has been unanswered, less the time that the appends on the same
  /// link explain. Those would cause a delay under any other leader too.
  func unexplainedTicks(of progress: Progress, at tick: Int) -> Int {
    guard let awaited = progress.awaitedRound else { return 0 }
    if configuration.canary.contains(.excusesAnyDelay), progress.window.byteCount >= 16 << 10 {
      return 0
    }
    return tick - awaited.tick - progress.awaitedByteCount / Self.byteCountPerTickMin
  }

  /// What the narrowest link that works carries in a tick: 1 MiB a second.
  private static let byteCountPerTickMin: Int = (1 << 20) / 100

  /// Advances the leader's counters: ticks since the last heartbeat, ticks without a message from
  /// each peer, and the time limit of a transfer.
  private func countTicks(_ leader: inout LeaderState, into effects: inout [RaftEffect]) {
    leader.ticksSinceHeartbeat += 1
    leader.ticks += 1
    for position in leader.progress.indices where position != voterSet.ownPosition {
      leader.progress[position].ticksSilent += 1
      leader.progress[position].awaitedByteCount = max(
        leader.progress[position].awaitedByteCount, leader.progress[position].window.byteCount)
      leader.progress[position].urgentTicks = max(0, leader.progress[position].urgentTicks - 1)
    }
    guard leader.transfer != nil else { return }
    leader.transfer?.ticks += 1
    if let transfer = leader.transfer, transfer.ticks >= configuration.electionTicksMin {
      leader.transfer = nil
      effects.append(.transferEnded(succeeded: false))
    }
  }

  /// Whether this node is the leader, or received a message from its leader within the shortest
  /// election timeout and has not lost the connection to it since. While this is true the cluster
  /// needs no other leader, so the node refuses votes (thesis §4.2.3).
  var hearsLeader: Bool {
    if isBoundByLease { return true }
    switch state {
    case .leader: return true
    case .preCandidate, .candidate: return false
    case .follower(let follower):
      return follower.leader != nil && !follower.isLeaderLost
        && timer.ticks < configuration.electionTicksMin
    }
  }

  /// Whether a leader may rely on this node for its lease (thesis §6.4.1). This includes a leader
  /// of an earlier term, because a leader that holds a lease may not know of the later term yet,
  /// and a leader that this node followed before a restart.
  var isBoundByLease: Bool { boundTicks > 0 }

  /// Whether this node may campaign: it has a vote, or it had one before the latest configuration,
  /// which is not known to be committed. In the second case it may be the only live node that holds
  /// that configuration, so that no other node can win. It does not count its own vote then (thesis
  /// §4.2.2, figure 4.6).
  var mayCampaign: Bool {
    guard !isAbstaining, !isWithdrawn, mayElect(last) else { return false }
    if voterSet.hasOwnVote { return true }
    return memberships.current.index > commit
      && memberships.previous?.membership.isVoter(id) ?? false
  }
}
