import Bytes

/// Pre-votes (thesis §9.6) and votes (Raft §5.2, §5.4.1).
extension RaftNode {
  /// Answers whether this node would vote for `sender` in the term `asked`. Changes neither its
  /// term nor its vote.
  mutating func receivePreVoteRequest(
    term asked: Term, last peerLast: EntryID, from sender: NodeID, into effects: inout [RaftEffect]
  ) {
    let isFree = asked > term || (asked == term && canVote(for: sender))
    let isGranted = !hearsLeader && !awaitsSlowElection && isFree && mayLead(peerLast)
    answer(
      .preVoteResponse(term: isGranted ? asked : term, granted: isGranted), to: sender,
      into: &effects)
    if isGranted, asked > term, givesWay(to: sender, last: peerLast) {
      hasYielded = true
      becomeFollower(term: term, leader: nil, into: &effects)
    }
  }

  /// Whether this node has voted so recently that slow disks may still be storing the votes.
  /// Another campaign would end that election, and would be ended by the next one in turn.
  private var awaitsSlowElection: Bool {
    votingState.vote != nil && leader == nil && role != .preCandidate && timer.isExtended
      && timer.ticks < 2 * writeTicks
  }

  /// Whether this node ends its own pre-vote, because it has granted that of a node with a newer
  /// log or a lower number.
  ///
  /// Two nodes whose requests cross would otherwise both campaign, each with its own vote, and wait
  /// for a whole timeout. A node gives way only once, because the other one may be unable to win.
  private func givesWay(to sender: NodeID, last peerLast: EntryID) -> Bool {
    role == .preCandidate && !hasYielded && (peerLast != last || sender < id)
      && !configuration.canary.contains(.splitsVotes)
  }

  /// Counts an answer. A majority of grants starts the campaign. A refusal with this node's term
  /// does not end the pre-vote: the node asks again (``becomePreCandidate(into:)``) until it
  /// receives a message from a leader.
  mutating func receivePreVoteResponse(
    term answered: Term, isGranted: Bool, from position: Int, into effects: inout [RaftEffect]
  ) {
    if !isGranted && answered > term {
      becomeFollower(term: answered, leader: nil, into: &effects)
      return
    }
    guard case .preCandidate(var ballot) = state, !isGranted || answered == term.next,
      mayElect(last)
    else {
      return
    }
    ballot.record(position: position, isGranted: isGranted)
    state = .preCandidate(ballot)
    if outcome(of: ballot) == .won { becomeCandidate(isTransfer: false, into: &effects) }
  }

  /// Votes at most once in a term, and only for a candidate whose log is at least as up to date as
  /// this node's.
  mutating func receiveVoteRequest(
    term asked: Term, last peerLast: EntryID, isTransfer: Bool, from sender: NodeID,
    into effects: inout [RaftEffect]
  ) {
    if asked > term {
      // Do not adopt the new term either: that would depose a working leader.
      guard isTransfer || !hearsLeader else { return }
      becomeFollower(term: asked, leader: nil, into: &effects)
    }
    let isGranted =
      asked == term && canVote(for: sender) && (isTransfer || !isBoundByLease) && mayLead(peerLast)
    let response = RaftMessage.voteResponse(term: term, granted: isGranted)
    guard isGranted else {
      answer(response, to: sender, into: &effects)
      return
    }
    setVotingState(VotingState(term: term, vote: sender))
    timer.redraw(extraTicks: 2 * writeTicks)
    promise(response, to: sender, into: &effects)
  }

  /// Counts an answer. A majority of grants makes this node the leader.
  mutating func receiveVoteResponse(
    term answered: Term, isGranted: Bool, from position: Int, into effects: inout [RaftEffect]
  ) {
    guard isCurrentResponse(term: answered, into: &effects) else { return }
    guard case .candidate(var ballot) = state, mayElect(last) else { return }
    ballot.record(position: position, isGranted: isGranted)
    switch outcome(of: ballot) {
    case .open: state = .candidate(ballot)
    case .won: becomeLeader(into: &effects)
    case .lost: becomeFollower(term: term, leader: nil, into: &effects)
    }
  }

  /// Whether this node helps to elect a node whose log ends with `peerLast`: it holds everything
  /// that was committed with the help of this node.
  private func mayLead(_ peerLast: EntryID) -> Bool {
    voteRestriction == nil && mayElect(peerLast) && peerLast.isAtLeastAsUpToDate(as: last)
      && peerLast.isAtLeastAsUpToDate(as: voteFloor)
  }

  private func outcome(of ballot: Ballot) -> VoterSet.Outcome {
    let outcome: VoterSet.Outcome = ballot.outcome(in: voterSet)
    guard foundsUnanimously, last.index == .zero, outcome == .won else { return outcome }
    return ballot.grantedCount < voterSet.voters.count ? .open : .won
  }

  /// Whether ``mayFound`` allows a leader whose log ends there.
  func mayElect(_ end: EntryID) -> Bool { mayFound || end.index > .zero }

  /// Whether this node has not voted in this term and knows no leader of it, or has voted for
  /// `candidate`.
  private func canVote(for candidate: NodeID) -> Bool {
    votingState.vote == candidate || (votingState.vote == nil && leader == nil)
  }
}
