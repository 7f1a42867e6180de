import Bytes
import Raft
import Testing

/// Leases (thesis §6.4.1): while a lease lasts no other leader may be elected. So a node that gave
/// a lease refuses votes until it ends, whatever messages it receives.
@Suite struct LeaseTests {
  private let voters = Membership.voters(3)
  private let read = RaftInput.read(context: 1, ticksOverdue: 0)

  /// Node 1 of 3 as the leader, with a lease of 6 ticks that node 2's answer has just started.
  private func holder() -> RaftNode {
    var node = RaftNode.member(nodeA, of: voters, leaseTicks: 6)
    node.winAndSettle()
    node.take(.heartbeatResponse(term: node.term, round: 1, promisedTicks: 10), from: nodeB)
    return node
  }

  @Test func `a leader with a lease answers reads without a heartbeat round`() {
    var node = holder()
    #expect(node.take(read) == [.readReady(context: 1, index: node.commit)])
  }

  @Test(arguments: [0, 9]) func `an answer that promises too little gives no lease`(ticks: Int) {
    var node = RaftNode.member(nodeA, of: voters, leaseTicks: 6)
    node.winAndSettle()
    node.take(.heartbeatResponse(term: node.term, round: 1, promisedTicks: ticks), from: nodeB)
    #expect(node.take(read).messages(to: nodeB).count == 1)
    // It still confirms a read.
    #expect(
      node.take(.heartbeatResponse(term: node.term, round: 2, promisedTicks: ticks), from: nodeB)
        .contains(.readReady(context: 1, index: node.commit)))
  }

  @Test(arguments: [(0, 0), (6, 10)])
  func `a node says for how long it refuses votes`(lease: Int, promised: Int) {
    var node = RaftNode.member(nodeB, of: voters, leaseTicks: lease)
    #expect(
      node.takeHeartbeat(1, from: nodeA).messages(to: nodeA)
        == [.heartbeatResponse(term: Term(1), round: 1, promisedTicks: promised)])
  }

  @Test func `a node that restarts without leases waits for the one that it may have given`() {
    var node = RaftNode(
      configuration: .test(nodeB), votingState: VotingState(term: Term(1), vote: nil),
      log: RaftLogTerms([1]), commit: .zero, mayHaveGivenLease: true, random: 7)
    let vote = RaftMessage.voteRequest(term: Term(7), last: EntryID(9, 6), transfer: false)
    node.takeTicks(9)
    #expect(node.take(vote, from: nodeC).isEmpty)
    node.take(.tick)
    #expect(
      node.take(vote, from: nodeC).messages(to: nodeC)
        == [.voteResponse(term: Term(7), granted: true)])
  }

  @Test(arguments: [(1, 10), (2, 1)] as [(UInt64, Int)])
  func `the last voter waits after a restart until its leader is known to have left`(
    commit: UInt64, ticks: Int
  ) {
    var memberships = MembershipLog(initial: .voters(2))
    memberships.append(MembershipEntry(index: LogIndex(2), membership: Membership(voters: [nodeB])))
    var node = RaftNode(
      configuration: .test(nodeB, of: 2), votingState: VotingState(term: Term(1), vote: nil),
      log: RaftLogTerms([1, 1]), commit: LogIndex(commit), memberships: memberships,
      mayHaveGivenLease: true, random: 7)
    node.takeTicks(ticks - 1)
    #expect(node.role == .follower)
    node.take(.tick)
    #expect(node.role == .leader)
  }

  @Test func `a lease ends after its ticks`() {
    var node = holder()
    node.takeTicks(5)
    #expect(node.take(read) == [.readReady(context: 1, index: node.commit)])
    node.take(.tick)
    #expect(node.take(read).messages(to: nodeB).count == 1)
  }

  @Test func `the loss of the leader's connection does not end the lease that a node gave`() {
    var node = RaftNode.member(nodeB, of: voters, leaseTicks: 6)
    node.take(.heartbeatRequest(term: Term(1), commit: .zero, round: 1), from: nodeA)
    node.take(.unreachable(nodeA))
    let vote = RaftMessage.voteRequest(term: Term(7), last: EntryID(9, 6), transfer: false)
    node.takeTicks(9)
    #expect(node.take(vote, from: nodeC).isEmpty)
    node.take(.tick)
    #expect(node.take(vote, from: nodeC).messages(to: nodeC).count == 1)
  }

  @Test func `a node that gave a lease does not vote for itself before it ends`() {
    var node = RaftNode.member(nodeB, of: voters, leaseTicks: 6)
    node.take(.heartbeatRequest(term: Term(1), commit: .zero, round: 1), from: nodeA)
    node.takeTicks(2)
    node.take(.unreachable(nodeA))
    #expect(node.takeTicks(7).isEmpty)
    #expect(node.take(.tick).messages(to: nodeC).count == 1)
  }

  @Test func `overdue ticks count against the lease`() {
    var node = holder()
    node.takeTicks(2)
    #expect(node.take(.read(context: 1, ticksOverdue: 3)).count == 1)
    #expect(node.take(.read(context: 2, ticksOverdue: 4)).messages(to: nodeB).count == 1)
  }

  @Test func `a lease starts when its heartbeat round was sent`() {
    var node = RaftNode.member(nodeA, of: voters, leaseTicks: 6)
    node.winAndSettle()
    node.takeTicks(5)
    node.take(.heartbeatResponse(term: node.term, round: 1, promisedTicks: 10), from: nodeB)
    #expect(node.take(read) == [.readReady(context: 1, index: node.commit)])
    node.take(.tick)
    #expect(node.take(read).messages(to: nodeB).count == 1)
  }

  @Test func `an answer to a round older than a lease gives no lease`() {
    var node = RaftNode.member(nodeA, of: voters, leaseTicks: 6)
    node.winAndSettle()
    node.takeTicks(6)
    node.take(.heartbeatResponse(term: node.term, round: 1, promisedTicks: 10), from: nodeB)
    #expect(node.take(read).messages(to: nodeB).count == 1)
  }

  @Test func `there is no lease without an answer or when leases are off`() {
    var node = RaftNode.member(nodeA, of: voters, leaseTicks: 6)
    node.winAndSettle()
    #expect(node.take(read).messages(to: nodeB).count == 1)
    var other = RaftNode.member(nodeA, of: voters)
    other.winAndSettle()
    other.take(.heartbeatResponse(term: other.term, round: 1, promisedTicks: 10), from: nodeB)
    #expect(other.take(read).messages(to: nodeB).count == 1)
  }

  @Test func `a learner's answer gives no lease`() {
    let membership = Membership(voters: [nodeA, nodeB, nodeC], learners: [nodeD])
    var node = RaftNode.member(nodeA, of: membership, leaseTicks: 6)
    node.winAndSettle()
    node.take(.heartbeatResponse(term: node.term, round: 1, promisedTicks: 10), from: nodeD)
    #expect(node.take(read).messages(to: nodeB).count == 1)
  }

  @Test func `after a transfer was started the term has no lease`() {
    var node = holder()
    node.take(.transferLeadership(to: nodeB))
    #expect(node.take(read).messages(to: nodeB).count == 1)
    for _ in 0..<5 {
      node.takeTicks(2)
      for peer in [nodeB, nodeC] { node.takeAck(node.last.index.rawValue, from: peer) }
    }
    #expect(!node.isTransferring)
    #expect(node.role == .leader)
    node.takeTicks(2)
    let round = node.heartbeatRound()
    node.take(.heartbeatResponse(term: node.term, round: round, promisedTicks: 10), from: nodeB)
    #expect(node.take(.read(context: 2, ticksOverdue: 0)).messages(to: nodeB).count == 1)
  }

  @Test func `while the voters change a lease needs both majorities`() throws {
    let membership = Membership(voters: [nodeA, nodeB, nodeC], learners: [nodeD, nodeE])
    var node = RaftNode.member(nodeA, of: membership, leaseTicks: 6)
    node.winAndSettle()
    for learner in [nodeD, nodeE] { node.takeAck(2, from: learner) }
    try node.change(voters: [nodeA, nodeD, nodeE])
    node.take(.heartbeatResponse(term: node.term, round: 1, promisedTicks: 10), from: nodeB)
    #expect(node.take(read).messages(to: nodeB).count == 1)
    node.take(.heartbeatResponse(term: node.term, round: 1, promisedTicks: 10), from: nodeD)
    #expect(
      node.take(.read(context: 2, ticksOverdue: 0)) == [.readReady(context: 2, index: node.commit)])
  }

  // MARK: Nodes that gave a lease

  private let vote = RaftMessage.voteRequest(term: Term(7), last: EntryID(9, 6), transfer: false)
  private let preVote = RaftMessage.preVoteRequest(term: Term(7), last: EntryID(9, 6))

  @Test func `with leases a restarted node waits before it votes`() {
    var node = RaftNode.member(nodeB, of: voters, leaseTicks: 6)
    node.takeTicks(9)
    #expect(node.take(vote, from: nodeC).isEmpty)
    #expect(node.role == .follower)
    node.take(.tick)
    #expect(!node.take(vote, from: nodeC).isEmpty)
  }

  @Test func `without leases a restarted node votes at once`() {
    var node = RaftNode.member(nodeB, of: voters)
    #expect(!node.take(vote, from: nodeC).isEmpty)
  }

  @Test(arguments: [
    RaftMessage.preVoteResponse(term: Term(6), granted: false), .accepted(Term(6), 1),
    .voteResponse(term: Term(6), granted: false), .heartbeatResponse(term: Term(6), round: 1),
  ])
  func `a later term does not end the lease that a node gave`(news: RaftMessage) {
    // Late answers from node 3 to requests that node 2 sent before it followed node 1.
    var node = RaftNode.member(nodeB, of: voters, leaseTicks: 6)
    node.takeHeartbeat(2, from: nodeA)
    node.takeTicks(9)
    node.takeHeartbeat(2, from: nodeA, round: 2)
    node.takeTicks(9)
    node.take(news, from: nodeC)
    #expect(node.term == Term(6))
    #expect(
      node.take(preVote, from: nodeC).messages(to: nodeC)
        == [.preVoteResponse(term: Term(6), granted: false)])
    let same = RaftMessage.voteRequest(term: Term(6), last: EntryID(9, 5), transfer: false)
    #expect(
      node.take(same, from: nodeC).messages(to: nodeC)
        == [.voteResponse(term: Term(6), granted: false)])
    #expect(node.take(vote, from: nodeC).isEmpty)
    node.take(.tick)
    #expect(node.take(vote, from: nodeC).messages(to: nodeC).count == 1)
  }

  @Test func `a single voter respects the lease of the leader that left`() {
    let final = MembershipEntry(index: LogIndex(2), membership: .voters(1))
    var node = RaftNode.member(nodeA, of: voters, leaseTicks: 6)
    node.takeHeartbeat(2, from: nodeC)
    let request = AppendRequest(
      term: Term(2), previous: EntryID(1, 1), commit: LogIndex(1), entryTerms: [Term(2)],
      memberships: [final])
    node.take(.appendRequest(request), from: nodeC)
    node.takeTicks(9)
    #expect(node.role == .follower)
    node.takeTicks(11)
    #expect(node.role == .leader)
  }

  @Test func `a restarted single voter waits unless it never had other members`() {
    let final = MembershipEntry(index: LogIndex(1), membership: .voters(1))
    var node = RaftNode.member(nodeA, of: voters, changes: [final], leaseTicks: 6)
    node.takeTicks(9)
    #expect(node.role == .follower)
    node.take(.tick)
    #expect(node.role == .leader)
    var alone = RaftNode.member(nodeA, of: .voters(1), leaseTicks: 6)
    alone.take(.tick)
    #expect(alone.role == .leader)
  }
}

extension RaftNode {
  /// The next heartbeat round of a leader. A read makes the leader send it.
  fileprivate mutating func heartbeatRound() -> UInt64 {
    for message in take(.read(context: 99, ticksOverdue: 10)).messages(to: nodeB) {
      if case .heartbeatRequest(_, _, let round) = message { return round }
    }
    return 0
  }
}
