import Foundation
import Glibc
import Synchronization
import Testing

/// Parent of all tests that start processes. In one process they run one after the other.
/// `tools/test.sh` runs a few suites side by side, each in a process of its own.
@Suite(.serialized) struct EndToEnd {}

/// Settings by key, as in a node's configuration file.
typealias Settings = [String: Int]

/// A node of a test cluster: its files, its ports, and its process.
final class TestNode: Sendable {
  let number: Int
  let endpoint: Endpoint
  /// Address at which the other nodes reach it.
  let peer: Endpoint
  let directory: String
  /// Command that precedes the node's own command line.
  private let launcher: Mutex<[String]>
  private let process = Mutex<ChildProcess?>(nil)
  private let environment = Mutex<[String: String]>([:])
  /// Error of the node's system clock, milliseconds. If nil, the node uses the host's clock.
  private let clockOffset = Mutex<Int?>(nil)

  init(
    _ number: Int, endpoint: Endpoint, peerPort: Int, directory: String, launcher: [String] = []
  ) {
    self.number = number
    self.endpoint = endpoint
    peer = Endpoint(host: endpoint.host, port: peerPort)
    self.directory = directory
    self.launcher = Mutex(launcher)
  }

  var name: String { "node\(number)" }
  var httpPort: Int { endpoint.port }
  var data: String { directory + "/\(name)" }
  var configuration: String { directory + "/\(name).json" }
  var log: String { directory + "/\(name).log" }
  var logText: String {
    String(decoding: FileManager.default.contents(atPath: log) ?? Data(), as: UTF8.self)
  }
  var isRunning: Bool { process.withLock { $0.map { $0.poll() == nil } ?? false } }

  /// The process id of the node's last start; 0 if it never ran.
  var processID: pid_t { process.withLock { $0?.id ?? 0 } }

  func setEnvironment(_ variables: [String: String]) {
    environment.withLock { $0 = variables }
  }

  func setClock(offsetMilliseconds: Int) { clockOffset.withLock { $0 = offsetMilliseconds } }

  func setLauncher(_ command: [String]) { launcher.withLock { $0 = command } }

  /// Starts the process without waiting until the node is ready.
  func start(_ flags: [String] = []) throws {
    let offset = clockOffset.withLock { $0 }
    let program =
      try offset.map { [try Binaries.path("syncpayd-wrong-clock"), "--clock-offset=\($0)"] }
      ?? [Binaries.path("syncpayd")]
    let command = program + ["--config", configuration] + flags
    let variables = environment.withLock { $0 }
    // HAZARD: Swift finds its arguments by their position before the environment in memory. A
    // preloaded library that adds a variable moves the environment. `env` runs in between, so the
    // variable is added before the node starts.
    let whole = launcher.withLock { $0 } + (variables.isEmpty ? [] : ["/usr/bin/env"]) + command
    let child = try ChildProcess(
      whole[0], Array(whole.dropFirst()), log: log, environment: variables)
    process.withLock { $0 = child }
  }

  func signal(_ signal: Int32) { process.withLock { $0 }?.signal(signal) }

  /// Sends SIGSTOP and waits until every thread has stopped. On a busy machine this can take a
  /// while.
  func pause() throws {
    guard let child = process.withLock({ $0 }) else { throw HarnessProblem("\(name) never ran") }
    child.signal(SIGSTOP)
    try eventually("all threads of \(name) have stopped") {
      let tasks =
        (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(child.id)/task")) ?? []
      return tasks.allSatisfy { task in
        let path = "/proc/\(child.id)/task/\(task)/stat"
        let text = String(
          decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
        return text.split(separator: ")").last?.hasPrefix(" T") ?? true
      }
    }
  }

  /// Sends SIGKILL and waits until the process has ended.
  func kill() { process.withLock { $0 }?.end() }

  /// Waits until the process ends and returns its exit status.
  func wait(seconds: Double = 20) throws -> Int32 {
    guard let child = process.withLock({ $0 }) else { throw HarnessProblem("\(name) never ran") }
    return try child.wait(seconds: seconds)
  }

  /// Sends one request on a new connection.
  func get(_ target: String, timeoutMilliseconds: Int = 8000) throws -> HTTPReply {
    try HTTPConnection(endpoint, timeoutMilliseconds: timeoutMilliseconds)
      .request("GET", target)
  }

  func post(
    _ body: String, to path: String = "/payment", timeoutMilliseconds: Int = 8000
  ) throws -> HTTPReply {
    try HTTPConnection(endpoint, timeoutMilliseconds: timeoutMilliseconds)
      .request("POST", path, body: Array(body.utf8))
  }

  /// The answer to `GET /status`, or nil if the node does not answer.
  func status(timeoutMilliseconds: Int = 2000) -> JSON? {
    guard isRunning,
      let reply = try? get("/status", timeoutMilliseconds: timeoutMilliseconds),
      reply.status == 200
    else { return nil }
    return reply.json
  }

  /// Reads all payments page by page, oldest first.
  func transactions(_ query: String = "", pageLimit: Int = 1000) throws -> [JSON] {
    var all: [JSON] = []
    var cursor: String?
    let connection = try HTTPConnection(endpoint)
    repeat {
      var target = "/transactions?order=asc&limit=\(pageLimit)" + query
      if let cursor { target += "&cursor=\(cursor)" }
      let reply = try connection.request("GET", target)
      guard reply.status == 200 else { throw HarnessProblem("\(name): \(reply)") }
      let page = reply.json["transactions"].array
      guard page.count <= pageLimit else { throw HarnessProblem("\(name): a page over its limit") }
      all += page
      cursor = reply.json["next_cursor"].string
    } while cursor != nil
    return all
  }

  /// Reads all USD balances from the node's local ledger page by page, by account.
  func balances() throws -> [String: String] {
    var all: [String: String] = [:]
    var cursor: String?
    repeat {
      let reply = try get(
        "/get_ledger?consistency=local&limit=1000" + (cursor.map { "&cursor=\($0)" } ?? ""))
      guard reply.status == 200 else { throw HarnessProblem("\(name): \(reply)") }
      for member in reply.json["balances"].members { all[member.key] = member.value.digits }
      cursor = reply.json["next_cursor"].string
    } while cursor != nil
    return all
  }

  /// The file names of its segments, in order.
  func segments() throws -> [String] {
    try FileManager.default.contentsOfDirectory(atPath: data + "/log").filter {
      $0.hasSuffix(".lz4")
    }.sorted()
  }

  func segmentBytes(_ name: String) -> [UInt8] {
    Array(FileManager.default.contents(atPath: data + "/log/" + name) ?? Data())
  }

  /// The sealed segments: those that end with the trailer tag of a footer.
  func sealedSegments() throws -> [String] {
    try segments().filter { segmentBytes($0).suffix(4).elementsEqual("SPFE".utf8) }
  }
}

/// A cluster of real `syncpayd` processes with a new directory, on free ports or in its own
/// network.
final class Cluster: Sendable {
  let nodes: [TestNode]
  /// Number of nodes that start the cluster. They come first in `nodes`; the others may join later.
  let founderCount: Int
  let directory: String
  /// The cluster's own network, or nil if it uses the loopback interface.
  let lab: NetworkLab?

  /// Directory of the cluster's authority and certificates (`syncpay pki`); nil without TLS.
  let pki: String?

  /// Writes the configuration files. It starts no process. `hasTLS`: whether the nodes use TLS
  /// among themselves. In their own network they must.
  init(
    nodes count: Int = 3, joining: Int = 0, _ settings: Settings = [:],
    perNode: [Int: Settings] = [:], in lab: NetworkLab? = nil, hasTLS: Bool = false
  ) throws {
    self.lab = lab
    founderCount = count
    let directory =
      FileManager.default.temporaryDirectory.path + "/syncpay-e2e-"
      + UUID().uuidString.prefix(8).lowercased()
    try FileManager.default.createDirectory(
      atPath: directory, withIntermediateDirectories: true)
    self.directory = directory
    let ports = try freePorts(2 * (count + joining))
    nodes = (1...count + joining).map {
      TestNode(
        $0,
        endpoint: Endpoint(host: lab?.address($0) ?? "127.0.0.1", port: ports[$0 - 1]),
        peerPort: ports[count + joining + $0 - 1], directory: directory,
        launcher: lab?.launcher($0) ?? [])
    }
    pki = hasTLS || lab != nil ? directory + "/pki" : nil
    if let pki {
      try Self.pki(["init", pki, "--cluster", "e2e"])
      for node in nodes {
        try Self.pki(["issue", pki, "\(node.number)", "--host", node.endpoint.host])
      }
    }
    for node in nodes {
      let isJoining = node.number > count
      let members = nodes.filter { $0.number <= count || $0.number == node.number }.map {
        "\"\($0.number)=\($0.peer.host):\($0.peer.port)\""
      }
      var sections: [String: [String]] = [
        "node": ["\"id\": \(node.number)", "\"data_directory\": \"\(node.data)\""],
        "cluster": [
          "\"name\": \"e2e\"", "\"members\": [\(members.joined(separator: ", "))]",
          "\"join\": \(isJoining)",
          // Most tests pay from accounts that they never open.
          "\"first_rules\": \"lenient\"",
        ],
        "http": ["\"host\": \"\(node.endpoint.host)\"", "\"port\": \(node.httpPort)"],
        // The synchronization of this host's own clock must not influence the tests.
        "time": ["\"kernel\": false"],
      ]
      if !node.endpoint.host.hasPrefix("127.") {
        sections["http"]?.append("\"authentication\": \"off\"")
      }
      if let pki {
        sections["peer"] = [
          "\"certificate\": \"\(pki)/node\(node.number).crt\"",
          "\"key\": \"\(pki)/node\(node.number).key\"", "\"ca\": \"\(pki)/peer-ca.crt\"",
        ]
      }
      var all = Self.usual.merging(settings) { $1 }
      all.merge(perNode[node.number] ?? [:]) { $1 }
      if let offset = all.removeValue(forKey: Self.clockOffset) {
        node.setClock(offsetMilliseconds: try #require(Int("\(offset)")))
      }
      for (key, value) in all.sorted(by: { $0.key < $1.key }) {
        let parts = key.split(separator: ".")
        sections[String(parts[0]), default: []].append("\"\(parts[1])\": \(value)")
      }
      let text = sections.sorted { $0.key < $1.key }.map {
        "  \"\($0.key)\": {\($0.value.joined(separator: ", "))}"
      }
      try "{\n\(text.joined(separator: ",\n"))\n}\n".write(
        toFile: node.configuration, atomically: true, encoding: .utf8)
    }
  }

  /// Runs `syncpay pki`, which must succeed.
  static func pki(_ arguments: [String]) throws {
    let result = try run("syncpay", ["pki"] + arguments)
    guard result.status == 0 else { throw HarnessProblem("\(result)") }
  }

  /// Key for the error of a node's system clock, milliseconds. It is not a setting of the node.
  static let clockOffset = "clock offset"

  /// Default settings of the tests: small segments and frequent clock reports. A later batch
  /// contains the commit index of an earlier one, so the reports certify the end of the log.
  private static let usual: Settings = [
    "segment.bytes_max": 65_536, "time.report_seconds": 1, "time.peer_poll_milliseconds": 300,
  ]

  var running: [TestNode] { nodes.filter(\.isRunning) }

  /// Starts the founding nodes, and waits until they are ready and agree on a leader.
  func start() throws {
    let founders = nodes.prefix(founderCount)
    for node in founders { try node.start() }
    for node in founders { try waitUntilReady(node) }
    _ = try waitForLeader()
  }

  /// Restarts stopped nodes and waits until they are ready.
  func restart(_ nodes: TestNode...) throws {
    for node in nodes { try node.start() }
    for node in nodes { try waitUntilReady(node) }
  }

  func waitUntilReady(_ node: TestNode, seconds: Double = 20) throws {
    try eventually("\(node.name) is ready\n" + logTails(), seconds: seconds) {
      guard node.isRunning else { throw HarnessProblem("\(node.name) ended\n\(node.logText)") }
      return try isReady(node) ? () : nil
    }
  }

  private func isReady(_ node: TestNode) throws -> Bool {
    (try? node.get("/readyz", timeoutMilliseconds: 2000).status) == 200
  }

  /// Waits until every running node is ready and all agree on the leader.
  func waitForLeader(seconds: Double = 30) throws -> TestNode {
    try eventually("all running nodes agree on a leader", seconds: seconds) {
      let statuses = running.compactMap { $0.status() }
      guard statuses.count == running.count, let leader = statuses.first?["leader"].string,
        statuses.allSatisfy({ $0["leader"].string == leader }),
        let node = running.first(where: { $0.name == leader }),
        node.status()?["is_leader"].bool == true,
        try running.allSatisfy({ try isReady($0) })
      else { return nil }
      return node
    }
  }

  /// Waits until all running nodes have applied the same index. Throws if their ledger digests
  /// differ.
  @discardableResult
  func waitForAgreement(seconds: Double = 30) throws -> (index: Int, digest: String) {
    try eventually("all running nodes have applied the same index", seconds: seconds) {
      let statuses = running.compactMap { $0.status() }
      guard statuses.count == running.count, let first = statuses.first,
        let index = first["applied_index"].integer, index > 0,
        statuses.allSatisfy({ $0["applied_index"].integer == index })
      else { return nil }
      let digests = Set(statuses.map { $0["ledger_digest"].string ?? "none" })
      guard digests.count == 1, let digest = digests.first else {
        throw HarnessProblem("nodes differ at index \(index): \(digests.sorted())")
      }
      return (index, digest)
    }
  }

  /// Copies the data directories, as an auditor would receive them. Signed checkpoints are copied
  /// before the log, because the log keeps growing and must contain everything that they cover.
  func copies() throws -> [String] {
    let base = directory + "/copy-\(UUID().uuidString.prefix(8))"
    try FileManager.default.createDirectory(atPath: base, withIntermediateDirectories: true)
    return try nodes.map { node in
      let target = base + "/\(node.name)"
      // A running node replaces small files by renaming, so a file may disappear during the copy.
      try eventually("\(node.data) is copied") {
        try? FileManager.default.removeItem(atPath: target)
        let files = FileManager.default
        try? files.createDirectory(atPath: target, withIntermediateDirectories: true)
        let names = (try? files.contentsOfDirectory(atPath: node.data)) ?? []
        // Copy checkpoints before the log that they cover, and the hard state after it.
        let ranks = ["evidence": 0, "hardstate": 2]
        for name in names.sorted(by: { (ranks[$0] ?? 1, $0) < (ranks[$1] ?? 1, $1) }) {
          do {
            try files.copyItem(atPath: node.data + "/" + name, toPath: target + "/" + name)
          } catch {
            return false
          }
        }
        return !names.isEmpty
      }
      return target
    }
  }

  func logTails() -> String {
    nodes.map { node in
      "--- \(node.name)'s log ends:\n"
        + node.logText.split(separator: "\n").suffix(12).joined(separator: "\n")
    }.joined(separator: "\n")
  }

  /// Kills all processes and removes the files, unless SYNCPAY_KEEP is set.
  func stop() {
    for node in nodes { node.kill() }
    if ProcessInfo.processInfo.environment["SYNCPAY_KEEP"] == nil {
      try? FileManager.default.removeItem(atPath: directory)
    }
  }
}

/// Runs a test with a new cluster, on threads that may block. If the test fails, the nodes' logs
/// are attached.
func withCluster(
  nodes count: Int = 3, joining: Int = 0, _ settings: Settings = [:],
  perNode: [Int: Settings] = [:], in network: TestNetwork = .loopback, hasTLS: Bool = false,
  isStarted: Bool = true,
  _ body: @Sendable (Cluster) async throws -> Void
) async throws {
  try await withTaskExecutorPreference(BlockingExecutor.shared) {
    let lab = try network.makeLab(nodes: count + joining)
    defer { lab?.remove() }
    let make = {
      try Cluster(
        nodes: count, joining: joining, settings, perNode: perNode, in: lab, hasTLS: hasTLS)
    }
    let cluster = try isStarted ? Cluster.started(make) : make()
    defer { cluster.stop() }
    do {
      try await body(cluster)
    } catch {
      for node in cluster.nodes { Attachment.record(node.logText, named: "\(node.name).log") }
      Issue.record("\(error)\n\(cluster.logTails())")
      throw error
    }
  }
}

/// A cluster shared by tests that do not change its state. The system clocks of its nodes are wrong
/// by 0, +300 and −200 ms. Only the clock tests may notice this.
enum SharedCluster {
  private static let cluster = Mutex<Cluster?>(nil)

  static func use(_ body: @Sendable (Cluster) async throws -> Void) async throws {
    try await withTaskExecutorPreference(BlockingExecutor.shared) {
      let shared = try cluster.withLock { cluster in
        if let cluster { return cluster }
        let fresh = try Cluster.started {
          try Cluster(perNode: [2: [Cluster.clockOffset: 300], 3: [Cluster.clockOffset: -200]])
        }
        cluster = fresh
        atexit { SharedCluster.cluster.withLock { $0?.stop() } }
        return fresh
      }
      do { try await body(shared) } catch {
        Issue.record("\(error)\n\(shared.logTails())")
        throw error
      }
    }
  }
}
