import LedgerRecords
import TerminalKit
import SyncpayClient
import ArgumentParser
import BuildInfo
import ClusterKit
import PlainText

/// `syncpay demo`: demonstrates the system and checks it, step by step.
struct DemoCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "demo",
    abstract: "Demonstrate the system's guarantees, and check them.",
    discussion: Help.text(
      example: "syncpay demo quick",
      """
      'quick' and 'live' start a cluster with new data; the others use the running loopback \
      cluster ('syncpay cluster start'). Every step states what it shows and ends in ✔ or ✘. The \
      exit code is 0 only if every check passed.
      """,
      page: "Start"),
    subcommands: [
      DemoQuick.self, DemoPayment.self, DemoStress.self, DemoFaults.self, DemoValidation.self,
      DemoFollower.self, DemoClocks.self, DemoConfig.self, DemoLive.self,
    ])
}

/// Prints the steps and counts the failed checks.
final class Narrator {
  private var step = 0
  private var checks = 0
  private var failed = 0
  private let start = ContinuousClock.now

  init() { Self.nameBuild() }

  /// Says so if this program is not optimized.
  static func nameBuild() {
    guard BuildMode.current != .release else { return }
    Terminal.line("This is a \(BuildMode.current) build, which is slower than the optimized one.")
    Terminal.line("For production and for measurements, build with tools/install.sh.")
  }

  func begin(_ sentence: String) {
    step += 1
    Terminal.line()
    Terminal.line("\(step). \(sentence)")
  }

  func say(_ sentence: String) { Terminal.line("   " + sentence.printable) }

  /// Prints a check with its result.
  func check(_ holds: Bool, _ sentence: String) {
    checks += 1
    if !holds { failed += 1 }
    Terminal.line("   \(holds ? "✔" : "✘") \(sentence.printable)")
  }

  /// Prints the last line.
  ///
  /// - Throws: `CommandFailure` if any check failed.
  func finish() throws(CommandFailure) {
    let seconds = ReportText.fixed((ContinuousClock.now - start).seconds, decimals: 1)
    Terminal.line()
    guard failed == 0 else {
      Terminal.line("✘ \(failed) of \(checks) checks failed, in \(seconds) s.")
      throw CommandFailure(.refused, "the demo found \(failed) of \(checks) checks failing.")
    }
    Terminal.line("✔ All \(checks) checks passed, in \(seconds) s.")
  }
}

/// The cluster used in a demo: its processes, its nodes, and requests to them.
struct DemoStage: Sendable {
  let cluster: LoopbackCluster
  let client: NodeClient
  /// Time that nodes have to elect a leader, answer or catch up.
  let patience: Duration

  /// Runs a demo on the running cluster.
  static func with(
    _ options: ClusterOptions, connectionsPerNode: Int = 64,
    _ body: (DemoStage, Narrator) async throws -> Void
  ) async throws {
    let cluster = try options.cluster()
    let narrator = Narrator()
    try await NodeClient.with(connectionsPerNode: connectionsPerNode) { client in
      let stage = DemoStage(cluster: cluster, client: client, patience: options.waitDuration)
      let reports: [NodeReport] = await stage.reports()
      // A payment can never be removed, and the node on that port may have real books.
      for (file, report) in zip(cluster.files, reports)
      where report.isServing && !cluster.hasLaunched(file) {
        throw CommandFailure(
          .refused,
          "the node at \(file.address.url) was not started by 'syncpay cluster start' in this"
            + " directory, so the demo makes no payment there. 'syncpay demo quick' starts its own."
        )
      }
      guard reports.contains(where: \.isServing) else {
        throw CommandFailure(
          .unreachable, "the cluster is not running; start it with 'syncpay cluster start'.")
      }
      try await body(stage, narrator)
    }
    try narrator.finish()
  }

  func reports(of files: [NodeFile]? = nil) async -> [NodeReport] {
    await NodeReport.all(
      of: (files ?? cluster.files).map(\.address), client: client, within: .seconds(2))
  }

  /// Waits for the leader. If two nodes claim to lead, the one with the highest term is returned.
  func leader() async throws(CommandFailure) -> NodeFile {
    let deadline = ContinuousClock.now + patience
    while ContinuousClock.now < deadline {
      let leaders = zip(cluster.files, await reports()).filter { $0.1.isLeader }
      if let best = leaders.max(by: { $0.1.term ?? 0 < $1.1.term ?? 0 }) { return best.0 }
      try? await Task.sleep(for: .milliseconds(50))
    }
    throw CommandFailure(.unreachable, "no leader was elected within \(patience).")
  }

  /// Waits until the nodes have applied the same index.
  func caughtUp(_ files: [NodeFile]) async -> Bool {
    let deadline = ContinuousClock.now + patience
    while ContinuousClock.now < deadline {
      let reports = await reports(of: files)
      let applied = Set(reports.map { $0.applied ?? -1 })
      if applied.count == 1, applied.first != -1, reports.allSatisfy(\.isServing) { return true }
      Terminal.progress(
        "applied: " + reports.map { $0.applied.map(String.init) ?? "-" }.joined(separator: ", "))
      try? await Task.sleep(for: .milliseconds(100))
    }
    return false
  }

  /// Every payment of an account according to one node.
  func listed(account: String, at file: NodeFile) async throws -> [PaymentResponse] {
    var all: [PaymentResponse] = []
    try await ledger([file.address]).forEachPage(
      of: "transactions", at: "/transactions", [("account", account)]
    ) { (payments: [PaymentResponse], _) in
      all += payments
      return true
    }
    return all
  }

  /// Returns a client that uses only these nodes.
  func ledger(_ nodes: [NodeAddress]) -> LedgerClient {
    LedgerClient(client, seeds: nodes, isPinned: true, timeout: .seconds(30))
  }

  /// Sends one payment to the predecessor's route. Returns the response if it was acknowledged.
  func pay(_ order: DemoOrder, to nodes: [NodeAddress], _ narrator: Narrator) async
    -> PaymentResponse?
  {
    do {
      return try await ledger(nodes).read(.post("/payment", order.body)) {
        try .init(reading: $0.body ?? .null) as PaymentResponse
      }
    } catch {
      narrator.check(false, "the payment failed: \(error)")
      return nil
    }
  }
}

/// A payment of a demo, with the fields that the predecessor's API has.
struct DemoOrder: Sendable {
  let id: String = TransactionID.random().text
  let sender, receiver: String
  let amount: ExactAmount

  var body: JSONDocument {
    [
      "transaction_id": .string(id), "sender": .string(sender), "receiver": .string(receiver),
      "amount": .number(amount.description),
    ]
  }
}
