/// Intervals of a node's periodic tasks, in ticks.
package struct NodeTiming: Hashable, Sendable {
  /// Length of a tick, nanoseconds.
  package var tickNanoseconds: Int64 = 10_000_000
  /// Maximum number of missed ticks that are made up for at once. It is enough to end every lease
  /// and to depose every leader.
  package var ticksAtOnceMax = 1000
  /// Interval between two estimates of the clock.
  package var clockPollTicks = 10
  /// Interval between two evaluations of the peers' health.
  package var healthTicks = 10
  /// Maximum interval between two clock reports of this node in the log. It applies while nothing
  /// changes.
  package var clockReportTicks = 1000
  /// A node that has stamped no event for this long sends a beacon, if other nodes' payments
  /// continue.
  package var beaconTicks = 100
  /// Minimum interval between two clock reports. It applies after a change of the clock's state.
  package var clockReportTicksMin = 100
  /// How long a leader lets a small batch fill.
  package var batchWaitNanoseconds: Int64 = 0

  /// Creates the default timing, for a tick of 10 ms.
  package init() {}
}
