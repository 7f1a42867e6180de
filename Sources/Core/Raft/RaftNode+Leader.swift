import Bytes

/// The leader's side of replication (Raft §5.3, thesis §10.2.1).
///
/// The methods move the leader's state out of the enum, change it in place and put it back, so that
/// its arrays are not copied.
extension RaftNode {
  /// Moves the leader's state out and returns it; nil if this node is not the leader. The caller
  /// must put it back.
  mutating func takeLeader() -> LeaderState? {
    guard case .leader(let leader) = state else { return nil }
    state = .follower(FollowerState())
    return leader
  }

  /// Appends `count` entries of this term to the log and sends them to the followers.
  mutating func propose(count: Int, into effects: inout [RaftEffect]) {
    precondition(count >= 0, "the count must not be negative")
    guard !isTransferring, var leader = takeLeader() else {
      effects.append(.proposalDropped(count: count))
      return
    }
    log.append(term: term, count: count)
    leader.progress[voterSet.ownPosition].next = last.index.next
    for position in leader.progress.indices where position != voterSet.ownPosition {
      sendAppends(&leader, to: position, evenIfEmpty: false, into: &effects)
    }
    state = .leader(leader)
  }

  /// Records that local storage is durable up to `entry`. Only then does a leader count itself for
  /// a commit.
  mutating func persisted(_ entry: EntryID, into effects: inout [RaftEffect]) {
    guard entry.index > durable, log.term(at: entry.index) == entry.term else { return }
    // If an entry was deleted and then stored again, this report may be about its first write while
    // the deletion is not yet durable. Entries of later terms, which follow soon, do not have this
    // ambiguity.
    guard entry.index < droppedFrom || entry.term > droppedTerm else { return }
    durable = entry.index
    if let lost = voteRestriction, entry.term > lost { voteRestriction = nil }
    if entry.isAtLeastAsUpToDate(as: voteFloor) { voteFloor = .zero }
    guard var leader = takeLeader() else { return }
    leader.progress[voterSet.ownPosition].match = durable
    let before = commit
    let hasCommitted = advanceCommit(leader, into: &effects)
    if hasCommitted { sendCommit(&leader, after: before, into: &effects) }
    state = .leader(leader)
    if hasCommitted { leaveIfRemoved(into: &effects) }
  }

  /// Handles a broken connection to `peer`. The leader probes it again.
  ///
  /// A follower takes the loss of its leader as a hint: if the leader's process has ended, all
  /// followers lose their connections at once, and need not wait for the election timeout. If it is
  /// alive, the others still hear it and refuse the pre-votes. The voters ask one after the other,
  /// a heartbeat interval apart, so that they do not split the votes.
  mutating func unreachable(_ peer: NodeID) {
    if case .follower(var follower) = state, follower.leader == peer {
      follower.isLeaderLost = true
      state = .follower(follower)
      if let place = voterSet.voters.filter({ $0 != peer }).firstIndex(of: id) {
        // This node votes for itself too, so it waits until the lease that it gave has ended.
        timer.hasten(ticksLeft: max(boundTicks, 1) + place * configuration.heartbeatTicks)
      }
    }
    guard let position = voterSet.position(of: peer), position != voterSet.ownPosition else {
      return
    }
    guard var leader = takeLeader() else { return }
    // A probe goes on where it was. `match` may still be 0, and the whole log would be sent again.
    let progress = leader.progress[position]
    leader.progress[position].probe(
      from: progress.flow == .replicate ? progress.match.next : progress.next)
    state = .leader(leader)
  }

  /// Processes a follower's answer to an append: it stored the entries, or it reports where its log
  /// differs.
  mutating func receiveAppendResponse(
    _ response: AppendResponse, from position: Int, into effects: inout [RaftEffect]
  ) {
    guard isCurrentResponse(term: response.term, into: &effects) else { return }
    guard var leader = takeLeader() else { return }
    leader.progress[position].ticksSilent = 0
    let before = commit
    switch response.outcome {
    case .accepted(let match): accepted(&leader, upTo: match, by: position, into: &effects)
    case .rejected(let hint): rejected(&leader, hint: hint, by: position, into: &effects)
    }
    state = .leader(leader)
    if commit > before { leaveIfRemoved(into: &effects) }
  }

  /// Processes the answer to a heartbeat. Entries that the follower should have acknowledged by now
  /// were lost and are sent again.
  mutating func receiveHeartbeatResponse(
    term answered: Term, round: UInt64, promisedTicks: Int, from position: Int,
    into effects: inout [RaftEffect]
  ) {
    guard isCurrentResponse(term: answered, into: &effects) else { return }
    guard var leader = takeLeader() else { return }
    defer { state = .leader(leader) }
    guard round <= leader.round else {
      faults.malformed += 1
      return
    }
    guard round > leader.progress[position].roundHeard else { return }
    noteAnswer(&leader, round: round, promisedTicks: promisedTicks, by: position)
    leader.progress[position].ticksSilent = 0
    leader.progress[position].resume()
    if leader.progress[position].flow != .replicate
      || leader.progress[position].match < lastToSend(to: position)
    {
      sendAppends(&leader, to: position, evenIfEmpty: true, into: &effects)
    }
    answerReads(&leader, into: &effects)
    continueTransfer(leader, to: position, into: &effects)
  }

  /// Records what the follower at `position` holds, commits if a majority now holds more, and sends
  /// the follower more entries.
  private mutating func accepted(
    _ leader: inout LeaderState, upTo match: LogIndex, by position: Int,
    into effects: inout [RaftEffect]
  ) {
    guard match <= last.index else {
      faults.beyondLog += 1
      return
    }
    guard leader.progress[position].accept(upTo: match) else { return }
    let before = commit
    if match > commit, advanceCommit(leader, into: &effects) {
      sendCommit(&leader, after: before, into: &effects)
    } else {
      sendAppends(&leader, to: position, evenIfEmpty: false, into: &effects)
    }
    continueTransfer(leader, to: position, into: &effects)
  }

  /// Moves back to an entry that both logs may share, by whole terms (Raft §5.3, end).
  private func rejected(
    _ leader: inout LeaderState, hint: AppendHint, by position: Int,
    into effects: inout [RaftEffect]
  ) {
    guard hint.previous > .zero,
      leader.progress[position].isCurrentRefusal(previous: hint.previous)
    else { return }
    leader.progress[position].probe(from: joint(hint))
    sendAppends(&leader, to: position, evenIfEmpty: true, into: &effects)
  }

  /// The index after the last entry that this log and the refusing follower's log may share. It is
  /// never after the refused index, so every refusal makes progress.
  private func joint(_ hint: AppendHint) -> LogIndex {
    let limit = hint.previous.previous
    switch hint.cause {
    case .conflict(let term, let first):
      let shared = log.lastEntry(atOrBefore: limit, termMax: term)
      // This log has no entries of the conflicting term, so the logs share none of the follower's
      // entries of that term.
      guard shared.term != term else { return shared.index.next }
      return min(max(first, .zero.next), shared.index.next)
    case .logEnd(let end):
      return log.lastEntry(atOrBefore: min(limit, end.index), termMax: end.term).index.next
    }
  }

  /// Commits what a majority holds, if the last of those entries is of this term (Raft §5.3,
  /// §5.4.2). Returns true if the commit index rose.
  private mutating func advanceCommit(
    _ leader: LeaderState, into effects: inout [RaftEffect]
  ) -> Bool {
    let agreed = voterSet.agreedIndex { leader.progress[$0].match }
    guard agreed > commit,
      log.term(at: agreed) == term || configuration.canary.contains(.commitsEarlierTerms)
    else { return false }
    commit = agreed
    memberships.compact(committed: commit)
    effects.append(.commit(agreed))
    return true
  }
}
