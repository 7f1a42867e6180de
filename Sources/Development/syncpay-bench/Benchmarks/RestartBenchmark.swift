import TerminalKit
import Bytes
import FoundationEssentials
import HostFiles
import LedgerRecords
import NIOCore
import NIOPosix
import PlainText
import SegmentLog

/// Settings of the restart benchmark.
struct RestartSettings: Sendable {
  var log = {
    var log = ReplaySettings()
    log.events = 10_000_000
    return log
  }()
  var nodes = BenchCluster.Plan()
  /// Number of measured starts after each kind of stop.
  var runs = 5

  /// Settings of the generated log. As on a real node, all segments except the last are sealed.
  var sealed: EvidenceSettings {
    var sealed = EvidenceSettings()
    sealed.events = log.events
    sealed.accounts = log.accounts
    sealed.batch = log.batch
    sealed.segmentByteCount = BatchMaker.segmentByteCountMax
    sealed.seed = log.seed
    return sealed
  }

  static var toy: RestartSettings {
    var settings = RestartSettings()
    settings.log = .toy
    settings.runs = 2
    // Write a snapshot even for this small log.
    settings.nodes.overrides = ["snapshot.events_min=1000"]
    return settings
  }
}

/// Measures the time from the start of a node with a long history until it accepts payments.
struct RestartBenchmark: Sendable {
  private static let killCount = 5

  private let settings: RestartSettings

  init(_ settings: RestartSettings) { self.settings = settings }

  func run() async throws -> BenchSection {
    var plan = settings.nodes
    plan.patience = .seconds(900)
    plan.prepare = { [settings] in try Self.makeData(settings.sealed, in: $0) }
    return try await withEventLoops { [plan] group in
      try await BenchCluster.running(plan, on: group) { try await measure($0, on: group) }
    }
  }

  private func measure(
    _ nodes: BenchCluster, on group: MultiThreadedEventLoopGroup
  ) async throws -> BenchSection {
    let last = nodes.addresses.count - 1
    var (whole, interrupted): ([Duration], [Duration]) = ([], [])
    var memory = MemoryUse()
    for _ in 1...min(settings.runs, 3) {
      let time = try await replay(last, of: nodes, killedEvery: nil, on: group)
      memory.afterReplay = nodes.residentByteCountMax(last)
      whole.append(time)
      interrupted.append(
        try await replay(last, of: nodes, killedEvery: time / (Self.killCount + 1), on: group))
    }
    // The nodes write their snapshots when they stop.
    for position in nodes.addresses.indices {
      memory.atEnd = max(memory.atEnd, try await nodes.end(position))
    }
    for position in nodes.addresses.indices { try await nodes.start(position) }
    try await nodes.waitUntilReady(on: group)
    var (ended, killed): ([Duration], [Duration]) = ([], [])
    for run in 1...settings.runs {
      Terminal.progress("restart: \(run) of \(settings.runs) …")
      try await nodes.end(last)
      ended.append(try await start(last, of: nodes, on: group))
      await nodes.kill(last)
      killed.append(try await start(last, of: nodes, on: group))
      memory.afterSnapshot = nodes.residentByteCountMax(last)
    }
    let states = try await NodeState.settled(nodes.addresses, on: group)
    var section = section((whole, interrupted), ended, killed, states, memory)
    section.totals = nodes.resultsFields
    return section
  }

  /// Measures one start without a snapshot, while the other nodes run.
  private func replay(
    _ position: Int, of nodes: BenchCluster, killedEvery pause: Duration?,
    on group: MultiThreadedEventLoopGroup
  ) async throws -> Duration {
    await nodes.forget(position)
    let started = ContinuousClock.now
    for _ in 0..<(pause == nil ? 0 : Self.killCount) {
      try await nodes.start(position)
      try await Task.sleep(for: pause ?? .zero)
      await nodes.kill(position)
    }
    _ = try await start(position, of: nodes, on: group)
    return ContinuousClock.now - started
  }

  private func start(
    _ position: Int, of nodes: BenchCluster, on group: MultiThreadedEventLoopGroup
  ) async throws -> Duration {
    let started = ContinuousClock.now
    try await nodes.start(position)
    try await NodeState.untilReady(nodes.addresses[position], on: group)
    return ContinuousClock.now - started
  }

  /// Creates the data directories: one generated log, copied to every node, and hard states that
  /// certify it. Returns samples of its payments.
  @discardableResult
  static func makeData(_ settings: EvidenceSettings, in directories: [String]) throws -> [Payment] {
    let files = PosixFileSystem()
    let first = directories[0]
    var samples: [Payment] = []
    for (number, own) in zip(1..., directories) {
      try files.createDirectory(own)
      var hardState = try HardStateFile(
        files, directory: own, clusterID: BatchMaker.cluster, logIsEmpty: true,
        newDirectoryID: UInt64(number))
      let log: SealedLog? = number == 1 ? try SealedLog(settings, in: first + "/log") : nil
      samples += log?.samples ?? []
      let last = try log?.lastIndex ?? copy(first, to: own)
      try hardState.write(
        HardState(term: Term(1), knownDurable: last, directoryID: hardState.state.directoryID))
    }
    return samples
  }

  private static func copy(_ first: String, to own: String) throws -> LogIndex {
    try FileManager.default.copyItem(atPath: first + "/log", toPath: own + "/log")
    return try HardStateFile(
      PosixFileSystem(), directory: first, clusterID: BatchMaker.cluster, logIsEmpty: false
    ).state.knownDurable
  }

  private func section(
    _ replays: (whole: [Duration], interrupted: [Duration]), _ ended: [Duration],
    _ killed: [Duration], _ states: [NodeState],
    _ memory: MemoryUse
  ) -> BenchSection {
    var section = BenchSection(
      name: "restart",
      settings: [
        .count("payments", settings.log.events), .count("accounts", settings.log.accounts),
        .count("nodes", settings.nodes.count), .count("batch_events", settings.log.batch),
        .text("overrides", settings.nodes.overrides.joined(separator: " ")),
      ])
    section.results = [
      row("after SIGTERM", ended, memory.atEnd), row("after SIGKILL", killed, memory.afterSnapshot),
      row("without a snapshot", replays.whole, memory.afterReplay),
      row("the same, killed \(Self.killCount) times", replays.interrupted, nil),
    ]
    section.notes = [
      "Time from the start of the process until GET /readyz returns 200, while the other "
        + "nodes of the cluster run. The node reads its ledger, finds the leader and compares "
        + "its clock. Memory is the peak resident size until then. After SIGTERM it is that of "
        + "a node which replayed the whole log and wrote its first snapshot, from its start to "
        + "its end."
    ]
    for (position, state) in states.enumerated()
    where state.transactionCount != UInt64(settings.log.events) {
      section.failures.append(
        "node \(position + 1) has \(state.transactionCount) payments, expected "
          + "\(settings.log.events).")
    }
    return section
  }

  /// Peak resident memory of a node, bytes.
  private struct MemoryUse {
    var afterReplay = 0
    var afterSnapshot = 0
    /// From the start of a node that replays the whole log until its end, including its first
    /// snapshot.
    var atEnd = 0
  }

  private func row(_ name: String, _ durations: [Duration], _ memory: Int?) -> [Field] {
    let spread = Spread(durations.map { $0.seconds * 1e3 })
    return [
      .text("start", name), .count("starts", durations.count), .real("min_ms", spread.min),
      .real("median_ms", spread.median), .real("max_ms", spread.max),
      .text("resident_mib", memory.map { "\($0 >> 20)" } ?? "-"),
    ]
  }
}
