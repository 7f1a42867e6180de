import DequeModule
import HybridTime

/// Decides which hybrid time a leader's batches close: no later batch contains an event as old.
///
/// It is this node's hybrid time of twenty seconds ago. A node gives up a payment after five
/// seconds, and its hybrid time follows the log, so late events are rare. The leader refuses them.
struct ClosedTime {
  /// Ticks between two samples.
  private static let intervalTicks = 100
  /// Number of samples.
  private static let sampleCount = 20

  /// This node's hybrid time at the last ticks that are multiples of the interval, oldest first.
  private var samples: Deque<HybridTimestamp> = []

  /// Processes one tick.
  mutating func tick(_ number: Int, _ last: HybridTimestamp) {
    guard number.isMultiple(of: Self.intervalTicks) else { return }
    if samples.count == Self.sampleCount { samples.removeFirst() }
    samples.append(last)
  }

  /// The time that the next batch closes. `previous`: that of the batch before. `waiting`: the
  /// least hybrid time of the events that wait for a later batch.
  func value(after previous: HybridTimestamp, waiting: HybridTimestamp?) -> HybridTimestamp {
    guard samples.count == Self.sampleCount, let oldest = samples.first, oldest > previous,
      waiting.map({ $0 > oldest }) ?? true
    else { return previous }
    return oldest
  }
}
