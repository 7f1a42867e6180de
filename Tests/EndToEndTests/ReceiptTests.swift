import Foundation
import Testing

extension EndToEnd {
  /// Receipts and proofs of a running cluster, checked by the audit and by a second implementation
  /// that shares no code with it.
  @Suite struct Receipts {
    /// A temporary directory for the files of one test.
    private struct Folder: ~Copyable {
      let path = FileManager.default.temporaryDirectory.path + "/syncpay-receipt-\(UUID())"

      init() throws {
        try FileManager.default.createDirectory(
          atPath: path, withIntermediateDirectories: true)
      }

      deinit { try? FileManager.default.removeItem(atPath: path) }

      func write(_ text: String, _ name: String) throws -> String {
        try text.write(toFile: "\(path)/\(name)", atomically: true, encoding: .utf8)
        return "\(path)/\(name)"
      }
    }

    private func text(_ node: TestNode, _ target: String) throws -> String {
      let reply = try node.get(target)
      try #require(reply.status == 200, "\(target): \(reply.status) \(reply.body)")
      return reply.body
    }

    private func size(_ checkpoint: String) throws -> Int {
      try #require(Int(checkpoint.split(separator: "\n")[1]))
    }

    @Test func `every node issues receipts that can be verified without the nodes`()
      async throws
    {
      try await withCluster(["segment.bytes_max": 65_536]) { cluster in
        let folder = try Folder()
        let record = try await load(cluster, label: "receipt", total: 900, clients: 30)
        // A follower may learn of the last commit a tick later.
        try cluster.waitForAgreement()
        try requireOnceEverywhere(record, cluster)
        let policy = try folder.write(try text(cluster.nodes[0], "/v1/trust-policy"), "policy")
        for node in cluster.nodes {
          #expect(try text(node, "/v1/trust-policy") == text(cluster.nodes[0], "/v1/trust-policy"))
        }
        let old = try text(cluster.nodes[1], "/v1/checkpoint")
        for (position, id) in record.acknowledged.shuffled().prefix(12).enumerated() {
          let node = cluster.nodes[position % 3]
          let receipt = try folder.write(
            try text(node, "/v1/payments/\(id)/receipt"), "receipt\(position)")
          let audit = try run(
            "syncpay-audit", ["verify-receipt", receipt, "--policy", policy, "--format", "json"])
          try #require(audit.status == 0, "\(audit.errors)")
          let told = try JSON(audit.output)
          #expect(told["transaction_id"].string == id)
          #expect(told["witnesses"].array.count >= 2)
          if let second = try SecondVerifier.run(["receipt", receipt, policy]) {
            #expect(
              second.status == 0
                && second.output.contains("event \(told["sequence"].digits ?? "-") of"),
              "\(second)")
          }
        }
        // Files can also be pipes, as with <(curl …) in a shell, or standard input.
        for arguments in [
          "verify-receipt <(cat \(folder.path)/receipt0) --policy <(cat \(policy))",
          "verify-receipt - --policy \(policy) < \(folder.path)/receipt0",
          "verify \(cluster.nodes[0].data) --policy - < \(policy)",
        ] {
          let piped = try run(
            "/bin/bash", ["-c", "'\(try Binaries.path("syncpay-audit"))' \(arguments)"])
          #expect(piped.status == 0, "\(arguments): \(piped)")
        }
        _ = try await load(cluster, label: "more", total: 900, clients: 30)
        let oldFile = try folder.write(old, "old")
        let proof = try folder.write(
          try text(cluster.nodes[2], "/v1/consistency?from=\(size(old))"), "proof")
        let consistent = try run(
          "syncpay-audit", ["consistency", oldFile, proof, "--policy", policy])
        #expect(consistent.status == 0, "\(consistent.errors)")
        if let second = try SecondVerifier.run(["consistency", oldFile, proof, policy]) {
          #expect(second.status == 0, "\(second)")
        }
        let keys = try cluster.nodes[0].get("/status").json["keys"]
        // Keys and signed checkpoints survive a restart.
        try cluster.restart(cluster.nodes[0])
        try cluster.waitForAgreement()
        #expect(try cluster.nodes[0].get("/status").json["keys"] == keys)
        for copy in try cluster.copies() {
          let verified = try run(
            "syncpay-audit",
            ["verify", copy, "--policy", policy, "--checkpoint", oldFile, "--format", "json"])
          #expect(verified.status == 0, "\(verified.output)")
          let log = try JSON(verified.output)["nodes"].array[0]["log"]
          #expect((log["checkpoints"].integer ?? 0) > 2, "one checkpoint per sealed segment")
        }
      }
    }

    @Test func `an unknown payment has no receipt, and a changed receipt does not verify`()
      async throws
    {
      try await withCluster { cluster in
        let folder = try Folder()
        let node = cluster.nodes[0]
        let paid = try node.post(
          #"{"sender":"a","receiver":"b","amount":5,"transaction_id":"known"}"#)
        try #require(paid.status == 200)
        #expect(try node.get("/v1/payments/unknown/receipt").status == 404)
        #expect(try node.get("/v1/payments/%20/receipt").status == 400)
        #expect(try node.get("/v1/consistency?from=99999").status == 400)
        #expect(try node.get("/v1/consistency?from=x").status == 400)
        #expect(try node.get("/v1/consistency").status == 400)
        let policy = try folder.write(try text(node, "/v1/trust-policy"), "policy")
        let receipt = try text(cluster.nodes[1], "/v1/payments/known/receipt")
        let changed = try folder.write(
          receipt.replacingOccurrences(of: "index ", with: "index 1"), "changed")
        let audit = try run("syncpay-audit", ["verify-receipt", changed, "--policy", policy])
        #expect(audit.status == 1 && audit.errors.contains("does not prove it"), "\(audit)")
        if let second = try SecondVerifier.run(["receipt", changed, policy]) {
          #expect(second.status == 1)
        }
        let rubbish = try run("syncpay-audit", ["verify-receipt", policy, "--policy", policy])
        #expect(rubbish.status == 1)
        let missing = try run(
          "syncpay-audit", ["verify-receipt", "\(folder.path)/none", "--policy", policy])
        #expect(missing.status == 2)
        // The signature of a single node does not satisfy the policy.
        let lines = receipt.split(separator: "\n", omittingEmptySubsequences: false)
        let few = try folder.write(
          lines.filter { !$0.contains("/node2 ") && !$0.contains("/node3 ") }
            .joined(separator: "\n"), "few")
        let fewer = try run("syncpay-audit", ["verify-receipt", few, "--policy", policy])
        #expect(fewer.status == 4 && fewer.errors.contains("fewer trusted nodes"), "\(fewer)")
      }
    }

    @Test func `a receipt proves its outcome, and none can hide a rejection`() async throws {
      try await withCluster(["segment.bytes_max": 65_536]) { cluster in
        let folder = try Folder()
        let node = cluster.nodes[0]
        let long = String(repeating: "😀", count: 100)
        let member = #"{"type":"payment","sender":"\#(long)","receiver":"\#(long.dropLast())","#
        let members = Array(repeating: member + #""amount":"1"}"#, count: 64)
        let operations = [
          ("plain", #""payment","sender":"a","receiver":"b","amount":"5""#),
          ("open", #""open_account","account":"wallet","floor":"0""#),
          ("poor", #""payment","sender":"wallet","receiver":"b","amount":"5""#),
          ("hold", #""hold","sender":"a","receiver":"b","amount":"7""#),
          ("capture", #""capture","hold":"hold""#),
          ("group", #""group","operations":[\#(members.joined(separator: ","))]"#),
        ]
        for (id, rest) in operations {
          let body = #"[{"transaction_id":"\#(id)","type":\#(rest)}]"#
          let reply = try node.post(body, to: "/v1/operations")
          try #require(reply.status == 200, "\(reply.body)")
        }
        _ = try await load(cluster, label: "later", total: 2_000, clients: 30)
        try cluster.restart(node)
        try cluster.waitForAgreement()
        let policy = try folder.write(try text(node, "/v1/trust-policy"), "policy")
        func verify(_ receipt: String) throws -> (status: Int32, json: JSON?) {
          let path = try folder.write(receipt, "receipt")
          let audit = try run(
            "syncpay-audit", ["verify-receipt", path, "--policy", policy, "--format", "json"])
          if let second = try SecondVerifier.run(["receipt", path, policy]) {
            #expect(second.status == audit.status, "\(second)")
          }
          return (audit.status, try? JSON(audit.output))
        }
        let receipts = try operations.map { try text(node, "/v1/receipts/\($0.0)") }
        let results = try receipts.map(verify)
        #expect(results.map(\.status) == [0, 0, 10, 0, 0, 0])
        #expect(results[2].json?["outcome"].string == "insufficient_funds")
        let amounts = results.map { $0.json?["steps"].array.map { $0["amount"].string } }
        let ones = Array(repeating: "1.00", count: 64)
        #expect(amounts == [["5.00"], [], [], ["7.00"], ["7.00"], ones])
        #expect(try node.get("/v1/payments/poor/receipt").status == 409)
        let bare = receipts[2].split(separator: "\n", omittingEmptySubsequences: false).dropLast(2)
          .map { $0 + "\n" }.joined()
        for other in [""] + receipts.prefix(2).map({ $0.split(separator: "\n").last! + "\n" }) {
          #expect(try verify(bare + other).status == 1)
        }
      }
    }

    @Test func `without a majority no new receipts are signed, and older ones remain valid`()
      async throws
    {
      try await withCluster { cluster in
        let node = cluster.nodes[0]
        let paid = try node.post(
          #"{"sender":"a","receiver":"b","amount":5,"transaction_id":"known"}"#)
        try #require(paid.status == 200)
        let receipt = try text(node, "/v1/payments/known/receipt")
        cluster.nodes[1].kill()
        cluster.nodes[2].kill()
        #expect(try text(node, "/v1/payments/known/receipt").hasPrefix(receipt.prefix(40)))
        let missing = try node.get("/v1/payments/other/receipt", timeoutMilliseconds: 15_000)
        #expect(missing.status == 503)
        try cluster.restart(cluster.nodes[1], cluster.nodes[2])
      }
    }
  }
}
