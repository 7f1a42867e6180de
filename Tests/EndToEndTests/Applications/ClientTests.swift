import Foundation
import SyncpayClient
import SyncpayKit
import Testing

extension EndToEnd {
  /// The library `SyncpayClient`, and the commands that read the feed with it.
  @Suite struct Client {
    private func options(_ node: TestNode, seconds: Double = 30) -> LedgerClient.Options {
      var options = LedgerClient.Options(nodes: ["http://127.0.0.1:\(node.httpPort)"])
      options.timeout = .seconds(seconds)
      return options
    }

    private func kind(_ result: Result<LedgerEvent, ClientError>) -> String {
      switch result {
      case .success(let event): event.isDuplicate ? "again" : "applied"
      case .failure(.rejected(let event)): "rejected \(event.code)"
      case .failure(.refused(let status, let code, _)): "refused \(status) \(code)"
      case .failure(.inDoubt(let id, _)): "in doubt \(id)"
      case .failure(.unavailable): "unavailable"
      case .failure(.invalidOptions): "options"
      }
    }

    @Test func `every type of operation is made, and errors differ by their case`() async throws {
      try await withCluster { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          let hold = LedgerOperation.hold("30.50", from: "a/1", to: "b", timeoutSeconds: 999)
          let sale = LedgerOperation.group([
            .capture(hold.id, amount: 20, isFinal: false), .payment("0.10", from: "b", to: "fees"),
          ])
          let results = await client.send([
            .defineCurrency("PTS", decimals: 0), .openAccount("a/1", floor: .amount(-100)), hold,
            sale, .void(hold.id), .refund(sale.id, member: 0, amount: "0.01"), sale,
            .changeAccount("a/1", ceiling: .unlimited, state: .frozen, metadata: ["k": "é"]),
            .payment(1, from: "a/1", to: "b"), .payment("0.001", from: "c", to: "b"),
            .payment(nil, from: "b", to: "c", balancing: .sender).with(id: hold.id),
          ])
          #expect(
            results.map(kind) == repeatElement("applied", count: 6) + [
              "again", "applied", "rejected account_frozen", "refused 400 amount_too_precise",
              "refused 422 transaction_id_reused",
            ])
          let account = try await client.account("a/1")
          #expect(account?.sums.balance == "-19.99" && account?.metadata == ["k": "é"])
          #expect(try await client.account("nobody") == nil)
          #expect(try await client.operation("none") == nil)
          #expect(try await client.operation(sale.id)?.entries == results[3].get().entries)
          let policy = try await client.trustPolicy()
          #expect(try await client.receipt(sale.id, policy: policy).verified.signers.count >= 2)
          let other = try String(
            contentsOfFile: #filePath.components(separatedBy: "Tests/EndToEndTests")[0]
              + "data/cluster/node1/evidence/policy", encoding: .utf8)
          await #expect(throws: ClientError.self) {
            try await client.receipt(sale.id, policy: other)
          }
        }
      }
    }

    @Test func `lists and the feed go on when their node is killed`() async throws {
      try await withCluster { cluster in
        let leader = try cluster.waitForLeader()
        try eventually("the members have addresses") {
          try leader.get("/v1/members").json["members"].array.allSatisfy { $0["client"] != .null }
        }
        try await LedgerClient.with(options(leader)) { client in
          let all = (0..<2500).map { _ in LedgerOperation.payment("0.01", from: "a", to: "b") }
          async let results = client.send(all)
          var ids: [String] = []
          for try await event in client.events(types: ["payment"]) {
            ids.append(event.transactionID)
            if ids.count == 10 { leader.kill() }
            if ids.count == all.count { break }
          }
          #expect(ids.sorted() == all.map(\.id).sorted())
          #expect(await Set(results.map(kind)).isSubset(of: ["applied", "again"]))
          #expect(try await client.account("b")?.sums.balance == 25)
        }
        let node = try #require(cluster.nodes.first { $0 !== leader })
        let lines = try node.syncpay("events").split(separator: "\n")
        #expect(try lines.map { try JSON(String($0)) } == node.events())
        try node.operateMany("x", rounds: 3)
        for form in ["csv", "ndjson"] {
          #expect(
            try node.syncpay("export", "--output", form)
              == node.syncpay("export", "--output", form, "--from", "2001-01-01"))
        }
      }
    }

    @Test func `without following, the feed ends although payments go on`() async throws {
      try await withCluster(nodes: 1) { cluster in
        try await LedgerClient.with(options(cluster.nodes[0])) { client in
          for _ in 0..<3 { try await client.send(.payment(1, from: "a", to: "b")) }
          var count = 0
          for try await _ in client.events(follows: false).prefix(20) {
            count += 1
            try await client.send(.payment(1, from: "a", to: "b"))
          }
          #expect(count == 3)
        }
      }
    }

    @Test(arguments: [(#""mine""#, #""other""#), (#""-1.00""#, #""minus one""#)])
    func `an answer about another id, or with an unreadable entry, is not accepted`(
      old: String, new: String
    ) async throws {
      let proxy = """
        import http.client, http.server, sys
        port, node, old, new = sys.argv[1:]
        class Proxy(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                body = self.rfile.read(int(self.headers["Content-Length"] or 0))
                link = http.client.HTTPConnection("127.0.0.1", int(node))
                link.request(self.command, self.path, body, {"Content-Type": "application/json"})
                text = link.getresponse().read().decode().replace(old, new)
                text = text.replace(f'1:{node}"', f'1:{port}"').encode()
                self.send_response(200)
                self.send_header("Content-Length", len(text))
                self.end_headers()
                self.wfile.write(text)
            do_POST = do_GET
        http.server.HTTPServer(("127.0.0.1", int(port)), Proxy).serve_forever()
        """
      try await withCluster(nodes: 1) { cluster in
        let (port, node, server) = (try freePorts(1)[0], cluster.nodes[0], Process())
        server.executableURL = URL(filePath: "/usr/bin/env")
        server.arguments = ["python3", "-c", proxy, "\(port)", "\(node.httpPort)", old, new]
        server.standardError = FileHandle.nullDevice
        try server.run()
        defer { kill(server.processIdentifier, SIGKILL) }
        var options = options(node, seconds: 2)
        options.nodes = ["http://127.0.0.1:\(port)"]
        try eventually("the proxy listens") {
          try run("/usr/bin/env", ["curl", "-s", options.nodes[0] + "/ping"]).status == 0
        }
        try await LedgerClient.with(options) { client in
          let payment = LedgerOperation.payment(1, from: "a", to: "b").with(id: "mine")
          #expect(await client.send([payment]).map(kind) == ["in doubt mine"])
          await #expect(throws: ClientError.self) { try await client.operation("mine") }
        }
        #expect(try node.get("/v1/operations/mine").status == 200)
      }
    }

    @Test func `at its deadline it says whether an operation may have been made`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = cluster.nodes[0]
        let payment = LedgerOperation.payment(1, from: "a", to: "b").with(id: "p")
        try await LedgerClient.with(options(node, seconds: 2)) { client in
          try await client.send(.openAccount("a"))
          try node.pause()
          #expect(await client.send([payment]).map(kind) == ["in doubt p"])
          node.kill()
        }
        try await LedgerClient.with(options(node, seconds: 0.5)) { client in
          let result = await client.send([payment])[0]
          #expect(kind(result) == "unavailable" && "\(result)".contains("connection refused"))
        }
      }
    }
  }
}
