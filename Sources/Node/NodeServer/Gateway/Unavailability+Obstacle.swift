import LedgerRecords
import Bytes
import HybridTime
import NodeAPI
import Raft
import Replica

extension Unavailability {
  /// Converts an obstacle into the reason that clients receive. `now`: corrected time, nanoseconds
  /// since 1970.
  init(
    _ obstacle: PaymentObstacle, now: Int64, electionSeconds: Int, name: (NodeID) -> String
  ) {
    switch obstacle {
    case .stopping: self.init("stopping", "this node is stopping", retryAfterSeconds: 1)
    case .notMember:
      self.init(
        "not_a_member",
        "this node is not a member of the cluster: it was removed, or is not added yet")
    case .contradicted(let found): self.init(found, name: name(found.peer))
    case .outdated(let found): self.init(found, name: name(found.peer))
    case .diskShort:
      self.init(
        "disk_full", "the disk of this node is nearly full",
        retryAfterSeconds: Self.againSeconds)
      // 507 Insufficient Storage (RFC 4918 §11.5).
      status = 507
    case .partStalled(let part): self.init(stalled: part)
    case .clockUnfit:
      self.init(
        "clock_unfit",
        "this node's clock is not synchronized, and the rule clock.policy is refuse",
        retryAfterSeconds: Self.againSeconds)
    case .clockAhead(let nanoseconds):
      self.init(
        "clock_unfit",
        "this node's clock is \(Self.seconds(nanoseconds)) s ahead of a majority's clocks;"
          + " correct it"
      )
    case .logAhead(let nanoseconds):
      self.init(
        "clock_unfit",
        "the log's time is ahead of the nodes' clocks; wait, or run syncpay clock step",
        retryAfterSeconds: Self.seconds(nanoseconds))
      until = TimeText.text(
        nanoseconds: now.addingReportingOverflow(nanoseconds).partialValue, decimals: 0)
      isOnlyHere = false
    case .clockSettling:
      self.init(
        "clock_settling",
        "this node has just started and is still comparing its clock with the other nodes' clocks",
        retryAfterSeconds: 1)
    case .overloaded:
      self.init("overloaded", "too many payments are waiting on this node", retryAfterSeconds: 1)
    case .noLeader:
      self.init(
        "no_majority", "this node knows no leader: no majority is up, or an election is under way",
        retryAfterSeconds: electionSeconds)
    case .catchingUp:
      self.init(
        "behind",
        "this node has just started and is still learning from the leader what is committed",
        retryAfterSeconds: 1)
    case .stalled:
      self.init(
        "no_majority",
        "payments cannot be committed: a leader is known, but too few voters write their logs",
        retryAfterSeconds: electionSeconds)
      isOnlyHere = false
    case .behind(let batches):
      self.init(
        "behind", "this node has yet to apply \(batches) committed batches", retryAfterSeconds: 1)
    case .slowLink(let nanoseconds): self.init(roundTripNanoseconds: nanoseconds)
    case .leaderRefuses(let reason): self.init(reason)
    case .notUpgraded(let shortfall): self.init(shortfall, name: name(shortfall.member))
    }
  }

  private init(roundTripNanoseconds time: Int64) {
    self.init(
      "slow_link", "a round trip from this node to the leader takes \(time / 1_000_000) ms",
      retryAfterSeconds: 1)
  }

  private init(_ contradiction: LogContradiction, name: String) {
    self.init(
      "contradicted",
      "the log of \(name) contradicts this node's committed log at batch"
        + " \(contradiction.index.rawValue), so this node neither votes nor accepts payments; run"
        + " syncpay-audit verify on both data directories")
  }

  private init(stalled part: NodePart) {
    self.init(
      PaymentObstacle.partStalled(part).name,
      "the \(part) of this node has stalled: it hangs, or is far slower than on the other nodes",
      retryAfterSeconds: 1)
  }

  private init(_ found: Outdatedness, name: String) {
    self.init(
      "outdated",
      "this node is outdated: the cluster was restored (\(name) has \(found.marks.words)), "
        + "and this node's log belongs to the abandoned history; keep its data directory, and "
        + "restore the node from a new backup or replace it")
  }

  private init(_ shortfall: LevelShortfall, name: String) {
    self.init(
      PaymentObstacle.notUpgraded(shortfall).name, shortfall.reason(name: name),
      retryAfterSeconds: Self.againSeconds)
    isOnlyHere = false
  }

  private init(_ reason: ForwardRefusalReason) {
    switch reason {
    case .diskFull:
      self.init(
        "disk_full", "the leader's disk is nearly full", retryAfterSeconds: Self.againSeconds)
      status = 507
    case .clockAhead:
      self.init(
        "clock_unfit", "the leader refuses this node's payments: their times are ahead of its clock"
      )
    case .late:
      self.init("late", "the payment reached the leader too late", retryAfterSeconds: 1)
    case .malformed:
      self.init(
        "refused_by_leader", "the leader cannot read this node's payments: their versions differ")
    }
  }

  /// Retry time if the end of the obstacle is unknown, seconds: an operator must free space, or a
  /// time server must answer.
  private static let againSeconds = 5

  /// Converts to seconds, rounded up.
  private static func seconds(_ nanoseconds: Int64) -> Int {
    Int(nanoseconds / 1_000_000_000) + 1
  }
}
