import Foundation
import Testing

extension Cluster {
  fileprivate var backupArguments: [String] {
    ["backup", "--incremental", directory + "/backup"] + nodes[0].option
  }

  /// The list of the backup, after `sha256sum` and a restore have accepted it.
  fileprivate func checkedBackup() throws -> String {
    try bash("rm -rf restored; cd backup; sha256sum --quiet -c SHA256SUMS")
    let paths = [directory + "/backup", "--data", directory + "/restored"]
    let restored = try run("syncpay", ["restore", "--number=1", "--trust-backup"] + paths)
    try #require(restored.status == 0, "\(restored)")
    return try bash("cat backup/SHA256SUMS")
  }
}

extension EndToEnd {
  @Suite struct IncrementalBackups {
    @Test func `a backup gets what is new, and keeps the files that it has`() async throws {
      try await withCluster(nodes: 1) { cluster in
        var ids: [String] = []
        var before: [Substring] = []
        for round in 1...3 {
          ids += try await load(cluster, label: "r\(round)", total: 900, clients: 20).acknowledged
          let made = try run("syncpay", cluster.backupArguments)
          try #require(made.status == 0, "\(made)")
          _ = try cluster.checkedBackup()
          let files = try cluster.bash("stat -c '%n %i %y' backup/log/*").split(separator: "\n")
          #expect(files.count > before.count && files.starts(with: before.dropLast()))
          before = files
        }
        let timeline = try run("syncpay-audit", ["timeline", cluster.directory + "/backup"]).output
        let listed = Set(timeline.split { $0 == " " || $0 == "\n" || $0 == "," }.map(String.init))
        #expect(ids.count == 2700 && listed.isSuperset(of: ids))
        #expect(try cluster.bash("ls -A | grep -c increment") == "1\n", "only the lock stays")
      }
    }

    @Test func `a run that is killed leaves a valid backup`() async throws {
      try await withCluster(nodes: 1) { cluster in
        _ = try await load(cluster, label: "first", total: 900, clients: 20)
        try #require(try run("syncpay", cluster.backupArguments).status == 0)
        _ = try await load(cluster, label: "second", total: 2000, clients: 20)
        let staging = cluster.directory + "/.backup.increment"
        for sign in [".partial", ".partial/checkpoint", ".partial/SHA256SUMS", ""] {
          try cluster.bash("rm -rf .backup.increment\(sign)")
          let child = try ChildProcess(
            Binaries.path("syncpay"), cluster.backupArguments, log: cluster.directory + "/out")
          while child.poll() == nil, access(staging + sign, F_OK) != 0 {}
          child.end()
          _ = try cluster.checkedBackup()
        }
        try #require(try run("syncpay", cluster.backupArguments).status == 0)
        _ = try cluster.checkedBackup()
      }
    }

    @Test func `the backup of another history is not continued`() async throws {
      try await withCluster(nodes: 1) { cluster in
        let node = cluster.nodes[0]
        _ = try await load(cluster, label: "first", total: 50, clients: 5)
        try #require(try run("syncpay", cluster.backupArguments).status == 0)
        let list = try cluster.checkedBackup()
        node.kill()
        try FileManager.default.removeItem(atPath: node.data)
        try cluster.start()
        // A shorter log, and a longer one.
        for total in [1, 1500] {
          _ = try await load(cluster, label: "other\(total)", total: total, clients: 1 + total / 50)
          let refused = try run("syncpay", cluster.backupArguments)
          #expect(refused.status == 1, "\(refused)")
          #expect(try cluster.checkedBackup() == list)
        }
      }
    }
  }
}
