import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import CommandKit
import Dispatch
import FoundationEssentials
import Glibc
import LedgerRecords
import PlainText
import Synchronization

/// `syncpay demo quick`: payments, replication, a crash and an audit, in half a minute.
struct DemoQuick: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "quick",
    abstract: "Start three nodes, pay, kill the leader under load, and audit.",
    discussion: Help.text(
      example: "syncpay demo quick",
      """
      Uses copies of the node files with new data under --directory (emptied first if an earlier \
      demo created it). The nodes are stopped at the end. Their data is kept, so that you can read \
      it with syncpay-audit. The exit code is 0 only if no acknowledged payment was lost and every \
      check passed.

      If syncpayd-wrong-clock is next to this command, the first node's clock is 250 ms fast. \
      With one node, nobody can take over: it is started again while the clients retry.
      """,
      page: "Start"))

  @OptionGroup var source: NodeFileSource

  @Option(help: ArgumentHelp("Directory for the demo's nodes and data.", valueName: "directory"))
  var directory: String = "run/demo"

  @Option(
    help: ArgumentHelp(
      "Path of syncpayd; default: next to this command.", valueName: "path"))
  var daemon: String?

  @OptionGroup var audit: AuditOptions

  @Option(help: "Number of clients that pay at the same time.")
  var clients: Int = 50

  @Option(help: "Number of payments.")
  var payments: Int = 2_000

  @Flag(help: "Also show the nodes' status, the latencies, and the audit's reports.")
  var verbose: Bool = false

  func validate() throws {
    guard (1...1_000).contains(clients), (1...1_000_000).contains(payments) else {
      throw ValidationError("--clients must be 1 to 1000, --payments 1 to 1000000.")
    }
  }

  func perform() async throws {
    let cluster: LoopbackCluster = try prepare()
    // The nodes run in their own sessions and would keep running after an interrupted demo.
    Terminal.cleanUp.withLock { $0 = cluster.killAll }
    let interruption = Interruption.onEnd {
      cluster.killAll()
      Terminal.complain("interrupted; the demo's nodes were killed.")
    }
    defer {
      Terminal.cleanUp.withLock { $0 = nil }
      Interruption.forget(interruption)
    }
    let narrator = Narrator()
    do {
      try await NodeClient.with(connectionsPerNode: clients + 8) { client in
        let stage = DemoStage(cluster: cluster, client: client, patience: .seconds(30))
        try await show(stage, narrator)
      }
    } catch {
      _ = await cluster.stop(cluster.files, grace: .seconds(10))
      throw error
    }
    Terminal.line()
    Terminal.line(
      "The data is kept in \(directory); read it with syncpay-audit, or pass --verbose.")
    Terminal.line("To see a cluster at work in your browser: syncpay demo live")
    try narrator.finish()
  }

  /// The first node gets a wrong clock, if the other nodes can outvote it.
  private func prepare() throws -> LoopbackCluster {
    let files: [NodeFile] = try source.fresh(in: directory)
    let distorting: String = Files.sibling("syncpayd-wrong-clock")
    guard daemon == nil, files.count >= 3, Files.mayExist(distorting) else {
      return try FreshCluster.prepare(from: files, in: directory, daemon: daemon)
    }
    var cluster: LoopbackCluster = try FreshCluster.prepare(
      from: files, in: directory, daemon: distorting)
    // The kernel would call the distorted clock right.
    cluster.flags = ["--set", "time.kernel=false"]
    cluster.ownFlags[files[0].name] = ["--clock-offset=\(DemoAudit.offsetMilliseconds)"]
    return cluster
  }

  private func show(_ stage: DemoStage, _ narrator: Narrator) async throws {
    let files = stage.cluster.files
    try await startNodes(stage, narrator)
    try await payThroughEveryNode(stage, narrator)
    try await retrySixTimes(stage, narrator)
    try await stage.useWallet(narrator)
    let (report, load, killed) = try await killLeaderUnderLoad(stage, narrator)

    narrator.begin("Check that no acknowledged payment was lost or applied twice.")
    let survivors = files.filter { $0.name != killed?.name }
    narrator.check(await stage.caughtUp(survivors), "the surviving nodes have applied the same log")
    try await stage.checkNothingLost(report, load: load, on: survivors, narrator)
    try await stage.checkFate(of: report, at: survivors[0], narrator)

    if let killed {
      narrator.begin("Restart the killed node, which recovers from its disk and catches up.")
      _ = try stage.cluster.launch(killed)
      narrator.check(
        await stage.caughtUp(files), "all \(files.count) nodes have applied the same log")
      stage.describeRecovery(of: killed, narrator)
      try await stage.checkNothingLost(report, load: load, on: [killed], narrator)
    }
    let ledger = try await stage.checkLedgers(files, narrator)
    if verbose { Terminal.show(NodeReport.table(await stage.reports()), indent: "   ") }

    narrator.begin("Stop all nodes gracefully (SIGTERM).")
    let forced = await stage.cluster.stop(files, grace: .seconds(10))
    let names = forced.joined(separator: ", ")
    narrator.check(
      forced.isEmpty,
      forced.isEmpty ? "all nodes stopped within 10 s" : "had to be killed: \(names)")
    var tool: AuditTool = audit.tool
    tool.showsReports = verbose
    try await DemoAudit(tool: tool, files: files, hasWrongClock: !stage.cluster.ownFlags.isEmpty)
      .show(ledger, narrator)
  }

  private func startNodes(_ stage: DemoStage, _ narrator: Narrator) async throws {
    let files = stage.cluster.files
    narrator.begin(
      files.count == 1
        ? "Start one node with an empty ledger."
        : "Start \(files.count) nodes with an empty ledger, and let them elect a leader.")
    let start = ContinuousClock.now
    let reports = try await stage.cluster.waitUntilReady(
      files.map(stage.cluster.launch), needsLeader: true, client: stage.client, within: .seconds(30)
    )
    let seconds = ReportText.fixed((ContinuousClock.now - start).seconds, decimals: 1)
    let leader = reports.first(where: \.isLeader)
    narrator.check(
      leader != nil,
      "\(leader?.name ?? "-") is the leader of term \(leader?.term ?? 0), after \(seconds) s"
    )
    guard !stage.cluster.ownFlags.isEmpty else { return }
    narrator.check(
      await stage.haveMeasuredClocks(),
      "\(files[0].name)'s system clock is \(DemoAudit.offsetMilliseconds) ms fast, and the nodes "
        + "have measured their clocks")
  }

  private func payThroughEveryNode(_ stage: DemoStage, _ narrator: Narrator) async throws {
    narrator.begin("Any node accepts payments, and amounts are exact: three times 0.1 is 0.3.")
    let files = stage.cluster.files
    let count = max(files.count, 3)
    for file in (0..<count).map({ files[$0 % files.count] }) {
      let order = DemoOrder(sender: "alice", receiver: "bob", amount: "0.1")
      guard let answer = await stage.pay(order, to: [file.address], narrator) else { continue }
      let node = answer.processedBy
      narrator.check(
        node == file.name, "alice pays bob 0.1 through \(file.name), processed by \(node)")
    }
    let balance = try await stage.balance("bob", at: files[0])
    let expected = ExactAmount(units: Int128(10 * count), decimals: 2)
    narrator.check(balance == expected, "bob has \(balance), and should have exactly \(expected)")
  }

  private func retrySixTimes(_ stage: DemoStage, _ narrator: Narrator) async throws {
    narrator.begin("Retries are safe: a payment that is sent six times is applied once.")
    let order = DemoOrder(sender: "carol", receiver: "dave", amount: "150.75")
    var sequences: Set<String> = []
    for number in 0..<6 {
      let file = stage.cluster.files[number % stage.cluster.files.count]
      let answer = await stage.pay(order, to: [file.address], narrator)
      sequences.insert((answer?.event.sequence).cell)
    }
    let named = sequences.sorted().joined(separator: ", ")
    narrator.check(
      sequences.count == 1 && sequences != ["-"],
      "all six responses name the same event, with sequence \(named)")
    let listed = try await stage.listed(account: "carol", at: stage.cluster.files[0])
    narrator.check(listed.count == 1, "carol has \(listed.count) payment, of \(order.amount)")
  }

  /// `killed` is nil if the node runs again, because the others are no majority.
  private func killLeaderUnderLoad(
    _ stage: DemoStage, _ narrator: Narrator
  ) async throws -> (LoadReport, DemoLoad, killed: NodeFile?) {
    narrator.begin(
      "Kill the leader (SIGKILL) while \(clients) clients make \(payments) payments.")
    let load = DemoLoad(
      clients: clients, payments: payments, nodes: stage.cluster.addresses, sender: "till",
      receivers: (1...10).map { "shop-\($0)" })
    async let running = load.run(with: stage.client)
    await load.generator.waitUntil(ended: payments / 3)
    let leader = try await stage.leader()
    let before = load.generator.ended
    let pid = await stage.cluster.kill(leader)
    narrator.check(
      pid != nil,
      "\(leader.name), the leader, was killed (pid \(pid ?? 0)) after \(before) payments")
    let isNeeded = stage.cluster.files.count < 3
    if isNeeded {
      narrator.say("No majority is left, so \(leader.name) starts again from its own disk.")
      _ = try stage.cluster.launch(leader)
    }
    let (report, figures) = try await running
    if verbose { narrator.say(report.summary(figures)) }
    let next = try await stage.leader()
    narrator.check(isNeeded || next.name != leader.name, "\(next.name) is the leader now")
    narrator.check(
      report.acknowledged.count > before,
      "the \(isNeeded ? "cluster" : "survivors") continued to accept payments")
    return (report, load, isNeeded ? nil : leader)
  }
}
