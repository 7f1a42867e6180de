package import Bytes
import Raft
import SegmentLog

/// The condition under which a node with an empty log helps to begin a new ledger.
package enum Founding: Hashable, Sendable {
  /// The node never begins a ledger. It does not vote either, because it may have lost its earlier
  /// votes.
  case never
  /// The node proceeds only together with all first members, and only if all their logs are empty.
  case withAll
  /// The node proceeds without any check. This is for callers that report no connections.
  case atOnce
}

/// The result of an attempt to connect to a member.
package enum ConnectionAttempt: Hashable, Sendable {
  /// The member has applied batches.
  case hasLedger
  /// The member refuses this node's key or data directory.
  case refused
}

/// What a node with an empty log knows of the other members.
struct BootstrapGate {
  var connected: Set<NodeID> = []
  var withLedger: Set<NodeID> = []
  /// Whether a member with a ledger has refused this node.
  var isRefused = false
}

extension Replica {
  /// Whether this node is one of the first members, and its log is empty.
  package var isEmptyFounder: Bool {
    raft.last.index == .zero && !configuration.raft.initial.voters.isEmpty
  }

  /// Whether this node may not begin a ledger, and must wait to receive one from another node.
  package var isBarredFromFounding: Bool { isEmptyFounder && configuration.founding == .never }

  /// The first members that this node cannot reach, and without which it begins no ledger.
  package var awaitedFounders: [NodeID] {
    guard isEmptyFounder else { return [] }
    return configuration.raft.initial.voters.filter { $0 != id && !founding.connected.contains($0) }
  }

  mutating func take(
    _ result: ConnectionAttempt, of peer: NodeID, into effects: inout [ReplicaEffect]
  ) {
    guard isEmptyFounder, configuration.raft.initial.isVoter(peer) else { return }
    switch result {
    case .hasLedger: founding.withLedger.insert(peer)
    case .refused:
      guard founding.withLedger.contains(peer), !founding.isRefused else { return }
      founding.isRefused = true
      effects.append(.note(.ledgerElsewhere(peer)))
    }
    reviewFounding()
  }

  /// Notes a new connection, or with `isUp` false its end.
  mutating func noteFounding(_ peer: NodeID, isUp: Bool, into effects: inout [ReplicaEffect]) {
    if isUp { founding.connected.insert(peer) } else { founding.connected.remove(peer) }
    reviewFounding()
    // A greeting reveals a ledger through its last membership change, which a log converted from
    // format 1 may lack.
    guard isUp, state.last.index > .zero, membersSequence == .zero else { return }
    effects.append(.send(.digest(index: state.last.index, state.ledgerDigest), to: peer))
  }

  mutating func reviewFounding() {
    guard raft.last.index == .zero else { return }
    raft.foundsUnanimously = configuration.founding == .withAll
    raft.mayFound =
      switch configuration.founding {
      case .never: false
      case .withAll: awaitedFounders.isEmpty && founding.withLedger.isEmpty
      case .atOnce: true
      }
  }
}
