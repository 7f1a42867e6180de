package import Bytes

/// A peer's health, by the time since its last message.
package enum PeerHealth: String, Hashable, Sendable {
  /// The last message is not older than the first threshold.
  case healthy
  /// The last message is older than the first threshold.
  case suspect
  /// The last message is older than the second threshold, or there was none.
  case down
}

/// Thresholds for classifying a silent peer.
package struct HealthThresholds: Hashable, Sendable {
  /// Time without a message after which a peer is suspect, nanoseconds.
  package var suspectNanoseconds: Int64
  /// Time without a message after which a peer is down, nanoseconds. Invariant: more than
  /// `suspectNanoseconds`.
  package var downNanoseconds: Int64

  /// Creates thresholds. Precondition: `0 < suspect < down`.
  package init(suspectNanoseconds: Int64, downNanoseconds: Int64) {
    precondition(0 < suspectNanoseconds && suspectNanoseconds < downNanoseconds)
    self.suspectNanoseconds = suspectNanoseconds
    self.downNanoseconds = downNanoseconds
  }
}

/// Liveness of one peer.
package struct PeerLiveness: Hashable, Sendable {
  /// The peer's id.
  package let id: NodeID
  /// Time of the last message; `nil` if there was none since the start.
  package internal(set) var heard: HostTime?
  /// The peer's health at the last evaluation.
  package internal(set) var health = PeerHealth.down
}

/// Liveness of all peers. Failures are detected by silence.
struct PeerTable {
  private(set) var peers: [PeerLiveness]
  private let thresholds: HealthThresholds

  init(_ ids: [NodeID], thresholds: HealthThresholds) {
    peers = ids.sorted().map { PeerLiveness(id: $0) }
    self.thresholds = thresholds
  }

  /// Sets the monitored peers. The state of peers that remain is kept.
  mutating func setPeers(_ ids: [NodeID]) {
    let known = peers
    peers = ids.sorted().map { id in known.first { $0.id == id } ?? PeerLiveness(id: id) }
  }

  mutating func heard(_ id: NodeID, at time: HostTime) {
    guard let position = position(of: id) else { return }
    peers[position].heard = time
  }

  /// Evaluates every peer and returns those whose health changed.
  mutating func evaluate(monotonicNanoseconds now: Int64) -> [PeerLiveness] {
    var changed: [PeerLiveness] = []
    for position in peers.indices {
      let health = health(of: peers[position], monotonicNanoseconds: now)
      guard health != peers[position].health else { continue }
      peers[position].health = health
      changed.append(peers[position])
    }
    return changed
  }

  private func health(of peer: PeerLiveness, monotonicNanoseconds now: Int64) -> PeerHealth {
    guard let heard = peer.heard else { return .down }
    let silence = now - heard.monotonicNanoseconds
    if silence > thresholds.downNanoseconds { return .down }
    return silence > thresholds.suspectNanoseconds ? .suspect : .healthy
  }

  private func position(of id: NodeID) -> Int? { peers.firstIndex { $0.id == id } }
}
