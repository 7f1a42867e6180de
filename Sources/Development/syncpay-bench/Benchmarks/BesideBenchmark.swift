import TerminalKit
import SyncpayClient
import ClusterKit
import Glibc
import NIOCore
import NIOPosix
import PlainText

/// Work that a node does beside new payments.
enum OtherWork: String, Sendable {
  /// Clients send old payments again, as fast as they are answered.
  case repeats
  /// Clients send old batches again, as fast as they are answered.
  case batches
  /// Clients list all balances, 10,000 in a page.
  case balances
  /// Clients search for the payments of an account that does not exist.
  case search
  /// Clients read the newest entries of an account.
  case entries

  /// The account whose entries are read. It has one in each segment.
  fileprivate static let listedAccount = "listed"

  /// Number of clients.
  fileprivate var clientCount: Int {
    switch self {
    case .repeats: 16
    case .batches: 4
    case .balances: 4
    case .search: 8
    case .entries: 6
    }
  }

  fileprivate var path: String {
    switch self {
    case .repeats, .batches: ""
    case .balances: "/get_ledger?limit=10000"
    case .search: "/transactions?account=NOBODY"
    case .entries: "/v1/accounts/\(Self.listedAccount)/entries?order=desc"
    }
  }
}

/// Measures how long new payments take while a node does other work.
struct BesideBenchmark: Sendable {
  /// Part of the machine's processor time that lists may take.
  private static let readShare = 0.1

  let name: String
  let works: [OtherWork]
  let replicas: Int
  /// Sealed segments of each node before the measurement.
  let segments: Int
  let settings: BesideOptions

  func run() async throws -> BenchSection {
    try await withEventLoops(1) { group in
      try await BenchCluster.running(
        BenchCluster.Plan(
          count: replicas, daemon: settings.node.daemon,
          overrides: ["segment.bytes_max=65536"] + settings.node.overrides), on: group
      ) { try await measure($0, on: group) }
    }
  }

  private func measure(
    _ nodes: BenchCluster, on group: MultiThreadedEventLoopGroup
  ) async throws -> BenchSection {
    var section = BenchSection(
      name: name,
      settings: [
        .count("replicas", replicas), .count("segments", segments),
        .count("payments", segments * settings.segmentEvents),
        .count("accounts", settings.accounts), .count("connections", settings.connections),
        .count("pairs", settings.pairs), .real("run_seconds", settings.seconds, decimals: 2),
      ])
    let before = try await NodeState.ask(nodes.addresses, on: group)
    guard let leader = zip(nodes.addresses, before).first(where: \.1.isLeader)?.0 else {
      throw CommandFailure(.refused, "The cluster has no leader.")
    }
    let bench = Bench(leader: leader, pids: nodes.pids, group: group)
    // The payments that are sent again must be old, so they come first.
    if works.contains(.repeats) { _ = try await repeats(bench, seconds: 3) }
    try await fill(bench)
    for work in works {
      section.results.append(try await compare(work, bench, nodes.addresses))
    }
    let after = try await NodeState.ask(nodes.addresses, on: group)
    if let before = before.map(\.term).max(), let after = after.map(\.term).max(), before != after {
      section.failures.append("The leader changed: term \(before) to \(after).")
    }
    section.limits = [.real("median_ratio_max", 1.5, decimals: 1)]
    section.notes.append(
      "p99 of new payments, medians of alternating runs without and with the other work. Lists are"
        + " requested at the rate that takes a tenth of the machine's processor time alone.")
    return section
  }

  /// What all measurements use.
  private struct Bench: Sendable {
    let leader: NodeAddress
    let pids: [pid_t]
    let group: MultiThreadedEventLoopGroup

    var nodeSeconds: Double { ProcessorTime.seconds(of: pids) }
  }

  /// Fills the log with payments in batches.
  private func fill(_ bench: Bench) async throws {
    let connection = try await RequestConnection.open(bench.leader, on: bench.group.next())
    defer { connection.close() }
    for segment in 0..<segments {
      if segment.isMultiple(of: 50) {
        Terminal.progress("\(name): segment \(segment) of \(segments) …")
      }
      var batch = requests(ofSegment: segment, to: bench.leader)
      try await batch.pay(over: connection)
      guard works.contains(.entries) else { continue }
      _ = try await connection.send(
        "POST /payment", #"{"sender":"\#(OtherWork.listedAccount)","receiver":"other","amount":1}"#)
    }
  }

  /// Requests, the first of which fills this segment. Each stream has other accounts.
  private func requests(ofSegment segment: Int, to leader: NodeAddress) -> BatchRequests {
    BatchRequests(
      to: leader, count: settings.segmentEvents, accounts: settings.accounts,
      seed: settings.shared.seed,
      stream: UInt64(segment))
  }

  private func compare(
    _ work: OtherWork, _ bench: Bench, _ nodes: [NodeAddress]
  ) async throws -> [Field] {
    let isPaying = work == .repeats || work == .batches
    let rate = isPaying ? 0 : try await fairRate(of: work, bench)
    var alone: [Double] = []
    var beside: [Double] = []
    var workRates: [Double] = []
    for _ in 0..<settings.pairs {
      alone.append(try await pay(bench))
      async let payments = pay(bench)
      async let others = perform(work, bench, perSecond: rate)
      beside.append(try await payments)
      workRates.append(try await others)
    }
    let ratios = zip(alone, beside).map { $1 / $0 }
    let turn = try await NodeState.greatest(
      "syncpay_event_loop_longest_turn_seconds", of: nodes, on: bench.group)
    return [
      .text("work", work.rawValue), .real("alone_p99_ms", Spread(alone).median, decimals: 1),
      .real("beside_p99_ms", Spread(beside).median, decimals: 1),
      .real("ratio", Spread(ratios).median, decimals: 2),
      .real("ratio_min", Spread(ratios).min, decimals: 2),
      .real("ratio_max", Spread(ratios).max, decimals: 2),
      .real("work_per_second", Spread(workRates).median, decimals: 1),
      .real("turn_max_ms", turn * 1000, decimals: 1),
    ]
  }

  /// Does the other work, lists at a fixed rate. Returns the answers per second.
  private func perform(
    _ work: OtherWork, _ bench: Bench, perSecond: Double
  ) async throws -> Double {
    switch work {
    case .repeats: try await repeats(bench, seconds: settings.seconds)
    case .batches: try await repeatBatches(bench, seconds: settings.seconds)
    case .balances, .search, .entries:
      try await read(work, bench, perSecond: perSecond, seconds: settings.seconds)
    }
  }

  /// Makes new payments, and returns their p99 in milliseconds.
  private func pay(_ bench: Bench) async throws -> Double {
    try await load(bench, connections: settings.connections, seconds: settings.seconds)
      .latency(percentile: 99).seconds * 1e3
  }

  /// Makes the same payments at each call. Returns their number per second.
  private func repeats(_ bench: Bench, seconds: Double) async throws -> Double {
    try await load(
      bench, connections: OtherWork.repeats.clientCount, seconds: seconds,
      firstStream: 1 << 32
    ).rate
  }

  /// Sends the oldest batches again, over and over. Returns their number per second.
  private func repeatBatches(_ bench: Bench, seconds: Double) async throws -> Double {
    let generator = LoadGenerator(clients: OtherWork.batches.clientCount, for: .seconds(seconds))
    try await run(generator, bench) { number, connection in
      var batch = requests(ofSegment: number % segments, to: bench.leader)
      try await batch.repeatFirst(over: connection)
    }
    return Double(generator.ended) / seconds
  }

  /// Runs a load in which each client has a connection to the leader.
  private func run(
    _ generator: LoadGenerator, _ bench: Bench,
    _ send: @escaping @Sendable (_ number: Int, RequestConnection) async throws -> Void
  ) async throws {
    _ = try await generator.run { client in
      let connection = try await RequestConnection.open(bench.leader, on: bench.group.next())
      defer { connection.close() }
      try await client.loop { number in
        try await send(number, connection)
        return 1
      }
    }
  }

  private func load(
    _ bench: Bench, connections: Int, seconds: Double, firstStream: UInt64? = nil
  ) async throws -> LoadFigures {
    try await SingleRequests(
      targets: [bench.leader], connections: connections,
      workload: Workload(.compact, accounts: settings.accounts, seed: settings.shared.seed),
      firstStream: firstStream
    ).measure(seconds: seconds, on: bench.group).runs[0]
  }

  /// Requests per second that take ``readShare`` of the machine's processor time.
  private func fairRate(of work: OtherWork, _ bench: Bench) async throws -> Double {
    let seconds = max(settings.seconds / 2, 0.1)
    // The first list costs more: the node arranges all accounts.
    _ = try await read(work, bench, perSecond: .infinity, seconds: seconds)
    let start = bench.nodeSeconds
    let perSecond = try await read(work, bench, perSecond: .infinity, seconds: seconds)
    let cost = max(bench.nodeSeconds - start, 0.001) / max(perSecond * seconds, 1)
    return Self.readShare * Double(sysconf(Int32(_SC_NPROCESSORS_ONLN))) / cost
  }

  /// Requests lists at a fixed rate, however long the answers take. Returns the number of answers
  /// per second.
  private func read(
    _ work: OtherWork, _ bench: Bench, perSecond: Double, seconds: Double
  ) async throws -> Double {
    let start = ContinuousClock.now
    let host = bench.leader.authority
    let request = ByteBuffer(string: "GET \(work.path) HTTP/1.1\r\nHost: \(host)\r\n\r\n")
    let dueCount = Int(min(perSecond * seconds, 1e15).rounded(.up))
    let generator = LoadGenerator(
      clients: work.clientCount, requests: dueCount, for: .seconds(seconds))
    try await run(generator, bench) { number, connection in
      try await Task.sleep(until: start + .seconds(Double(number) / perSecond), clock: .continuous)
      let answer = try await connection.ask(request, within: .seconds(30))
      guard answer.status == 200 else {
        throw CommandFailure(.refused, "\(work.path) got the response \(answer.status).")
      }
    }
    return Double(generator.ended) / seconds
  }
}
