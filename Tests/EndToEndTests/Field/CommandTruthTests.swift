import Foundation
import Testing

extension EndToEnd {
  /// Commands and metrics with nodes that hang, refuse, or stand behind a balancer.
  @Suite struct CommandTruth {
    /// Runs a relay that passes each request to the next of the nodes. It holds back the end of
    /// every answer that contains `cut`.
    private func withRelay(
      _ cluster: Cluster, cut: String = "never", _ body: ([String]) throws -> Void
    ) throws {
      let script = """
        import http.client, http.server, itertools, sys, threading
        ports = itertools.cycle(sys.argv[3:])
        class Relay(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                node = http.client.HTTPConnection(
                    "127.0.0.1", next(ports) if "health" not in self.path else sys.argv[3])
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                node.request(self.command, self.path, body, self.headers)
                answer = node.getresponse()
                text = answer.read()
                self.send_response(answer.status)
                self.send_header("Content-Length", len(text))
                self.end_headers()
                if sys.argv[2].encode() in text:
                    self.wfile.write(text[:-20])
                    threading.Event().wait()
                self.wfile.write(text)
            do_POST = do_GET
        http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Relay).serve_forever()
        """
      let port = try freePorts(1)[0]
      let relay = try ChildProcess(
        "/usr/bin/env",
        ["python3", "-c", script, "\(port)", cut] + cluster.nodes.map { "\($0.httpPort)" },
        log: cluster.directory + "/relay.log")
      defer { relay.end() }
      try eventually("the relay listens") { (try? HTTPConnection(port: port)) != nil }
      try body(["--node", "127.0.0.1:\(port)"])
    }

    @Test func `the time limit covers the body of an answer`() async throws {
      try await withCluster(nodes: 1) { cluster in
        try withRelay(cluster, cut: "transaction_id") { relay in
          let pay = ["pay", "--from", "a", "--to", "b", "--amount", "1", "--timeout", "2"]
          let paid = try run("syncpay", pay + relay)
          #expect(paid.status == 2, "\(paid)")
        }
      }
    }

    @Test func `status shows each node behind a balancer once`() async throws {
      try await withCluster { cluster in
        try eventually("the members have published their addresses") {
          try cluster.nodes.allSatisfy { node in
            try node.get("/v1/members").json["members"].array.allSatisfy {
              $0["client"].string != nil
            }
          }
        }
        try withRelay(cluster) { relay in
          for _ in 0..<3 {
            let shown = try run("syncpay", ["status"] + relay)
            let names = shown.lines.dropFirst().map { $0.prefix(5) }.sorted()
            #expect(
              names == ["node1", "node2", "node3"] && !shown.output.contains("unreach"), "\(shown)")
          }
        }
      }
    }

    @Test func `a key that may only pay sees a healthy cluster, and a revoked one a refusal`()
      async throws
    {
      try await withCluster(isStarted: false) { cluster in
        for node in cluster.nodes { try node.start(node.authenticationFlags) }
        let node = cluster.nodes[0]
        try node.syncpay("access", "set", "shop", "pay=shop/", at: node.socketOption)
        let key = try node.syncpay("keys", "create", "shop", at: node.socketOption)
        func syncpay(_ arguments: [String]) throws -> CommandResult {
          try run(
            "/usr/bin/env",
            ["SYNCPAY_API_KEY=\(key)", Binaries.path("syncpay")] + arguments + node.option)
        }
        try eventually("status succeeds, with three true rows") {
          let shown = try syncpay(["status"])
          #expect(!shown.output.contains("0 up") && !shown.output.contains("its key is not"))
          return shown.status == 0 && shown.output.ranges(of: "taken").count == 3
        }
        try node.syncpay("keys", "revoke", key, at: node.socketOption)
        try eventually("the key is refused") { try node.pay("x", key: key).status == 401 }
        for command in [
          ["pay", "--from", "shop/1", "--to", "b", "--amount", "1"], ["status"], ["balance"],
          ["export"], ["members", "list"], ["backup", cluster.directory + "/backup"],
        ] {
          // A command that tried again would outlast the harness.
          let refused = try syncpay(command + ["--timeout", "600"])
          #expect(refused.status == 1, "\(refused)")
          #expect(!refused.errors.contains("no node respond"), "\(refused)")
        }
      }
    }

    @Test func `metrics name only present peers, and the process as dashboards expect`()
      async throws
    {
      try await withCluster { cluster in
        let leader = try cluster.waitForLeader()
        let removed = cluster.nodes[leader.number % 3]
        try leader.syncpay("members", "remove", "\(removed.number)")
        let lines = try leader.get("/metrics").body.split(separator: "\n")
        let peers = Set(
          lines.compactMap { $0.firstMatch(of: #/peer="(\w+)"/#).map { String($0.1) } })
        #expect(peers == Set(cluster.nodes.map(\.name)).subtracting([leader.name, removed.name]))
        func value(_ name: String) throws -> Double {
          try #require(
            lines.first { $0.hasPrefix(name + " ") }.flatMap {
              Double($0.dropFirst(name.count + 1))
            })
        }
        for name in ["cpu_seconds_total", "resident_memory_bytes", "open_fds", "max_fds"] {
          for prefix in ["process_", "syncpay_process_"] { #expect(try value(prefix + name) > 0) }
        }
        // The process is older than its node, whose uptime was read first.
        let node = try #require(leader.status()?["uptime"].digits.flatMap(Double.init))
        let later = try leader.get("/metrics?format=json").json["uptime_seconds"].digits
        #expect(try #require(later.flatMap(Double.init)) >= node)
        #expect(try value("process_start_time_seconds") <= Date().timeIntervalSince1970 - node)
      }
    }
  }
}
