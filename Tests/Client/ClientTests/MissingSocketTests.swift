import Testing

@testable import SyncpayClient

@Suite struct MissingSocketTests {
  @Test(arguments: [(5, "No such file"), (200, "too long")])
  func `a request to a socket that is not there was not sent`(length: Int, cause: String)
    async throws
  {
    let path = "/nowhere/" + String(repeating: "x", count: length)
    let node = try #require(NodeAddress(typed: "unix:" + path))
    try await NodeClient.with { client in
      let failure = await #expect(throws: NoAnswer.self) {
        try await client.send(.get("/status"), to: node, within: .seconds(30))
      }
      #expect(failure?.isUnsent == true && failure?.reason.contains(cause) == true)
    }
  }
}
