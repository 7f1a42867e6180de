import Bytes
import Replica

/// The other nodes that a repair asks for batches, one at a time, and their answers to the current
/// request.
struct RepairSources {
  private struct Source {
    let peer: NodeID
    /// Whether the node is a member in the last configuration known to be committed, or in a later
    /// one. The repair gives up no batch before all these nodes have answered.
    let isDecisive: Bool
    var isConnected = false
    /// Whether it was asked and has not answered yet.
    var isAsked = false
    /// Why it could not help with the current request.
    var problem: BatchesProblem?
    /// The end of its log, if it cannot change by a repair or by an append that counts on this
    /// node.
    var end: EntryID?
    /// How often it was sent the current request.
    var askCount = 0
    /// Ticks until it may be asked again.
    var restTicks = 0
  }

  /// A node that does not answer or cannot help is asked again after this time.
  private static let restTicks = 100
  /// The same for a node in repair, which may soon know more.
  private static let shortRestTicks = 10

  private var sources: [Source]
  private var request: BatchesRequest?
  /// The node that sent the last batches. It is asked first.
  private var preferred: Int?
  /// Whether all awaited nodes have answered the current request, and none could help.
  private(set) var areExhausted: Bool

  init(_ peers: [NodeID], decisive: Set<NodeID>) {
    sources = peers.sorted().map { Source(peer: $0, isDecisive: decisive.contains($0)) }
    areExhausted = decisive.isDisjoint(with: peers)
  }

  var isEmpty: Bool { sources.isEmpty }
  /// Whether nothing is given up before some node has answered.
  var areAwaited: Bool { !awaited.isEmpty }
  var connected: [NodeID] { sources.filter(\.isConnected).map(\.peer) }
  var absent: [NodeID] { sources.filter { !$0.isConnected }.map(\.peer) }

  /// Advances by one tick and returns the node to send `request` to; nil if none may be asked now.
  mutating func tick(_ request: BatchesRequest) -> NodeID? {
    if request != self.request {
      self.request = request
      areExhausted = !areAwaited
      for position in sources.indices {
        (sources[position].isAsked, sources[position].problem) = (false, nil)
        sources[position].end = nil
        (sources[position].askCount, sources[position].restTicks) = (0, 0)
      }
    }
    for position in sources.indices where sources[position].restTicks > 0 {
      sources[position].restTicks -= 1
      guard sources[position].restTicks == 0, sources[position].isAsked else { continue }
      sources[position].isAsked = false
      if preferred == position { preferred = nil }
    }
    guard !sources.contains(where: \.isAsked), let position = next else { return nil }
    (sources[position].isAsked, sources[position].restTicks) = (true, Self.restTicks)
    sources[position].askCount += 1
    return sources[position].peer
  }

  /// The next node to ask: the preferred one, or the one that was asked the fewest times.
  private var next: Int? {
    let free = sources.indices.filter { sources[$0].isConnected && sources[$0].restTicks == 0 }
    if let preferred, free.contains(preferred) { return preferred }
    return free.min { sources[$0].askCount < sources[$1].askCount }
  }

  mutating func setConnected(_ peer: NodeID, _ isConnected: Bool) {
    guard let position = sources.firstIndex(where: { $0.peer == peer }) else { return }
    sources[position].isConnected = isConnected
    if sources[position].isAsked {
      (sources[position].isAsked, sources[position].restTicks) = (false, 0)
    }
  }

  /// Records an answer, and whether it helps. Returns false if it does not answer `request`, the
  /// current one.
  mutating func take(
    _ answer: BatchesAnswer, to request: BatchesRequest, from peer: NodeID, helps: Bool
  ) -> Bool {
    guard request == self.request, answer.range == request.first...request.last,
      let position = sources.firstIndex(where: { $0.peer == peer })
    else { return false }
    sources[position].isAsked = false
    guard !helps else {
      (sources[position].restTicks, preferred) = (0, position)
      return true
    }
    sources[position].problem = answer.problem ?? .absent
    sources[position].restTicks = answer.end == nil ? Self.shortRestTicks : Self.restTicks
    if preferred == position { preferred = nil }
    if areExhausted {
      sources[position].end = answer.end
    } else if awaited.allSatisfy({ $0.problem != nil }) {
      // The ends count from the second round on. A leader that still counts this node's lost
      // batches holds them, so it does not answer like this. After one round, no such leader is
      // left.
      areExhausted = true
      for position in sources.indices { sources[position].restTicks = 0 }
    }
    return true
  }

  /// The nodes without whose answers nothing is given up.
  private var awaited: [Source] { sources.filter { $0.isDecisive || $0.isConnected } }

  /// Whether a node knows that a requested batch is committed.
  var knowLoss: Bool { sources.contains { $0.problem == .lost } }

  /// The ends of the other nodes' logs. Nil until all are known.
  var ends: [EntryID]? {
    let ends = awaited.map(\.end)
    return ends.contains(nil) ? nil : ends.compactMap(\.self)
  }
}
