import SyncpayClient
import TerminalKit
import ArgumentParser
import ClusterKit
import LedgerRecords
import PlainText

/// `syncpay demo payment`.
struct DemoPayment: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "payment",
    abstract: "Make one payment and find it on every node.",
    discussion: Help.text(
      example: "syncpay demo payment",
      "Uses the running loopback cluster and new accounts.",
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  func perform() async throws {
    try await DemoStage.with(options) { stage, narrator in
      narrator.begin("Make a payment of 150.75, and then read it from every node.")
      let accounts = DemoAccounts()
      let order = DemoOrder(
        sender: accounts.sender, receiver: accounts.receiver,
        amount: "150.75")
      let answer = await stage.pay(order, to: stage.cluster.addresses, narrator)
      guard let answer else { return }
      narrator.check(
        answer.transactionID == order.id,
        "\(order.id) acknowledged by \(answer.processedBy)")
      narrator.check(
        ExactAmount(answer.amount) == order.amount,
        "the amount came back as \(answer.amount)")
      try await stage.checkStands(order, narrator)
    }
  }
}

/// `syncpay demo follower`.
struct DemoFollower: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "follower",
    abstract: "Pay through a follower.",
    discussion: Help.text(
      example: "syncpay demo follower",
      """
      A follower forwards the payment to the leader, waits until its own replica has applied it, \
      and responds under its own name: processed_by is the follower.
      """,
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  func perform() async throws {
    try await DemoStage.with(options) { stage, narrator in
      let leader = try await stage.leader()
      let followers = stage.cluster.files.filter { $0.name != leader.name }
      guard !followers.isEmpty else {
        throw CommandFailure(.usage, "a cluster of one node has no follower.")
      }
      for follower in followers {
        narrator.begin(
          "Make a payment through \(follower.name), while \(leader.name) is the leader.")
        let accounts = DemoAccounts()
        let order = DemoOrder(
          sender: accounts.sender, receiver: accounts.receiver,
          amount: "42.00")
        guard let answer = await stage.pay(order, to: [follower.address], narrator) else {
          continue
        }
        let node = answer.processedBy
        narrator.check(node == follower.name, "processed_by is \(node)")
        try await stage.checkStands(order, narrator)
      }
    }
  }
}

/// Accounts that no earlier run used.
struct DemoAccounts: Sendable {
  let sender: String
  let receiver: String
  let run: String

  init() {
    run = String(TransactionID.random().text.suffix(16))
    sender = "payer-\(run)"
    receiver = "payee-\(run)"
  }
}

extension DemoStage {
  /// Checks that every node lists a payment once and has the expected balance.
  func checkStands(_ order: DemoOrder, _ narrator: Narrator) async throws {
    let expected = order.amount
    _ = await caughtUp(cluster.files)
    for file in cluster.files {
      let listed = try await listed(account: order.sender, at: file)
      let balance = try await balance(order.receiver, at: file)
      narrator.check(
        listed.map(\.transactionID) == [order.id] && balance == expected,
        "\(file.name): listed \(listed.count == 1 ? "once" : "\(listed.count) times"), "
          + "\(order.receiver) has \(balance)")
    }
  }
}

/// `syncpay demo stress`.
struct DemoStress: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "stress",
    abstract: "Pay with many clients; show rate, latencies and the exact total.",
    discussion: Help.text(
      example: "syncpay demo stress",
      """
      Each client sends its next payment when the last one has its response. The clients create \
      the ids. A payment without a response, or with a 503, is sent to the next node with the same \
      id. Latency is measured from the first attempt to the response. Clients and nodes share this \
      machine, so the rate is a lower bound; use syncpay-bench for measurements.
      """,
      page: "Start"))

  @OptionGroup var options: ClusterOptions

  @Option(help: "Number of clients that pay at the same time.")
  var clients: Int = 64

  @Option(help: "Number of payments.")
  var payments: Int = 5_000

  func validate() throws {
    guard (1...4_096).contains(clients), (1...10_000_000).contains(payments) else {
      throw ValidationError("--clients must be 1 to 4096, --payments 1 to 10000000.")
    }
  }

  func perform() async throws {
    try await DemoStage.with(options, connectionsPerNode: clients + 8) { stage, narrator in
      narrator.begin(
        "Send \(ReportText.count(payments, "payment")) from \(ReportText.count(clients, "client"))"
          + " through all nodes.")
      let accounts = DemoAccounts()
      let load = DemoLoad(
        clients: clients, payments: payments, nodes: stage.cluster.addresses,
        sender: accounts.sender, receivers: (1...10).map { "\(accounts.receiver)-\($0)" })
      let (report, figures) = try await load.run(with: stage.client)
      show(report, figures, narrator)
      narrator.check(
        report.acknowledged.count == payments,
        "\(report.acknowledged.count) of \(ReportText.count(payments, "payment")) acknowledged")
      let cents = (0..<payments).reduce(0) { $0 + DemoLoad.cents($1) }
      narrator.check(
        report.total == ExactAmount(units: Int128(cents), decimals: 2),
        "together \(report.total), as planned")
      narrator.begin("Every node has each payment exactly once, and the correct balances.")
      narrator.check(await stage.caughtUp(stage.cluster.files), "the nodes agree on the index")
      try await stage.checkNothingLost(
        report, load: load, on: stage.cluster.files, narrator)
    }
  }

  private func show(_ report: LoadReport, _ figures: LoadFigures, _ narrator: Narrator) {
    narrator.say(
      "\(ReportText.fixed(figures.rate, decimals: 0)) payments/s over "
        + "\(ReportText.fixed(figures.elapsed.seconds, decimals: 2)) s, \(report.retries) retries")
    var table = TextTable([.init("latency"), .init("ms", .right)])
    let shares = [("p50", 50), ("p90", 90), ("p99", 99), ("p99.9", 99.9), ("max", 100)]
    for (name, share) in shares {
      let milliseconds = figures.latency(percentile: share).seconds * 1_000
      table.add([name, ReportText.fixed(milliseconds, decimals: 2)])
    }
    Terminal.show(table, indent: "   ")
    for sentence in Set(report.refused).sorted().prefix(3) { narrator.say("refused: \(sentence)") }
  }
}
