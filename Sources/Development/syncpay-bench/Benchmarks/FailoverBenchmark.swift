import LedgerRecords
import TerminalKit
import SyncpayClient
import Bytes
import ClusterKit
import Glibc
import NIOCore
import NIOPosix
import PlainText

/// How a leader is lost.
enum FailoverCause: String, CaseIterable, Sendable {
  /// SIGKILL: its connections close.
  case killed
  /// SIGSTOP: it is silent, but its connections stay open.
  case paused
  /// SIGTERM: it hands over first.
  case stopped
  /// Its flushes do not end, while it still sends heartbeats.
  case hungDisk = "hung disk"
}

/// Measures the time from the loss of the leader to the next acknowledged payment.
struct FailoverBenchmark: Sendable {
  /// Pause of a client after each payment. It leaves processor time to the nodes.
  private static let pauseMilliseconds = 5
  /// Range of the random wait before each kill. It varies the position between two heartbeats.
  private static let restMilliseconds = 200...400
  /// How long a disk hangs. It exceeds the time for which a client waits for one node, so that no
  /// client is helped by the disk's return.
  private static let hangTime: Duration = .seconds(7)

  private let settings: FailoverCommand
  private let workload: Workload

  init(_ settings: FailoverCommand) {
    (self.settings, workload) = (
      settings, Workload(.compact, accounts: nil, seed: settings.shared.seed)
    )
  }

  func run() async throws -> BenchSection {
    try await withEventLoops { group in
      try await BenchCluster.running(settings.nodes, on: group) { nodes in
        try await NodeClient.with(connectionsPerNode: settings.clients + 1, tls: nodes.tlsFiles) {
          try await measure(nodes, with: $0, on: group)
        }
      }
    }
  }

  private func measure(
    _ nodes: BenchCluster, with http: NodeClient, on group: MultiThreadedEventLoopGroup
  ) async throws -> BenchSection {
    let load = LoadGenerator(
      clients: settings.clients, pause: .milliseconds(Self.pauseMilliseconds))
    async let paying: [Void] = load.run { turns in
      let client: LedgerClient = Self.client(of: nodes, http)
      try await turns.loop { _ in
        try await Self.pay(with: client, startingAt: turns.number)
        return 1
      }
    }
    let kills = try await killLeaders(of: nodes, load, with: http, on: group)
    load.stop()
    _ = try await paying
    let states = try await NodeState.settled(nodes.addresses, on: group)
    let acknowledged = kills.reduce(load.ended) { $0 + $1.paymentCount }
    return section(kills, acknowledged: acknowledged, states)
  }

  private static func client(of nodes: BenchCluster, _ http: NodeClient) -> LedgerClient {
    LedgerClient(http, seeds: nodes.addresses, isPinned: true, timeout: .seconds(60))
  }

  /// Makes a new payment, and returns when it is acknowledged.
  private static func pay(with client: LedgerClient, startingAt first: Int) async throws {
    let order = OperationLine([
      "type": "payment", "transaction_id": .string(TransactionID.random().text),
      "sender": .string("payer\(first)"), "receiver": "shop", "amount": "1",
    ])
    let sent = await client.deliver([order], BatchOptions(hasEntries: false), startingAt: first)
    guard case .success(let item) = sent.deliveries[0].result, item.isApplied else {
      throw CommandFailure(.refused, "A payment was not applied: \(sent.deliveries[0].result)")
    }
  }

  /// Repeats: kill the leader, measure, restart the node, wait until it has caught up.
  private func killLeaders(
    of nodes: BenchCluster, _ load: LoadGenerator, with http: NodeClient,
    on group: MultiThreadedEventLoopGroup
  ) async throws -> [FailoverTimes] {
    var random = SeededGenerator(seed: settings.shared.seed)
    var times: [FailoverTimes] = []
    for number in 0..<settings.kills {
      Terminal.progress("failover: kill \(number + 1) of \(settings.kills) …")
      try await nodes.waitUntilReady(on: group)
      try await Task.sleep(
        for: .milliseconds(Int.random(in: Self.restMilliseconds, using: &random)))
      let leader = try await nodes.leader(on: group)
      _ = load.takeFigures()
      let killed = ContinuousClock.now
      switch settings.cause {
      case .killed: await nodes.kill(leader)
      case .paused: nodes.send(SIGSTOP, to: leader)
      case .stopped: nodes.send(SIGTERM, to: leader)
      case .hungDisk:
        try nodes.setDisk(of: leader, isHung: true)
        // The followers still commit the first batches without the leader's disk.
        try await nodes.waitForSuccessor(of: leader, on: group)
      }
      let next = try await firstPayment(nodes, without: leader, with: http)
      switch settings.cause {
      case .stopped: try await nodes.end(leader)
      case .killed, .paused: await nodes.kill(leader)
      case .hungDisk: try await Task.sleep(until: killed + Self.hangTime)
      }
      let missed = try await payMissed(at: nodes.addresses[leader == 0 ? 1 : 0], on: group)
      let started = ContinuousClock.now
      if settings.cause == .hungDisk {
        try nodes.setDisk(of: leader, isHung: false)
      } else {
        try await nodes.start(leader)
      }
      try await nodes.waitUntilCaughtUp(leader, on: group)
      times.append(
        FailoverTimes(
          nextPayment: next - killed, clientPauseMax: load.takeFigures().pauseMax,
          rejoin: .now - started, paymentCount: missed + nodes.addresses.count - 1))
    }
    return times
  }

  /// Makes the payments that the lost node misses, and returns their number.
  private func payMissed(at node: NodeAddress, on group: any EventLoopGroup) async throws -> Int {
    guard settings.missed > 0 else { return 0 }
    let connection = try await RequestConnection.open(node, on: group.next())
    defer { connection.close() }
    var requests = workload.requests(to: node, as: .packed, count: min(settings.missed, 5000))
    var count = 0
    while count < settings.missed {
      try await requests.pay(over: connection)
      count += requests.count
    }
    return count
  }

  /// Sends one new payment to each remaining node after the leader was killed. Returns the time of
  /// the first acknowledgement.
  private func firstPayment(
    _ nodes: BenchCluster, without leader: Int, with http: NodeClient
  ) async throws -> ContinuousClock.Instant {
    try await withThrowingTaskGroup(of: ContinuousClock.Instant.self) { tasks in
      for position in nodes.addresses.indices where position != leader {
        tasks.addTask {
          try await Self.pay(with: Self.client(of: nodes, http), startingAt: position)
          return .now
        }
      }
      var first: ContinuousClock.Instant?
      for try await instant in tasks { first = min(first ?? instant, instant) }
      guard let first else {
        throw CommandFailure(.refused, "A cluster of one node has no failover.")
      }
      return first
    }
  }

  private func section(
    _ times: [FailoverTimes], acknowledged: Int, _ states: [NodeState]
  ) -> BenchSection {
    var section = BenchSection(
      name: "failover",
      settings: [
        .count("nodes", settings.nodes.count), .count("kills", times.count),
        .text("cause", settings.cause.rawValue), .count("missed", settings.missed),
        .count("clients", settings.clients),
        .text("configs", settings.nodes.configs ?? "defaults"),
        .text("overrides", settings.nodes.overrides.joined(separator: " ")),
      ])
    section.results = [
      row("to the next payment", times.map(\.nextPayment)),
      row("longest wait of a client", times.map(\.clientPauseMax)),
      row("to rejoin", times.map(\.rejoin)),
    ]
    section.notes = [
      "First row: from the loss of the leader until a payment sent after it was acknowledged. "
        + "Second row: the longest time that any client of the load, including those of the killed "
        + "node, had no acknowledgement. Third row: from the start of the lost node until it had "
        + "applied what the other nodes had by then.",
      "Each time to the next payment, ms: "
        + times.map { "\(scaled($0.nextPayment.seconds * 1e3, decimals: 0))" }
        .joined(separator: " "),
    ]
    for (position, state) in states.enumerated() where state.transactionCount != acknowledged {
      section.failures.append(
        "node \(position + 1) has \(state.transactionCount) payments; \(acknowledged) were "
          + "acknowledged after retries.")
    }
    return section
  }

  private func row(_ name: String, _ durations: [Duration]) -> [Field] {
    let values = durations.map { $0.seconds * 1e3 }
    let spread = Spread(values)
    return [
      .text("time", name), .real("min_ms", spread.min), .real("median_ms", spread.median),
      .real("p90_ms", nearestRank(90, of: values)), .real("max_ms", spread.max),
    ]
  }
}

/// Times measured for one kill.
struct FailoverTimes: Sendable {
  /// From the kill until the next payment was acknowledged.
  var nextPayment: Duration
  /// Longest time without an acknowledgement for any client, until the node was back.
  var clientPauseMax: Duration
  /// From the start of the lost node until it had caught up.
  var rejoin: Duration
  /// Number of payments that were made besides those of the load.
  var paymentCount: Int
}
