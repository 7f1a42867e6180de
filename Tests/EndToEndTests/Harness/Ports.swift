import Foundation
import Testing

import enum CommandKit.LoopbackPorts

/// Reserves ports, so that a stopped node finds its port free when it restarts.
func freePorts(_ count: Int) throws -> [Int] { try LoopbackPorts.reserve(count) }

extension Cluster {
  /// Makes a cluster and starts it. A server of another program can bind a port despite its
  /// reservation, and then the cluster is replaced by one with other ports.
  static func started(_ make: () throws -> Cluster) throws -> Cluster {
    for _ in 0..<5 {
      let cluster = try make()
      let start = Result { try cluster.start() }
      let hasLostPort = cluster.nodes.contains { $0.logText.contains("EADDRINUSE") }
      if case .success = start, !hasLostPort { return cluster }
      let logs = cluster.logTails()
      cluster.stop()
      if case .failure(let error) = start, !hasLostPort {
        throw HarnessProblem("\(error)\n\(logs)")
      }
    }
    throw HarnessProblem("other processes keep taking the nodes' ports")
  }
}

extension EndToEnd {
  @Suite struct Ports {
    @Test func `a test cluster moves to other ports if another server has taken one`() throws {
      let other = try Cluster(nodes: 1)
      defer { other.stop() }
      var taken: Int?
      let cluster = try Cluster.started {
        let made = try Cluster(nodes: 1)
        guard taken == nil else { return made }
        taken = made.nodes[0].peer.port
        try other.nodes[0].start(["--set", "http.port=\(made.nodes[0].peer.port)"])
        try eventually("the port is taken") { (try? HTTPConnection(made.nodes[0].peer)) != nil }
        return made
      }
      defer { cluster.stop() }
      #expect(cluster.nodes[0].peer.port != taken)
      #expect(try cluster.nodes[0].pay("one").status == 200)
    }
  }
}
