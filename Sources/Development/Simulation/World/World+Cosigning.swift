import Bytes
import Evidence
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// Signing of checkpoints, in worlds that enable it.
extension World {
  /// The private keys on a host's disk; nil in worlds without signatures.
  func keys(of host: SimulatedHost) -> NodeKeyRing? {
    guard options.isSigning else { return nil }
    let seeds = (0...host.evidenceKeyCount).map { number in
      var seed = [UInt8](repeating: 0, count: NoteSigner.seedByteCount)
      (seed[0], seed[1]) = (UInt8(host.position), UInt8(truncatingIfNeeded: host.diskNumber))
      seed[2] = UInt8(number)
      return seed
    }
    return NodeKeyRing(seeds: seeds, node: host.id, cluster: Self.cluster)
  }

  /// The public key that identifies a host's node; empty in worlds without signatures.
  func publicKey(of host: SimulatedHost) -> [UInt8] {
    keys(of: host)?.identity.keys.publicKey ?? []
  }

  /// An operator gives a node a new evidence key.
  func rotateKey(of host: SimulatedHost) {
    guard host.evidenceKeyCount < UInt8.max else { return }
    host.evidenceKeyCount += 1
    guard let keys = keys(of: host) else { return }
    act(host, host.life) { node, _ in node.setKeys(keys) }
    ask(.rotateKey(host.id, publicKey: keys.newest), at: host)
  }

  /// A node holds a checkpoint that is signed by a majority.
  func signed(_ signed: CosignedCheckpoint, at host: SimulatedHost) {
    statistics.checkpointCount += 1
    check { () throws(Violation) in
      try checks.checkpoints.holds(signed)
      try checks.levels.holds(signed.checkpoint)
    }
  }

  /// A node reports a problem with another node's signature.
  func noted(_ note: CosigningNote, at host: SimulatedHost) {
    trace.note(now, "node \(host.id.rawValue): \(note)")
    // A voter may leave before it has signed the change that removes it.
    if case .successionBroken = note { return }
    // Until a restore mark is committed, nodes of two histories stay connected.
    guard liveHistory == nil else { return }
    fail("checkpoints agree", "node \(host.id.rawValue): \(note)")
  }
}
