import Bytes

/// A node's role, with the data that only that role has.
enum RoleState: Sendable {
  case follower(FollowerState)
  case preCandidate(Ballot)
  case candidate(Ballot)
  case leader(LeaderState)

  var role: RaftRole {
    switch self {
    case .follower: .follower
    case .preCandidate: .preCandidate
    case .candidate: .candidate
    case .leader: .leader
    }
  }
}

/// Data of a follower.
struct FollowerState: Sendable {
  /// The leader of this term; nil until a message from it arrives.
  var leader: NodeID?
  /// Whether the connection to the leader broke after its last message.
  var isLeaderLost = false
  /// The target of a transfer that this node started as leader; nil if there is none or its result
  /// is known.
  var transferTarget: NodeID?
}

/// Data of a leader.
struct LeaderState: Sendable {
  /// A leadership transfer in progress.
  struct Transfer: Sendable {
    /// The node that should become leader.
    let target: NodeID
    var ticks = 0
  }

  /// The leader's knowledge of each member, by position. This node's own entry holds what is
  /// durable here.
  var progress: [Progress]
  /// The index of the first entry of this term. A node that has applied it has applied everything
  /// that earlier terms committed.
  let firstOfTerm: LogIndex
  /// Number of heartbeat rounds sent in this term.
  var round: UInt64 = 0
  var ticksSinceHeartbeat = 0
  /// Ticks since this node became leader.
  var ticks = 0
  /// When the latest rounds were sent, oldest first. Invariant: none is older than a lease.
  var rounds: [SentRound] = []
  /// Reads that wait for a majority to answer a round, ordered by round.
  var reads: [WaitingRead] = []
  /// The transfer in progress; nil if there is none. Proposals are dropped during a transfer.
  var transfer: Transfer?
  /// Whether a transfer was started in this term. Its target may campaign at any time, and voters
  /// do not refuse it because of this leader. So there is no lease for the rest of the term.
  var hasTransferred = false
}

/// A heartbeat round and when it was sent.
struct SentRound: Hashable, Sendable {
  let round: UInt64
  /// The leader's ``LeaderState/ticks`` when it was sent.
  let tick: Int
}

/// A read that waits until a majority has answered a heartbeat sent after the read arrived.
struct WaitingRead: Sendable {
  /// The ID that the requesting node gave the read.
  let context: UInt64
  /// The requesting node; nil if it is this node.
  let origin: NodeID?
  /// The index up to which the log must be applied before the read is answered.
  let index: LogIndex
  /// The heartbeat round that must be answered by a majority.
  let round: UInt64
}

/// Counts the ticks without a leader, up to a limit that is drawn again for each election (Raft
/// §5.2).
struct ElectionTimer: Sendable {
  /// Ticks since the last message from a leader, or since the last campaign or vote.
  private(set) var ticks = 0
  /// Ticks at which the node campaigns or repeats its pre-vote requests.
  private(set) var limit: Int
  /// Whether `limit` was shortened or extended.
  private var isLimitTemporary = false
  /// Range from which `limit` is drawn.
  private let limits: ClosedRange<Int>
  private var generator: SeededGenerator

  init(limits: ClosedRange<Int>, seed: UInt64) {
    self.limits = limits
    generator = SeededGenerator(seed: seed)
    limit = Int.random(in: limits, using: &generator)
  }

  /// Whether the limit is longer than a usual one.
  var isExtended: Bool { limit > limits.upperBound }

  /// Counts a tick. Returns true when the limit is reached.
  mutating func tick() -> Bool {
    ticks += 1
    return ticks >= limit
  }

  /// Restarts the timer with the same limit, or with a new one if it was temporary.
  mutating func restart() {
    if isLimitTemporary { redraw() } else { ticks = 0 }
  }

  /// Restarts the timer with the given limit.
  mutating func restart(limit: Int) {
    ticks = 0
    isLimitTemporary = false
    self.limit = limit
  }

  /// Shortens the limit to `ticksLeft` ticks from now, until the timer is restarted.
  mutating func hasten(ticksLeft: Int) {
    limit = min(limit, ticks + ticksLeft)
    isLimitTemporary = true
  }

  /// Restarts the timer with a new random limit, to which `extraTicks` are added until the timer is
  /// restarted.
  mutating func redraw(extraTicks: Int = 0) {
    ticks = 0
    isLimitTemporary = extraTicks > 0
    limit = Int.random(in: limits, using: &generator) + extraTicks
  }
}
