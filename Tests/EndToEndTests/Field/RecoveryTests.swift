import Foundation
import Testing

extension EndToEnd {
  /// What comes after a recovery, and recoveries that meet leftovers.
  @Suite struct AfterRecovery {
    @Test(arguments: [false, true])
    func `a restored cluster takes a new node, replaces an old one and is backed up again`(
      keepsKeys: Bool
    ) async throws {
      // With a small cache the new node gets the log in parts, the first with the old keys.
      try await withCluster(joining: 1, ["cache.bytes_max": 65_536]) { cluster in
        let founders = Array(cluster.nodes.prefix(3))
        let new = cluster.nodes[3]
        let record = try await load(cluster, label: "old", total: 600, clients: 4, over: founders)
        try founders[0].syncpay("backup", cluster.directory + "/first")
        for node in founders {
          node.kill()
          let key = keepsKeys ? "--key \(node.data).lost/evidence/key" : "--trust-backup"
          try cluster.bash(
            """
            mv \(node.data) \(node.data).lost; mkdir -p \(node.data)/lost+found
            \(Binaries.directory)/syncpay restore first --data \(node.data) --number \
            \(node.number) \(key)
            """)
        }
        for node in founders { try node.start(["--vouch-for-log"]) }
        try #require(try cluster.waitForLeader().pay("after").status == 200)

        try new.start()
        try founders[0].syncpay("members", "add", "4", "--peer", "127.0.0.1:\(new.peer.port)")
        try founders[0].syncpay("members", "replace", "3", "--with", "4")
        founders[2].kill()
        new.kill()
        try cluster.restart(new)
        try cluster.waitForAgreement()
        try requireOnceEverywhere(record, cluster)
        try new.syncpay("backup", cluster.directory + "/second")
        for node in cluster.nodes { node.kill() }
        for path in [cluster.directory + "/second", new.data] {
          let verified = try run("syncpay-audit", ["verify", path])
          #expect(verified.status == 0, "\(verified)")
        }
      }
    }

    @Test func `a learner that is down does not become a voter`() async throws {
      try await withCluster(joining: 1) { cluster in
        let leader = try cluster.waitForLeader()
        let new = cluster.nodes[3]
        try leader.syncpay("members", "add", "4", "--peer", "127.0.0.1:\(new.peer.port)")
        func expectRefusals() throws {
          for body in [#"{"action":"promote","id":4}"#, #"{"action":"replace","id":1,"with":4}"#] {
            try eventually("\(body) is refused for the learner") {
              let answer = try leader.post(body, to: "/v1/members")
              try #require(answer.status != 200, "\(answer)")
              return answer.json["code"].string == "learner_behind"
            }
          }
        }
        try expectRefusals()
        try new.start()
        try cluster.waitForAgreement()
        new.kill()
        try eventually("the leader has lost its connection") {
          leader.status()?["peer_health", "node4", "status"].string != "healthy"
        }
        try expectRefusals()
      }
    }

    @Test(arguments: [
      "dd if=/dev/zero of=$first bs=4096 seek=2 count=1 conv=notrunc",
      "cp $first nightly.partial/log/00000000000000000002.lz4",
      "mv nightly.partial left; mkdir -p nightly/lost+found; mv left nightly/.partial",
    ])
    func `a backup succeeds whatever an earlier run has left`(change: String) async throws {
      try await withCluster(nodes: 1) { cluster in
        _ = try await load(cluster, label: "left", total: 1500, clients: 30)
        try cluster.bash(
          """
          mkdir -p nightly.partial/log; first=nightly.partial/log/00000000000000000001.lz4
          head -c 20000 node1/log/00000000000000000001.lz4 >$first; \(change)
          """)
        let path = cluster.directory + "/nightly"
        let made = try run("syncpay", ["backup", path] + cluster.nodes[0].option)
        #expect(made.status == 0, "\(made)")
        #expect(try run("syncpay-audit", ["verify", path]).status == 0)
      }
    }
  }
}
