import Bytes

/// The follower's side of replication (Raft §5.3).
extension RaftNode {
  /// Processes an append request: stores the entries if the log contains the entry before them.
  mutating func receiveAppend(
    _ request: AppendRequest, from sender: NodeID, into effects: inout [RaftEffect]
  ) {
    guard request.isWellFormed else {
      faults.malformed += 1
      return
    }
    guard request.term >= term else {
      refuse(request, to: sender, into: &effects)
      return
    }
    guard follow(sender, term: request.term, into: &effects) else { return }
    if let other = request.differsFrom, other <= request.previous.index {
      // Answer as if the log ended before `other`: the leader then sends the entries from there on.
      let end = EntryID(index: other.previous, term: log.term(at: other.previous) ?? .zero)
      let hint = AppendHint(previous: request.previous.index, cause: .logEnd(last: end))
      let response = AppendResponse(term: term, outcome: .rejected(hint: hint))
      return answer(.appendResponse(response), to: sender, into: &effects)
    }
    guard log.term(at: request.previous.index) == request.previous.term else {
      guard request.previous.index > commit else {
        faults.conflictAtCommit += 1
        return
      }
      refuse(request, to: sender, into: &effects)
      return
    }
    guard store(request, into: &effects) else { return }
    let response = AppendResponse(term: term, outcome: .accepted(match: request.lastIndex))
    promise(.appendResponse(response), to: sender, into: &effects)
    advanceCommit(to: min(request.commit, request.lastIndex), into: &effects)
  }

  /// Processes a leader's heartbeat and its commit index.
  mutating func receiveHeartbeat(
    term leaderTerm: Term, commit leaderCommit: LogIndex, round: UInt64, from sender: NodeID,
    into effects: inout [RaftEffect]
  ) {
    guard leaderTerm >= term else {
      // An answer with this node's term informs a leader that was cut off about the later term. It
      // also starts a new election if this node is ahead of all others in term; without it the node
      // would refuse the leader forever. It names no round: the sender may lead this node's term by
      // now, and would take the old round for one of that term.
      answer(.heartbeatResponse(term: term, round: 0), to: sender, into: &effects)
      return
    }
    guard follow(sender, term: leaderTerm, into: &effects) else { return }
    answer(
      .heartbeatResponse(term: term, round: round, promisedTicks: configuration.promisedTicks),
      to: sender, into: &effects)
    guard leaderCommit <= last.index else {
      faults.beyondLog += 1
      return
    }
    advanceCommit(to: leaderCommit, into: &effects)
  }

  /// Follows `sender` as the leader of `leaderTerm`. Returns false if this term has another leader,
  /// or if this node may have lost entries that it acknowledged in that term.
  ///
  /// Precondition: `leaderTerm` is not before this node's term.
  mutating func follow(
    _ sender: NodeID, term leaderTerm: Term, into effects: inout [RaftEffect]
  ) -> Bool {
    if restrictsVoteByNextLeader {
      // The lost entries may belong to this leader's term. Only leaders of later terms are elected
      // without this node's vote, so wait for one of them.
      restrictsVoteByNextLeader = false
      restrictVote(leaderTerm, into: &effects)
      return false
    }
    if leaderTerm == term, let known = leader {
      guard known == sender else {
        faults.secondLeader += 1
        return false
      }
      if case .follower(var follower) = state, follower.isLeaderLost {
        follower.isLeaderLost = false
        state = .follower(follower)
      }
      timer.restart()
    } else {
      becomeFollower(term: leaderTerm, leader: sender, into: &effects)
    }
    boundTicks = max(boundTicks, configuration.promisedTicks)
    return true
  }

  /// Stores the entries that the log lacks. Deletes entries only from a real conflict on: a late or
  /// repeated request that ends inside the log changes nothing. Returns false if the conflict is
  /// with a committed entry.
  ///
  /// Precondition: the log contains `request.previous`.
  private mutating func store(
    _ request: AppendRequest, into effects: inout [RaftEffect]
  ) -> Bool {
    var first = request.previous.index.next
    var present = 0
    while present < request.entryTerms.count, first != request.differsFrom,
      log.term(at: first) == request.entryTerms[present]
    {
      present += 1
      first = first.next
    }
    guard present < request.entryTerms.count else { return true }
    guard first > commit else {
      faults.conflictAtCommit += 1
      return false
    }
    emitVotingState(into: &effects)
    if first <= last.index {
      droppedFrom = min(droppedFrom, first)
      droppedTerm = max(droppedTerm, last.term)
      log.truncate(from: first)
      durable = min(durable, last.index)
      effects.append(.truncate(from: first))
      if memberships.truncate(from: first) { useMembership(into: &effects) }
    }
    for entryTerm in request.entryTerms[present...] { log.append(term: entryTerm, count: 1) }
    effects.append(.append(LogIndexRange(first: first, last: last.index)))
    for entry in request.memberships where entry.index >= first {
      memberships.append(entry)
      useMembership(into: &effects)
    }
    return true
  }

  /// Refuses a request, with a hint where this log differs from the leader's and with this node's
  /// term.
  private mutating func refuse(
    _ request: AppendRequest, to sender: NodeID, into effects: inout [RaftEffect]
  ) {
    let previous = request.previous.index
    let cause: AppendHint.Cause
    if previous > .zero, let conflict = log.term(at: previous) {
      cause = .conflict(term: conflict, first: log.firstIndex(ofRunHolding: previous))
    } else {
      cause = .logEnd(last: last)
    }
    let hint = AppendHint(previous: previous, cause: cause)
    let response = AppendResponse(term: term, outcome: .rejected(hint: hint))
    answer(.appendResponse(response), to: sender, into: &effects)
  }

  /// Raises the commit index to `index`. Precondition: `index` is within the log.
  private mutating func advanceCommit(to index: LogIndex, into effects: inout [RaftEffect]) {
    guard index > commit else { return }
    precondition(index <= last.index, "commit is within the log")
    commit = index
    memberships.compact(committed: commit)
    effects.append(.commit(index))
  }
}
