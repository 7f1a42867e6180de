import Foundation
import Glibc
import Testing

/// For tests in which the term must not change. With the default timeouts, a node that waits 300 ms
/// for a processor causes an election.
private let patientElections = [
  "raft.election_milliseconds_min": 2000, "raft.election_milliseconds_max": 2500,
]

extension EndToEnd {
  /// Connections to the peer port without a member's key, in the clear, and over TLS with a
  /// member's certificate. They must only be refused, without any other effect.
  @Suite struct Strangers {
    /// A peer frame: `u32 length | u8 kind | payload`.
    private func frame(_ kind: UInt8, _ payload: [UInt8]) -> [UInt8] {
      let length = UInt32(payload.count + 1)
      return withUnsafeBytes(of: length.littleEndian) { Array($0) } + [kind] + payload
    }

    private func little<T: FixedWidthInteger>(_ value: T) -> [UInt8] {
      withUnsafeBytes(of: value.littleEndian) { Array($0) }
    }

    /// A greeting with a node's number and an unproven key.
    private func greeting(
      _ cluster: [UInt8], from node: UInt16, to recipient: UInt16, certificate: [UInt8]
    ) -> [UInt8] {
      frame(
        1,
        Array("SYPY".utf8) + little(UInt16(8)) + little(UInt16(8)) + cluster + little(node)
          + little(recipient) + little(UInt64(0)) + little(UInt64(1)) + little(UInt64(7))
          + little(UInt64(0)) + [UInt8](repeating: 5, count: 32)
          + (0..<32).map { _ in UInt8.random(in: 0...255) }
          // No name, no client address, feature level 2, no replaced key.
          + certificate + [0, 0, 2, 0, 0])
    }

    /// A way to a node's peer port.
    private struct Door {
      let endpoint: Endpoint
      let node: UInt16
      /// The member whose number the greetings have.
      let claimed: UInt16
      /// SHA-256 of the certificate's public key; zeros without TLS.
      var certificate = [UInt8](repeating: 0, count: 32)
      var relay: TLSRelay?
    }

    private func doors(_ cluster: Cluster, hasTLS: Bool) throws -> [Door] {
      try cluster.nodes.map { node in
        let other = cluster.nodes[node.number % 3]
        var door = Door(
          endpoint: node.peer, node: UInt16(node.number), claimed: UInt16(other.number))
        guard hasTLS else { return door }
        let certificate = TLSRelay.Certificate(of: other, in: cluster)
        let relay = try TLSRelay(to: node, with: certificate)
        door = Door(
          endpoint: relay.endpoint, node: door.node, claimed: door.claimed,
          certificate: try certificate.publicKeyHash(), relay: relay)
        try #require(door.certificate.count == 32)
        return door
      }
    }

    /// The greatest resident memory of a node's process so far, bytes.
    private func memory(_ node: TestNode) throws -> Int {
      let text = try String(contentsOfFile: "/proc/\(node.processID)/status", encoding: .utf8)
      let line = try #require(text.split(separator: "\n").first { $0.hasPrefix("VmHWM:") })
      return try #require(Int(line.filter(\.isNumber))) << 10
    }

    private func clusterID(_ node: TestNode) throws -> [UInt8] {
      let text = try eventually("a checkpoint is signed", seconds: 20) {
        let reply = try node.get("/v1/checkpoint")
        return reply.status == 200 ? reply.body : nil
      }
      let line = try #require(text.split(separator: "\n").first)
      let digits = Array(line.split(separator: "/")[1].utf8)
      return stride(from: 0, to: digits.count, by: 2).compactMap {
        UInt8(String(decoding: digits[$0...($0 + 1)], as: UTF8.self), radix: 16)
      }
    }

    private func requirePaying(_ cluster: Cluster, _ label: String) async throws {
      let record = try await load(cluster, label: label, total: 60, clients: 6)
      try #require(record.others.isEmpty, "\(record.others.prefix(3))")
    }

    @Test(arguments: [false, true])
    func `invalid frames, old greetings and unauthenticated appends stop no node`(hasTLS: Bool)
      async throws
    {
      try await withCluster(hasTLS: hasTLS) { cluster in
        let doors = try doors(cluster, hasTLS: hasTLS)
        defer { for door in doors { door.relay?.end() } }
        let id = try clusterID(cluster.nodes[0])
        // An append with a false previous hash. It once stopped every node.
        let append = frame(
          6,
          little(UInt64(99)) + [UInt8](repeating: 0, count: 16) + little(UInt64(0))
            + little(UInt32(1)) + little(UInt32(200)) + [UInt8](repeating: 0x55, count: 200))
        let old = frame(
          1, Array("SYPY".utf8) + little(UInt16(3)) + little(UInt16(2)) + id + little(UInt64(0)))
        let huge = little(UInt32(8 << 20)) + [6] + [UInt8](repeating: 1, count: 5000)
        for door in doors {
          let greeting = greeting(
            id, from: door.claimed, to: door.node, certificate: door.certificate)
          for bytes in [
            old + append, append, huge, greeting + append, greeting + frame(28, []), [],
          ] {
            let connection = try HTTPConnection(door.endpoint, timeoutMilliseconds: 500)
            try? connection.send(bytes)
          }
        }
        try await requirePaying(cluster, "rubbish")
        for node in cluster.nodes { try #require(node.isRunning) }
        try cluster.waitForAgreement()
      }
    }

    @Test(arguments: [false, true])
    func `false greetings disconnect no member, and silent connections block no member`(
      hasTLS: Bool
    ) async throws {
      try await withCluster(hasTLS: hasTLS) { cluster in
        let id = try clusterID(cluster.nodes[0])
        let doors = try doors(cluster, hasTLS: hasTLS)
        defer { for door in doors { door.relay?.end() } }
        let greetings = Task.detached {
          let end = ContinuousClock.now + .seconds(5)
          while ContinuousClock.now < end, !Task.isCancelled {
            for door in doors {
              guard let connection = try? HTTPConnection(door.endpoint, timeoutMilliseconds: 200)
              else { continue }
              try? connection.send(
                greeting(id, from: door.claimed, to: door.node, certificate: door.certificate))
              usleep(2000)
            }
          }
        }
        try await requirePaying(cluster, "greetings")
        await greetings.value
        for node in cluster.nodes {
          #expect(!node.logText.contains("opened a new connection"), "\(node.name)")
        }
        // Hold many silent connections to every peer port while the nodes restart.
        for node in cluster.nodes { node.kill() }
        for node in cluster.nodes { try node.start() }
        var held: [HTTPConnection] = []
        for (door, node) in zip(doors, cluster.nodes) {
          try eventually("the port is open", seconds: 10) {
            (try? HTTPConnection(node.peer, timeoutMilliseconds: 200)) != nil
          }
          for _ in 0..<90 {
            guard
              let connection = try? eventually(
                "the port is open", seconds: 10,
                { try? HTTPConnection(door.endpoint, timeoutMilliseconds: 200) })
            else { continue }
            held.append(connection)
          }
        }
        for node in cluster.nodes { try cluster.waitUntilReady(node) }
        try await requirePaying(cluster, "silence")
        for node in cluster.nodes { #expect(try memory(node) < 256 << 20) }
        _ = held
      }
    }

    @Test func `a new member with another member's address does no harm`() async throws {
      try await withCluster(patientElections) { cluster in
        try await requirePaying(cluster, "before")
        let victim = cluster.nodes[0]
        let peer = "\(victim.peer.host):\(victim.peer.port)"
        let added = try run(
          "syncpay",
          [
            "members", "add", "40", "--peer", "localhost:\(victim.peer.port)", "--node",
            "http://\(victim.endpoint.host):\(victim.httpPort)",
          ])
        try #require(added.status == 0, "\(added) \(peer)")
        let lost = cluster.nodes.map { $0.logText.components(separatedBy: "peer lost").count }
        let term = victim.status()?["term"].integer
        try await Task.sleep(for: .seconds(5))
        try await requirePaying(cluster, "wrong-address")
        #expect(cluster.nodes.map { $0.logText.components(separatedBy: "peer lost").count } == lost)
        #expect(victim.status()?["term"].integer == term)
        // The wrong address is logged only a few times.
        let lines = cluster.nodes.flatMap { $0.logText.split(separator: "\n") }
          .filter { $0.contains("has another number") }
        #expect((1...3).contains(lines.count), "\(lines)")
      }
    }
  }

  /// A data directory belongs to one node, and a node detects an old copy of its own directory.
  @Suite struct Copies {
    /// Changes a byte in the first third of the log.
    private func damage(_ directory: String) throws {
      let segment = URL(filePath: directory + "/log/00000000000000000001.lz4")
      var bytes = try Data(contentsOf: segment)
      bytes[bytes.count / 3] ^= 1
      try bytes.write(to: segment)
      try? FileManager.default.removeItem(atPath: directory + "/snapshots")
    }

    @Test func `a copied data directory cannot be used by another node number`() async throws {
      try await withCluster { cluster in
        _ = try await load(cluster, label: "copied", total: 60, clients: 6)
        let owner = cluster.nodes[2]
        owner.kill()
        let copy = cluster.directory + "/copy"
        try FileManager.default.copyItem(atPath: owner.data, toPath: copy)
        let members =
          (cluster.nodes.map { "\($0.number)=\($0.peer.host):\($0.peer.port)" }
          + ["4=127.0.0.1:1"]).joined(separator: ",")
        // The owner is found in the hard state or, if that is missing, in the signed checkpoints.
        for isWhole in [true, false] {
          let (state, aside) = (copy + "/hardstate", cluster.directory + "/hardstate")
          if !isWhole { try FileManager.default.moveItem(atPath: state, toPath: aside) }
          let started = try run(
            "syncpayd",
            [
              "--config", owner.configuration, "--set", "node.id=4", "--set",
              "cluster.members=\(members)", "--set",
              "cluster.join=true", "--set", "node.data_directory=\(copy)",
            ])
          #expect(started.status == 1, "\(started)")
          #expect(started.errors.contains("is the data directory of node 3"), "\(started)")
          #expect(FileManager.default.fileExists(atPath: copy + "/evidence/newest.checkpoint"))
          if !isWhole { try FileManager.default.moveItem(atPath: aside, toPath: state) }
        }
        // The failed start did not change the copy: the owner can continue with it.
        try FileManager.default.removeItem(atPath: owner.data)
        try FileManager.default.moveItem(atPath: copy, toPath: owner.data)
        try cluster.restart(owner)
        try cluster.waitForAgreement()
      }
    }

    @Test func `damaged files that can be recreated do not prevent a start`() async throws {
      try await withCluster { cluster in
        _ = try await load(cluster, label: "evidence", total: 60, clients: 6)
        let node = cluster.nodes[1]
        let evidence = node.data + "/evidence"
        _ = try eventually("the succession is stored", seconds: 20) {
          try FileManager.default.contentsOfDirectory(atPath: evidence)
            .first { $0.hasSuffix(".members") }
        }
        node.kill()
        var spoiled: [String] = []
        for name in try FileManager.default.contentsOfDirectory(atPath: evidence)
        where name != "key" {
          try Data("rubbish\n".utf8).write(to: URL(fileURLWithPath: evidence + "/" + name))
          spoiled.append(name)
        }
        try Data([0, 1, 2]).write(to: URL(fileURLWithPath: node.data + "/peers"))
        try cluster.restart(node)
        try cluster.waitForAgreement()
        #expect(spoiled.contains("policy") && spoiled.contains("newest.checkpoint"))
        #expect(node.logText.contains("it was renamed"))
        _ = try eventually("the policy is made again", seconds: 20) {
          let policy = try? String(contentsOfFile: evidence + "/policy", encoding: .utf8)
          let served = try node.get("/v1/trust-policy")
          return served.status == 200 && policy == served.body ? () : nil
        }
      }
    }

    /// How an old copy differs from the data directory that it replaces.
    enum OldCopy: CaseIterable {
      case made, madeWhileRunning
      /// The old copy must first fetch a batch from the nodes that refuse it.
      case damaged
      /// The node has changed its evidence key twice since: the copy has none of its later keys.
      case withOldKeys
    }

    @Test(arguments: OldCopy.allCases)
    func `an old copy of a data directory does not vote before it has caught up`(kind: OldCopy)
      async throws
    {
      try await withCluster { cluster in
        _ = try await load(cluster, label: "old", total: 60, clients: 6)
        let leader = try cluster.waitForLeader()
        let node = try #require(cluster.nodes.first { $0.number != leader.number })
        let copy = cluster.directory + "/old"
        let isRunning = kind == .madeWhileRunning
        if !isRunning { node.kill() }
        try FileManager.default.copyItem(atPath: node.data, toPath: copy)
        try? FileManager.default.removeItem(atPath: copy + "/lock")
        if !isRunning { try cluster.restart(node) }
        if kind == .withOldKeys { for _ in 1...2 { try KeyRotation.rotate(node, in: cluster) } }
        let record = try await load(cluster, label: "new", total: 200, clients: 6)
        try cluster.waitForAgreement()
        // Wait until the other nodes have a checkpoint that this node signed after the copy was
        // made.
        try await Task.sleep(for: .seconds(3))
        node.kill()
        try FileManager.default.removeItem(atPath: node.data)
        try FileManager.default.moveItem(atPath: copy, toPath: node.data)
        if kind == .damaged { try damage(node.data) }
        try node.start()
        _ = try eventually("the node detects that its directory is an old copy", seconds: 20) {
          node.logText.contains("this is an old copy of it") ? () : nil
        }
        try cluster.waitForAgreement()
        try requireOnceEverywhere(record, cluster)
        guard kind == .withOldKeys else { return }
        // It has lost the key that the log names, and gets a new one.
        _ = try eventually("the node says that its key is missing", seconds: 20) {
          node.logText.contains("does not have the signing key") ? () : nil
        }
        try KeyRotation.rotate(node, in: cluster)
      }
    }

    /// With `isDamaged`, the log of the copy is damaged. The owner of the directory must still be
    /// detected.
    @Test(arguments: [false, true])
    func `the second of two processes on copies of one directory is refused`(isDamaged: Bool)
      async throws
    {
      try await withCluster(patientElections) { cluster in
        _ = try await load(cluster, label: "twins", total: 60, clients: 6)
        let node = cluster.nodes[2]
        let copy = cluster.directory + "/twin"
        try FileManager.default.copyItem(atPath: node.data, toPath: copy)
        if isDamaged { try damage(copy) }
        let ports = try freePorts(2)
        let members = cluster.nodes.map { other in
          "\(other.number)=127.0.0.1:\(other.number == node.number ? ports[0] : other.peer.port)"
        }.joined(separator: ",")
        let twin = try ChildProcess(
          try Binaries.path("syncpayd"),
          [
            "--config", node.configuration, "--set", "cluster.members=\(members)", "--set",
            "node.data_directory=\(copy)", "--set", "http.port=\(ports[1])",
            "--set", "raft.election_milliseconds_min=300", "--set",
            "raft.election_milliseconds_max=600",
          ], log: cluster.directory + "/twin.out", errorLog: cluster.directory + "/twin.err")
        defer { twin.end() }
        let term = cluster.nodes[0].status()?["term"].integer
        _ = try eventually("the second process logs why its peers refuse it", seconds: 20) {
          let text = try? String(contentsOfFile: cluster.directory + "/twin.err", encoding: .utf8)
          return text?.contains("is connected already: stop one of them") == true ? () : nil
        }
        try await Task.sleep(for: .seconds(3))
        let record = try await load(cluster, label: "with-twin", total: 60, clients: 6)
        try #require(record.others.isEmpty)
        try #require(cluster.nodes[0].status()?["term"].integer == term)
        try cluster.waitForAgreement()
      }
    }
  }
}
