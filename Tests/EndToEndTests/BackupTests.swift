import Foundation
import Testing

extension EndToEnd {
  /// Backups of a running cluster, and nodes restored from them.
  @Suite struct Backups {
    private struct Folder: ~Copyable {
      let path = FileManager.default.temporaryDirectory.path + "/syncpay-backup-\(UUID())"

      init() throws {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
      }

      deinit { try? FileManager.default.removeItem(atPath: path) }
    }

    private func backup(_ cluster: Cluster, _ path: String) throws -> CommandResult {
      try run(
        "syncpay",
        ["backup", path]
          + cluster.nodes.flatMap { ["--node", "http://\($0.endpoint.host):\($0.httpPort)"] })
    }

    private func restore(
      _ backup: String, _ data: String, _ number: Int = 1, _ more: [String] = ["--trust-backup"]
    ) throws -> CommandResult {
      try run("syncpay", ["restore", backup, "--data", data, "--number", "\(number)"] + more)
    }

    @Test func `a restored cluster has every payment acknowledged before the backup`()
      async throws
    {
      try await withCluster(["segment.bytes_max": 65_536]) { cluster in
        let folder = try Folder()
        let before = try await load(cluster, label: "before", total: 1500, clients: 30)
        let policy = "\(folder.path)/policy"
        try cluster.nodes[0].get("/v1/trust-policy").body
          .write(toFile: policy, atomically: true, encoding: .utf8)
        // Back up under load: the log continues, and the backup ends at its signed checkpoint.
        _ = try await load(cluster, label: "while", total: 600, clients: 20) { _ in
          let made = try backup(cluster, folder.path + "/backup")
          try #require(made.status == 0, "\(made)")
        }
        let sums = try run(
          "/usr/bin/env", ["bash", "-c", "cd '\(folder.path)/backup' && sha256sum -c SHA256SUMS"])
        #expect(sums.status == 0, "\(sums)")
        for node in cluster.nodes {
          node.kill()
          try FileManager.default.removeItem(atPath: node.data)
          let made = try restore(
            folder.path + "/backup", node.data, node.number, ["--policy", policy])
          try #require(made.status == 0, "\(made)")
        }
        // No other node has the payments made after the backup, so the operator must confirm the
        // logs.
        for node in cluster.nodes { try node.start(["--vouch-for-log"]) }
        for node in cluster.nodes { try cluster.waitUntilReady(node) }
        for id in before.acknowledged {
          let found = try cluster.nodes[2].get("/transactions/\(id)")
          try #require(found.status == 200, "\(id): \(found)")
        }
        let after = try await load(cluster, label: "after", total: 100, clients: 10)
        #expect(after.others.isEmpty)
        try cluster.waitForAgreement()
        try requireOnceEverywhere(after, cluster)
      }
    }

    @Test func `a node restored into a running cluster does not vote before it has caught up`()
      async throws
    {
      try await withCluster { cluster in
        let folder = try Folder()
        _ = try await load(cluster, label: "before", total: 300, clients: 10)
        try #require(try backup(cluster, folder.path + "/backup").status == 0)
        let record = try await load(cluster, label: "later", total: 300, clients: 10)
        let leader = try cluster.waitForLeader()
        let node = try #require(cluster.nodes.first { $0.number != leader.number })
        node.kill()
        let key = folder.path + "/key"
        try FileManager.default.copyItem(atPath: node.data + "/evidence/key", toPath: key)
        try FileManager.default.removeItem(atPath: node.data)
        let keyless = try restore(folder.path + "/backup", node.data, node.number)
        try #require(keyless.status == 0, "\(keyless)")
        try node.start()
        // A backup contains no private key, and the cluster knows this node by its key.
        _ = try eventually("the node logs why its peers refuse it", seconds: 20) {
          node.logText.contains("another key under this node's number") ? () : nil
        }
        node.kill()
        try FileManager.default.removeItem(atPath: node.data)
        let made = try restore(folder.path + "/backup", node.data, node.number, ["--key", key])
        try #require(made.status == 0, "\(made)")
        #expect(keyless.errors.contains("--policy") && made.errors.isEmpty)
        try cluster.restart(node)
        try cluster.waitForAgreement()
        try requireOnceEverywhere(record, cluster)
      }
    }

    @Test func `an unfinished or changed backup is refused`() async throws {
      try await withCluster(["segment.bytes_max": 65_536]) { cluster in
        let folder = try Folder()
        let path = folder.path + "/backup"
        _ = try await load(cluster, label: "some", total: 1200, clients: 30)
        // An interrupted backup has another directory name, and restore refuses it.
        let files = FileManager.default
        let log = path + ".partial/log"
        try files.createDirectory(atPath: log, withIntermediateDirectories: true)
        try Data([1, 2, 3]).write(
          to: URL(fileURLWithPath: log + "/00000000000000000001.lz4"))
        let unfinished = try restore(path + ".partial", folder.path + "/none")
        #expect(unfinished.status == 1 && unfinished.errors.contains("not a complete backup"))
        // A later run detects files that do not belong to the log, and begins anew.
        let anew = try backup(cluster, path)
        try #require(anew.status == 0 && anew.errors.contains(", and are copied again"), "\(anew)")
        #expect(!files.fileExists(atPath: path + ".partial"))
        #expect(try backup(cluster, path).status == 1, "the backup already exists")

        let segment = path + "/log/00000000000000000001.lz4"
        let whole = try #require(files.contents(atPath: segment))
        var bytes = whole
        bytes[bytes.count / 2] ^= 1
        try bytes.write(to: URL(fileURLWithPath: segment))
        let changed = try restore(path, folder.path + "/none")
        #expect(changed.status == 1 && changed.errors.contains("was changed"), "\(changed)")
        // A forged file can have a matching checksum, but it does not match the signed checkpoint.
        let sums = try run(
          "/usr/bin/env",
          ["bash", "-c", "cd '\(path)' && sha256sum checkpoint trust-policy log/* > SHA256SUMS"])
        try #require(sums.status == 0)
        let forged = try restore(path, folder.path + "/none")
        #expect(forged.status == 1 && forged.errors.contains("index"), "\(forged)")
        #expect(!files.fileExists(atPath: folder.path + "/none"))
        let stranger = try restore(path, folder.path + "/none", 9)
        #expect(stranger.status == 1)
        // A truncated backup is detected as well.
        try whole.write(to: URL(fileURLWithPath: segment))
        let last = try #require(try files.contentsOfDirectory(atPath: path + "/log").max())
        try files.removeItem(atPath: path + "/log/" + last)
        _ = try run(
          "/usr/bin/env",
          ["bash", "-c", "cd '\(path)' && sha256sum checkpoint trust-policy log/* > SHA256SUMS"])
        let short = try restore(path, folder.path + "/none")
        #expect(short.status == 1 && short.errors.contains("ends before"), "\(short)")
      }
    }

    @Test func `a killed backup is continued by the next run`() async throws {
      try await withCluster(["segment.bytes_max": 65_536]) { cluster in
        let folder = try Folder()
        let path = folder.path + "/backup"
        let record = try await load(cluster, label: "killed", total: 1500, clients: 30)
        var kills = 0
        for wait in [0.05, 0.1, 0.15, 0.2, 0.3] {
          let child = try ChildProcess(
            try Binaries.path("syncpay"),
            ["backup", path]
              + cluster.nodes.flatMap { ["--node", "http://\($0.endpoint.host):\($0.httpPort)"] },
            log: folder.path + "/out", errorLog: folder.path + "/err")
          try await Task.sleep(for: .seconds(wait))
          child.end()
          guard FileManager.default.fileExists(atPath: path) else {
            kills += 1
            continue
          }
          break
        }
        print("killed \(kills) times before the backup was complete")
        if !FileManager.default.fileExists(atPath: path) {
          let made = try backup(cluster, path)
          try #require(made.status == 0, "\(made)")
        }
        let restored = try restore(path, folder.path + "/data")
        #expect(restored.status == 0, "\(restored)")
        let told = try run(
          "syncpay-audit", ["ledger", folder.path + "/data", "--format", "json"])
        #expect(told.status == 0)
        #expect(record.others.isEmpty)
      }
    }
  }
}
