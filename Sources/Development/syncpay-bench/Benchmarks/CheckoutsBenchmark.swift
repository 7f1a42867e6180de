import TerminalKit
import SyncpayClient
import Bytes
import ClusterKit
import LedgerRecords
import NIOCore
import NIOPosix
import PlainText

/// Measures checkouts in lists, single checkouts, and pages of customers' entries.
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
    var random = SeededGenerator(seed: settings.shared.seed)
    let lists: [[Checkout]] = (0..<settings.rounds).map { _ in
      (0..<settings.listCount).map { _ in Checkout(accounts: settings.accounts, &random) }
    }
    let writes: [[Field]] = try await afterSending(lists, plan) { nodes, _, sent, group in
      let (figures, share) = try await NodeState.indexing(nodes.addresses, on: group) {
        try await singles(at: nodes.addresses, on: group)
      }
      return [sent, row("singles", figures, share: share)]
    }
    // Each list now fills a segment, so a customer's entries are spread as they are after months.
    var spread: BenchCluster.Plan = plan
    spread.overrides.insert("segment.bytes_max=65536", at: 0)
    let reads = try await afterSending(lists, spread) { nodes, leader, _, group in
      try await nodes.waitForIDFiles()
      return [
        try await pages(of: lists, "linearizable", at: leader, on: group),
        try await pages(of: lists, "local", at: leader, on: group),
      ]
    }
    section.results = [
      writes[0], row("pages", reads[0].figures, share: 1), writes[1],
      row("local pages", reads[1].figures, share: 1),
    ]
    section.totals = [.real("entries_per_page", reads[0].entryCountMean, decimals: 1)]
    section.notes.append(
      "Rates count checkouts, or pages. The time of a checkout is that of its two requests.")
    return section
  }

  /// Starts a cluster and sends it the lists. `body` gets the leader, and the row of the lists.
  private func afterSending<Value: Sendable>(
    _ lists: [[Checkout]], _ plan: BenchCluster.Plan,
    _ body: (BenchCluster, NodeAddress, [Field], any EventLoopGroup) async throws -> Value
  ) async throws -> Value {
    try await withEventLoops(1) { group in
      try await BenchCluster.running(workload.completing(plan), on: group) { nodes in
        try await workload.prepare(nodes, on: group)
        let leader: NodeAddress = nodes.addresses[try await nodes.leader(on: group)]
        let sent: [Field] = try await send(lists, to: leader, of: nodes.addresses, on: group)
        return try await body(nodes, leader, sent, group)
      }
    }
  }

  private func send(
    _ lists: [[Checkout]], to node: NodeAddress, of nodes: [NodeAddress],
    on group: any EventLoopGroup
  ) async throws -> [Field] {
    let connection = try await RequestConnection.open(node, on: group.next())
    defer { connection.close() }
    let requests = lists.map { self.requests(for: $0, to: node) }
    let (paid, share) = try await NodeState.indexing(nodes, on: group) {
      let paying = LoadGenerator(clients: 1, requests: lists.count)
      _ = try await paying.run {
        try await $0.loop { try await send(requests[$0], settings.listCount, over: connection) }
      }
      return paying.takeFigures()
    }
    return row("lists", paid, share: share)
  }

  private func pages(
    of lists: [[Checkout]], _ consistency: String, at node: NodeAddress,
    on group: any EventLoopGroup
  ) async throws -> (figures: LoadFigures, entryCountMean: Double) {
    let connection = try await RequestConnection.open(node, on: group.next())
    defer { connection.close() }
    let reading = LoadGenerator(clients: 1, requests: settings.pageCount)
    let entryCounts: [Int] = try await reading.run { client in
      var total: Int = 0
      try await client.loop { number in
        let name = lists[number % lists.count][number % settings.listCount].customer
        let line =
          "GET /v1/accounts/\(name.queryEncoded)/entries?order=desc&limit=50"
          + "&consistency=\(consistency)"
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
    return (reading.takeFigures(), Double(entryCounts[0]) / Double(settings.pageCount))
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
