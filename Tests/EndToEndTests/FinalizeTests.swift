import Foundation
import Testing

extension EndToEnd {
  /// The feature level of real clusters. `tools/checks/upgrade_test.sh` mixes real versions.
  @Suite struct Finalize {
    private func syncpay(_ arguments: String..., at node: TestNode) throws -> CommandResult {
      try run("syncpay", arguments + ["--node", "http://127.0.0.1:\(node.httpPort)"])
    }

    /// Waits until a node's log has the level of its version, and returns it.
    private func waitForOwnLevel(_ node: TestNode) throws -> Int {
      try eventually("the log of \(node.name) has the level of all members") {
        guard let status = node.status(), let level = status["feature_level"].integer,
          status["members"].array.allSatisfy({ $0["feature_level"].integer == level })
        else { return nil }
        return level
      }
    }

    @Test func `a new cluster has the level of its members without being finalized`() async throws {
      try await withCluster { cluster in
        let level = try cluster.nodes.map(waitForOwnLevel)[0]
        let status = try syncpay("status", at: cluster.nodes[0])
        #expect(status.errors.contains("log \(level), node1 \(level), node2 \(level)"), "\(status)")
        let beyond = try cluster.nodes[0].post(#"{"level":999}"#, to: "/v1/cluster/finalize")
        #expect(beyond.status == 503 && beyond.json["code"].string == "cluster_not_upgraded")
      }
    }

    @Test
    func `an old log gets the base level while a member is down, and the next one by finalize`()
      async throws
    {
      try await StoredData.use("released/f1c1077d.tar.gz") { data in
        let first = data.cluster.nodes[0]
        let last = data.cluster.nodes[2]
        try data.cluster.restart(first, data.cluster.nodes[1])
        let opened = try syncpay("accounts", "open", "late", "--timeout", "60", at: first)
        #expect(opened.status == 0, "\(opened)")
        let refused = try syncpay("cluster", "finalize", "--timeout", "60", at: first)
        #expect(refused.status == 1, "\(refused)")
        #expect(refused.errors.contains("node3 does not respond"), "\(refused)")
        #expect(first.status()?["feature_level"].integer == 9)
        try data.cluster.restart(last)
        try eventually("the cluster is finalized") {
          try syncpay("cluster", "finalize", at: last).status == 0
        }
        let level = try waitForOwnLevel(last)
        let again = try syncpay("cluster", "finalize", at: first)
        #expect(again.output.hasPrefix("the log has feature level \(level) "), "\(again)")
      }
    }
  }
}
