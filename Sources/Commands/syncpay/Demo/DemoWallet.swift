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
    func step(_ id: String, _ operation: LedgerOperation, _ expected: String, _ story: String) async
    {
      // The bank uses the first node, and the others use the last.
      let client = ledger(id == "top-up" ? cluster.addresses : cluster.addresses.reversed())
      let found: String =
        switch await client.send([operation.with(id: id)])[0] {
        case .success(let event), .failure(.rejected(let event)):
          event.entries.last { $0.account == "erin" }.map { "available \($0.sums.available)" }
            ?? event.code
        case .failure(let error): error.description
        }
      narrator.check(found == expected, "\(story): \(found)")
    }
    let openings: [LedgerOperation] = ["bank", "erin", "store", "cafe", "fees"].map {
      .openAccount($0, floor: $0 == "bank" ? .unlimited : .amount(0))
    }
    await step("wallet", .group(openings), "applied", "erin has a floor of 0")
    await step(
      "top-up", .payment(100, from: "bank", to: "erin"), "available 100.00", "she tops up 100")
    await step(
      "order", .hold(80, from: "erin", to: "store"), "available 20.00", "a store reserves 80")
    await step(
      "more", .payment(30, from: "erin", to: "cafe"), "insufficient_funds", "she attempts to pay 30"
    )
    await step(
      "sale", .group([.capture("order", amount: 60), .payment("1.50", from: "store", to: "fees")]),
      "available 40.00", "the store captures 60 and pays its fee, in one group")
    await step("return", .refund("sale", member: 0, amount: 15), "available 55.00", "it refunds 15")
  }
}
