import Bytes
import Evidence
import Foundation
import Glibc
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import Replica
import SegmentLog
import Synchronization
import Testing
import Trust

@testable import NodeAPI
@testable import NodeServer

/// A member's number belongs to one data directory (``Replica/admission(of:_:)``), even if the log
/// names the directory later.
@Suite struct PeerIdentityTests {
  @Test(.timeLimit(.minutes(10)))
  func `a peer is refused when the log names another data directory while it is connected`()
    async throws
  {
    let directory = NSTemporaryDirectory() + "syncpay-identity-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let ports = [try freePort(), try freePort()]
    let three = NodeID(3)
    let cluster = ClusterID(name: "syncpay")
    let stranger = try await SilentPeer(three, directoryID: 33, cluster: cluster)
    let member = try await SilentPeer(three, directoryID: 44, cluster: cluster)
    func start(_ number: Int, third port: Int, _ flags: [String]) async throws -> NodeAssembly {
      let addresses = "1=127.0.0.1:\(ports[0]),2=127.0.0.1:\(ports[1]),3=127.0.0.1:\(port)"
      var settings = try SettingsLoader(
        file: nil, environment: [:],
        flags: [
          "node.id=\(number)", "cluster.members=\(addresses)",
          "node.data_directory=\(directory)/node\(number)",
          // So that no connection is closed because of a silent peer.
          "time.peer_poll_milliseconds=30000",
        ] + flags
      ).load()
      // The third member never votes.
      settings.founding = .atOnce
      let progress = StartProgress(writesSnapshots: false, logger: quiet)
      return try await NodeAssembly.start(settings, progress, logger: quiet)
    }
    // Node 1 does not campaign, and there is no leader before node 2 runs: the log stays empty.
    let first = try await start(
      1, third: stranger.port,
      ["raft.election_milliseconds_min=50000", "raft.election_milliseconds_max=60000"])
    // A message that arrives with the end of the handshake is reported before the connection.
    try await eventually("node 1 accepts the stranger") {
      stranger.heard.messageCount > 0 && stranger.heard.connectionCount > 0
    }
    #expect(stranger.heard.refusedConnection == nil && stranger.heard.connectionCount == 1)
    // Node 2 becomes leader, and writes the identity that it knows for number 3 into the log.
    let second = try await start(2, third: member.port, [])
    try await eventually("node 1 refuses the stranger") {
      stranger.heard.refusedConnection != nil && stranger.heard.wasLost
    }
    // It connects again and is refused again. The first refusal was on its established connection.
    #expect(stranger.heard.refusedConnection == 1)
    #expect(member.heard.refusedConnection == nil && !member.heard.wasLost)
    await second.stop()
    await first.stop()
    for peer in [stranger, member] { try await peer.stop() }
  }
}

@Suite struct PeerCrossingTests {
  @Test(.timeLimit(.minutes(10)))
  func `two nodes that dial each other at once end with one connection`() async throws {
    let cluster = ClusterID(name: "syncpay")
    for round in 1...20 {
      let ports = [try freePort(), try freePort()]
      let members = try ports.enumerated().map { number, port in
        (id: NodeID(UInt16(number + 1)), address: try #require(HostPort("127.0.0.1:\(port)")))
      }
      async let first = SilentPeer(
        NodeID(1), directoryID: 11, cluster: cluster, port: ports[0], members: members)
      async let second = SilentPeer(
        NodeID(2), directoryID: 22, cluster: cluster, port: ports[1], members: members)
      let peers = [try await first, try await second]
      var before = peers.map(\.heard)
      var calm = 0
      try await eventually("round \(round): both receive messages, and keep their connection") {
        for (peer, other) in zip(peers, [NodeID(2), NodeID(1)]) { peer.say(to: other) }
        let now = peers.map(\.heard)
        let isCalm = zip(before, now).allSatisfy {
          $1.messageCount > $0.messageCount && $1.connectionCount == $0.connectionCount
            && $1.lostCount == $0.lostCount
        }
        calm = isCalm ? calm + 1 : 0
        before = now
        return calm == 10
      }
      for peer in peers { try await peer.stop() }
    }
  }
}
