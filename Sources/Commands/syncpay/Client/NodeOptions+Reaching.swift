import TerminalKit
import SyncpayClient

extension NodeOptions {
  /// Returns the cluster that the addresses belong to.
  ///
  /// - Throws: `CommandFailure` if they belong to several clusters: a repeated payment would be
  ///   made in each. Also if no node answers and one refuses the credentials: that is no outage.
  func reach(
    _ client: NodeClient, also others: [NodeAddress] = [], within limit: Duration? = nil
  ) async throws(CommandFailure) -> ClusterView {
    let view = await client.cluster(
      from: try addresses() + others, within: limit ?? timeoutDuration)
    if view.nodes.isEmpty, let denial = view.denial { throw CommandFailure(.refused, denial) }
    if let mixture = view.mixture { throw CommandFailure(.usage, mixture) }
    return view
  }

  /// Repeats ``reach(_:also:within:)`` until a node answers or the time is up.
  func reachOne(_ client: NodeClient) async throws(CommandFailure) -> ClusterView {
    var rounds = NodeRounds(try addresses(), RetryPolicy(total: timeoutDuration))
    var view = try await reach(client)
    while view.nodes.isEmpty {
      // Each attempt asks all nodes. One without the time for a response would hide the reasons.
      rounds.endRound()
      guard await rounds.next() != nil, rounds.timeLeft > .milliseconds(100) else { break }
      view = try await reach(client, within: rounds.timeLeft)
    }
    return view
  }
}

extension NodeOptions {
  /// Runs `body` with a client of the nodes that respond. Without `waits`, it fails at once if none
  /// does.
  func withLedger<Result>(
    _ consistency: Consistency = .linearizable, waits: Bool = false,
    _ body: (LedgerClient) async throws -> Result
  ) async throws -> Result {
    try await withClient { client in
      let view: ClusterView = waits ? try await reachOne(client) : try await reach(client)
      guard !view.nodes.isEmpty else { throw CommandFailure.silent(view) }
      return try await body(ledger(client, view.nodes, consistency))
    }
  }

  func ledger(_ client: NodeClient, _ nodes: [NodeAddress], _ consistency: Consistency)
    -> LedgerClient
  {
    LedgerClient(
      client, seeds: nodes, isPinned: true, timeout: timeoutDuration,
      consistency: consistency.rawValue)
  }
}
