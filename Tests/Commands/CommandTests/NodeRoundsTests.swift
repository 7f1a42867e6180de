import SyncpayClient
import CommandKit
import Testing

@Suite struct `Rounds over nodes` {
  private func nodes(_ ports: [Int]) -> [NodeAddress] {
    ports.map { NodeAddress(url: "http://127.0.0.1:\($0)", name: "\($0)") }
  }

  @Test func `a node that was silent is asked last, also by later requests`() async throws {
    let all = nodes(try LoopbackPorts.reserve(3))
    let silent = SilentNodes()
    let policy = RetryPolicy(total: .seconds(600))
    try await NodeClient.with { client in
      var rounds = NodeRounds(all, policy, silent: silent)
      let first = try #require(await rounds.next())
      #expect(first.node.url == all[0].url)
      #expect((try? await rounds.send(.get("/ping"), first, with: client)) == nil)
    }
    var later = NodeRounds(all, policy, silent: silent)
    var order: [String] = []
    while !later.isRoundOver, let attempt = await later.next() { order.append(attempt.node.url) }
    #expect(order == [all[1], all[2], all[0]].map(\.url))
  }

  @Test func `a caller can end a round`() async throws {
    var rounds = NodeRounds(nodes([1, 2, 3]), startingAt: 1, RetryPolicy(total: .seconds(600)))
    #expect(await rounds.next()?.node.name == "2")
    #expect(await rounds.next()?.node.name == "3")
    rounds.endRound()
    #expect(await rounds.next()?.node.name == "2")
    var late = NodeRounds(nodes([1]), RetryPolicy(total: .zero))
    #expect(await late.next() == nil)
  }
}
