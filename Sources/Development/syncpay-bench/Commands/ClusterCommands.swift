import ArgumentParser
import TerminalKit

/// Options for starting the nodes of a cluster.
struct NodeOptions: ParsableArguments {
  @Option(help: "Path of syncpayd; default: next to this program.")
  var daemon: String?

  @Option(
    name: .customLong("set"), parsing: .singleValue,
    help: ArgumentHelp("A setting for the nodes.", valueName: "key=value"))
  var overrides: [String] = []
}

/// `syncpay-bench failover`.
struct FailoverCommand: BenchCommand {
  static let configuration = CommandConfiguration(
    commandName: "failover",
    abstract: "Measure the time from SIGKILL of the leader to the next acknowledged payment.",
    discussion: Help.text(
      example: "syncpay-bench failover",
      """
      Starts its own loopback cluster, sends payments continuously through all nodes, and kills \
      the leader repeatedly. After each kill, new payments are sent to the surviving nodes at \
      once; the first acknowledgement ends the measurement. The killed node is then restarted, and \
      catches up before the next kill. Clients retry as the API guide describes. At the end every \
      node must have each acknowledged payment exactly once.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of times that the leader is killed.")
  var kills = 20

  @Flag(help: "Pause the leader with SIGSTOP instead: its connections stay open.")
  var pause = false

  @Flag(help: "Stop the leader with SIGTERM instead: it hands over first.")
  var stop = false

  @Option(
    help: ArgumentHelp(
      "Make the leader's disk hang for 7 s instead, and measure until a successor has taken a "
        + "payment. The nodes load this library, which is built from tools/checks/slow_flush.c.",
      valueName: "library"))
  var hangDisk: String?

  @Option(help: "Payments that are made in batches before the lost node starts again.")
  var missed = 0

  @Option(name: .customLong("nodes"), help: "Number of nodes.")
  var nodeCount = 3

  @Option(
    help: ArgumentHelp(
      "Take settings from node1.json and so on in this directory, like configs/fast-failover.",
      valueName: "directory"))
  var configs: String?

  @Option(help: "Number of clients that pay continuously.")
  var clients = 6

  @OptionGroup var node: NodeOptions

  var cause: FailoverCause {
    hangDisk != nil ? .hungDisk : pause ? .paused : stop ? .stopped : .killed
  }
  var nodes: BenchCluster.Plan {
    .init(
      count: nodeCount, daemon: node.daemon, configs: configs, overrides: node.overrides,
      slowFlushLibrary: hangDisk)
  }

  func validate() throws {
    guard (1...1000).contains(kills), (3...9).contains(nodeCount), (1...1000).contains(clients),
      (0...100_000_000).contains(missed)
    else {
      throw ValidationError(
        "A number is out of range. A cluster needs three nodes to survive the loss of one.")
    }
    guard [pause, stop, hangDisk != nil].count(where: { $0 }) <= 1 else {
      throw ValidationError("--pause, --stop and --hang-disk cannot be combined.")
    }
  }

  mutating func shrink() {
    (kills, clients, missed, nodeCount) = (2, 3, 100, 3)
  }

  func measure() async throws -> BenchSection { try await FailoverBenchmark(self).run() }
}

/// `syncpay-bench restart`.
struct RestartCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restart",
    abstract: "Measure how long a node with a long history takes to start.",
    discussion: Help.text(
      example: "syncpay-bench restart --events 1000000 --batch 1",
      """
      Creates a log with this many payments, gives a copy to each node of a loopback cluster, and \
      lets the nodes replay it once; this is measured too. Then one node is stopped and restarted \
      repeatedly, gracefully and by SIGKILL. The result is the time from its start until 'GET \
      /readyz' returns 200. Ten million payments take about two minutes, and three times the log's \
      size on disk.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of payments in the log.")
  var events = RestartSettings().log.events

  @Option(help: "Number of accounts.")
  var accounts = RestartSettings().log.accounts

  @Option(help: "Payments in a batch. Single requests make batches of one or two.")
  var batch: Int = RestartSettings().log.batch

  @Option(name: .customLong("nodes"), help: "Number of nodes.")
  var nodeCount = RestartSettings().nodes.count

  @Option(help: "Number of restarts after each kind of stop.")
  var runs = RestartSettings().runs

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (1...1_000_000_000).contains(events), (2...999_999).contains(accounts),
      (1...9).contains(nodeCount), (1...100).contains(runs), (1...8192).contains(batch)
    else { throw ValidationError("A number is out of range.") }
  }

  func run() async throws {
    var settings = shared.toy ? .toy : RestartSettings()
    if !shared.toy {
      settings.log.events = events
      (settings.log.accounts, settings.log.batch) = (accounts, batch)
      settings.nodes.count = nodeCount
      settings.runs = runs
    }
    settings.nodes.daemon = node.daemon
    settings.nodes.overrides += node.overrides
    settings.log.seed = shared.seed
    let benchmark = RestartBenchmark(settings)
    try await shared.report { [try await benchmark.run()] }
  }
}

/// `syncpay-bench redundancy`.
struct RedundancyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "redundancy",
    abstract: "Measure the cost of each further copy: payments per second, latency, bytes stored.",
    discussion: Help.text(
      example: "syncpay-bench redundancy",
      "Runs the benchmark http with 1, 3 and 5 nodes, and 1 and 64 connections.",
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions
  @OptionGroup var payments: LoadOptions

  @Option(help: "Seconds per run.")
  var seconds = 3.0

  @Option(help: "Runs per level.")
  var runs = 3

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard seconds > 0, seconds <= 3_600, (1...100).contains(runs) else {
      throw ValidationError("A number is out of range.")
    }
  }

  func run() async throws {
    var settings = try HTTPCommand.parse(["--connections=1,64", "--warmup=1"])
    (settings.seconds, settings.runs) = (seconds, runs)
    (settings.daemon, settings.overrides) = (node.daemon, node.overrides)
    (settings.payments, settings.shared) = (payments, shared)
    try await shared.report {
      var sections: [BenchSection] = []
      for count in [1, 3, 5] {
        settings.nodeCount = count
        sections.append(try await settings.sized.measure())
      }
      return sections
    }
  }
}

/// `syncpay-bench batches`.
struct BatchesCommand: BenchCommand {
  static let configuration = CommandConfiguration(
    commandName: "batches",
    abstract: "Measure payments per second if clients send thousands of them together.",
    discussion: Help.text(
      example: "syncpay-bench batches",
      """
      Starts its own loopback cluster. Each client sends its next batch when the last one is \
      acknowledged. Every payment is durable on a majority before its batch is acknowledged. At \
      the end all nodes must have exactly the acknowledged payments.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of nodes.")
  var replicas = 3

  @Option(help: "Form of the requests: packed, ndjson, json, or operations (/v1/operations).")
  var form = BatchForm.packed

  @Option(help: "Connections that make single payments at the same time.")
  var singles = 0

  @Option(help: "Payments per batch, at most 8192.")
  var events = 8192

  @OptionGroup var payments: LoadOptions

  @Flag(help: "Pay in ETH, with 18 decimals. The packed form cannot.")
  var wide = false

  @Flag(help: "Every account has a floor.")
  var floors = false

  @Option(help: "Seconds per run.")
  var seconds = 3.0

  @Option(help: "Runs per number of clients.")
  var runs = 3

  @Option(help: "Number of clients; default: first 1, then 4.")
  var clients: Int?

  @Flag(help: "Print each run, to show rate and memory while the log grows.")
  var eachRun = false

  @Flag(help: "The cluster uses TLS between its nodes and with clients.")
  var tls = false

  @OptionGroup var node: NodeOptions

  var clientCounts: [Int] { shared.toy ? [1, 2] : clients.map { [$0] } ?? [1, 4] }
  var warmupSeconds: Double = 1

  func validate() throws {
    guard (1...9).contains(replicas), (1...8192).contains(events),
      seconds > 0, seconds <= 3_600, (1...100).contains(runs), (0...10_000).contains(singles),
      (1...64).contains(clients ?? 1)
    else { throw ValidationError("A number is out of range.") }
    guard !form.isSingle else { throw ValidationError("Single payments are measured by http.") }
    guard !wide || form != .packed else { throw ValidationError("--wide needs another --form.") }
    guard !eachRun || singles == 0 else {
      throw ValidationError("--each-run and --singles cannot be combined.")
    }
  }

  mutating func shrink() {
    (events, singles, floors, eachRun, payments.accounts) = (50, 2, true, false, 20)
    (warmupSeconds, seconds, runs) = (0.05, 0.2, 2)
  }

  func measure() async throws -> BenchSection { try await BatchesBenchmark(self).run() }
}

/// Options of the commands that measure new payments beside other work.
struct BesideOptions: ParsableArguments {
  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of nodes.")
  var replicas: Int?

  @Option(help: "Sealed segments before the measurement.")
  var segments: Int?

  @Option(help: "Number of accounts.")
  var accounts = 300_000

  @Option(help: "Runs without the other work, and as many with it.")
  var pairs = 5

  @Option(help: "Seconds per run.")
  var seconds = 2.0

  /// Payments in a segment. More than 64 KiB of the log, so that none has two batches.
  var segmentEvents: Int = 2048
  /// Connections that make new payments.
  var connections: Int = 64

  @OptionGroup var node: NodeOptions

  func validate() throws {
    guard (1...9).contains(replicas ?? 1), (1...100_000).contains(segments ?? 1),
      (2...899_999).contains(accounts), (1...100).contains(pairs), seconds > 0, seconds <= 3_600
    else { throw ValidationError("A number is out of range.") }
  }

  mutating func shrink() {
    (segments, segmentEvents, accounts, connections, pairs, seconds) = (3, 50, 100, 4, 1, 0.2)
  }
}

/// `syncpay-bench history`.
struct HistoryCommand: BenchCommand {
  static let configuration = CommandConfiguration(
    commandName: "history",
    abstract: "Measure new payments while clients send old ones again.",
    discussion: Help.text(
      example: "syncpay-bench history",
      """
      Starts a node, fills its log with 2,000 segments, and compares the p99 of new payments \
      without and with 16 clients that send old payments again. The node must find each of these \
      in its files.
      """,
      page: "Benchmarks"))

  @OptionGroup var options: BesideOptions

  var shared: SharedOptions { options.shared }

  mutating func shrink() { options.shrink() }

  func measure() async throws -> BenchSection {
    try await BesideBenchmark(
      name: "history", works: [.repeats, .batches], replicas: options.replicas ?? 1,
      segments: options.segments ?? 2000, settings: options
    ).run()
  }
}

/// `syncpay-bench reads`.
struct ReadsCommand: BenchCommand {
  static let configuration = CommandConfiguration(
    commandName: "reads",
    abstract: "Measure new payments while clients request long lists.",
    discussion: Help.text(
      example: "syncpay-bench reads",
      """
      Starts a cluster with 300,000 accounts, and compares the p99 of new payments without and \
      with clients that list all balances, that search for the payments of an unknown account, \
      and that read an account's entries. Their rate is the one that takes a tenth of the \
      machine's processor time alone.
      """,
      page: "Benchmarks"))

  @OptionGroup var options: BesideOptions

  var shared: SharedOptions { options.shared }

  mutating func shrink() { options.shrink() }

  func measure() async throws -> BenchSection {
    try await BesideBenchmark(
      name: "reads", works: [.balances, .search, .entries], replicas: options.replicas ?? 3,
      segments: options.segments ?? 200, settings: options
    ).run()
  }
}
