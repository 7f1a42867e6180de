import TerminalKit
import SyncpayClient
import LedgerRecords
import Bytes
import ClusterKit
import CommandKit
import FoundationEssentials
import Glibc
import NIOCore
import PlainText

/// A `LoopbackCluster` with temporary data, and what the benchmarks measure of it. Nodes are named
/// by their positions.
struct BenchCluster: Sendable {
  private static let clusterName = "syncpay-bench"

  private let cluster: LoopbackCluster
  private let patience: Duration

  private var files: [NodeFile] { cluster.files }
  var addresses: [NodeAddress] { cluster.addresses }

  /// Settings of the cluster.
  struct Plan: Sendable {
    var count = 3
    var daemon: String?
    /// The directory with configuration files `node1.json` and so on. Settings for identity,
    /// addresses and data are replaced.
    var configs: String?
    /// Whether the nodes use TLS with each other and with clients.
    var hasTLS = false
    /// Whether requests with an API key are checked.
    var checksKeys = false
    /// Settings as `key=value`. They take precedence over all others.
    var overrides: [String] = []
    /// The library built from `tools/checks/slow_flush.c`, with which a node's disk can hang.
    var slowFlushLibrary: String?
    /// Called before the nodes start, with their data directories, which do not exist yet.
    var prepare: @Sendable (_ directories: [String]) throws -> Void = { _ in }
    /// Time for the nodes to become ready.
    var patience = Duration.seconds(120)
  }

  /// Starts nodes, calls `body` when they are ready, stops them, and removes their data.
  static func running<R>(
    _ plan: Plan, on group: any EventLoopGroup, _ body: (BenchCluster) async throws -> R
  ) async throws -> R {
    let directory = try ScratchDirectory()
    defer { directory.remove() }
    let cluster = try await refusing { try prepare(plan, in: Files.absolute(directory.path)) }
    try await MeasuredProgram.check(at: cluster.daemon)
    let interruption = Interruption.onEnd(cluster.killAll)
    defer { Interruption.forget(interruption) }
    let nodes = BenchCluster(cluster: cluster, patience: plan.patience)
    var result: Result<R, any Error>
    do {
      for position in cluster.files.indices { try await nodes.start(position) }
      try await nodes.waitUntilReady(on: group)
      result = .success(try await body(nodes))
    } catch {
      result = .failure(error)
    }
    // If a node has ended, report that instead of the error it caused.
    do { try await refusing(cluster.requireRunning) } catch { result = .failure(error) }
    _ = await cluster.stop(cluster.files, grace: .seconds(10))
    return try result.get()
  }

  /// Writes the files of a cluster.
  private static func prepare(_ plan: Plan, in root: String) throws -> LoopbackCluster {
    let files = try (1...plan.count).map { number in
      let name = "node\(number)"
      var settings = ["node.name": name, "cluster.name": clusterName]
      if plan.hasTLS { settings.merge(BenchTLS.settings(number, in: root)) { $1 } }
      if plan.checksKeys { settings["http.authentication"] = "optional" }
      // The launcher queries a node over its admin socket, which needs no certificate or key.
      if plan.hasTLS || plan.checksKeys { settings["admin.socket"] = "\(root)/\(name).sock" }
      let given = try plan.configs.map { try NodeFile.document(at: "\($0)/\(name).json") } ?? [:]
      let document = settings.reduce(given.setting(["node", "id"], to: .number("\(number)"))) {
        $0.setting($1.key.split(separator: ".").map(String.init), to: .string($1.value))
      }
      return try NodeFile(path: name + ".json", document: document)
    }
    var cluster = try LoopbackCluster.fresh(
      from: files, in: root, ports: LoopbackPorts.reserve(2 * plan.count), daemon: plan.daemon)
    cluster.isOwned = true
    cluster.flags = plan.overrides.flatMap { ["--set", $0] }
    guard Files.mayExist(cluster.daemon) else {
      throw CommandFailure(
        .refused, "\(cluster.daemon) is not there; build it, or name another with --daemon.")
    }
    if let library = plan.slowFlushLibrary.map(Files.absolute) {
      guard Files.mayExist(library) else {
        throw CommandFailure(.refused, "\(library) is not there.")
      }
      for file in cluster.files {
        cluster.environments[file.name] = ProcessInfo.processInfo.environment.merging([
          "LD_PRELOAD": library, "SLOW_FLUSH": flushDelayPath(file),
        ]) { $1 }
      }
    }
    if plan.hasTLS { try BenchTLS.makeFiles(in: root, cluster: clusterName, count: plan.count) }
    try plan.prepare(cluster.files.map(\.dataDirectory))
    return cluster
  }

  /// The authority of the nodes' certificates, if they have any.
  var tlsFiles: ClientTLSFiles {
    let path: String = cluster.directory + "/ca.crt"
    return ClientTLSFiles(authorities: Files.mayExist(path) ? path : nil)
  }

  /// Gives a principal rules and an API key. Precondition: the plan checks keys.
  func admit(_ key: APIKeyText, rules: [String]) async throws {
    let changes: [JSONDocument] = [
      ["action": "set", "principal": "client", "rules": .array(rules.map { .string($0) })],
      [
        "action": "add_key", "principal": "client", "id": .string(APIKey.text(ofID: key.id)),
        "secret_sha256": .string(key.hash.hexadecimal),
      ],
    ]
    try await refusing {
      try await NodeClient.with {
        let client = OperatorClient(client: $0, nodes: files.map(\.localAddress), timeout: patience)
        for change in changes { _ = try await client.send(.post("/v1/access", change)) }
      }
    }
  }

  /// Starts a node that does not run.
  func start(_ position: Int) async throws {
    _ = try await refusing { try cluster.launch(files[position]) }
  }

  /// Ends a node at once, as a power cut would, and waits until it is gone.
  func kill(_ position: Int) async { _ = await cluster.kill(files[position]) }

  /// Kills a node, and removes all files that it derives from its log.
  func forget(_ position: Int) async {
    await kill(position)
    for folder in ["snapshots", "ids", "results"] {
      try? FileManager.default.removeItem(atPath: files[position].dataDirectory + "/" + folder)
    }
  }

  /// Makes all flushes of a node hang, or lets them end. Precondition: the plan has the library.
  func setDisk(of position: Int, isHung: Bool) throws {
    try Files.write(isHung ? "3600000" : "0", to: Self.flushDelayPath(files[position]))
  }

  private static func flushDelayPath(_ file: NodeFile) -> String { file.dataDirectory + ".flush" }

  /// Sends a signal to a node, and does not wait.
  func send(_ signal: Int32, to position: Int) { cluster.send(signal, to: files[position]) }

  /// Stops a node with SIGTERM and waits until the process has ended. Writing the snapshot of a
  /// large ledger can take minutes. Returns the node's peak resident memory, in bytes.
  @discardableResult
  func end(_ position: Int) async throws -> Int {
    let file = files[position]
    let pid = cluster.pid(file) ?? 0
    async let most = ChildProcess.residentByteCountMax(untilEndOf: pid)
    guard await cluster.stop([file], grace: .seconds(600)).isEmpty else {
      throw CommandFailure(.refused, "\(file.name) does not end; \(cluster.logEnd(file))")
    }
    return try await most
  }

  /// Returns the peak resident memory of a node so far, bytes (proc(5), `VmHWM`). 0 if it cannot be
  /// read.
  func residentByteCountMax(_ position: Int) -> Int {
    cluster.pid(files[position]).map { ProcessState.residentByteCountMax(of: "\($0)") } ?? 0
  }

  /// Process ids of the nodes that run.
  var pids: [pid_t] { files.compactMap(cluster.pid) }

  /// The total size of the nodes' logs with all indexes, in bytes.
  var logByteCount: Int {
    files.flatMap { [$0.dataDirectory + "/log", $0.dataDirectory + "/ids"] }
      .reduce(0) { $0 + Files.byteCount(under: $1) }
  }

  /// The number of the first node's results files, and their bytes for each event in them.
  var resultsFields: [Field] {
    let folder = files[0].dataDirectory + "/results"
    let paths = Files.paths(under: folder).filter { $0.hasSuffix(".results") }
    // A name ends with the last event: 20 digits and the suffix.
    let last = paths.compactMap { Int($0.dropLast(8).suffix(20)) }.max()
    let byteCount = last.map { Double(Files.byteCount(under: folder)) / Double($0) }
    return [
      .count("results_files", paths.count),
      .real("results_bytes_per_payment", byteCount ?? 0, decimals: 1),
    ]
  }

  /// Waits up to a minute until no node writes a file of old ids. During a merge, its ids are on
  /// the disk twice.
  func waitForIDFiles() async throws {
    let deadline = ContinuousClock.now + .seconds(60)
    let directories = files.map { $0.dataDirectory + "/ids" }
    while ContinuousClock.now < deadline,
      directories.flatMap(Files.paths(under:)).contains(where: { $0.hasSuffix(".partial") })
    {
      try await Task.sleep(for: .milliseconds(50))
    }
  }

  /// Resident memory of all nodes, bytes (proc(5), `/proc/PID/statm`, field 2).
  var residentByteCount: Int {
    pids.reduce(0) { sum, pid in
      let fields = Files.small("/proc/\(pid)/statm")?.split(separator: " ") ?? []
      return sum + (fields.count > 1 ? Int(fields[1]) ?? 0 : 0) * sysconf(Int32(_SC_PAGESIZE))
    }
  }

  /// Waits until all nodes respond, know the leader, and accept payments.
  func waitUntilReady(on group: any EventLoopGroup) async throws {
    let nodes = files.compactMap { file in cluster.pid(file).map { (file, $0) } }
    try await refusing {
      try cluster.requireRunning()
      _ = try await NodeClient.with {
        try await cluster.waitUntilReady(nodes, needsLeader: true, client: $0, within: patience)
      }
    }
    for address in addresses { try await NodeState.untilReady(address, on: group) }
  }

  /// Returns the position of the leader. During an election it waits for the next one.
  func leader(on group: any EventLoopGroup) async throws -> Int {
    let deadline = ContinuousClock.now + patience
    while ContinuousClock.now < deadline {
      let states = try? await NodeState.ask(addresses, on: group)
      if let position = states?.firstIndex(where: \.isLeader) { return position }
      try await waitUntilReady(on: group)
    }
    throw CommandFailure(.refused, "The cluster keeps losing its leader.")
  }

  /// Waits until another node than the one at `position` leads.
  func waitForSuccessor(of position: Int, on group: any EventLoopGroup) async throws {
    let others: [NodeAddress] = addresses.indices.filter { $0 != position }.map { addresses[$0] }
    let deadline: ContinuousClock.Instant = .now + .seconds(30)
    while try await !NodeState.ask(others, on: group).contains(where: \.isLeader) {
      guard ContinuousClock.now < deadline else {
        throw CommandFailure(.refused, "Node \(position + 1) has no successor after 30 s.")
      }
      try await Task.sleep(for: .milliseconds(5))
    }
  }

  /// Waits until a restarted node has applied everything that the other nodes have applied by now.
  func waitUntilCaughtUp(_ position: Int, on group: any EventLoopGroup) async throws {
    let others = addresses.indices.filter { $0 != position }.map { addresses[$0] }
    let goal = try await NodeState.ask(others, on: group).map(\.transactionCount).max() ?? 0
    let deadline = ContinuousClock.now + .seconds(30)
    while true {
      let state = try? await NodeState.ask(addresses[position], on: group)
      if let state, state.hasLeader, state.transactionCount >= goal { return }
      try await refusing(cluster.requireRunning)
      guard ContinuousClock.now < deadline else {
        throw CommandFailure(
          .refused,
          "Node \(position + 1) is behind after 30 s; \(cluster.logEnd(files[position]))")
      }
      try await Task.sleep(for: .milliseconds(5))
    }
  }
}

/// Gives every failure of the launcher the one exit status of a failed benchmark.
private func refusing<R>(_ body: () async throws -> R) async throws -> R {
  do { return try await body() } catch let failure as CommandFailure {
    throw CommandFailure(.refused, failure.message)
  }
}
