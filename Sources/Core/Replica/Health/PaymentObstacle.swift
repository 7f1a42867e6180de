import LedgerRecords
import Bytes
package import HybridTime
import Raft
import SegmentLog

/// Why a node does not accept payments now. Refusals to clients and the readiness report use the
/// same reason.
package enum PaymentObstacle: Hashable, Sendable {
  /// The node is shutting down.
  case stopping
  /// The node is not a member of the cluster: it was removed or has not been added yet.
  case notMember
  /// A leader's log contradicts entries that are committed on this node.
  case contradicted(LogContradiction)
  /// The cluster was restored, and this node's committed log is of the abandoned history.
  case outdated(Outdatedness)
  /// The disk is short of free space.
  case diskShort
  /// This part of the node hangs, or is far slower than on the other nodes.
  case partStalled(NodePart)
  /// The clock is not synchronized well enough, and the cluster's policy is to refuse payments
  /// then.
  case clockUnfit
  /// This node's corrected time is ahead of the clocks of a majority of the voters, by this many
  /// nanoseconds.
  case clockAhead(nanoseconds: Int64)
  /// The log's hybrid time is ahead of the clocks of a majority. Payments are accepted again when
  /// the clocks have advanced by this many nanoseconds, or in a new era.
  case logAhead(nanoseconds: Int64)
  /// The node has just started and is still comparing its clock with the other nodes' clocks.
  case clockSettling
  /// The number of pending payments on this node has reached its limit.
  case overloaded
  /// No leader is known.
  case noLeader
  /// The node has just started and may not have applied everything that was committed before its
  /// start.
  case catchingUp
  /// Logged entries are not committed for a long time: a leader is known, but too few voters write
  /// to their logs.
  case stalled
  /// The node has not applied batches that were committed more than a second ago. `batches`: how
  /// many are missing.
  case behind(batches: UInt64)
  /// A round trip to the leader takes so many nanoseconds, which is too long for requests.
  case slowLink(nanoseconds: Int64)
  /// The leader refused payments of this node recently.
  case leaderRefuses(ForwardRefusalReason)
  /// The records need a feature level that a member cannot follow. Others are accepted.
  case notUpgraded(LevelShortfall)
}

extension Replica {
  /// Why this node does not accept payments now; nil if it does. If there are several reasons,
  /// returns the one that usually lasts longest. `reading` is this node's clock.
  package func obstacle(_ reading: ClockReading) -> PaymentObstacle? {
    if isDraining { return .stopping }
    if !raft.membership.includes(id) { return .notMember }
    if let historyObstacle { return historyObstacle }
    if fitness.isDiskShort { return .diskShort }
    if let stalledPart { return .partStalled(stalledPart) }
    if !isClockFit(reading) { return .clockUnfit }
    let limit = configuration.hybridAheadNanosecondsMax
    if fitness.majorityClockOffset < -limit {
      return .clockAhead(nanoseconds: 0 &- fitness.majorityClockOffset)
    }
    let ahead = aheadNanoseconds(reading)
    if ahead > limit { return .logAhead(nanoseconds: ahead - limit) }
    if fitness.isClockSettling { return .clockSettling }
    if pendingRecords.submissionCount >= configuration.pendingPaymentsMax
      || pendingRecords.count >= max(configuration.pendingPaymentsMax, Self.pendingRecordsMax)
    {
      return .overloaded
    }
    if raft.leader == nil { return .noLeader }
    if let linkObstacle { return linkObstacle }
    if !hasCaughtUp { return .catchingUp }
    if commitWatch.isStalled(tick: tick) { return .stalled }
    if let missing = commitWatch.missing(applied: state.last.index) {
      return .behind(batches: missing)
    }
    if let leaderRefusal, tick - leaderRefusal.tick < Self.leaderRefusalTicks {
      return .leaderRefuses(leaderRefusal.reason)
    }
    return nil
  }

  /// Why this node's committed log is not to be relied on; nil if nothing speaks against it.
  var historyObstacle: PaymentObstacle? {
    if let outdatedness { return .outdated(outdatedness) }
    guard let contradiction, raft.role != .leader else { return nil }
    return .contradicted(contradiction)
  }

  /// The link to the leader, if a round trip uses up most of the time that a read has. The commit
  /// index cannot show that, because it arrives just as late as the batches.
  var linkObstacle: PaymentObstacle? {
    guard let leader = raft.leader, let time = fitness.roundTripNanoseconds[leader],
      time >= Int64(configuration.readTicksMax * 2 / 3) * 10_000_000,
      configuration.stallCanary != .ignoresRoundTrip
    else { return nil }
    return .slowLink(nanoseconds: time)
  }

  /// Most records that wait for their results, if clients send many together.
  private static var pendingRecordsMax: Int { 8 * SubmittedRecords.countMax }

  /// Ticks for which a refusal by the leader is assumed to still apply.
  private static var leaderRefusalTicks: Int { 300 }

  /// The time that the clocks of a majority of the voters have reached, nanoseconds since 1970.
  func agreedNanoseconds(_ reading: ClockReading) -> Int64 {
    reading.correctedNanoseconds &+ fitness.majorityClockOffset
  }

  /// How far hybrid time is ahead of the clocks of a majority, nanoseconds.
  func aheadNanoseconds(_ reading: ClockReading) -> Int64 {
    hybrid.last.wallNanoseconds &- agreedNanoseconds(reading)
  }
}
