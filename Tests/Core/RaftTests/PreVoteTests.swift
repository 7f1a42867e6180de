import Bytes
import Raft
import Testing

/// Pre-vote (thesis §9.6) and leader stickiness (§4.2.3).
@Suite struct PreVoteTests {
  @Test func `a follower without a leader sends pre-votes and keeps its term`() {
    var node = RaftNode.test()
    var effects: [RaftEffect] = []
    while node.role == .follower { effects = node.take(.tick) }
    let request = RaftMessage.preVoteRequest(term: Term(2), last: EntryID(1, 1))
    #expect(
      effects == [
        .roleChanged(.preCandidate, term: Term(1), leader: nil),
        .send(request, to: nodeB), .send(request, to: nodeC),
      ])
    #expect(node.term == Term(1))
  }

  @Test func `an isolated node never raises its term`() {
    var node = RaftNode.test()
    node.takeTicks(1000)
    #expect(node.term == Term(1))
    #expect(node.role == .preCandidate)
  }

  @Test func `a pre-vote changes no state`() {
    var node = RaftNode.test()
    for candidate in [nodeB, nodeC] {
      #expect(
        node.take(.preVoteRequest(term: Term(2), last: EntryID(1, 1)), from: candidate) == [
          .send(.preVoteResponse(term: Term(2), granted: true), to: candidate)
        ])
    }
    #expect(node.votingState == VotingState(term: Term(1), vote: nil))
  }

  @Test func `a pre-vote is refused for an old log or an old term`() {
    var node = RaftNode.test(term: 4, vote: nodeC, log: [1, 2])
    let refusal = [RaftEffect.send(.preVoteResponse(term: Term(4), granted: false), to: nodeB)]
    #expect(node.take(.preVoteRequest(term: Term(5), last: EntryID(9, 1)), from: nodeB) == refusal)
    #expect(node.take(.preVoteRequest(term: Term(4), last: EntryID(9, 2)), from: nodeB) == refusal)
    #expect(node.take(.preVoteRequest(term: Term(3), last: EntryID(9, 2)), from: nodeB) == refusal)
  }

  @Test func `a refusal with a later term makes the node adopt that term`() {
    var node = RaftNode.test()
    node.becomePreCandidate()
    node.take(.preVoteResponse(term: Term(6), granted: false), from: nodeB)
    #expect(node.role == .follower)
    #expect(node.term == Term(6))
  }

  @Test func `a grant with a later term does not change the node's term`() {
    var node = RaftNode.test()
    #expect(node.take(.preVoteResponse(term: Term(6), granted: true), from: nodeB).isEmpty)
    #expect(node.term == Term(1))
  }

  @Test func `a node with a live leader refuses pre-votes and votes`() {  // §4.2.3
    var node = RaftNode.test()
    node.take(.heartbeatRequest(term: Term(1), commit: .zero, round: 1), from: nodeB)
    node.takeTicks(9)
    let vote = RaftMessage.voteRequest(term: Term(7), last: EntryID(9, 6), transfer: false)
    #expect(node.take(vote, from: nodeC).isEmpty)
    #expect(node.term == Term(1))
    let preVote = RaftMessage.preVoteRequest(term: Term(7), last: EntryID(9, 6))
    #expect(
      node.take(preVote, from: nodeC) == [
        .send(.preVoteResponse(term: Term(1), granted: false), to: nodeC)
      ])
    node.take(.tick)
    if node.role == .follower {
      #expect(
        node.take(vote, from: nodeC).messages(to: nodeC) == [
          .voteResponse(term: Term(7), granted: true)
        ])
    }
  }

  @Test func `voters that lost the leader's connection ask one after the other`() {
    let heartbeat = RaftMessage.heartbeatRequest(term: Term(1), commit: .zero, round: 1)
    let request = RaftMessage.preVoteRequest(term: Term(2), last: EntryID(1, 1))
    for (id, ticks) in [(nodeA, 1), (nodeB, 3)] {
      var node = RaftNode.test(id)
      let other = id == nodeA ? nodeB : nodeA
      node.take(heartbeat, from: nodeC)
      node.take(.unreachable(other))
      #expect(node.take(request, from: other).messages(to: other).first?.isGrant == false)
      node.take(.unreachable(nodeC))
      #expect(node.take(request, from: other).messages(to: other).first?.isGrant == true)
      node.takeTicks(ticks - 1)
      #expect(node.role == .follower)
      node.take(.tick)
      #expect(node.role == .preCandidate)
    }
  }

  @Test func `a leader that is heard again after its connection broke is followed as before`() {
    let heartbeat = RaftMessage.heartbeatRequest(term: Term(1), commit: .zero, round: 1)
    var node = RaftNode.test()
    node.take(heartbeat, from: nodeC)
    node.take(.unreachable(nodeC))
    node.take(heartbeat, from: nodeC)
    node.takeTicks(9)
    #expect(node.role == .follower && node.leader == nodeC)
    let request = RaftMessage.preVoteRequest(term: Term(2), last: EntryID(1, 1))
    #expect(node.take(request, from: nodeB).messages(to: nodeB).first?.isGrant == false)
  }

  @Test func `a leader refuses pre-votes and votes`() {  // §4.2.3
    var node = RaftNode.test()
    node.win()
    let vote = RaftMessage.voteRequest(term: Term(7), last: EntryID(9, 6), transfer: false)
    #expect(node.take(vote, from: nodeC).isEmpty)
    #expect(
      node.take(.preVoteRequest(term: Term(7), last: EntryID(9, 6)), from: nodeC) == [
        .send(.preVoteResponse(term: Term(2), granted: false), to: nodeC)
      ])
    #expect(node.role == .leader)
  }

  @Test func `a node with a later term causes a new election`() {  // §9.6
    var ahead = RaftNode.test(nodeC, term: 8)
    let effects = ahead.take(
      .heartbeatRequest(term: Term(2), commit: .zero, round: 3), from: nodeA)
    #expect(effects == [.send(.heartbeatResponse(term: Term(8), round: 0), to: nodeA)])
    var leader = RaftNode.test()
    leader.win()
    leader.take(.heartbeatResponse(term: Term(8), round: 0), from: nodeC)
    #expect(leader.role == .follower)
    #expect(leader.term == Term(8))
  }

  // MARK: Repeated pre-vote requests

  /// A node of a cluster of `count` nodes, with a seed that draws the shortest election timeout.
  private func hasty(of count: UInt16) -> RaftNode {
    for seed: UInt64 in 0..<1000 {
      let node = RaftNode.test(of: count, seed: seed)
      var probe = node
      probe.takeTicks(10)
      if probe.role == .preCandidate { return node }
    }
    preconditionFailure("one seed of eleven draws the shortest wait")
  }

  /// Ticks are not synchronized between nodes, and the last heartbeat reaches one node a little
  /// later than another. Voters that received a message from the leader within the shortest timeout
  /// refuse (§4.2.3), and grant one tick later. The node asks again without waiting for a whole
  /// election timeout (Raft §5.1). With three nodes the one refusal leaves the vote undecided; with
  /// four the two refusals lose it.
  @Test(arguments: [UInt16(3), 4])
  func `a pre-vote refused a tick too early is repeated after a heartbeat interval`(count: UInt16) {
    let leader = NodeID(count)
    var asker = hasty(of: count)
    var others = (2..<count).map { RaftNode.test(NodeID($0), of: count) }
    asker.takeHeartbeat(1, from: leader)
    asker.takeTicks(10)
    #expect(asker.role == .preCandidate)
    let request = RaftMessage.preVoteRequest(term: Term(2), last: EntryID(1, 1))
    for position in others.indices {
      others[position].takeHeartbeat(1, from: leader)
      others[position].takeTicks(9)
      let refusal = RaftMessage.preVoteResponse(term: Term(1), granted: false)
      #expect(others[position].take(request, from: nodeA).messages(to: nodeA) == [refusal])
      #expect(asker.take(refusal, from: others[position].id).isEmpty)
    }
    #expect(asker.takeTicks(1).isEmpty)
    let again = asker.takeTicks(1)
    for position in others.indices {
      #expect(again.messages(to: others[position].id) == [request])
      others[position].takeTicks(1)
      for answer in others[position].take(request, from: nodeA).messages(to: nodeA) {
        asker.take(answer, from: others[position].id)
      }
    }
    #expect(asker.role == .candidate)
  }

  @Test func `pre-votes are repeated each heartbeat interval until a leader appears`() {
    var node = RaftNode.test()
    node.becomePreCandidate()
    #expect(node.takeTicks(100).messages(to: nodeB).count == 50)
    node.takeHeartbeat(1, from: nodeB)
    #expect(node.role == .follower)
    #expect(node.takeTicks(9).isEmpty)
  }

  @Test func `grants of one pre-vote round do not count for the next`() {
    var node = RaftNode.test(of: 5)
    let grant = RaftMessage.preVoteResponse(term: Term(2), granted: true)
    node.becomePreCandidate()
    node.take(grant, from: nodeB)
    node.takeTicks(2)
    node.take(grant, from: nodeC)
    #expect(node.role == .preCandidate)
    node.take(grant, from: nodeB)
    #expect(node.role == .candidate)
  }

  /// Only node 1's log can win, so no election by another node hides that node 1 waits too long. It
  /// must win as soon as its own timeout and the shortest timeout of the other voter have passed
  /// and it has asked again.
  @Test func `the only possible winner wins within one timeout for any clock offset`() {
    for seed: UInt64 in 0..<60 {
      for lead in -3...3 {
        var winner = RaftNode.test(log: [1, 1], seed: seed)
        var voter = RaftNode.test(nodeB, seed: seed + 1000)
        winner.takeHeartbeat(1, from: nodeC)
        voter.takeHeartbeat(1, from: nodeC)
        var ticks = 0
        if lead > 0 { winner.takeTicks(lead) } else { voter.takeTicks(-lead) }
        while winner.role != .candidate && ticks < 100 {
          ticks += 1
          for message in winner.take(.tick).messages(to: nodeB) {
            for answer in voter.take(message, from: nodeA).messages(to: nodeA) {
              winner.take(answer, from: nodeB)
            }
          }
          for message in voter.take(.tick).messages(to: nodeA) { winner.take(message, from: nodeB) }
        }
        #expect(ticks <= 23, "seed \(seed), \(lead) ticks ahead")
      }
    }
  }

  @Test func `of two nodes whose pre-votes cross only one campaigns`() {
    var nodes = [RaftNode.test(nodeA), RaftNode.test(nodeB)]
    for place in nodes.indices {
      let other = nodes[1 - place].id
      nodes[place].becomePreCandidate()
      let answers = nodes[place].take(
        .preVoteRequest(term: Term(2), last: EntryID(1, 1)), from: other)
      #expect(answers.messages(to: other) == [.preVoteResponse(term: Term(2), granted: true)])
      nodes[place].take(.preVoteResponse(term: Term(2), granted: true), from: other)
    }
    #expect(nodes.map(\.role) == [.candidate, .follower])
    #expect(nodes[1].votingState == VotingState(term: Term(1), vote: nil))
  }

  @Test func `a node gives way only once`() {
    var node = RaftNode.test(nodeB)
    for role in [RaftRole.follower, .preCandidate] {
      node.becomePreCandidate()
      node.take(.preVoteRequest(term: Term(2), last: EntryID(1, 1)), from: nodeA)
      #expect(node.role == role)
    }
  }

  @Test func `a node that has withdrawn votes, and does not campaign`() {
    var node = RaftNode.test()
    node.isWithdrawn = true
    #expect(node.takeTicks(100).messages(to: nodeB).isEmpty)
    node.take(.voteRequest(term: Term(2), last: EntryID(1, 1), transfer: false), from: nodeB)
    #expect(node.votingState.vote == nodeB)
  }

  @Test func `an election on slow disks is not disturbed by pre-votes`() {
    var node = RaftNode.test()
    node.writeTicks = 30
    node.becomePreCandidate()
    node.take(.preVoteResponse(term: Term(2), granted: true), from: nodeB)
    let request = RaftMessage.preVoteRequest(term: Term(3), last: EntryID(1, 1))
    for answer in [
      .preVoteResponse(term: Term(2), granted: false),
      RaftMessage.preVoteResponse(term: Term(3), granted: true),
    ] {
      node.takeTicks(30)
      #expect(node.take(request, from: nodeC).messages(to: nodeC) == [answer])
    }
  }

  @Test func `a candidate with a slow disk waits longer for its votes`() {
    var node = RaftNode.test()
    node.writeTicks = 30
    node.becomePreCandidate()
    node.take(.preVoteResponse(term: Term(2), granted: true), from: nodeB)
    node.takeTicks(69)
    #expect(node.role == .candidate)
    node.takeTicks(11)
    #expect(node.role == .preCandidate)
  }
}

extension RaftMessage {
  /// Whether a pre-vote is granted; nil for other messages.
  fileprivate var isGrant: Bool? {
    if case .preVoteResponse(_, let granted) = self { granted } else { nil }
  }
}
