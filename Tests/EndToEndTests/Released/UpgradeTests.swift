import Foundation
import Testing

extension EndToEnd {
  /// The programs with data of format 1, before and after `syncpay upgrade`.
  @Suite struct Upgrade {
    private static let tails = "format-1/tails.tar.gz"
    private static let audit = "syncpay-audit"

    @Test func `every program names the command, and none calls the data damaged`() async throws {
      try await StoredData.use(Self.tails) { data in
        let node = data.cluster.nodes[0]
        var said: [String] = []
        for command in [
          ["verify"], ["ledger"], ["timeline"], ["replay"], ["skew"], ["measurements"],
          ["find", "--sequence", "2"],
        ] {
          let result = try data.expect(2, Self.audit, command + [node.data])
          said.append(result.output + result.errors)
        }
        said.append(try data.expect(2, Self.audit, ["archive", node.data, data.path("a")]).errors)
        let restore =
          ["restore", data.backup, "--data", data.path("new"), "--number", "1"] + data.policy
        said.append(try data.expect(1, "syncpay", restore).errors)
        said.append(try data.expect(1, "syncpayd", ["--config", node.configuration]).errors)
        for text in said.map({ $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }) {
          #expect(text.contains("`syncpay upgrade \(data.cluster.directory)/"), "\(text)")
          #expect(!text.contains("corrupted"), "\(text)")
        }
        // None of them has changed anything.
        try data.upgrade()
        try data.expect(0, Self.audit, ["verify"] + data.directories + data.policy)
      }
    }

    @Test func `the directory of a running node is not converted`() async throws {
      try await StoredData.use(Self.tails) { data in
        let directory = data.directories[0]
        // A node of format 1 holds this lock.
        let lock = open(directory + "/lock", O_RDWR | O_CLOEXEC)
        try #require(flock(lock, LOCK_EX | LOCK_NB) == 0)
        #expect(try data.expect(1, "syncpay", ["upgrade", directory]).errors.contains("in use"))
        close(lock)
        for wanted in ["converted", "unneeded"] {
          let result = try data.expect(0, "syncpay", ["upgrade", directory, "--format", "json"])
          #expect(result.json["result"].string == wanted)
        }
      }
    }

    @Test func `a cluster restored from a converted backup takes a payment`() async throws {
      try await StoredData.use(Self.tails) { data in
        try data.expect(0, "syncpay", ["upgrade", data.backup])
        for hasKeys in [true, false] {
          for node in data.cluster.nodes {
            let old = "\(node.data).\(hasKeys)"
            try FileManager.default.moveItem(atPath: node.data, toPath: old)
            let key = hasKeys ? ["--key", old + "/evidence/key"] : []
            let restore = ["restore", data.backup, "--data", node.data] + data.policy + key
            // The old policy says whose key it is.
            if hasKeys {
              try data.expect(1, "syncpay", restore + ["--number", "\(node.number % 3 + 1)"])
            }
            try data.expect(0, "syncpay", restore + ["--number", "\(node.number)"])
          }
          for node in data.cluster.nodes { try node.start(["--vouch-for-log"]) }
          let receipt = try data.pay(at: data.cluster.waitForLeader())
          try data.cluster.waitForAgreement()
          for node in data.cluster.nodes { node.kill() }
          // The old policy does not lead to new keys.
          try data.expect(hasKeys ? 0 : 5, Self.audit, ["verify-receipt", receipt] + data.policy)
          let verify = ["verify"] + data.directories + (hasKeys ? data.policy : [])
          let report = try data.expect(0, Self.audit, verify).output
          #expect(report.contains("format-1/log"), "\(report)")
        }
      }
    }

    @Test func `a member with another key than in the old policy is refused`() async throws {
      try await StoredData.use(Self.tails) { data in
        try data.upgrade()
        let cluster = data.cluster
        let stranger = data.cluster.nodes[2]
        let key = stranger.data + "/evidence/key"
        try FileManager.default.moveItem(atPath: key, toPath: data.path("key"))
        for node in cluster.nodes { try node.start() }
        for node in cluster.nodes.prefix(2) { try cluster.waitUntilReady(node) }
        _ = try data.pay(at: cluster.nodes[0])
        try eventually("node 3 is refused") {
          (try? stranger.get("/readyz").body)?.contains("refused_by_peers") ?? false
        }
        stranger.kill()
        try FileManager.default.removeItem(atPath: key)
        try FileManager.default.moveItem(atPath: data.path("key"), toPath: key)
        try cluster.restart(stranger)
        try cluster.waitForAgreement()
      }
    }

    @Test func `old checkpoints are proved by a new backup, and not called a fork`() async throws {
      try await StoredData.use(Self.tails) { data in
        try data.upgrade()
        try data.cluster.start()
        let node = data.cluster.nodes[0]
        _ = try data.pay(at: node)
        let backup = data.path("later")
        try data.expect(
          0, "syncpay", ["backup", backup, "--node", "http://127.0.0.1:\(node.httpPort)"])
        for option in ["--checkpoint", "--since"] {
          try data.expect(0, Self.audit, ["verify", backup, option, data.kept] + data.policy)
        }
        let size = try String(contentsOfFile: data.kept, encoding: .utf8).split(separator: "\n")[1]
        try node.get("/v1/consistency?from=\(size)").body
          .write(toFile: data.path("proof"), atomically: true, encoding: .utf8)
        let result = try data.expect(
          2, Self.audit, ["consistency", data.kept, data.path("proof")] + data.policy)
        #expect(result.errors.contains("--checkpoint"), "\(result)")
      }
    }

    @Test func `nodes run on segments that were converted in their shared archive`() async throws {
      try await StoredData.use(Self.tails) { data in
        let files = FileManager.default
        let archive = data.path("archive")
        try files.createDirectory(atPath: archive, withIntermediateDirectories: true)
        for node in data.cluster.nodes {
          for name in try node.segments().prefix(2) {
            let path = "\(node.data)/log/\(name)"
            try #require(rename(path, "\(archive)/\(name)") == 0)
            try files.createSymbolicLink(atPath: path, withDestinationPath: "\(archive)/\(name)")
          }
        }
        try data.upgrade()
        try data.expect(0, Self.audit, ["verify", archive])
        try data.cluster.start()
        try data.expectOldAnswers(from: data.cluster.nodes[0])
        let old = try data.receipt(
          of: data.expected["applied"].array[0], from: data.cluster.nodes[0])
        try data.expect(0, Self.audit, ["verify-receipt", old] + data.policy)
      }
    }
  }
}
