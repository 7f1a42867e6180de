import SyncpayClient
import ClusterKit
import LedgerRecords
import PlainText

extension DemoStage {
  /// Shows a wallet with a floor, a hold, a capture in part with a fee, and a refund.
  func useWallet(_ narrator: Narrator) async throws {
    narrator.begin(
      "Use a wallet that cannot be overdrawn: a hold, a partial capture with a fee, and a refund.")
    /// Makes an operation, and checks its code and what the wallet has available after it.
    func step(
      _ id: String, _ path: String, _ body: JSONDocument, _ expected: String, _ story: String
    ) async {
      // The bank uses the first node, and the others use the last.
      let isBank: Bool = id == "top-up"
      let nodes = isBank ? cluster.addresses : cluster.addresses.reversed()
      let payer = Payer(client: client, nodes: nodes, policy: RetryPolicy())
      let named = body.setting(["transaction_id"], to: .string(id))
      let answer: JSONDocument? =
        switch await payer.send(.post(path, named), id: id).0 {
        case .acknowledged(let answer), .refused(let answer): answer.body
        case .undecided: nil
        }
      let entry = answer?["entries"]?.elements?.last { $0["account"]?.text == "erin" }
      let found = entry?["available"]?.text.map { "available \($0)" } ?? answer?["code"]?.text
      narrator.check(found == expected, "\(story): \(found ?? "no answer")")
    }
    func payment(_ sender: JSONDocument, _ receiver: JSONDocument, _ amount: JSONDocument)
      -> JSONDocument
    {
      ["sender": sender, "receiver": receiver, "amount": amount]
    }
    let openings: [JSONDocument] = ["bank", "erin", "store", "cafe", "fees"].map { name in
      [
        "type": "open_account", "account": .string(name),
        "floor": name == "bank" ? "unlimited" : "0",
      ]
    }
    await step(
      "wallet", "/v1/groups", ["operations": .array(openings)], "applied", "erin has a floor of 0")
    await step(
      "top-up", "/v1/payments", payment("bank", "erin", "100"), "available 100.00",
      "she tops up 100")
    await step(
      "order", "/v1/holds", payment("erin", "store", "80"), "available 20.00", "a store reserves 80"
    )
    await step(
      "more", "/v1/payments", payment("erin", "cafe", "30"), "insufficient_funds",
      "she attempts to pay 30")
    let sale: [JSONDocument] = [
      ["type": "capture", "hold": "order", "amount": "60"],
      payment("store", "fees", "1.50").setting(["type"], to: "payment"),
    ]
    await step(
      "sale", "/v1/groups", ["operations": .array(sale)], "available 40.00",
      "the store captures 60 and pays its fee, in one group")
    await step(
      "return", "/v1/payments/sale/refund", ["member": "0", "amount": "15"], "available 55.00",
      "it refunds 15")
  }
}
