import TerminalKit
import SyncpayClient
import ClusterKit
import NIOCore
import NIOPosix

/// The nodes that receive the payments.
enum LoadTarget: String, CaseIterable, Sendable {
  case all, leader, followers
}

/// Measures payments per second and latency over HTTP.
struct HTTPBenchmark: Sendable {
  private let settings: HTTPCommand
  private let workload: Workload

  init(_ settings: HTTPCommand) {
    var workload = Workload(
      settings.payments.load, accounts: settings.payments.accounts, seed: settings.shared.seed)
    // Only a cluster of its own is prepared. A balance can be read once its account is open.
    workload.hasFloors = workload.hasFloors || settings.read != nil
    if !settings.addresses.isEmpty { (workload.key, workload.hasFloors) = (nil, false) }
    (self.settings, self.workload) = (settings, workload)
  }

  func run() async throws -> BenchSection {
    try await withEventLoops(settings.threads) { try await run(on: $0) }
  }

  private func run(on group: MultiThreadedEventLoopGroup) async throws -> BenchSection {
    guard settings.addresses.isEmpty else {
      return try await measure(settings.addresses, own: nil, on: group)
    }
    let plan = BenchCluster.Plan(
      count: settings.nodeCount, daemon: settings.daemon, hasTLS: settings.tls,
      overrides: settings.overrides)
    return try await BenchCluster.running(workload.completing(plan), on: group) { nodes in
      try await workload.prepare(nodes, on: group)
      return try await measure(nodes.addresses, own: nodes, on: group)
    }
  }

  private func measure(
    _ addresses: [NodeAddress], own: BenchCluster?, on group: MultiThreadedEventLoopGroup
  ) async throws -> BenchSection {
    var section = BenchSection(name: "http", settings: fields(addresses))
    let before = try await NodeState.ask(addresses, on: group)
    let targets = try chosen(addresses, before)
    var counts = LoadCounts()
    for connections in settings.connections {
      let byteCount = own?.logByteCount ?? 0
      let (result, share) = try await NodeState.indexing(own?.addresses ?? [], on: group) {
        try await SingleRequests(
          targets: targets, connections: connections, workload: workload, form: settings.form,
          consistency: settings.read
        ).measure(
          runs: settings.runs, seconds: settings.seconds, warmupSeconds: settings.warmup,
          pids: own?.pids ?? [], on: group)
      }
      var row = [.count("connections", connections)] + row(result)
      if let own, settings.read == nil {
        _ = try await NodeState.settled(addresses, on: group)
        let each = Double(own.logByteCount - byteCount) / Double(max(result.counts.acknowledged, 1))
        row.append(.real("bytes_per_payment", each, decimals: 1))
        row.append(.real("indexed_per_second", Spread(result.runs.map(\.rate)).median * share))
      }
      section.results.append(row)
      counts.add(result.counts)
    }
    guard settings.read == nil else { return section }
    let after = try await NodeState.settled(addresses, on: group)
    section.check(before: before, after: after, counts: counts)
    return section
  }

  private func fields(_ addresses: [NodeAddress]) -> [Field] {
    workload.fields + [
      .count("nodes", addresses.count), .flag("own_cluster", settings.addresses.isEmpty),
      .flag("tls", addresses[0].url.hasPrefix("https:")), .text("target", settings.target.rawValue),
      .text("requests", settings.read.map { "\($0) reads" } ?? settings.form.rawValue),
      .count("runs", settings.runs), .real("run_seconds", settings.seconds, decimals: 2),
      .real("warmup_seconds", settings.warmup, decimals: 2),
      .count("client_threads", settings.threads),
      .text(
        "overrides", settings.overrides.isEmpty ? "none" : settings.overrides.joined(separator: " ")
      ),
    ]
  }

  /// The nodes that receive the payments, the leader first, so that a single connection uses the
  /// leader.
  private func chosen(
    _ addresses: [NodeAddress], _ states: [NodeState]
  ) throws(CommandFailure) -> [NodeAddress] {
    let paired = zip(addresses, states)
    let leaders = paired.filter { $0.1.isLeader }.map(\.0)
    let others = paired.filter { !$0.1.isLeader }.map(\.0)
    let targets =
      switch settings.target {
      case .all: leaders + others
      case .leader: leaders
      case .followers: others
      }
    guard !targets.isEmpty else {
      throw CommandFailure(
        .refused, "None of the nodes is a target of --target \(settings.target.rawValue).")
    }
    return targets
  }

  private func row(_ result: LoadResult) -> [Field] {
    let rate = Spread(result.runs.map(\.rate))
    var fields: [Field] = [
      .real("\(settings.read == nil ? "payments" : "reads")_per_second", rate.median),
      .real("min", rate.min), .real("max", rate.max),
    ]
    for (name, percentile) in [
      ("p50_us", 50.0), ("p90_us", 90), ("p99_us", 99), ("p99.9_us", 99.9), ("max_us", 100),
    ] {
      let spread = result.runs.milliseconds(percentile: percentile)
      fields.append(.real(name, 1e3 * (percentile == 100 ? spread.max : spread.median)))
    }
    fields += [
      .count("acknowledged", result.counts.acknowledged),
      .text("other_statuses", result.counts.otherStatusesText),
      .count("connection_errors", result.counts.connectionErrors),
    ]
    return fields + result.cores
  }
}

extension BenchSection {
  /// Compares the number of payments on all nodes with the number that clients saw acknowledged.
  fileprivate mutating func check(
    before: [NodeState], after: [NodeState], counts: LoadCounts
  ) {
    for (position, states) in zip(before, after).enumerated() {
      let added = Int(states.1.transactionCount) - Int(states.0.transactionCount)
      let possible = counts.acknowledged...counts.acknowledged + counts.inDoubt
      guard !possible.contains(added) else { continue }
      failures.append(
        "node \(position + 1) has \(added) new payments; \(counts.acknowledged) were acknowledged "
          + "and \(counts.inDoubt) are in doubt.")
    }
    if failures.isEmpty {
      notes.append(
        "All \(after.count) nodes have the \(counts.acknowledged) acknowledged payments"
          + (counts.inDoubt > 0
            ? ", and some of the \(counts.inDoubt) payments in doubt." : "."))
    }
    if let before = before.map(\.term).max(), let after = after.map(\.term).max(), before != after {
      notes.append("The leader changed during the benchmark: term \(before) to \(after).")
    }
    notes.append(
      "Medians of the runs; max_us is the maximum of all runs. Bytes are those of all nodes. The "
        + "load is a closed loop: see --help.")
  }
}
