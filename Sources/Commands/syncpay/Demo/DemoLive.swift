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

  private let payer: Payer
  private let nodeCount: Int
  private var count = 0
  /// Orders whose money is held, the oldest first.
  private var heldOrders: [String] = []

  init(_ client: NodeClient, _ nodes: [NodeAddress]) {
    payer = Payer(client: client, nodes: nodes, policy: RetryPolicy())
    nodeCount = nodes.count
  }

  private func send(_ id: String, _ path: String, _ body: JSONDocument) async -> Bool {
    let request = NodeRequest.post(path, body.setting(["transaction_id"], to: .string(id)))
    let result = await payer.send(request, id: id, startingAt: count % nodeCount).0
    return if case .acknowledged = result { true } else { false }
  }

  private func payment(_ sender: String, _ receiver: String, cents: Int, _ reference: String)
    -> JSONDocument
  {
    [
      "sender": .string(sender), "receiver": .string(receiver), "currency": "EUR",
      "amount": .string("\(cents / 100).\(cents / 10 % 10)\(cents % 10)"),
      "reference": .string(reference),
    ]
  }

  func open() async {
    let rule: JSONDocument = ["key": "clock.tolerance_us", "value": "100000"]
    _ = await payer.send(.post("/v1/policy", rule), id: "rule")
    for (name, floor) in [("bank", "unlimited"), ("shop/sales", "-100"), ("shop/fees", "0")] {
      let account: JSONDocument = [
        "account": .string(name), "currency": "EUR", "floor": .string(floor),
      ]
      _ = await send("open-\(name)", "/v1/accounts", account)
    }
    for (number, name) in Self.customers.enumerated() {
      let account: JSONDocument = ["account": .string(name), "currency": "EUR", "floor": "0"]
      _ = await send("open-\(number)", "/v1/accounts", account)
      _ = await send("gift-\(number)", "/v1/payments", payment("bank", name, cents: 9000, "Gift"))
    }
  }

  /// Serves one customer, and finishes an earlier order.
  mutating func serve() async throws {
    count += 1
    let customer = Self.customers.randomElement() ?? ""
    let good = Self.goods.randomElement() ?? ""
    let order = payment(customer, "shop/sales", cents: .random(in: 250...4500), good)
    if await send("order-\(count)", "/v1/holds", order.setting(["timeout_seconds"], to: "600")) {
      heldOrders.append("order-\(count)")
    } else {
      let money = payment("bank", customer, cents: 5000 * .random(in: 2...6), "Top-up")
      _ = await send("top-up-\(count)", "/v1/payments", money)
    }
    if heldOrders.count > 40 { await finish(heldOrders.removeFirst()) }
    try await Task.sleep(for: .milliseconds(Int.random(in: 10...150)))
  }

  private func finish(_ order: String) async {
    guard Int.random(in: 0..<10) > 0 else {
      _ = await send("cancel-\(count)", "/v1/holds/\(order)/void", [:])
      return
    }
    let members: [JSONDocument] = [
      ["type": "capture", "hold": .string(order)],
      payment("shop/sales", "shop/fees", cents: 25, "Fee").setting(["type"], to: "payment"),
    ]
    _ = await send("sale-\(count)", "/v1/groups", ["operations": .array(members)])
    if Int.random(in: 0..<12) == 0 {
      let refund: JSONDocument = ["member": "0", "reference": "Returned"]
      _ = await send("return-\(count)", "/v1/payments/sale-\(count)/refund", refund)
    }
  }
}
