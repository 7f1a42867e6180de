import Bytes
import Raft
import SegmentLog

/// The condition under which a node with an empty log helps to begin a new ledger.
package enum Founding: Hashable, Sendable {
  /// The node never begins a ledger. It does not vote either, because it may have lost its earlier
  /// votes.
  case never
  /// The node first tries to reach every other member, and proceeds if none has a ledger.
  case afterTries
  /// The node proceeds without any check. This is for callers that report no connections.
  case atOnce
}

/// The result of an attempt to connect to a member.
package enum ConnectionAttempt: Hashable, Sendable {
  /// No connection could be established.
  case failed
  /// A node of this cluster runs at its address and may have a ledger: it is starting, or it has
  /// another number.
  case undecided
  /// The member has applied batches.
  case hasLedger
  /// The member refuses this node's key or data directory.
  case refused
}

/// What a node with an empty log knows of the other members.
struct BootstrapGate {
  /// The number of ticks after the start in which failed attempts do not count: the nodes of a
  /// cluster seldom start at the same moment.
  static let graceTicks = 200
  /// The number of ticks that a connected member has to report its ledger.
  static let reportTicks = 20

  /// For each member, the tick after which this node no longer waits for it.
  var triedFrom: [NodeID: Int] = [:]
  /// The tick from which on failed attempts count, if that is later than ``graceTicks``.
  var failsFrom: [NodeID: Int] = [:]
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

  mutating func take(
    _ result: ConnectionAttempt, of peer: NodeID, into effects: inout [ReplicaEffect]
  ) {
    guard isEmptyFounder, configuration.raft.initial.isVoter(peer) else { return }
    switch result {
    case .failed:
      guard tick >= founding.failsFrom[peer] ?? BootstrapGate.graceTicks else { return }
      founding.triedFrom[peer] = tick
    case .undecided:
      founding.triedFrom[peer] = nil
      founding.failsFrom[peer] = tick + BootstrapGate.graceTicks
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
    founding.triedFrom[peer] = isUp ? tick + BootstrapGate.reportTicks : nil
    reviewFounding()
    // A greeting reveals a ledger through its last membership change, which a log converted from
    // format 1 may lack.
    guard isUp, state.last.index > .zero, membersSequence == .zero else { return }
    effects.append(.send(.digest(index: state.last.index, state.ledgerDigest), to: peer))
  }

  mutating func reviewFounding() {
    guard raft.last.index == .zero else { return }
    let isTried = configuration.raft.initial.voters.allSatisfy {
      $0 == id || founding.triedFrom[$0] ?? .max <= tick
    }
    raft.mayFound =
      switch configuration.founding {
      case .never: false
      case .afterTries: isTried && founding.withLedger.isEmpty
      case .atOnce: true
      }
  }
}
