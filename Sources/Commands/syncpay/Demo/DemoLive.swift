import TerminalKit
import SyncpayClient
import ArgumentParser
import ClusterKit
import CommandKit
import Glibc
import LedgerRecords
import PlainText
import Synchronization

/// `syncpay demo live`: a cluster with a shop's traffic, to look at in the console.
struct DemoLive: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "live",
    abstract: "Run a cluster with a small shop's traffic, and print its console's address.",
    discussion: Help.text(
      example: "syncpay demo live",
      """
      Uses copies of the node files with new data under --directory (emptied first if an earlier \
      demo created it), and runs until Ctrl-C. The last node's clock drifts, if \
      syncpayd-wrong-clock is next to this command.
      """,
      page: "Start"))

  @OptionGroup var source: NodeFileSource

  @Option(help: ArgumentHelp("Directory for the demo's nodes and data.", valueName: "directory"))
  var directory: String = "run/live"

  func perform() async throws {
    let cluster = try FreshCluster.prepare(
      from: source.fresh(in: directory), in: directory, daemon: nil)
    Terminal.cleanUp.withLock { $0 = cluster.killAll }
    _ = Interruption.onEnd(cluster.killAll)
    defer { cluster.killAll() }
    var drifting = LoopbackCluster(
      files: cluster.files, directory: cluster.directory,
      daemon: Files.sibling("syncpayd-wrong-clock"))
    drifting.flags = ["--clock-offset=40", "--clock-drift=200"]
    let drifts = Files.mayExist(drifting.daemon)
    let launched = try cluster.files.map { file in
      try (drifts && file == cluster.files.last ? drifting : cluster).launch(file)
    }
    try await NodeClient.with { client in
      let reports = try await cluster.waitUntilReady(
        launched, needsLeader: true, client: client, within: .seconds(30))
      var shop = DemoShop(client, cluster.addresses)
      let rule: JSONDocument = ["key": "clock.tolerance_us", "value": "100000"]
      _ = try await OperatorClient(client: client, nodes: cluster.addresses, timeout: .seconds(10))
        .send(.post("/v1/policy", rule))
      await shop.open()
      let leader = reports.first(where: \.isLeader)?.address ?? cluster.addresses[0]
      Terminal.line("The console: \(leader.url)/console")
      Terminal.line(
        drifts
          ? "The clock of the last node is 40 ms ahead, and gains 0.2 ms a second."
          : "No clock drifts: build syncpayd-wrong-clock for that (tools/build.sh).")
      let nodes = launched.map { "\($0.file.name) \($0.pid)" }.joined(separator: ", ")
      Terminal.line("Kill a node, and watch: \(nodes). Ctrl-C ends the demo.")
      Narrator.nameBuild()
      while true { try await shop.serve() }
    }
  }
}

/// A shop whose customers top up their wallets, order, cancel and return things.
private struct DemoShop {
  private static let customers = [
    "ada", "bao", "chidi", "dana", "emil", "farah", "goran", "hana", "ines", "jun", "kofi", "lena",
  ].map { "customers/\($0)/wallet" }
  private static let goods = ["Coffee", "Teapot", "Notebook", "Lamp", "Socks", "Headphones"]

  /// For each node, a client that tries it first.
  private let clients: [LedgerClient]
  private var count = 0
  /// Orders whose money is held, the oldest first.
  private var heldOrders: [String] = []

  init(_ http: NodeClient, _ nodes: [NodeAddress]) {
    clients = nodes.indices.map {
      LedgerClient(
        http, seeds: Array(nodes[$0...] + nodes[..<$0]), isPinned: true, timeout: .seconds(10))
    }
  }

  @discardableResult
  private func send(_ id: String, _ operation: LedgerOperation) async -> Bool {
    (try? await clients[count % clients.count].send(operation.with(id: id))) != nil
  }

  private func topUp(_ id: String, of customer: String, by euros: Int64, _ reference: String) async
  {
    let amount = ExactAmount(integerLiteral: euros)
    await send(
      id, .payment(amount, currency: "EUR", from: "bank", to: customer, reference: reference))
  }

  func open() async {
    await send("open-bank", .openAccount("bank", currency: "EUR", floor: .unlimited))
    for (name, floor): (String, ExactAmount) in [("shop/sales", -100), ("shop/fees", 0)] {
      await send("open-\(name)", .openAccount(name, currency: "EUR", floor: .amount(floor)))
    }
    for (number, name) in Self.customers.enumerated() {
      await send("open-\(number)", .openAccount(name, currency: "EUR", floor: .amount(0)))
      await topUp("gift-\(number)", of: name, by: 90, "Gift")
    }
  }

  /// Serves one customer, and finishes an earlier order.
  mutating func serve() async throws {
    count += 1
    let customer = Self.customers.randomElement() ?? ""
    let order: LedgerOperation = .hold(
      ExactAmount(units: .random(in: 250...4500), decimals: 2), currency: "EUR", from: customer,
      to: "shop/sales", timeoutSeconds: 600, reference: Self.goods.randomElement())
    if await send("order-\(count)", order) {
      heldOrders.append("order-\(count)")
    } else {
      await topUp("top-up-\(count)", of: customer, by: 50 * .random(in: 2...6), "Top-up")
    }
    if heldOrders.count > 40 { await finish(heldOrders.removeFirst()) }
    try await Task.sleep(for: .milliseconds(Int.random(in: 10...150)))
  }

  private func finish(_ order: String) async {
    guard Int.random(in: 0..<10) > 0 else {
      await send("cancel-\(count)", .void(order))
      return
    }
    let fee: LedgerOperation = .payment(
      "0.25", currency: "EUR", from: "shop/sales", to: "shop/fees", reference: "Fee")
    await send("sale-\(count)", .group([.capture(order), fee]))
    if Int.random(in: 0..<12) == 0 {
      await send("return-\(count)", .refund("sale-\(count)", member: 0, reference: "Returned"))
    }
  }
}
