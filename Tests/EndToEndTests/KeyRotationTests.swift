import Foundation
import Testing

extension EndToEnd {
  /// Members that change the keys with which they sign the log.
  @Suite struct KeyRotation {
    private static func keys(_ node: TestNode) -> [String: String] {
      Dictionary(
        (node.status()?["members"].array ?? []).compactMap { member in
          guard let name = member["name"].string, let key = member["evidence_key"].string else {
            return nil
          }
          return (name, key)
        }, uniquingKeysWith: { first, _ in first })
    }

    /// Gives a running node a new evidence key, and returns when all nodes know it and it signs.
    static func rotate(_ node: TestNode, in cluster: Cluster) throws {
      let old = try #require(keys(cluster.nodes[0])[node.name])
      let urls = cluster.nodes.flatMap { ["--node", "http://\($0.endpoint.host):\($0.httpPort)"] }
      let result = try run(
        "syncpay", ["members", "rotate-key", "\(node.number)", "--timeout", "30"] + urls)
      try #require(result.status == 0, "\(result)")
      _ = try eventually("all nodes know the new key of \(node.name)", seconds: 30) {
        let known = Set(cluster.nodes.map { keys($0)[node.name] ?? old })
        return known.count == 1 && !known.contains(old) ? () : nil
      }
    }

    private func save(_ node: TestNode, _ target: String, _ path: String) throws {
      let reply = try node.get(target)
      guard reply.status == 200 else { throw HarnessProblem("\(reply)") }
      try reply.body.write(toFile: path, atomically: true, encoding: .utf8)
    }

    private func savePolicy(_ cluster: Cluster) throws -> String {
      let policy = cluster.directory + "/old-policy"
      _ = try eventually("a trust policy is known", seconds: 20) {
        try? save(cluster.nodes[0], "/v1/trust-policy", policy)
      }
      return policy
    }

    /// The receipt of a new payment, checked with an old policy and the signed changes.
    private func checkReceipt(_ node: TestNode, _ id: String, _ policy: String) throws {
      let body = #"{"amount":1,"sender":"a","receiver":"b","transaction_id":"\#(id)"}"#
      try #require(try node.post(body).status == 200)
      let directory = (policy as NSString).deletingLastPathComponent
      let (receipt, changes) = (directory + "/\(id).receipt", directory + "/\(id).changes")
      try save(node, "/v1/payments/\(id)/receipt", receipt)
      try save(node, "/v1/succession", changes)
      let result = try run(
        "syncpay-audit",
        ["verify-receipt", receipt, "--policy", policy, "--succession", changes])
      #expect(result.status == 0 && result.output.contains("Proven"), "\(result)")
      if let second = try SecondVerifier.run(["receipt", receipt, policy, changes]) {
        #expect(second.status == 0 && second.output.contains("proven"), "\(second)")
      }
    }

    @Test
    func `all members change their keys while they run, and old policies stay valid`() async throws
    {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let policy = try savePolicy(cluster)
        for round in 1...2 {
          for node in cluster.nodes {
            try Self.rotate(node, in: cluster)
            try checkReceipt(cluster.nodes[round], "after-\(node.name)-\(round)", policy)
          }
        }
        // Replaced keys are deleted, except the first one, which identifies the node.
        for node in cluster.nodes {
          _ = try eventually("\(node.name) deletes its old key", seconds: 20) {
            let file = try String(contentsOfFile: node.data + "/evidence/key", encoding: .utf8)
            return file.split(separator: "\n").count == 2 ? () : nil
          }
          node.signal(SIGTERM)
          try #require(try node.wait() == 0)
        }
        try cluster.restart(cluster.nodes[0], cluster.nodes[1], cluster.nodes[2])
        _ = try cluster.waitForLeader()
        try checkReceipt(cluster.nodes[0], "after-restart", policy)
        for node in cluster.nodes {
          node.signal(SIGTERM)
          try #require(try node.wait() == 0)
          #expect(!node.logText.contains("signing key"), "\(node.logText)")
        }
        let verified = try run(
          "syncpay-audit", ["verify", "--policy", policy] + cluster.nodes.map(\.data))
        #expect(verified.status == 0, "\(verified)")
        let second = try SecondReader.read(cluster.nodes[0].data)
        #expect(second.status == 0 && second.output.contains("evidence_keys"), "\(second)")
      }
    }

    @Test func `a lone node changes its key`() async throws {
      try await withCluster(nodes: 1) { cluster in
        _ = try cluster.waitForLeader()
        let policy = try savePolicy(cluster)
        for round in 1...2 {
          try Self.rotate(cluster.nodes[0], in: cluster)
          try checkReceipt(cluster.nodes[0], "after-\(round)", policy)
        }
      }
    }

    /// Two of three members change their keys while the third one is down. It must take over the
    /// signed changes of the others, and not begin new ones.
    @Test func `after changes during its absence a node still leads from an old policy`()
      async throws
    {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let policy = try savePolicy(cluster)
        for node in cluster.nodes { try Self.rotate(node, in: cluster) }
        for away in [2, 0] {
          let node = cluster.nodes[away]
          node.signal(SIGTERM)
          try #require(try node.wait() == 0)
          for other in cluster.nodes where other.number != node.number {
            let result = try run(
              "syncpay",
              [
                "members", "rotate-key", "\(other.number)", "--timeout", "30", "--node",
                "http://127.0.0.1:\(other.httpPort)",
              ])
            try #require(result.status == 0, "\(result)")
          }
          try cluster.restart(node)
          try cluster.waitForAgreement()
          try await Task.sleep(for: .seconds(2))
          for other in cluster.nodes {
            try checkReceipt(other, "away-\(away)-\(other.name)", policy)
          }
        }
      }
    }

    /// The copy of the key file is from before a rotation.
    @Test(arguments: [1, 3])
    func `nodes that have lost their evidence keys get new ones`(count: Int) async throws {
      try await withCluster(nodes: count) { cluster in
        _ = try cluster.waitForLeader()
        _ = try savePolicy(cluster)
        var old: [[UInt8]] = []
        for node in cluster.nodes {
          try Self.rotate(node, in: cluster)
          old.append(Array(try Data(contentsOf: URL(filePath: node.data + "/evidence/key"))))
          try Self.rotate(node, in: cluster)
        }
        let known = cluster.nodes.compactMap { Self.keys($0)[$0.name] }
        for (node, key) in zip(cluster.nodes, old) {
          node.signal(SIGTERM)
          try #require(try node.wait() == 0)
          try Data(key).write(to: URL(filePath: node.data + "/evidence/key"))
        }
        for node in cluster.nodes { try node.start() }
        for node in cluster.nodes { try cluster.waitUntilReady(node) }
        for node in cluster.nodes {
          try Self.rotate(node, in: cluster)
          let key = try #require(Self.keys(node)[node.name])
          let retired = String(decoding: old.joined(), as: UTF8.self)
          #expect(!known.contains(key) && !retired.contains(key))
        }
        // The old signatures cannot lead to the new keys: there is a new policy.
        let policy = cluster.directory + "/new-policy"
        _ = try eventually("the new keys sign", seconds: 40) {
          try save(cluster.nodes[0], "/v1/trust-policy", policy)
          return try? checkNew(cluster.nodes[0], policy)
        }
      }
    }

    /// Throws, and records no issue as `#require` would, so that a caller can try again.
    private func checkNew(_ node: TestNode, _ policy: String) throws {
      let body = #"{"amount":1,"sender":"a","receiver":"b","transaction_id":"new"}"#
      let reply = try node.post(body)
      guard reply.status == 200 else { throw HarnessProblem("\(reply)") }
      let receipt = policy + ".receipt"
      try save(node, "/v1/payments/new/receipt", receipt)
      let result = try run("syncpay-audit", ["verify-receipt", receipt, "--policy", policy])
      guard result.status == 0 else { throw HarnessProblem("\(result)") }
    }

    @Test func `only the node itself can make its key`() async throws {
      try await withCluster { cluster in
        _ = try cluster.waitForLeader()
        let result = try run(
          "syncpay",
          ["members", "rotate-key", "9", "--node", "http://127.0.0.1:\(cluster.nodes[0].httpPort)"])
        #expect(result.status == 1 && result.errors.contains("that node"), "\(result)")
        let reply = try cluster.nodes[0].post(
          #"{"action":"rotate_key","id":2}"#, to: "/v1/members")
        #expect(reply.status == 421 && reply.body.contains("other_member"), "\(reply)")
      }
    }
  }
}
