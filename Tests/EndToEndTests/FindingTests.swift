import Foundation
import Glibc
import Testing

extension EndToEnd {
  /// The names and client addresses that members publish to each other.
  @Suite struct Finding {
    private func url(_ node: TestNode) -> [String] { ["--node", "127.0.0.1:\(node.httpPort)"] }

    @Test func `one address is enough to find the whole cluster`() async throws {
      try await withCluster { cluster in
        let (first, second, third) = (cluster.nodes[0], cluster.nodes[1], cluster.nodes[2])
        _ = try eventually("all members have published their client addresses") {
          try first.get("/v1/members").json["members"].array
            .allSatisfy { $0["client"].string != nil && $0["public_key"].string != nil }
            ? true : nil
        }
        let all = try run("syncpay", ["status"] + url(second))
        try #require(all.status == 0, "\(all)")
        for node in cluster.nodes { #expect(all.output.contains(node.name), "\(all)") }
        #expect(
          try run("syncpay", ["clock", "--format", "json"] + url(third)).json["nodes"].array.count
            == 3)
        first.kill()
        _ = try cluster.waitForLeader()
        let two = try run("syncpay", ["status"] + url(second))
        #expect(two.status == 0 && two.output.contains("does not respond at"), "\(two)")
        // The result covers all members, also if only one was given.
        third.kill()
        let one = try run("syncpay", ["status"] + url(second))
        #expect(one.status == 1 && one.errors.contains("of 3 voters"), "\(one)")
        #expect(try run("syncpay", ["status"] + url(first)).status == 2)
      }
    }

    /// A removed node refers the commands to the current members.
    @Test func `commands follow the members`() async throws {
      try await withCluster(joining: 1) { cluster in
        let removed = cluster.nodes[2]
        let gone = try run("syncpay", ["members", "remove", "3"] + url(cluster.nodes[0]))
        try #require(gone.status == 0, "\(gone)")
        let paid = try run(
          "syncpay",
          ["pay", "--from", "a", "--to", "b", "--amount", "1", "--id", "follows"] + url(removed))
        #expect(paid.status == 0, "\(paid)")
        let list = try run("syncpay", ["transactions", "--format", "json"] + url(cluster.nodes[1]))
        #expect(list.output.contains("follows"), "\(list)")
      }
    }

    @Test func `a node's name is agreed on by the cluster`() async throws {
      try await withCluster(isStarted: false) { cluster in
        // The third node asks for a name that another node also uses.
        let names = ["alpha", "beta", "alpha"]
        for (node, name) in zip(cluster.nodes, names) {
          try node.start(["--set", "node.name=\(name)"])
        }
        for node in cluster.nodes { try cluster.waitUntilReady(node) }
        func told(_ node: TestNode) throws -> [String] {
          try node.get("/v1/members").json["members"].array.compactMap { $0["name"].string }
        }
        // The first node that announced the name keeps it.
        let known = try eventually("the names are agreed on") { () -> [String]? in
          let all = try cluster.nodes.map(told)
          return Set(all).count == 1 && all[0].contains("alpha") && all[0].contains("beta")
            ? all[0] : nil
        }
        #expect(Set(known).count == 3 && known[1] == "beta", "\(known)")
        for (position, node) in cluster.nodes.enumerated() {
          let body =
            #"{"transaction_id":"named-\#(position)","sender":"a","receiver":"b","amount":1}"#
          #expect(try node.post(body).json["processed_by"].string == known[position])
          #expect(try node.get("/status").json["node_id"].string == known[position])
        }
        try cluster.waitForAgreement()
        for node in cluster.nodes {
          let rows = try node.transactions()
          #expect(rows.compactMap { $0["processed_by"].string } == known)
          #expect(try node.transactions("&node=beta").count == 1)
          let unknown = try node.get("/transactions?node=gamma")
          #expect(unknown.status == 400 && unknown.json["code"].string == "node_unknown")
          #expect(unknown.json["error"].string?.contains("alpha") == true)
        }
        // After a restart with a new name, old payments also show the new name.
        cluster.nodes[1].kill()
        try cluster.nodes[1].start(["--set", "node.name=gamma"])
        try cluster.waitUntilReady(cluster.nodes[1])
        for node in cluster.nodes {
          _ = try eventually("the new name is known") {
            (try? node.transactions("&node=gamma"))?.first?["transaction_id"].string == "named-1"
              ? true : nil
          }
        }
      }
    }
  }
}
