import HybridTime

/// Decides when a node writes clock reports and beacons to the log. The log makes the time evidence
/// as durable as the payments.
struct ClockReportSchedule {
  private let timing: NodeTiming
  /// The values in the last report, and the tick at which it was due.
  private var reported: (tick: Int, epoch: UInt32, correctionNanoseconds: Int64)?
  /// Ticks until the next report while nothing changes. Each report doubles it.
  private var intervalTicks: Int
  /// Tick of the last payment submitted by a client of this node, or of the last beacon.
  private var stampedTick = 0
  /// Number of payments applied when the last beacon was due.
  private var beaconCount: UInt64 = 0

  init(_ timing: NodeTiming) {
    self.timing = timing
    intervalTicks = timing.clockReportTicksMin
  }

  /// Reports a payment submitted on this node. Its event replaces a beacon.
  mutating func stamped(at tick: Int) { stampedTick = tick }

  /// Whether a clock report is due. If so, it counts as written. Reports become less frequent while
  /// nothing changes, and one follows soon after a change.
  mutating func isReportDue(_ reading: ClockReading, tick: Int) -> Bool {
    // A correction that has moved by more than its bound also counts as a change.
    let isChanged =
      reported.map {
        let moved = (reading.correctionNanoseconds - $0.correctionNanoseconds).magnitude
        return reading.epoch != $0.epoch || moved > UInt64(reading.boundNanoseconds)
      } ?? true
    let age = reported.map { tick - $0.tick } ?? .max
    guard age >= (isChanged ? timing.clockReportTicksMin : intervalTicks) else { return false }
    intervalTicks = min(
      isChanged ? timing.clockReportTicksMin : 2 * intervalTicks, timing.clockReportTicks)
    reported = (tick, reading.epoch, reading.correctionNanoseconds)
    return true
  }

  /// Whether a beacon may be sent on request. If so, it counts as sent.
  mutating func allowsBeacon(tick: Int) -> Bool {
    guard tick - stampedTick >= timing.beaconTicks else { return false }
    stampedTick = tick
    return true
  }

  /// Whether a beacon is due. If so, it counts as sent. One is due when other nodes' payments
  /// continue (`appliedCount` is the total so far) and this node has stamped no event for a while.
  /// The beacon states that no earlier event of this node is pending, so a merge of the nodes'
  /// events need not wait for it.
  mutating func isBeaconDue(appliedCount: UInt64, tick: Int) -> Bool {
    guard appliedCount != beaconCount,
      tick - max(stampedTick, reported?.tick ?? 0) >= timing.beaconTicks
    else { return false }
    (stampedTick, beaconCount) = (tick, appliedCount)
    return true
  }
}
