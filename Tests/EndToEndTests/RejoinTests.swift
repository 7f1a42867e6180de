import Foundation
import Glibc
import Testing

extension EndToEnd {
  /// Nodes that return after an absence, with intact, damaged or lost disks.
  @Suite struct Rejoin {
    // Regression test: a restarted node of the original system never caught up.
    @Test func `a restarted follower that missed thousands of payments catches up`()
      async throws
    {
      // With a small cache, the leader must read most of the missing batches from its segments.
      try await withCluster(["cache.bytes_max": 65_536]) { cluster in
        let leader = try cluster.waitForLeader()
        let away = try follower(of: leader, in: cluster)
        away.kill()
        let others = cluster.nodes.filter { $0.number != away.number }
        let record = try await load(
          cluster, label: "missed", total: 3000, clients: 64, over: others)
        try #require(record.others.isEmpty, "\(record.others.prefix(3))")
        try cluster.restart(away)
        try cluster.waitForAgreement()
        try requireOnceEverywhere(record, cluster)
        try requireIdenticalSealedSegments(cluster, atLeast: 3)
      }
    }

    // HAZARD: a wiped node has lost its vote and could vote twice. It cannot vote under its old
    // number.
    @Test func `a node that lost its data directory is refused under its old number`()
      async throws
    {
      try await withCluster { cluster in
        let leader = try cluster.waitForLeader()
        let record = try await load(cluster, label: "wiped", total: 600, clients: 30)
        let away = try follower(of: leader, in: cluster)
        away.kill()
        try FileManager.default.removeItem(atPath: away.data)
        try away.start()
        _ = try eventually("the node logs why its peers refuse it", seconds: 20) {
          away.logText.contains("another data directory under this node's number") ? () : nil
        }
        // Its votes do not count, and the other nodes continue without it.
        try #require(away.status()?["leader"].string == nil)
        away.kill()
        let others = try await load(cluster, label: "others", total: 50, clients: 5)
        try cluster.waitForAgreement()
        for node in cluster.running {
          try #require(node.status()?["transaction_count"].integer ?? 0 >= 650, "\(node.name)")
        }
        _ = (record, others)
      }
    }

    @Test func `a torn end of the log is truncated and fetched again`() async throws {
      try await withCluster { cluster in
        let leader = try cluster.waitForLeader()
        let record = try await load(cluster, label: "torn", total: 200, clients: 10)
        let hurt = try follower(of: leader, in: cluster)
        // Simulate a write that a crash interrupted: the start of a batch frame, then random bytes.
        hurt.kill()
        try changeLastSegment(of: hurt) { bytes in
          bytes += bytes.suffix(64).map { $0 ^ 0x5a }
          bytes += (0..<333).map { UInt8(truncatingIfNeeded: $0 &* 41) }
        }
        try cluster.restart(hurt)
        try cluster.waitForAgreement()
        try #require(hurt.logText.contains("an incomplete write"))
        try requireOnceEverywhere(record, cluster)
      }
    }

    @Test func `an incomplete last batch is fetched again`() async throws {
      // Disable clock reports after the last payment, so that the disk does not record its batch as
      // committed. Only such a batch can be torn.
      try await withCluster(["time.report_seconds": 3600]) { cluster in
        let leader = try cluster.waitForLeader()
        let record = try await load(cluster, label: "cut", total: 50, clients: 5)
        let hurt = try follower(of: leader, in: cluster)
        hurt.kill()
        try changeLastSegment(of: hurt) { $0.removeLast(37) }
        try cluster.restart(hurt)
        try cluster.waitForAgreement()
        try #require(hurt.logText.contains("an incomplete write"))
        try requireOnceEverywhere(record, cluster)
      }
    }

    @Test func `damaged bytes are located by the audit and repaired from the other nodes`()
      async throws
    {
      let seed = UInt64.random(in: 0 ... .max)
      try await withCluster { cluster in
        var generator = Chance(state: seed)
        let leader = try cluster.waitForLeader()
        let record = try await load(cluster, label: "flip", total: 800, clients: 40)
        let hurt = try follower(of: leader, in: cluster)
        hurt.kill()
        let sealed = try hurt.sealedSegments()
        let segment = try #require(sealed.first)
        let before = sealed.map { hurt.segmentBytes($0) }
        for (name, whole) in zip(sealed, before) {
          var bytes = whole
          let offset =
            name == segment
            ? bytes.count / 2 : Int.random(in: 0..<bytes.count, using: &generator)
          bytes[offset] ^= 0x10
          try Data(bytes).write(to: URL(fileURLWithPath: hurt.data + "/log/" + name))
        }
        let verified = try run(
          "syncpay-audit", ["verify", "--format", "json"] + cluster.nodes.map(\.data))
        try #require(verified.status == 1, "\(verified)")
        let faults = verified.json["nodes"].array.map { $0["log", "fault"] }
        let fault = faults[hurt.number - 1]
        try #require(fault["file"].string?.hasSuffix(segment) == true, "\(verified)")
        // The reported position must be the batch that contains the byte.
        let at = try #require(fault["offset"].integer)
        let offset = before[0].count / 2
        try #require(at <= offset && offset < at + (1 << 20), "\(at) for \(offset)")
        for (number, fault) in faults.enumerated() where number != hurt.number - 1 {
          try #require(fault == .null)
        }
        // The node joins the cluster only after its log is repaired.
        try hurt.start()
        try cluster.waitForAgreement()
        try #require(hurt.logText.contains(segment), "\(hurt.logText)")
        try #require(hurt.logText.contains("the log is repaired"), "\(hurt.logText)")
        for (name, whole) in zip(sealed, before) {
          #expect(hurt.segmentBytes(name) == whole, "\(name), seed \(seed)")
        }
        try requireOnceEverywhere(record, cluster)
        try #require(try run("syncpay-audit", ["verify"] + cluster.copies()).status == 0)
      }
    }

    @Test func `a majority with truncated logs votes only after the operator confirms a log`()
      async throws
    {
      // Without clock reports the log stands still between payments.
      try await withCluster(["time.report_seconds": 3600]) { cluster in
        let record = try await load(cluster, label: "ends", total: 400, clients: 20)
        try cluster.waitForAgreement()
        let (hurt, intact) = (cluster.nodes.dropLast(), cluster.nodes[2])
        let hardState = URL(fileURLWithPath: intact.data + "/hardstate")
        let earlier = try Data(contentsOf: hardState)
        try #require(try intact.post(#"{"sender":"y","receiver":"z","amount":1}"#).status == 200)
        // Only a node whose hard state records the whole log as committed can detect the loss.
        // The header of a later batch proves as much to the audit, but it is cut off below.
        try eventually("the hard states record the last batch") {
          let last = try cluster.waitForAgreement().index
          return try hurt.allSatisfy { node in
            let committed = try run("syncpay-audit", ["ledger", "--format", "json", node.data])
              .json["committed"]
            return committed["index"].integer == last && committed["by"].string == "hard_state"
          }
        }
        // Otherwise the last two may elect a leader, and the earlier hard state has too low a term.
        for node in cluster.nodes { try node.pause() }
        for node in cluster.nodes { node.kill() }
        // The intact node has the last batch, and does not know that it is committed.
        try earlier.write(to: hardState)
        for node in hurt { try changeLastSegment(of: node) { $0.removeLast($0.count / 2) } }
        for node in cluster.nodes { try node.start() }
        // They fetch the batches that the third node has, but no leader can be elected: together
        // they may have acknowledged more.
        for node in hurt {
          try eventually("\(node.name) has restored its log and abstains from voting") {
            node.status()?["reasons"].array.contains {
              $0.string?.contains("lost acknowledged log entries") == true
            } ?? false
          }
        }
        try await Task.sleep(for: .seconds(2))
        for node in cluster.nodes { try #require(node.status()?["leader"].string == nil) }
        let vouched = try #require(hurt.first)
        vouched.kill()
        try vouched.start(["--vouch-for-log"])
        try cluster.waitForAgreement()
        #expect(vouched.logText.contains("because the operator declared its log complete"))
        // The other one holds an entry of the new leader, and votes again by itself.
        for node in hurt {
          try eventually("\(node.name) votes again") {
            node.status()?["reasons"].array.allSatisfy {
              $0.string?.contains("lost acknowledged log entries") == false
            } ?? false
          }
        }
        try requireOnceEverywhere(record, cluster)
        try #require(try run("syncpay-audit", ["verify"] + cluster.copies()).status == 0)
        // The option was valid for one loss. It is refused at a later start without a loss.
        vouched.kill()
        try vouched.start(["--vouch-for-log"])
        try #require(try vouched.wait() == 1)
        #expect(vouched.logText.contains("start it without"))
        try cluster.restart(vouched)
        try cluster.waitForAgreement()
      }
    }

    @Test func `if every copy of a batch is damaged, all nodes stop and name the batch`()
      async throws
    {
      try await withCluster { cluster in
        _ = try await load(cluster, label: "gone", total: 500, clients: 30)
        try cluster.waitForAgreement()
        for node in cluster.nodes { node.kill() }
        let segment = try #require(try cluster.nodes[0].sealedSegments().first)
        for node in cluster.nodes {
          var bytes = node.segmentBytes(segment)
          bytes[bytes.count / 2] ^= 1
          try Data(bytes).write(to: URL(fileURLWithPath: node.data + "/log/" + segment))
        }
        for node in cluster.nodes { try node.start() }
        for node in cluster.nodes {
          try #require(try node.wait() == 1)
          #expect(node.logText.contains("no other node has an intact copy"), "\(node.logText)")
        }
      }
    }

    @Test func `the audit detects every flipped bit of a sealed segment`() async throws {
      let seed = UInt64.random(in: 0 ... .max)
      try await withCluster { cluster in
        _ = try await load(cluster, label: "bits", total: 500, clients: 30)
        try cluster.waitForAgreement()
        let directory = try cluster.copies()[0]
        let segment = try #require(try cluster.nodes[0].sealedSegments().first)
        let path = directory + "/log/" + segment
        let whole = Array(try #require(FileManager.default.contents(atPath: path)))
        try #require(try run("syncpay-audit", ["verify", directory]).status == 0)
        var generator = Chance(state: seed)
        // Positions in the header, in the footer, and at random in between.
        let positions =
          [0, 12, 15, 40, 81, 95, 100, 130, whole.count - 1, whole.count - 9, whole.count - 40]
          + (0..<30).map { _ in Int.random(in: 0..<whole.count, using: &generator) }
        for position in positions {
          var bytes = whole
          bytes[position] ^= 1 << UInt8.random(in: 0..<8, using: &generator)
          try Data(bytes).write(to: URL(fileURLWithPath: path))
          let result = try run("syncpay-audit", ["verify", "--format", "json", directory])
          let fault = (result.json["nodes"].array.first ?? .null)["log", "fault"]
          #expect(
            result.status == 1 && fault["file"].string?.hasSuffix(segment) == true,
            "byte \(position) of \(whole.count) (seed \(seed)): \(result)")
        }
      }
    }

    @Test func `a second process with the same data directory is refused`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = cluster.nodes[0]
        let second = try run("syncpayd", ["--config", node.configuration])
        try #require(second.status == 1, "\(second)")
        try #require(second.errors.contains("another syncpayd"), "\(second)")
        try #require(try node.get("/ping").status == 200)
      }
    }

    private func follower(of leader: TestNode, in cluster: Cluster) throws -> TestNode {
      try #require(cluster.nodes.first { $0.number != leader.number })
    }

    private func changeLastSegment(
      of node: TestNode, _ change: (inout [UInt8]) -> Void
    ) throws {
      let name = try #require(try node.segments().last)
      var bytes = node.segmentBytes(name)
      change(&bytes)
      try Data(bytes).write(to: URL(fileURLWithPath: node.data + "/log/" + name))
    }
  }
}
