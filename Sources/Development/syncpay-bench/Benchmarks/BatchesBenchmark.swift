import TerminalKit
import SyncpayClient
import ClusterKit
import NIOCore
import NIOPosix
import PlainText

/// Measures payments per second if clients send thousands of them together.
struct BatchesBenchmark: Sendable {
  private let settings: BatchesCommand
  private let workload: Workload

  init(_ settings: BatchesCommand) {
    var workload = Workload(
      settings.payments.load, accounts: settings.payments.accounts, seed: settings.shared.seed)
    workload.hasFloors = workload.hasFloors || settings.floors
    workload.isWide = settings.wide
    (self.settings, self.workload) = (settings, workload)
  }

  func run() async throws -> BenchSection {
    try await withEventLoops(1) { group in
      try await BenchCluster.running(
        workload.completing(
          BenchCluster.Plan(
            count: settings.replicas, daemon: settings.node.daemon, hasTLS: settings.tls,
            overrides: settings.node.overrides)),
        on: group
      ) { try await measure($0, on: group) }
    }
  }

  private func measure(
    _ nodes: BenchCluster, on group: MultiThreadedEventLoopGroup
  ) async throws -> BenchSection {
    var section = BenchSection(
      name: "batches",
      settings: [
        .count("replicas", settings.replicas), .count("batch_events", settings.events),
        .text("form", settings.form.rawValue), .count("singles", settings.singles),
        .flag("wide", settings.wide),
        .flag("tls", settings.tls || settings.payments.load == .real),
        .count("runs", settings.runs), .real("run_seconds", settings.seconds, decimals: 2),
      ] + workload.fields)
    let before = try await NodeState.ask(nodes.addresses, on: group)
    let leaders = zip(nodes.addresses, before).filter(\.1.isLeader).map(\.0)
    let targets = leaders + nodes.addresses.filter { !leaders.contains($0) }
    try await workload.prepare(nodes, on: group)
    var total = 0
    let (rowCount, runs) = settings.eachRun ? (settings.runs, 1) : (1, settings.runs)
    for clients in settings.clientCounts {
      total += try await load(targets, clients, seconds: settings.warmupSeconds, on: group).count
      for _ in 0..<rowCount {
        let (row, applied) = try await measure(nodes, targets, clients, runs: runs, on: group)
        section.results.append(
          [.count("clients", clients), .count("payments_before", total)] + row)
        total += applied
      }
    }
    let after = try await NodeState.settled(nodes.addresses, on: group)
    for (position, states) in zip(before, after).enumerated() {
      let added = Int(states.1.transactionCount) - Int(states.0.transactionCount)
      if added != total {
        section.failures.append(
          "node \(position + 1) has \(added) new payments; \(total) were acknowledged.")
      }
    }
    try await nodes.waitForIDFiles()
    let stored = Double(nodes.logByteCount) / Double(max(total * settings.replicas, 1))
    let terms = [before, after].map { $0.map(\.term).max() ?? 0 }
    section.totals =
      [
        .count("payments", total), .real("bytes_per_payment", stored, decimals: 1),
        .count("elections", terms[1] - terms[0]),
      ] + nodes.resultsFields
    let ofCompact: [Field] = [
      .count("payments_per_second_min", 500_000), .count("turn_cpu_ms_max", 5),
      .count("bytes_per_payment_max", 55),
    ]
    section.limits =
      (settings.payments.load == .compact ? ofCompact : []) + [.count("elections_max", 0)]
    section.notes.append(
      "Bytes are those of log and index on one replica; a merge of id files briefly takes up to 8 "
        + "more. The limits hold for packed batches of 8,192 and three replicas on two cores.")
    return section
  }

  private func measure(
    _ nodes: BenchCluster, _ targets: [NodeAddress], _ clients: Int, runs: Int,
    on group: MultiThreadedEventLoopGroup
  ) async throws -> (row: [Field], applied: Int) {
    var tallies: [LoadFigures] = []
    let memory = nodes.residentByteCount
    let ((cores, single), share) = try await NodeState.indexing(nodes.addresses, on: group) {
      let meter = CoreMeter(nodes: nodes.pids)
      async let singles = paySingles(targets, runs: runs, on: group)
      for run in 0..<runs {
        Terminal.progress("batches: \(clients) clients, run \(run + 1) of \(runs) …")
        tallies.append(try await load(targets, clients, seconds: settings.seconds, on: group))
      }
      return (meter.read(), try await singles)
    }
    var applied = tallies.reduce(0) { $0 + $1.count }
    applied += single?.counts.acknowledged ?? 0
    // The longest turn of any node's event loop, and the most processor time in one.
    let turn = try await NodeState.greatest(
      "syncpay_event_loop_longest_turn_seconds", of: nodes.addresses, on: group)
    let work = try await NodeState.greatest(
      "syncpay_event_loop_longest_work_seconds", of: nodes.addresses, on: group)
    let rate = Spread(tallies.map(\.rate))
    func milliseconds(_ percentile: Double, _ runs: [LoadFigures]?) -> Double {
      runs?.milliseconds(percentile: percentile).median ?? 0
    }
    return (
      [
        .real("payments_per_second", rate.median),
        .real("min", rate.min), .real("max", rate.max),
        .real("batch_p50_ms", milliseconds(50, tallies), decimals: 1),
        .real("batch_p99_ms", milliseconds(99, tallies), decimals: 1),
        .real("single_p50_ms", milliseconds(50, single?.runs), decimals: 1),
        .real("single_p99_ms", milliseconds(99, single?.runs), decimals: 1),
      ] + cores + [
        .count("node_mb_before", memory >> 20),
        .count("node_mb_after", nodes.residentByteCount >> 20),
        .real("turn_max_ms", turn * 1000, decimals: 1),
        .real("turn_cpu_max_ms", work * 1000, decimals: 1),
        .real("indexed_per_second", rate.median * share),
      ], applied
    )
  }

  /// Makes single payments while the batches are sent; nil if there are none.
  private func paySingles(
    _ targets: [NodeAddress], runs: Int, on group: MultiThreadedEventLoopGroup
  ) async throws -> LoadResult? {
    guard settings.singles > 0 else { return nil }
    return try await SingleRequests(
      targets: targets, connections: settings.singles, workload: workload
    ).measure(runs: runs, seconds: settings.seconds, on: group)
  }

  /// Sends batches without pause, each client one at a time.
  private func load(
    _ targets: [NodeAddress], _ clients: Int, seconds: Double,
    on group: MultiThreadedEventLoopGroup
  ) async throws -> LoadFigures {
    let generator = LoadGenerator(clients: clients, for: .seconds(seconds))
    _ = try await generator.run { client in
      let target = targets[client.number % targets.count]
      var batches = workload.requests(to: target, as: settings.form, count: settings.events)
      let connection = try await RequestConnection.open(target, on: group.next())
      defer { connection.close() }
      try await client.loop { _ in
        try await batches.pay(over: connection)
        return batches.count
      }
    }
    return generator.takeFigures()
  }
}
