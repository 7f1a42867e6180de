import Foundation
import Testing

extension EndToEnd {
  /// What users stored with a release opens, whole.
  @Suite struct StoredDataTests {
    @Test func `the data of every release is there`() {
      let released = StoredData.archives(in: "released")
      for commit in StoredData.releases {
        #expect(released.contains("released/\(commit).tar.gz"))
      }
      #expect(StoredData.archives(in: "format-1").count >= 4)
    }

    @Test(arguments: StoredData.archives(in: "released") + StoredData.archives(in: "format-1"))
    func `stored data verifies, gives its old answers and takes new payments`(
      archive: String
    ) async throws {
      try await check(archive)
    }

    /// `tools/releasing/add_release.sh` sets `SYNCPAY_WRITE_RELEASE`, and keeps the archive.
    @Test func `the data that this version would release passes the same check`() async throws {
      let kept = ProcessInfo.processInfo.environment["SYNCPAY_WRITE_RELEASE"]
      let archive = (kept ?? NSTemporaryDirectory() + "syncpay-release-\(UUID())") + ".tar.gz"
      defer { if kept == nil { try? FileManager.default.removeItem(atPath: archive) } }
      try await ReleaseRecorder.record(to: archive)
      try await check(archive)
    }

    private func check(_ archive: String) async throws {
      try await StoredData.use(archive) { data in
        let cluster = data.cluster
        let audit = "syncpay-audit"
        try data.expect(0, audit, ["verify-receipt", data.path("receipt.txt")] + data.policy)
        try data.upgrade()
        let verify = ["verify"] + data.directories + data.policy
        try data.expect(0, audit, verify + ["--checkpoint", data.kept])
        try data.expect(0, audit, ["verify", data.backup] + data.policy)

        try cluster.start()
        let node = cluster.nodes[min(1, cluster.nodes.count - 1)]
        try eventually("the last step of an upgrade succeeds") {
          try run("syncpay", ["cluster", "finalize", "--node", "127.0.0.1:\(node.httpPort)"]).status
            == 0
        }
        try data.expectOldAnswers(from: node)
        let old = try data.receipt(of: data.expected["applied"].array[1], from: node)
        for receipt in [try data.pay(at: node), old] {
          try data.expect(0, audit, ["verify-receipt", receipt] + data.policy)
        }
        // The log names the keys that the release signed with.
        let trusted = try String(contentsOfFile: data.path("trusted.txt"), encoding: .utf8)
        func keys(_ policy: String) -> [Substring] {
          policy.split(separator: "\n").filter { !$0.hasPrefix("#") }
        }
        try eventually("the trust policy is made from the log") {
          try node.get("/v1/trust-policy").body.hasPrefix("# members")
        }
        #expect(keys(try node.get("/v1/trust-policy").body) == keys(trusted))
        try cluster.waitForAgreement()
        for node in cluster.nodes { node.kill() }
        try data.expect(0, audit, verify)
        try data.expect(0, audit, verify + ["--since", data.kept])
      }
    }
  }
}
