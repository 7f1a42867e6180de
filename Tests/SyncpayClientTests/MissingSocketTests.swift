import Testing

@testable import SyncpayClient

@Suite struct MissingSocketTests {
  @Test func `a request to a socket that is not there was not sent`() async throws {
    let node = try #require(NodeAddress(typed: "unix:/nowhere/admin.sock"))
    try await NodeClient.with { client in
      let failure = await #expect(throws: NoAnswer.self) {
        try await client.send(.get("/status"), to: node, within: .seconds(30))
      }
      #expect(failure?.isUnsent == true)
    }
  }
}
