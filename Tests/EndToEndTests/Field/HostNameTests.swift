import Foundation
import Testing

extension EndToEnd {
  /// Host names that are long, slow to resolve, or have several addresses.
  @Suite struct HostNames {
    private func members(_ cluster: Cluster, _ host: (Int) -> String) -> [String] {
      let list = cluster.nodes.map { "\($0.number)=\(host($0.number)):\($0.peer.port)" }
      return [
        "--set", "cluster.members=\(list.joined(separator: ","))",
        "--set", "cluster.bind_host=127.0.0.1",
      ]
    }

    @Test func `the longest names are in the log, in the evidence and in snapshots`() async throws {
      try await withCluster(["snapshot.events_min": 1000], isStarted: false) { cluster in
        try cluster.replaceResolver()
        func host(_ number: Int) -> String { String(repeating: "a.", count: 126) + "\(number)" }
        func start(_ node: TestNode) throws {
          let own = "http.advertise=\(host(node.number)):\(node.httpPort)"
          try node.start(members(cluster, host) + ["--set", own])
        }
        for node in cluster.nodes { try start(node) }
        let node = try cluster.waitForLeader()
        try eventually("the log has every address") {
          let answer = try node.get("/v1/members").json
          return answer["index"].integer ?? 0 > 0
            && answer["members"].array.allSatisfy { $0["client"].string?.count ?? 0 > 255 }
        }
        _ = try await load(cluster, label: "long", total: 1100, clients: 20)
        node.signal(SIGTERM)
        try #require(try node.wait() == 0)
        try start(node)
        try cluster.waitForAgreement()
        try #require(try node.pay("last").status == 200)
        for (name, path) in [
          ("receipt", "payments/last/receipt"), ("policy", "trust-policy"), ("steps", "succession"),
        ] {
          let text = try eventually("\(path) is signed") { () -> String? in
            let answer = try node.get("/v1/" + path)
            return answer.status == 200 ? answer.body : nil
          }
          // Without its comment, the policy must be led through the steps.
          try text.replacing("# members", with: "#")
            .write(toFile: "\(cluster.directory)/\(name)", atomically: true, encoding: .utf8)
        }
        let files = ["receipt", "policy", "steps"].map { "\(cluster.directory)/\($0)" }
        let second = try SecondVerifier.run(["receipt"] + files)
        #expect(second?.status ?? 0 == 0, "\(String(describing: second))")
        let copies = try cluster.copies()
        #expect(try run("syncpay-audit", ["verify"] + copies).status == 0)
        #expect(try SecondReader.read(copies[0]).output.contains(host(3)))
      }
    }

    @Test func `slow names connect, and a dead one holds up no other`() async throws {
      try await withCluster(isStarted: false) { cluster in
        try cluster.replaceResolver()
        let flags =
          members(cluster) { $0 == 3 ? "dead.test" : "slow\($0).test" }
          + ["--set", "time.servers=dead1.test,dead2.test,dead3.test"]
        // A new ledger needs all three.
        try cluster.start()
        for node in cluster.nodes { node.kill() }
        for node in cluster.nodes.prefix(2) { try node.start(flags) }
        let leader = try cluster.waitForLeader()
        // The repetition is read from the log, by threads that must not wait for names.
        for isRepeated in [false, true] {
          #expect(try leader.pay("once").json["event", "duplicate"].bool == isRepeated)
        }
        leader.signal(SIGTERM)
        #expect(try leader.wait() == 0)
      }
    }

    @Test func `a silent address of a time server gives way to the next one`() async throws {
      try await withCluster(nodes: 1, ["time.server_poll_seconds_min": 1], isStarted: false) {
        cluster in
        try cluster.replaceResolver()
        let port = try freePorts(1)[0]
        let sockets = try ["127.0.0.2", "127.0.0.1"].map { host in
          let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | O_CLOEXEC | O_NONBLOCK, 0)
          let code = withUnsafeBytes(of: socketAddress(Endpoint(host: host, port: port))) {
            bind(
              descriptor, $0.assumingMemoryBound(to: sockaddr.self).baseAddress, socklen_t($0.count)
            )
          }
          try #require(code == 0)
          return descriptor
        }
        defer { for descriptor in sockets { close(descriptor) } }
        try cluster.nodes[0].start(["--set", "time.servers=pool.test:\(port)"])
        var request = [UInt8](repeating: 0, count: 100)
        for descriptor in sockets {
          try eventually("a request arrives", seconds: 60) { read(descriptor, &request, 100) == 48 }
        }
      }
    }
  }
}
