import Bytes
import Raft
import Testing

/// A node whose disk lost entries that it may have acknowledged (FAST '18, "Protocol-aware recovery
/// for consensus-based storage"). It neither votes nor campaigns until it holds the committed
/// entries again.
@Suite struct AbstainingTests {
  private func node() -> RaftNode {
    RaftNode.member(nodeB, of: .voters(3), term: 5, log: [1, 1], voteRestriction: 4)
  }

  @Test func `it refuses votes and pre-votes even for the most up-to-date log`() {
    var node = node()
    #expect(
      node.take(.preVoteRequest(term: Term(6), last: EntryID(9, 5)), from: nodeC).messages(
        to: nodeC) == [.preVoteResponse(term: Term(5), granted: false)])
    for isTransfer in [false, true] {
      let term = isTransfer ? Term(7) : Term(6)
      let request = RaftMessage.voteRequest(
        term: term, last: EntryID(9, 5), transfer: isTransfer)
      #expect(
        node.take(request, from: nodeC).messages(to: nodeC)
          == [.voteResponse(term: term, granted: false)])
    }
    #expect(node.votingState.vote == nil)
  }

  @Test func `it does not campaign, even on timeoutNow`() {
    var node = node()
    node.takeTicks(100)
    node.take(.timeoutNow(term: Term(5)), from: nodeA)
    #expect(node.role == .follower)
    #expect(node.term == Term(5))
    var lone = RaftNode.member(nodeA, of: .voters(1), term: 5, log: [1], voteRestriction: 4)
    lone.takeTicks(100)
    #expect(lone.role == .follower)
  }

  @Test func `it follows a leader and acknowledges what it holds`() {
    var node = node()
    let effects = node.takeAppend(term: 5, after: EntryID(2, 1), [3, 4], from: nodeA)
    #expect(effects.messages(to: nodeA) == [.accepted(Term(5), 4)])
  }

  @Test func `an entry of a later term, once durable, makes it a voter again`() {
    var node = node()
    node.takeAppend(term: 5, after: EntryID(2, 1), [4], from: nodeA)
    node.take(.persisted(EntryID(3, 4)))
    #expect(node.voteRestriction == Term(4))
    node.takeAppend(term: 5, after: EntryID(3, 4), [5], from: nodeA)
    #expect(node.voteRestriction == Term(4))
    node.take(.persisted(EntryID(4, 5)))
    #expect(node.voteRestriction == nil)
    node.takeTicks(20)
    #expect(node.role == .preCandidate)
  }

  @Test func `a log that ends in a later term makes it a voter from the start`() {
    let node = RaftNode.member(nodeB, of: .voters(3), term: 5, log: [1, 5], voteRestriction: 4)
    #expect(node.voteRestriction == nil)
    let same = RaftNode.member(nodeB, of: .voters(3), term: 5, log: [1, 4], voteRestriction: 4)
    #expect(same.voteRestriction == Term(4))
  }

  @Test func `a node with a vote floor votes only for logs at least as new`() {
    let floor = EntryID(4, 3)
    for (last, isGranted) in [
      (EntryID(9, 2), false), (EntryID(3, 3), false), (EntryID(4, 3), true), (EntryID(1, 4), true),
    ] {
      var node = RaftNode.member(nodeB, of: .voters(3), term: 5, log: [1, 1], voteFloor: floor)
      #expect(
        node.take(.preVoteRequest(term: Term(6), last: last), from: nodeC).messages(to: nodeC)
          == [.preVoteResponse(term: Term(isGranted ? 6 : 5), granted: isGranted)])
      #expect(
        node.take(.voteRequest(term: Term(6), last: last, transfer: false), from: nodeC)
          .messages(to: nodeC) == [.voteResponse(term: Term(6), granted: isGranted)])
    }
  }

  @Test func `a node with a vote floor campaigns only when its log has reached it`() {
    var node = RaftNode.member(
      nodeB, of: .voters(3), term: 5, log: [1, 1], voteFloor: EntryID(4, 3))
    node.takeTicks(100)
    node.take(.timeoutNow(term: Term(5)), from: nodeA)
    #expect(node.role == .follower && node.isAbstaining)
    node.takeAppend(term: 5, after: EntryID(2, 1), [3, 3], from: nodeA)
    node.take(.persisted(EntryID(3, 3)))
    #expect(node.isAbstaining)
    node.take(.persisted(EntryID(4, 3)))
    #expect(!node.isAbstaining)
    node.takeTicks(20)
    #expect(node.role == .preCandidate)
    let newer = RaftNode.member(
      nodeB, of: .voters(3), term: 5, log: [4], voteFloor: EntryID(4, 3))
    #expect(!newer.isAbstaining)
  }

  @Test func `after restrictVote a node abstains through the next leader's term`() {
    var node = RaftNode.member(nodeB, of: .voters(3), term: 3, log: [1, 1])
    node.take(.restrictVote)
    #expect(node.voteRestriction == Term(3) && node.term == Term(4))
    // The lost entries may be of this leader's term.
    node.takeHeartbeat(9, from: nodeA)
    #expect(node.voteRestriction == Term(9) && node.term == Term(10) && node.leader == nil)
    node.takeAppend(term: 10, after: EntryID(2, 1), [9], from: nodeA)
    node.take(.persisted(EntryID(3, 9)))
    #expect(node.voteRestriction == Term(9))
    node.takeAppend(term: 10, after: EntryID(3, 9), [10], from: nodeA)
    node.take(.persisted(EntryID(4, 10)))
    #expect(node.voteRestriction == nil)
  }

  @Test func `a leader that loses entries fails its waiting reads`() {
    var node = RaftNode.test()
    node.winAndSettle()
    node.take(.read(context: 7, ticksOverdue: 0))
    #expect(node.take(.restrictVote).contains(.readFailed(context: 7)))
    #expect(node.role == .follower)
  }

  @Test func `one message cannot use up the range of terms`() {
    var node = RaftNode.member(nodeB, of: .voters(3), term: 3, log: [1, 1])
    let near = Term(3 + RaftNode.termsAheadMax)
    for far in [near.next, RaftNode.termMax] {
      node.take(.heartbeatRequest(term: far, commit: .zero, round: 1), from: nodeC)
      node.take(.voteRequest(term: far, last: EntryID(9, 5), transfer: true), from: nodeC)
      node.take(.heartbeatResponse(term: far, round: 1), from: nodeC)
      #expect(node.term == Term(3))
    }
    node.take(.heartbeatRequest(term: near, commit: .zero, round: 1), from: nodeC)
    #expect(node.term == near && node.leader == nodeC)
    // A node with an empty log may join a cluster with any term.
    var new = RaftNode.member(nodeB, of: .voters(3), term: 0, log: [])
    new.take(.heartbeatRequest(term: near.next.next, commit: .zero, round: 1), from: nodeC)
    #expect(new.leader == nodeC)
  }
}
