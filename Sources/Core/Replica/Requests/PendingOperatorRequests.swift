import Bytes
import Raft

/// Operators' requests that are not answered yet.
///
/// A node that is not the leader sends its operators' requests to the leader and waits for the
/// answer. The leader logs the event and answers after it has applied it.
struct PendingOperatorRequests {
  /// The sender of a request.
  enum Asker: Hashable {
    /// A client of this node.
    case here(token: UInt64)
    /// Another node, for its client. `context` is that node's ID for the request.
    case there(NodeID, context: UInt64)
    /// This node, for its clients' records that need this feature level (``HeldSubmissions``).
    case held(level: Int64)
  }

  /// What a request that removes a member does to the members.
  ///
  /// The other nodes close their connections to a removed member. If that is the leader, its answer
  /// may be lost, so the node that asked reads the result from its own log.
  struct Removal: Hashable {
    private let leaving: NodeID
    /// The learner that becomes a voter in the same change.
    private var successor: NodeID?

    /// Nil if the request removes none of these members, or is not possible with them.
    init?(_ request: OperatorRequest, from membership: Membership) {
      switch request {
      case .remove(let node):
        guard membership.members.contains(node) else { return nil }
        leaving = node
      case .replace(let old, let new):
        guard membership.voters.contains(old), membership.learners.contains(new) else { return nil }
        (leaving, successor) = (old, new)
      case .addLearner, .promote, .demote, .rotateKey: return nil
      case .transferLeadership, .setPolicy, .setZone, .changeAccess, .raiseLevel: return nil
      }
    }

    func isDone(in membership: Membership) -> Bool {
      !membership.members.contains(leaving) && successor.map(membership.voters.contains) ?? true
    }
  }

  /// What a request waits for.
  enum Stage: Hashable {
    /// The leader's answer; `context` is this node's ID for the request.
    case leader(NodeID, context: UInt64, Removal?)
    /// This entry must be applied.
    case entry(EntryID)
    /// This entry must be applied, and the change of members that it began must be finished.
    case members(EntryID)
    /// This entry must be applied; then the leadership transfer starts.
    case transfer(EntryID, to: NodeID?)
    /// The leadership transfer must end.
    case handover(EntryID)
  }

  struct Waiting {
    let asker: Asker
    var stage: Stage
    let tick: Int
  }

  /// Most waiting requests.
  static let waitingMax = 64

  private(set) var waiting: [Waiting] = []
  private var contextNext: UInt64

  /// `firstContext` is random, as for ``LinearizableReads``.
  init(firstContext: UInt64) { contextNext = firstContext }

  var isFull: Bool { waiting.count >= Self.waitingMax }

  /// Whether a leadership transfer is in progress or about to start.
  var isTransferring: Bool {
    waiting.contains { request in
      switch request.stage {
      case .transfer, .handover: true
      case .leader, .entry, .members: false
      }
    }
  }

  mutating func add(_ asker: Asker, _ stage: Stage, tick: Int) {
    waiting.append(Waiting(asker: asker, stage: stage, tick: tick))
  }

  /// Returns a new ID for a request to the leader.
  mutating func nextContext() -> UInt64 {
    defer { contextNext &+= 1 }
    return contextNext
  }

  /// Removes and returns the requests for which `isOver` returns true.
  mutating func take(where isOver: (Waiting) -> Bool) -> [Waiting] {
    let over = waiting.filter(isOver)
    if !over.isEmpty { waiting.removeAll(where: isOver) }
    return over
  }

  /// Moves the transfers whose entry is applied to the next stage, and returns their targets.
  mutating func beginTransfers(applied: LogIndex) -> [NodeID?] {
    var targets: [NodeID?] = []
    for position in waiting.indices {
      guard case .transfer(let entry, let target) = waiting[position].stage, entry.index <= applied
      else { continue }
      waiting[position].stage = .handover(entry)
      targets.append(target)
    }
    return targets
  }
}
