import TerminalKit
import SyncpayClient
import Bytes
import ClusterKit
import LedgerRecords
import NIOCore
import NIOPosix
import PlainText

/// Measures checkouts in lists, then pages of customers' entries, then single checkouts.
struct CheckoutsBenchmark: Sendable {
  private let settings: CheckoutsCommand
  private var workload: Workload

  init(_ settings: CheckoutsCommand) {
    self.settings = settings
    workload = Workload(.real, accounts: settings.accounts, seed: settings.shared.seed)
    workload.roles += ["capture", "read:events"]
  }

  func run() async throws -> BenchSection {
    let plan = BenchCluster.Plan(
      count: settings.replicas, daemon: settings.node.daemon, overrides: settings.node.overrides)
    var section = BenchSection(
      name: "checkouts",
      settings: workload.fields + [
        .count("replicas", settings.replicas), .count("rounds", settings.rounds),
        .count("checkouts_in_a_list", settings.listCount), .flag("entries", settings.entries),
        .count("connections", settings.connections),
      ])
    (section.results, section.totals) = try await withEventLoops(1) { group in
      try await BenchCluster.running(workload.completing(plan), on: group) { nodes in
        try await workload.prepare(nodes, on: group)
        let leader = nodes.addresses[try await nodes.leader(on: group)]
        let (rows, totals) = try await listsAndPages(at: leader, of: nodes.addresses, on: group)
        let (figures, share) = try await NodeState.indexing(nodes.addresses, on: group) {
          try await singles(at: nodes.addresses, on: group)
        }
        return (rows + [row("singles", figures, share: share)], totals)
      }
    }
    section.notes.append(
      "Rates count checkouts, or pages. The time of a checkout is that of its two requests.")
    return section
  }

  private func listsAndPages(
    at node: NodeAddress, of nodes: [NodeAddress], on group: any EventLoopGroup
  ) async throws -> (rows: [[Field]], totals: [Field]) {
    let connection = try await RequestConnection.open(node, on: group.next())
    defer { connection.close() }
    var random = SeededGenerator(seed: settings.shared.seed)
    let lists = (0..<settings.rounds).map { _ in
      (0..<settings.listCount).map { _ in Checkout(accounts: settings.accounts, &random) }
    }
    let requests = lists.map { self.requests(for: $0, to: node) }
    let (paid, share) = try await NodeState.indexing(nodes, on: group) {
      let paying = LoadGenerator(clients: 1, requests: lists.count)
      _ = try await paying.run {
        try await $0.loop { try await send(requests[$0], settings.listCount, over: connection) }
      }
      return paying.takeFigures()
    }
    let reading = LoadGenerator(clients: 1, requests: settings.pageCount)
    let entryCounts: [Int] = try await reading.run { client in
      var total: Int = 0
      try await client.loop { number in
        let name = lists[number % lists.count][number % settings.listCount].customer
        let line = "GET /v1/accounts/\(name.queryEncoded)/entries?order=desc&limit=50"
        let head = BatchRequests.head(line, to: node, key: workload.key?.text)
        let page = try await connection.ask(ByteBuffer(string: head + "\r\n"), within: .seconds(60))
        let count: Int = BatchRequests.count(of: #""other_account""#, in: page.body)
        guard count >= 2 else {
          throw CommandFailure(.refused, "\(line) gave no entries (\(page.status)).")
        }
        total += count
        return 1
      }
      return total
    }
    let mean: Double = Double(entryCounts[0]) / Double(settings.pageCount)
    return (
      [row("lists", paid, share: share), row("pages", reading.takeFigures(), share: 1)],
      [.real("entries_per_page", mean, decimals: 1)]
    )
  }

  private func singles(
    at nodes: [NodeAddress], on group: any EventLoopGroup
  ) async throws -> LoadFigures {
    let warmup = Duration.seconds(settings.seconds / 4)
    let load = LoadGenerator(
      clients: settings.connections, for: warmup + .seconds(settings.seconds))
    async let done: [Void] = load.run { client in
      let node = nodes[client.number % nodes.count]
      let connection = try await RequestConnection.open(node, on: group.next())
      defer { connection.close() }
      return try await onThread(of: connection.loop) { () -> Result<Void, any Error> in
        var random = SeededGenerator(seed: ~settings.shared.seed &- UInt64(client.number) << 32)
        do {
          try await client.loop { _ in
            let checkout = Checkout(accounts: settings.accounts, &random)
            return try await send(requests(for: [checkout], to: node), 1, over: connection)
          }
        } catch { return .failure(error) }
        return .success(())
      }.get()
    }
    try await Task.sleep(for: warmup)
    _ = load.takeFigures()
    _ = try await done
    return load.takeFigures()
  }

  /// One request with the holds, and one with the captures, as the client libraries send them.
  private func requests(for checkouts: [Checkout], to node: NodeAddress) -> [ByteBuffer] {
    let isBrief: Bool = checkouts.count > 1 && !settings.entries
    let line: String = "POST /v1/operations" + (isBrief ? "?entries=false" : "")
    return [checkouts.map(\.hold), checkouts.map(\.capture)].map { operations in
      let body: String = "[\(operations.joined(separator: ","))]"
      return ByteBuffer(
        string: BatchRequests.head(line, to: node, key: workload.key?.text)
          + "Content-Type: application/json\r\n"
          + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
    }
  }

  /// Returns `count` if each request has applied this many operations.
  private func send(
    _ requests: [ByteBuffer], _ count: Int, over connection: RequestConnection
  ) async throws -> Int {
    for request in requests {
      let answer = try await connection.ask(request, within: .seconds(60))
      guard BatchRequests.count(of: #"status":"applied""#, in: answer.body) == count else {
        throw CommandFailure(.refused, "not all operations were applied (\(answer.status)).")
      }
    }
    return count
  }

  private func row(_ work: String, _ figures: LoadFigures, share: Double) -> [Field] {
    let times: [Field] = [50, 99].map {
      .real("p\($0)_ms", figures.latency(percentile: Double($0)).seconds * 1000, decimals: 2)
    }
    let indexed: Field = .real("indexed_per_second", figures.rate * share)
    return [.text("work", work), .real("per_second", figures.rate)] + times + [indexed]
  }
}
