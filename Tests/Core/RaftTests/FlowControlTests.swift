// swift-format-ignore-file: NeverForceUnwrap
import Bytes
import Testing

@testable import Raft

@Suite struct FlowControlTests {
  private static func leader(byteCountMax: Int) -> RaftNode {
    var configuration = RaftConfiguration.test(nodeA, of: 3)
    configuration.inFlightByteCountMax = byteCountMax
    var node = RaftNode(
      configuration: configuration, votingState: VotingState(term: Term(1), vote: nil),
      log: RaftLogTerms([1]), commit: .zero, random: 7)
    node.winAndSettle()
    return node
  }

  private static func sent(after previous: UInt64, count: Int, byteCount: Int) -> RaftInput {
    .sent(
      AppendRequest(
        term: Term(2), previous: EntryID(previous, 2), commit: .zero,
        entryTerms: [Term](repeating: Term(2), count: count)),
      byteCount: byteCount, to: nodeB)
  }

  @Test func `unanswered appends stop at the limit in bytes`() {
    var node = Self.leader(byteCountMax: 100)
    #expect(node.take(.propose(count: 20)).appends(to: nodeB) == [[2, 4]])
    #expect(node.take(Self.sent(after: 2, count: 1, byteCount: 99)).appends(to: nodeB) == [[3, 4]])
    #expect(node.take(Self.sent(after: 3, count: 2, byteCount: 1)).appends(to: nodeB) == [])
    #expect(node.progress[1].inFlightByteCount == 100)
    #expect(node.takeAck(3, from: nodeB).appends(to: nodeB) == [[5, 4]])
  }

  @Test func `a report of an append that is no longer awaited changes nothing`() {
    var node = Self.leader(byteCountMax: 100)
    node.take(.propose(count: 20))
    #expect(node.take(Self.sent(after: 7, count: 1, byteCount: 10)).isEmpty)
    node.take(.unreachable(nodeB))
    #expect(node.take(Self.sent(after: 2, count: 4, byteCount: 10)).isEmpty)
    #expect(node.progress[1].next == LogIndex(3))
  }

  /// Lets one follower answer only one heartbeat in the time of three.
  private static func answerLate(_ node: inout RaftNode) {
    for round in 2...30 {
      node.takeTicks(6)
      node.take(.heartbeatResponse(term: Term(2), round: UInt64(round)), from: nodeB)
    }
  }

  @Test func `a leader steps down if its majority answers too late`() {
    var node = Self.leader(byteCountMax: 1 << 20)
    Self.answerLate(&node)
    #expect(node.role != .leader)
  }

  @Test func `large appends excuse late answers`() {
    var node = Self.leader(byteCountMax: 1 << 20)
    node.take(.propose(count: 1))
    node.take(Self.sent(after: 2, count: 1, byteCount: 1 << 20))
    Self.answerLate(&node)
    #expect(node.role == .leader)
  }

  @Test func `small appends excuse only a small delay`() {
    var node = Self.leader(byteCountMax: 1 << 20)
    node.take(.propose(count: 1))
    node.take(Self.sent(after: 2, count: 1, byteCount: 64 << 10))
    Self.answerLate(&node)
    #expect(node.role != .leader)
  }
}
