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
    discussion: """
      Uses copies of the node files with new data under --directory (emptied first if an earlier \
      demo created it). The nodes are stopped at the end. Their data is kept, so that you can read \
      it with syncpay-audit. The exit code is 0 only if no acknowledged payment was lost and every \
      check passed.

      With one node, nobody can take over: it is started again while the clients retry.
      """)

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

  func validate() throws {
    guard (1...1_000).contains(clients), (1...1_000_000).contains(payments) else {
      throw ValidationError("--clients must be 1 to 1000, --payments 1 to 1000000.")
    }
  }

  func perform() async throws {
    let cluster = try FreshCluster.prepare(
      from: source.fresh(in: directory), in: directory, daemon: daemon)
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
    Terminal.line("The data is kept in \(directory); read it with syncpay-audit.")
    Terminal.line("To see a cluster at work in your browser: syncpay demo live")
    try narrator.finish()
  }

  private func show(_ stage: DemoStage, _ narrator: Narrator) async throws {
    let files = stage.cluster.files
    try await startNodes(stage, narrator)
    try await payThroughEveryNode(stage, narrator)
    try await retrySixTimes(stage, narrator)
    try await stage.useWallet(narrator)
    let (report, load, killed) = try await killLeaderUnderLoad(stage, narrator)

    narrator.begin("Nothing acknowledged was lost: the survivors list every acknowledged id once.")
    let survivors = files.filter { $0.name != killed?.name }
    narrator.check(await stage.caughtUp(survivors), "the survivors agree on one applied index")
    try await stage.checkNothingLost(report, load: load, on: survivors, narrator)
    try await stage.checkFate(of: report, at: survivors[0], narrator)

    if let killed {
      narrator.begin("The killed node comes back from its own disk and catches up.")
      _ = try stage.cluster.launch(killed)
      narrator.check(await stage.caughtUp(files), "all \(files.count) nodes applied the same index")
      try await stage.checkNothingLost(report, load: load, on: [killed], narrator)
    }
    let ledger = try await stage.checkLedgers(files, narrator)
    Terminal.show(NodeReport.table(await stage.reports()), indent: "   ")

    narrator.begin("SIGTERM: every node drains and ends by itself.")
    let forced = await stage.cluster.stop(files, grace: .seconds(10))
    let names = forced.joined(separator: ", ")
    narrator.check(
      forced.isEmpty, forced.isEmpty ? "all ended within 10 s" : "had to be killed: \(names)")
    try await auditData(files, ledger, narrator)
  }

  private func startNodes(_ stage: DemoStage, _ narrator: Narrator) async throws {
    let files = stage.cluster.files
    narrator.begin(
      files.count == 1
        ? "Start one node on empty data; it elects itself."
        : "Start \(files.count) nodes on empty data; they elect a leader.")
    let start = ContinuousClock.now
    let reports = try await stage.cluster.waitUntilReady(
      files.map(stage.cluster.launch), needsLeader: true, client: stage.client, within: .seconds(30)
    )
    let seconds = ReportText.fixed((ContinuousClock.now - start).seconds, decimals: 1)
    let leader = reports.first(where: \.isLeader)
    narrator.check(
      leader != nil, "\(leader?.name ?? "-") leads in term \(leader?.term ?? 0), after \(seconds) s"
    )
  }

  private func payThroughEveryNode(_ stage: DemoStage, _ narrator: Narrator) async throws {
    narrator.begin("Any node takes payments, and money is exact: 0.1 three times is 0.3.")
    let files = stage.cluster.files
    let count = max(files.count, 3)
    for file in (0..<count).map({ files[$0 % files.count] }) {
      let order = PaymentOrder(
        id: TransactionID.random().text, sender: "alice", receiver: "bob", amount: "0.1")
      guard let answer = await stage.pay(order, to: [file.address], narrator) else { continue }
      let node = answer["processed_by"]?.text ?? "-"
      narrator.check(node == file.name, "alice → bob 0.1 through \(file.name), by \(node)")
    }
    let balance = try await stage.balance("bob", at: files[0])
    let expected = MoneySum(cents: 10 * count)
    narrator.check(balance == expected, "bob has \(balance), which is exactly \(expected)")
  }

  private func retrySixTimes(_ stage: DemoStage, _ narrator: Narrator) async throws {
    narrator.begin("A payment sent six times, to all nodes in turn, is made once.")
    let order = PaymentOrder(
      id: TransactionID.random().text, sender: "carol", receiver: "dave", amount: "150.75")
    var sequences: Set<String> = []
    for number in 0..<6 {
      let file = stage.cluster.files[number % stage.cluster.files.count]
      let answer = await stage.pay(order, to: [file.address], narrator)
      sequences.insert(answer?["event"]?["sequence"]?.text ?? "-")
    }
    let named = sequences.sorted().joined(separator: ", ")
    narrator.check(
      sequences.count == 1 && sequences != ["-"], "six answers name one event, sequence \(named)")
    let listed = try await stage.listed(account: "carol", at: stage.cluster.files[0])
    narrator.check(listed.count == 1, "carol has \(listed.count) payment, of \(order.amount)")
  }

  /// `killed` is nil if the node runs again, because the others are no majority.
  private func killLeaderUnderLoad(
    _ stage: DemoStage, _ narrator: Narrator
  ) async throws -> (LoadReport, DemoLoad, killed: NodeFile?) {
    narrator.begin(
      "\(clients) clients make \(payments) payments; in the middle the leader is killed (SIGKILL).")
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
    narrator.say(report.summary(figures))
    let next = try await stage.leader()
    narrator.check(isNeeded || next.name != leader.name, "\(next.name) leads now")
    narrator.check(
      report.acknowledged.count > before,
      "the \(isNeeded ? "cluster" : "survivors") continued to accept payments")
    return (report, load, isNeeded ? nil : leader)
  }

  private func auditData(
    _ files: [NodeFile], _ ledger: LedgerTotals, _ narrator: Narrator
  ) async throws {
    let tool = audit.tool
    let directories = files.map(\.dataDirectory)
    narrator.begin("Audit without any node: everything is rebuilt from the segments alone.")
    try await tool.check(
      "timeline", directories, options: ["--limit", "8"], showsLast: 12,
      "timeline: the nodes' logs merge into one order by time", narrator)
    try await tool.check(
      "ledger", directories, showsLast: 15, "ledger: balances rebuilt from segments", narrator)
    let rebuilt = try await tool.ledger(directories)
    narrator.check(rebuilt == ledger, "ledger: they equal what GET /get_ledger answered")
    try await tool.check(
      "skew", directories, first: 8, "skew: the quality of every clock, from the logs", narrator)
    try await tool.check(
      "verify", directories, showsLast: 12,
      "verify: every byte re-read, every hash checked, the nodes compared", narrator)
    // The wallet's top-up went through the first node, and its hold through the last.
    let supposed: [String] = ["--what-if=\(files[0].id)=+250ms", "--effects=raw", "--format=json"]
    let output: String = try await tool.run(["skew"] + directories + supposed).output
    let cost: String? =
      (try? JSONDocument(parsing: output))?["operations"]?["effects"]?["sentence"]?.text
    narrator.check(
      cost != nil, "what skew would have cost\(cost?.drop { $0 != ":" } ?? " is unknown")")
  }
}
