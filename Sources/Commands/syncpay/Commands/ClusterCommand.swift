import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import CommandKit
import LedgerRecords
import Glibc
import HostFiles
import PlainText
import SegmentLog

/// `syncpay cluster`: the loopback cluster as processes on this machine.
struct ClusterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cluster",
    abstract: "Run a cluster on this machine, or prepare one for several hosts.",
    discussion: Help.text(
      example: "syncpay cluster start --strict",
      """
      'init' writes the settings and secrets of a secure cluster. The other commands run one \
      process for each file node*.json of --configs. Each node has a pid file and a log \
      in --directory (run/node1.pid, run/node1.log). Its data directory is set in its file, \
      relative to the directory in which the command is run.

      Without such files, built-in ones are used: --nodes 1, 3 or 5 on the ports from 5001 and \
      6001, with their data in --directory. The first start saves them in run/configs, where later \
      commands find them and you can edit them. With --directory such a cluster is found from \
      anywhere, also after its folder was moved.

      Signals are sent only to the node that holds the lock of the data directory, or that was \
      started for it. Commands that change one cluster wait for each other.
      """,
      page: "Start"),
    subcommands: [
      ClusterInit.self, ClusterStart.self, ClusterStop.self, ClusterStatus.self,
      ClusterRestart.self,
      ClusterKill.self, ClusterFinalize.self,
    ],
    defaultSubcommand: ClusterStatus.self)
}

/// The configuration and the run directory of the loopback cluster.
struct ClusterOptions: ParsableArguments {
  @OptionGroup var source: NodeFileSource

  @Option(help: ArgumentHelp("The directory for pid files and logs.", valueName: "directory"))
  var directory: String = "run"

  @Option(
    help: ArgumentHelp(
      "Path of syncpayd; default: next to this command.", valueName: "path"))
  var daemon: String?

  @Option(help: ArgumentHelp("Seconds to wait until the nodes are ready.", valueName: "seconds"))
  var wait: Double = 30

  @Option(
    help: ArgumentHelp(
      "Seconds after SIGTERM until a node is killed.", valueName: "seconds"))
  var grace: Double = 10

  @Option(help: "Output format: table or json.")
  var format: OutputFormat = .table

  /// Prints the result for one node.
  func show(_ file: NodeFile, _ outcome: String, pid: Int32? = nil, url: Bool = false) {
    switch format {
    case .json:
      let result: JSONDocument = [
        "node": .string(file.name), "outcome": .string(outcome), "url": .string(file.address.url),
        "pid": pid.map { .number("\($0)") } ?? .null,
      ]
      Terminal.data(result.description)
    case .table:
      let parts = [file.name, outcome, url ? file.address.url : nil, pid.map { "pid \($0)" }]
      Terminal.line(parts.compactMap(\.self).joined(separator: "  "))
    }
  }

  func validate() throws {
    guard (0...3_600).contains(wait), (0...3_600).contains(grace) else {
      throw ValidationError("--wait and --grace must be from 0 to 3600 seconds.")
    }
  }

  var waitDuration: Duration { .milliseconds(Int(wait * 1_000)) }
  var graceDuration: Duration { .milliseconds(Int(grace * 1_000)) }

  /// Runs `body` with a client for the nodes of this machine.
  func withClient<Result>(_ body: (NodeClient) async throws -> Result) async throws -> Result {
    let files = ClientTLSFiles(authorities: NodeOptions.environment("SYNCPAY_CA"))
    return try await NodeClient.with(tls: files, body)
  }

  func cluster() throws(CommandFailure) -> LoopbackCluster {
    LoopbackCluster(files: try source.lasting(in: directory), directory: directory, daemon: daemon)
  }

  /// Runs `body` while no other command starts or stops nodes of the directory.
  func changingCluster(_ body: (LoopbackCluster) async throws -> Void) async throws {
    let deadline = ContinuousClock.now + waitDuration + graceDuration
    // Without the directory, no start has begun.
    while Files.mayExist(directory) {
      let lock: DirectoryLock
      do throws(FileError) { lock = try DirectoryLock(withoutFile: directory) } catch {
        guard DirectoryLock.isTaken(error) else { throw CommandFailure(.refused, "\(error).") }
        guard ContinuousClock.now < deadline else {
          throw CommandFailure(.refused, "another command is still working in \(directory).")
        }
        try await Task.sleep(for: .milliseconds(50))
        continue
      }
      try await body(cluster())
      _ = consume lock
      return
    }
    try await body(cluster())
  }
}

/// `syncpay cluster start`.
struct ClusterStart: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "start",
    abstract: "Start the nodes and wait until they are ready.",
    discussion: Help.text(
      example: "syncpay cluster start",
      """
      The nodes run in their own sessions and keep running after this command ends. It returns \
      when every node responds and a leader is elected. It fails if a node is already running. If \
      a node ends during the start, the end of its log is shown, the nodes started by this command \
      are stopped, and the exit status is 1. A node's own status 2, 9 or 64 is passed on.

      With --only NODE, only that node is started; the command returns when it responds.
      """,
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  @Option(help: ArgumentHelp("Start only this node, by name or number.", valueName: "node"))
  var only: String?

  @Flag(help: "Also set the rules of 'syncpay policy strict', which persist across restarts.")
  var strict = false

  func validate() throws {
    guard !strict || only == nil else {
      throw ValidationError("--strict cannot be combined with --only.")
    }
  }

  func perform() async throws {
    // An invalid command line must leave no directory behind.
    if !Files.mayExist(options.directory) { _ = try options.cluster().chosen(only) }
    try Files.makeDirectory(options.directory)
    try await options.changingCluster { cluster in
      let chosen = try cluster.chosen(only)
      for file in chosen { try cluster.requireStopped(file) }
      var started: [LoopbackCluster.Launched] = []
      do {
        let reports = try await options.withClient { client in
          for file in chosen { started.append(try cluster.launch(file)) }
          let reports = try await cluster.waitUntilReady(
            started, needsLeader: only == nil, client: client, within: options.waitDuration)
          if strict {
            _ = try await AccountRules.strict.set(
              with: OperatorClient(
                client: client, nodes: chosen.map(\.address), timeout: options.waitDuration))
          }
          return reports
        }
        for (file, report) in zip(chosen, reports) {
          options.show(file, report.role, pid: cluster.pid(file), url: true)
        }
      } catch {
        _ = await cluster.stop(processes: started, grace: options.graceDuration)
        throw error
      }
    }
  }
}

extension LoopbackCluster {
  /// The node of `--only`, or all.
  fileprivate func chosen(_ only: String?) throws(CommandFailure) -> [NodeFile] {
    guard let only else { return files }
    return [try files.named(only)]
  }
}

/// `syncpay cluster stop`.
struct ClusterStop: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "stop",
    abstract: "Stop the nodes.",
    discussion: Help.text(
      example: "syncpay cluster stop",
      """
      Sends SIGTERM. A node then completes or refuses its pending requests, flushes its data and \
      ends. A node that is still running after --grace seconds is killed, with a warning. It is \
      not an error if a node is not running.
      """,
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  @Option(help: ArgumentHelp("Stop only this node, by name or number.", valueName: "node"))
  var only: String?

  func perform() async throws { try await options.changingCluster(stop) }

  private func stop(_ cluster: LoopbackCluster) async throws {
    let chosen = try cluster.chosen(only)
    let running = Set(chosen.filter { cluster.pid($0) != nil }.map(\.name))
    let killed = await cluster.stop(chosen, grace: options.graceDuration)
    let alive = chosen.filter { cluster.pid($0) != nil }
    for file in chosen where !alive.contains(file) {
      if killed.contains(file.name) {
        Terminal.complain(
          "warning: \(file.name) did not end within \(options.grace) s and was killed.")
      } else {
        options.show(file, running.contains(file.name) ? "stopped" : "was not running")
      }
    }
    guard alive.isEmpty else {
      let names = alive.map(\.name).joined(separator: ", ")
      throw CommandFailure(.refused, "still running, and cannot be stopped: \(names).")
    }
  }
}

/// `syncpay cluster status`.
struct ClusterStatus: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "status",
    abstract: "Show the processes of the cluster.",
    discussion: Help.text(
      example: "syncpay cluster status",
      """
      One row per node file: its process, address, state and data directory.

      Exit codes: 0 all nodes run and respond; 1 some do; 2 none do.
      """,
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  func perform() async throws {
    let cluster = try options.cluster()
    let reports = try await options.withClient { client in
      await NodeReport.all(
        of: cluster.files.map(\.localAddress), client: client, within: .seconds(2))
    }
    var table = TextTable(
      [
        .init("node"), .init("pid", .right), .init("url"), .init("state"), .init("term", .right),
        .init("data"), .init("log"),
      ])
    var ready = 0
    for (file, report) in zip(cluster.files, reports) {
      let pid = cluster.pid(file)
      if pid != nil && report.isReachable { ready += 1 }
      let state = pid == nil && !report.isReachable ? "stopped" : report.role
      guard options.format == .table else {
        options.show(file, state, pid: pid)
        continue
      }
      table.add([
        file.name, pid.map(String.init) ?? "-", file.address.url, state,
        report.term.cell, file.dataDirectory, cluster.logPath(file),
      ])
    }
    if options.format == .table { Terminal.show(table) }
    guard ready < cluster.files.count else { return }
    throw CommandFailure(
      ready == 0 ? .unreachable : .refused, "\(ready) of \(cluster.files.count) nodes run.")
  }
}

/// `syncpay cluster restart`.
struct ClusterRestart: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "restart",
    abstract: "Stop one node and start it again.",
    discussion: Help.text(
      example: "syncpay cluster restart node2",
      """
      Checks the program and the node's settings first. Returns when the node responds. A node \
      that does not run is started.
      """,
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  @Argument(help: "The node, by name or number.")
  var node: String

  func perform() async throws {
    try await options.changingCluster { cluster in
      let file = try cluster.files.named(node)
      try await cluster.check(file)
      try await options.withClient { client in
        if await !cluster.stop([file], grace: options.graceDuration).isEmpty {
          Terminal.complain(
            "warning: \(file.name) did not end within \(options.grace) s and was killed.")
        }
        _ = try await cluster.waitUntilReady(
          [cluster.launch(file)], needsLeader: false, client: client, within: options.waitDuration)
      }
      options.show(file, "restarted", pid: cluster.pid(file))
    }
  }
}

/// `syncpay cluster kill`.
struct ClusterKill: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "kill",
    abstract: "Kill one node (SIGKILL), to test that the cluster survives.",
    discussion: Help.text(
      example: "syncpay cluster kill node2",
      "Kills only the process that runs on the node's data directory.",
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  @Argument(help: "The node, by name or number.")
  var node: String

  func perform() async throws {
    let cluster = try options.cluster()
    let file = try cluster.files.named(node)
    guard let pid = await cluster.kill(file) else {
      throw CommandFailure(.refused, "\(file.name) is not running.")
    }
    options.show(file, "killed", pid: pid)
  }
}
