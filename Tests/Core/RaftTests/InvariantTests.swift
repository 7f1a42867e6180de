import Bytes
import Testing

@testable import Raft

/// A node whose state is impossible must stop, also in the optimized build.
@Suite struct InvariantTests {
  @Test func `a node stops if more is durable than its log holds`() async {
    await #expect(processExitsWith: .failure) {
      var node = RaftNode.test()
      node.durable = LogIndex(9)
      node.take(.tick)
    }
  }
}
