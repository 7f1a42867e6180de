import Foundation
import Testing

extension EndToEnd {
  /// Header fields that change the state of a connection. See also `tools/checks/test_clients.sh`.
  @Suite struct ConnectionHeaders {
    @Test(arguments: [
      (
        "HTTP/1.1", "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA",
        "close"
      ),
      ("HTTP/1.1", "Connection: keep-alive, Upgrade\r\nUpgrade: websocket", "close"),
      ("HTTP/1.1", "Connection: close", "close"),
      ("HTTP/1.1", "Connection: keep-alive", nil),
      ("HTTP/1.0", "Connection: Keep-Alive", "keep-alive"),
      ("HTTP/1.0", "Connection: keep-alive\r\nExpect: 100-continue", "keep-alive"),
      ("HTTP/1.0", "Accept: */*", "close"),
    ])
    func `the answer says what becomes of the connection`(
      version: String, fields: String, said: String?
    ) async throws {
      try await SharedCluster.use { cluster in
        let connection = try HTTPConnection(cluster.nodes[0].endpoint)
        let body = #"{"sender":"a","receiver":"b","amount":1}"#
        let request =
          "POST /payment \(version)\r\nHost: x\r\nContent-Type: application/json\r\n\(fields)\r\n"
          + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
        for _ in 0..<(said == "close" ? 1 : 2) {
          try connection.send(request)
          let reply = try connection.reply()
          #expect(reply.status == 200 && reply.headers["connection"] == said, "\(reply)")
        }
        if said == "close" { try connection.waitForClose() }
      }
    }

    @Test func `CONNECT is refused, and its connection closed`() async throws {
      try await SharedCluster.use { cluster in
        let connection = try HTTPConnection(cluster.nodes[0].endpoint)
        try connection.send("CONNECT x:443 HTTP/1.1\r\nHost: x\r\n\r\n")
        let reply = try connection.reply()
        #expect(reply.status >= 400 && reply.closes, "\(reply)")
        try connection.waitForClose()
      }
    }
  }
}
