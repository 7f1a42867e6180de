import SyncpayClient
import Testing

@Suite struct GroupTests {
  @Test func `a group does not drop the ids of its legs`() async throws {
    let leg = LedgerOperation.payment(1, from: "ann", to: "shop")
    let group = LedgerOperation.group([leg, leg.with(id: "fee-1")])
    #expect(LedgerOperation(json: group.json) == nil)
    #expect(LedgerOperation(json: group.with(id: "order-1").json)?.id == "order-1")
    #expect(LedgerOperation(json: LedgerOperation.group([leg]).json) != nil)
    try await LedgerClient.with(.init(nodes: ["127.0.0.1:1"])) { client in
      let error = await #expect(throws: ClientError.self) { try await client.send(group) }
      #expect(error?.description.contains("with(id:)") == true)
    }
  }
}
