import Bytes
import DequeModule
import Raft

/// Compares this node's ledger digest with the other nodes' digests at the same log index.
struct LedgerDivergenceDetector {
  /// Number of this node's own digests that are kept. Reports about older indices cannot be
  /// compared.
  static let ownCountMax = 4096

  private struct PeerDigest {
    let peer: NodeID
    var index: LogIndex
    var digest: Digest256
    /// The result of the last comparison; nil before the first one.
    var differs: Bool?
  }

  private var own: Deque<(index: LogIndex, digest: Digest256)> = []
  private var recorded: [PeerDigest] = []

  /// Records this node's digest after it applied the batch at `index`.
  mutating func applied(_ index: LogIndex, _ digest: Digest256) {
    own.append((index, digest))
    if own.count > Self.ownCountMax { own.removeFirst() }
  }

  /// Records a peer's digest.
  mutating func record(_ digest: Digest256, at index: LogIndex, from peer: NodeID) {
    if let position = recorded.firstIndex(where: { $0.peer == peer }) {
      recorded[position].index = index
      recorded[position].digest = digest
    } else {
      recorded.append(PeerDigest(peer: peer, index: index, digest: digest))
    }
  }

  /// Compares the digests that can be compared now. Returns the peers whose digests did not differ
  /// before and do now.
  mutating func compare() -> [(peer: NodeID, index: LogIndex)] {
    var differing: [(NodeID, LogIndex)] = []
    for position in recorded.indices {
      guard let mine = digest(at: recorded[position].index) else { continue }
      let differs = mine != recorded[position].digest
      if differs && recorded[position].differs != true {
        differing.append((recorded[position].peer, recorded[position].index))
      }
      recorded[position].differs = differs
    }
    return differing
  }

  /// Whether the peer's last digest that could be compared differed from this node's.
  func differs(_ peer: NodeID) -> Bool { recorded.first { $0.peer == peer }?.differs == true }

  private func digest(at index: LogIndex) -> Digest256? {
    guard let first = own.first, index >= first.index else { return nil }
    let offset = index.rawValue - first.index.rawValue
    return offset < UInt64(own.count) ? own[Int(offset)].digest : nil
  }
}

extension Replica {
  /// Sends this node's ledger digest to the other nodes every `digestTicks` ticks.
  mutating func reportDigest(into effects: inout [ReplicaEffect]) {
    guard tick.isMultiple(of: configuration.digestTicks), state.last.index > .zero else { return }
    for peer in raft.voterSet.ids where peer != id {
      effects.append(.send(.digest(index: state.last.index, state.ledgerDigest), to: peer))
    }
  }

  /// Stops this node if its ledger differs from those of a majority of the voters, because its
  /// answers would be wrong. If only a minority differs, the difference is logged for the operator.
  mutating func compareDigests(into effects: inout [ReplicaEffect]) {
    let differing = digests.compare()
    guard !differing.isEmpty else { return }
    for (peer, index) in differing { effects.append(.note(.ledgerDiffers(peer, at: index))) }
    let ids = raft.voterSet.ids
    guard raft.voterSet.hasMajority({ digests.differs(ids[$0]) }) else { return }
    let position = differing.map(\.index.rawValue).max() ?? 0
    effects.append(
      .halt(
        reason: "this node's ledger differs from the majority's at batch \(position): it is fenced;"
          + " run syncpay-audit verify on this node and another"))
  }
}
