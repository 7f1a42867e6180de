import Bytes
import CommandKit
import Glibc
import Ledger
import NIOCore
import PlainText
import Synchronization

/// A cluster of `syncpayd` processes on this machine, with temporary data directories.
final class LoopbackNodes: Sendable {
  let addresses: [NodeAddress]
  /// Program and arguments of each node.
  private let commands: [[String]]
  private let processes: ProcessTable
  private let directory: ScratchDirectory
  private let token: Int

  private static let clusterName = "syncpay-bench"

  /// Path of the default `syncpayd`: in the directory of this program.
  static var defaultDaemon: String { Files.ownDirectory + "/syncpayd" }

  /// Settings of the cluster.
  struct Plan: Sendable {
    var count = 3
    var daemon: String?
    /// Directory with configuration files `node1.json` and so on. Settings for identity, addresses
    /// and data are replaced.
    var configs: String?
    /// Whether the nodes use TLS with each other and with clients.
    var hasTLS = false
    /// Whether requests with an API key are checked.
    var checksKeys = false
    /// Settings as `key=value`. They take precedence over all others.
    var overrides: [String] = []
    /// Called before the nodes start, with the parent of their data directories (`node1` and so
    /// on).
    var prepare: @Sendable (_ directory: String) throws -> Void = { _ in }
  }

  /// Starts the nodes; ``waitUntilReady(on:)`` before they are used, ``stop()`` when done.
  static func start(_ plan: Plan) async throws -> LoopbackNodes {
    let nodes = try LoopbackNodes(plan)
    do {
      if plan.hasTLS {
        try BenchTLS.makeFiles(
          in: nodes.directory.path, cluster: clusterName, count: plan.count)
      }
      try plan.prepare(nodes.directory.path)
      for position in nodes.commands.indices { try await nodes.start(position) }
    } catch {
      nodes.stop()
      throw error
    }
    return nodes
  }

  /// Starts nodes, calls `body` when they are ready, and stops them.
  static func running<R>(
    _ plan: Plan, on group: any EventLoopGroup, _ body: (LoopbackNodes) async throws -> R
  ) async throws -> R {
    let nodes = try await start(plan)
    defer { nodes.stop() }
    try await nodes.waitUntilReady(on: group)
    let result: Result<R, any Error>
    do { result = .success(try await body(nodes)) } catch { result = .failure(error) }
    // If a node has stopped, report that instead of the error it caused.
    try nodes.requireRunning()
    return try result.get()
  }

  /// Prepares the nodes. HAZARD: Swift 6.3.1 crashes in release mode on an asynchronous initializer
  /// here.
  private init(_ plan: Plan) throws {
    let daemon = plan.daemon ?? Self.defaultDaemon
    guard access(daemon, X_OK) == 0 else {
      throw CommandFailure(
        .refused, "\(daemon) is not there; build it, or name another with --daemon.")
    }
    let ports = try LoopbackPorts.reserve(2 * plan.count)
    let directory = try ScratchDirectory()
    self.directory = directory
    let http = Array(ports.prefix(plan.count))
    let scheme = plan.hasTLS ? "https" : "http"
    addresses = http.map { NodeAddress(url: "\(scheme)://127.0.0.1:\($0)") }
    commands = (1...plan.count).map { number in
      let file = plan.configs.map { ["--config", "\($0)/node\(number).json"] } ?? []
      let own = Self.settings(
        number, directory.path, http: http[number - 1], peers: ports.suffix(plan.count))
      let tls = plan.hasTLS ? BenchTLS.settings(number, in: directory.path) : []
      let socket = "admin.socket=\(directory.path)/node\(number).sock"
      let keys = plan.checksKeys ? ["http.authentication=optional", socket] : []
      return [daemon] + file + (own + tls + keys + plan.overrides).flatMap { ["--set", $0] }
    }
    let processes = ProcessTable()
    self.processes = processes
    token = Interruption.onEnd { processes.end() }
  }

  /// Gives a principal rules and an API key. Precondition: the plan checks keys.
  func admit(_ key: APIKeyText, rules: [String]) async throws {
    guard let socket = NodeAddress(typed: "unix:\(directory.path)/node1.sock") else { return }
    let changes: [JSONDocument] = [
      ["action": "set", "principal": "client", "rules": .array(rules.map { .string($0) })],
      [
        "action": "add_key", "principal": "client", "id": .string(APIKey.text(ofID: key.id)),
        "secret_sha256": .string(key.hash.hexadecimal),
      ],
    ]
    try await NodeClient.with { client in
      for change in changes {
        let answer = try await client.send(
          .post("/v1/access", change), to: socket, within: .seconds(30))
        guard answer.isSuccess else { throw CommandFailure(.refused, answer.sentence) }
      }
    }
  }

  /// Starts a node that does not run.
  func start(_ position: Int) async throws(CommandFailure) {
    processes[position] = try ChildProcess.launch(
      commands[position][0], Array(commands[position].dropFirst()),
      log: Self.log(position + 1, directory.path), isDetached: false)
  }

  /// Ends a node at once, as a power cut would, and waits until it is gone.
  func kill(_ position: Int) async {
    guard let pid = processes[position] else { return }
    Glibc.kill(pid, SIGKILL)
    while ProcessState.isRunning(pid) { usleep(100) }
    processes[position] = nil
  }

  /// Stops a node's threads with SIGSTOP. Its connections stay open.
  func pause(_ position: Int) { if let pid = processes[position] { Glibc.kill(pid, SIGSTOP) } }

  /// Asks a node to stop with SIGTERM, and does not wait.
  func terminate(_ position: Int) { if let pid = processes[position] { Glibc.kill(pid, SIGTERM) } }

  /// Stops a node with SIGTERM and waits until the process has ended. Writing the snapshot of a
  /// large ledger can take minutes. Returns the node's peak resident memory, bytes.
  @discardableResult
  func end(_ position: Int) async throws(CommandFailure) -> Int {
    guard let pid = processes[position] else { return 0 }
    Glibc.kill(pid, SIGTERM)
    let deadline = ContinuousClock.now + .seconds(600)
    var most = 0
    while ProcessState.isRunning(pid) {
      most = max(most, ProcessState.residentByteCountMax(of: "\(pid)"))
      guard ContinuousClock.now < deadline else {
        throw CommandFailure(
          .refused, "Node \(position + 1) does not end; its log ends:\n\(logEnd(position + 1))")
      }
      try? await Task.sleep(for: .milliseconds(2))
    }
    processes[position] = nil
    return most
  }

  /// Peak resident memory of a node so far, bytes (proc(5), `VmHWM`). 0 if it cannot be read.
  func residentByteCountMax(_ position: Int) -> Int {
    guard let pid = processes[position] else { return 0 }
    return ProcessState.residentByteCountMax(of: "\(pid)")
  }

  /// Process ids of the nodes that should be running.
  var pids: [pid_t] { commands.indices.compactMap { processes[$0] } }

  /// Ends all processes and removes their data.
  func stop() {
    Interruption.perform(token)
    directory.remove()
  }

  /// Total size of the nodes' logs with all indexes, bytes.
  var logByteCount: Int {
    commands.indices.reduce(0) { sum, position in
      let node = "\(directory.path)/node\(position + 1)"
      return sum + Files.byteCount(under: node + "/log") + Files.byteCount(under: node + "/ids")
    }
  }

  /// The number of the first node's files of results, and their bytes for each event in them.
  var resultsFields: [Field] {
    let folder = "\(directory.path)/node1/results"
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
    let directories = commands.indices.map { "\(directory.path)/node\($0 + 1)/ids" }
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

  /// Waits until all nodes answer, know the leader, and accept payments.
  func waitUntilReady(on group: any EventLoopGroup, seconds: Int = 30) async throws {
    // Counted in pauses: on a busy machine this task may not run for a long time.
    for pauseCount in 0... {
      var states: [NodeState] = []
      for address in addresses {
        if let state = try? await NodeState.ask(address, on: group) { states.append(state) }
      }
      if states.count == addresses.count, states.allSatisfy(\.hasLeader),
        states.count(where: \.isLeader) == 1
      {
        for address in addresses { try await NodeState.untilReady(address, on: group) }
        return
      }
      try requireRunning()
      guard pauseCount < 10 * seconds else {
        throw CommandFailure(
          .refused, "No leader after \(seconds) s; a node's log ends:\n\(logEnd(1))")
      }
      try await Task.sleep(for: .milliseconds(100))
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
      try requireRunning()
      guard ContinuousClock.now < deadline else {
        throw CommandFailure(
          .refused,
          "Node \(position + 1) is behind after 30 s; its log ends:\n\(logEnd(position + 1))")
      }
      try await Task.sleep(for: .milliseconds(5))
    }
  }

  /// Throws where a node has ended on its own.
  func requireRunning() throws(CommandFailure) {
    for position in commands.indices {
      guard let pid = processes[position], ProcessState.isRunning(pid) else {
        throw CommandFailure(
          .refused, "Node \(position + 1) has ended; its log ends:\n\(logEnd(position + 1))")
      }
    }
  }

  private func logEnd(_ number: Int) -> String {
    Files.lastLines(10, of: Self.log(number, directory.path)).joined(separator: "\n")
  }

  private static func log(_ number: Int, _ directory: String) -> String {
    "\(directory)/node\(number).log"
  }

  /// What only this cluster can say: who a node is, and where.
  private static func settings(
    _ number: Int, _ directory: String, http: Int, peers: ArraySlice<Int>
  ) -> [String] {
    let members = peers.enumerated().map { "\($0.offset + 1)=127.0.0.1:\($0.element)" }
    return [
      "node.id=\(number)", "node.name=node\(number)",
      "node.data_directory=\(directory)/node\(number)", "cluster.name=\(clusterName)",
      "cluster.members=\(members.joined(separator: ","))", "http.host=127.0.0.1",
      "http.port=\(http)",
    ]
  }
}

/// Process ids of the nodes, by their position.
private final class ProcessTable: Sendable {
  private let pids = Mutex<[Int: pid_t]>([:])

  subscript(position: Int) -> pid_t? {
    get { pids.withLock { $0[position] } }
    set { pids.withLock { $0[position] = newValue } }
  }

  /// Ends all processes.
  func end() {
    let pids = pids.withLock { pids in
      defer { pids = [:] }
      return Array(pids.values)
    }
    for pid in pids { kill(pid, SIGTERM) }
    let deadline = ContinuousClock.now + .seconds(10)
    for pid in pids {
      while ProcessState.isRunning(pid) {
        if ContinuousClock.now > deadline { kill(pid, SIGKILL) }
        usleep(5_000)
      }
    }
  }
}
