import SyncpayClient
import ArgumentParser
import TerminalKit
import PlainText

extension LoadTarget: ExpressibleByArgument {}

/// Options that choose the payments.
struct LoadOptions: ParsableArguments {
  @Option(help: "The payments: real or compact; see syncpay-bench --help.")
  var load = PaymentLoad.real

  @Option(help: "Number of accounts; default: 100,000, and 10,000 for a compact load.")
  var accounts: Int?

  func validate() throws {
    guard (2...899_999).contains(accounts ?? 2) else {
      throw ValidationError("--accounts: 2 to 899999.")
    }
  }
}

/// `syncpay-bench http`.
struct HTTPCommand: BenchCommand {
  static let configuration = CommandConfiguration(
    commandName: "http",
    abstract: "Measure payments per second and latency over HTTP.",
    discussion: Help.text(
      example: "syncpay-bench http --nodes 3",
      """
      Uses the given nodes, or starts its own loopback cluster in a new directory. Each connection \
      sends its next payment when the last one is acknowledged (a closed loop), so a pause of the \
      cluster counts once per connection. Every payment is durable on a majority before it is \
      acknowledged. At the end all nodes must have exactly the acknowledged payments.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(
    help: ArgumentHelp("Numbers of connections, measured one after the other.", valueName: "n,n"),
    transform: { try Self.numbers($0) })
  var connections = [1, 64, 1_000]

  @Option(
    name: .customLong("node"),
    help: ArgumentHelp("A running node; default: a new cluster.", valueName: "url"),
    transform: Self.address)
  var addresses: [NodeAddress] = []

  @Option(name: .customLong("nodes"), help: "Number of nodes in the new cluster.")
  var nodeCount = 3

  @Option(help: "Path of syncpayd; default: next to this program.")
  var daemon: String?

  @Option(
    name: .customLong("set"), parsing: .singleValue,
    help: ArgumentHelp("A setting for the started nodes.", valueName: "key=value"))
  var overrides: [String] = []

  @Flag(help: "The new cluster uses TLS between its nodes and with clients.")
  var tls = false

  @Option(help: "The nodes that receive the payments: all, leader or followers.")
  var target = LoadTarget.all

  @OptionGroup var payments: LoadOptions

  @Flag(help: "Use POST /v1/payments instead of the client libraries' POST /v1/operations.")
  var entries = false

  @Flag(help: "Use the predecessor's POST /payment, whose response has no entries.")
  var predecessor: Bool = false

  @Option(
    help: ArgumentHelp(
      "Read a balance instead of paying: local or linearizable.", valueName: "consistency"))
  var read: String?

  @Option(help: "Warm-up seconds before each level is measured.")
  var warmup = 2.0

  @Option(help: "Seconds per run.")
  var seconds = 5.0

  @Option(help: "Runs per level.")
  var runs = 3

  @Option(help: "Number of client threads.")
  var threads = 1

  private static func address(_ text: String) throws -> NodeAddress {
    guard let address = NodeAddress(typed: text) else {
      throw ValidationError("'\(text)' is not a node's URL; write http://HOST:PORT.")
    }
    return address
  }

  var form: BatchForm { entries ? .entries : predecessor ? .single : .operation }

  func validate() throws {
    guard connections.allSatisfy({ (1...60_000).contains($0) }), (1...9).contains(nodeCount),
      (0...3_600).contains(warmup), seconds > 0, seconds <= 3_600,
      (1...100).contains(runs), (1...64).contains(threads)
    else { throw ValidationError("A number is out of range.") }
    guard !entries || !predecessor else {
      throw ValidationError("--entries and --predecessor cannot be combined.")
    }
    guard [nil, "local", "linearizable"].contains(read) else {
      throw ValidationError("--read: local or linearizable.")
    }
  }

  mutating func shrink() {
    (connections, payments.accounts, warmup, seconds, runs) = ([1, 4], 10, 0.05, 0.2, 2)
  }

  func measure() async throws -> BenchSection { try await HTTPBenchmark(self).run() }

  private static func numbers(_ text: String) throws -> [Int] {
    let parts = text.split(separator: ",", omittingEmptySubsequences: false)
    let numbers = parts.compactMap { Int($0) }
    guard numbers.count == parts.count else {
      throw ValidationError("'\(text)' is not a list of numbers like 1,64,1000.")
    }
    return numbers
  }
}

/// `syncpay-bench replay`.
struct ReplayCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replay",
    abstract: "Measure the replay of a log to balances, next to SHA-256 and LZ4 alone.",
    discussion: Help.text(
      example: "syncpay-bench replay",
      """
      The log is created once and kept in --directory; without this option it is created in a new \
      directory. 'recovery' reads the log as a starting node does, 'audit' as syncpay-audit replay \
      does. Both check every hash.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of payments in the log.")
  var events = ReplaySettings().events

  @Option(help: "Number of accounts.")
  var accounts = ReplaySettings().accounts

  @Option(help: "Payments per batch.")
  var batch = ReplaySettings().batch

  @Option(help: "Runs.")
  var runs = ReplaySettings().runs

  @Option(help: "Keep the log in this directory for later runs.")
  var directory: String?

  func validate() throws {
    guard (1...1_000_000_000).contains(events), (2...999_999).contains(accounts),
      (1...8_192).contains(batch), (1...100).contains(runs)
    else { throw ValidationError("A number is out of range.") }
  }

  func run() async throws {
    var settings =
      shared.toy
      ? .toy : ReplaySettings(events: events, accounts: accounts, batch: batch, runs: runs)
    settings.directory = directory
    settings.seed = shared.seed
    let benchmark = ReplayBenchmark(settings)
    try await shared.report { [try benchmark.run()] }
  }
}

/// `syncpay-bench budget`.
struct BudgetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "budget",
    abstract: "Measure the processor time of each step that a payment takes, beside its limit.",
    discussion: Help.text(
      example: "syncpay-bench budget",
      """
      Takes the same payments through all steps on one thread, without sockets. The limits \
      together give a million payments a second on two cores that run a client and all three nodes.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Number of payments; rounded down to whole batches.")
  var events = ReplaySettings.budget.events

  @Option(help: "Number of accounts.")
  var accounts = ReplaySettings.budget.accounts

  @Option(help: "Payments per batch.")
  var batch = ReplaySettings.budget.batch

  @Option(help: "Runs.")
  var runs = ReplaySettings.budget.runs

  @Option(help: "Where the log is written; use the disk that the nodes will use.")
  var directory: String?

  func validate() throws {
    guard (2...899_999).contains(accounts), (1...8_192).contains(batch), (1...100).contains(runs),
      (batch...5_000_000).contains(events)
    else { throw ValidationError("A number is out of range.") }
  }

  func run() async throws {
    var settings =
      shared.toy
      ? .toy : ReplaySettings(events: events, accounts: accounts, batch: batch, runs: runs)
    settings.directory = directory
    settings.seed = shared.seed
    let benchmark = BudgetBenchmark(settings)
    try await shared.report { [try benchmark.run()] }
  }
}

/// `syncpay-bench merge`.
struct MergeCommand: BenchCommand {
  static let configuration = CommandConfiguration(
    commandName: "merge",
    abstract: "Measure the merge of many nodes' events into one timeline.",
    discussion: Help.text(
      example: "syncpay-bench merge",
      """
      'merge' uses sources that are in order. 'reorder+merge' uses sources in which one event in \
      ten is out of order within a window of 1 ms, and orders each source before it is merged. \
      Events are generated during the run, so the measured memory is that of the merge.
      """,
      page: "Benchmarks"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "Total number of events.")
  var events = 10_000_000

  @Option(help: "Runs.")
  var runs = 3

  @Flag(help: "Do not measure sort -m.")
  var withoutSort = false

  var sourceCounts: [Int] { shared.toy ? [3] : [3, 16] }
  var comparesWithSort: Bool { !withoutSort }

  func validate() throws {
    guard (1...1_000_000_000).contains(events), (1...100).contains(runs) else {
      throw ValidationError("A number is out of range.")
    }
  }

  mutating func shrink() {
    (events, runs) = (3_000, 2)
  }

  func measure() async throws -> BenchSection { try await MergeBenchmark(self).run() }
}
