package import Evidence
package import LedgerRecords
package import Bytes
package import ClockSync
package import HybridTime
package import NodeRuntime
package import Raft
package import Replica
import SegmentLog

/// Signed evidence that a node holds.
package struct EvidenceStatus: Sendable {
  /// The newest checkpoint that a majority has signed.
  package var checkpoint: LogCheckpoint?
  /// The public keys that identify the nodes, as far as this node knows them.
  package var publicKeys: [NodeID: [UInt8]] = [:]
  /// The keys whose signatures under checkpoints count.
  package var keys: [NodeID: NodeKeys] = [:]

  /// Creates a status without a checkpoint and keys.
  package init() {}
}

/// State of a node at one instant.
package struct NodeStatus: Sendable {
  /// Raft role of a node.
  package enum Role: String, Sendable {
    /// Appends and replicates entries.
    case leader
    /// Receives entries from a leader.
    case follower
    /// Asks for votes or pre-votes.
    case candidate
  }

  /// Overall health of a node.
  package enum Health: String, Sendable {
    /// It accepts payments, and no problem is known.
    case healthy
    /// It accepts payments, but has a problem that an operator should check. See ``reasons``.
    case degraded
    /// It refuses payments.
    case unavailable
  }

  // Replica

  /// The node's Raft role.
  package var role: Role = .follower
  /// The node's term.
  package var term: Term = .zero
  /// The leader that this node knows; nil if it knows none. A leader that is cut off from its
  /// majority knows none.
  package var leader: NodeID?
  /// Highest index known to be on a majority.
  package var commitIndex: LogIndex = .zero
  /// Highest index applied to the ledger. Invariant: at most `commitIndex`.
  package var appliedIndex: LogIndex = .zero
  /// Sequence of the last applied event.
  package var lastSequence: EventSequence = .zero
  /// Number of applied payments.
  package var transactionCount: UInt64 = 0
  /// Number of payments, captures, refunds and such members of groups that were applied.
  package var movementCount: UInt64 = 0
  /// Running digest of the ledger at `appliedIndex`. It is the same on all nodes at the same index.
  package var ledgerDigest = ""
  /// Payments that this node received and has not answered yet.
  package var pendingPayments = 0

  // Cluster

  /// All members by this node's log, in the order of their numbers.
  package var members: [MemberStatus] = []
  /// Index of the last change of members in the log; 0 if the members come from the configuration
  /// files.
  package var membershipIndex: LogIndex = .zero
  /// Whether the voters are changing. Old and new voters must then both agree.
  package var isChangingMembers = false
  /// The time by which the ledger decides what is due.
  package var ledgerTime = LedgerTime()
  /// The rules that all nodes follow.
  package var policy = ClusterPolicy()
  /// Messages that no correct peer sends, counted by kind.
  package var faults = RaftFaults()
  /// Refused stamps of other nodes since the start: they were too far ahead of this node's clock.
  package var stampRefusals: [NodeID: ClockAheadCount] = [:]
  /// Progress of the check of the sealed segments.
  package var scrub = ScrubProgress()
  /// Signed checkpoint and known keys.
  package var evidence = EvidenceStatus()
  /// Free space on the data directory's disk.
  package var disk = DiskRoom(reserveByteCount: 0)

  // Clock

  /// The current clock reading.
  package var clock: ClockReading
  /// State of the clock discipline and its sources; nil before the first one is published.
  package var clockSnapshot: ClockSnapshot?
  /// Monotonic clock at this instant, nanoseconds. The age of a source is measured from here.
  package var monotonicNanoseconds: Int64 = 0

  // General

  /// The other nodes, in the order of their numbers.
  package var peers: [PeerStatus] = []
  /// Time since the start by the monotonic clock, nanoseconds.
  package var uptimeNanoseconds: Int64 = 0
  /// Why the node refuses payments; nil if it accepts them.
  package var unavailability: Unavailability?
  /// Overall health.
  package var health: Health = .healthy
  /// Known problems, one sentence each.
  package var reasons: [String] = []

  /// The status of a node that has just started.
  package init(clock: ClockReading) { self.clock = clock }

  /// Whether this node leads.
  var isLeader: Bool { role == .leader }
}

/// A member of the cluster, as another node sees it.
package struct MemberStatus: Sendable {
  /// Role of a member.
  package enum Role: String, Sendable {
    /// It counts towards the majority.
    case voter
    /// It receives the log and does not vote.
    case learner
    /// It votes until the current change of voters is complete.
    case outgoing
  }

  /// The member's number.
  package var id: NodeID
  /// The member's role.
  package var role: Role
  /// Address of its peer listener, `host:port`; nil if unknown.
  package var peerAddress: String?
  /// Address of its HTTP listener, `host:port`; nil if unknown.
  package var clientAddress: String?
  /// Whether it answers this node.
  package var health: PeerHealth
  /// Highest index known to be on its disk; nil if this node does not lead.
  package var matchIndex: LogIndex?
  /// Number of batches it is behind the leader; nil if this node does not lead.
  package var lagBatches: UInt64?
  /// The feature level of its version; nil if it does not reach this node.
  package var featureLevel: Int64?

  /// A member with unknown addresses and progress.
  package init(id: NodeID, role: Role, health: PeerHealth) {
    self.id = id
    self.role = role
    self.health = health
  }
}

/// State of another node, as this node observes it.
package struct PeerStatus: Sendable {

  /// The peer's number.
  package var node: NodeID
  /// Whether it answers.
  package var health: PeerHealth
  /// Time of its last message, corrected nanoseconds since 1970; nil if there was none.
  package var lastSeenNanoseconds: Int64?
  /// Highest index known to be on its disk; nil if this node does not lead.
  package var matchIndex: LogIndex?
  /// Number of batches it is behind this leader; nil if this node does not lead.
  package var lagBatches: UInt64?
  /// Its raw clock minus this node's corrected time, nanoseconds; nil if not measured.
  package var clockOffsetNanoseconds: Int64?
  /// The last eight clock exchanges, one bit each: 1 for answered, the newest in the lowest bit.
  /// Nil before the first.
  package var reach: UInt8?
  /// Round trip of the newest answer, nanoseconds; nil before the first.
  package var delayNanoseconds: Int64?
  /// Error bound of `clockOffsetNanoseconds`, ± nanoseconds.
  package var clockOffsetBoundNanoseconds: Int64?

  /// A peer without measurements.
  package init(node: NodeID, health: PeerHealth) {
    self.node = node
    self.health = health
  }
}
