package import Bytes
package import HybridTime

/// When the events that a step has discredited were received. All times are corrected times, in
/// nanoseconds since 1970.
extension EraStep {
  /// The time of the step, and so the latest time of those events.
  package var time: Int64 { stamp.correctedNanoseconds }

  /// Whether the events of a batch with this timestamp are among ``events``.
  package func discredits(_ batchStamp: Stamp) -> Bool {
    batchStamp.hybrid.era < stamp.hybrid.era
      && lastRight.map { $0.hybrid < batchStamp.hybrid } ?? true
  }

  /// Returns the earliest time of an event with this timestamp, or nil if it has none. `claim`
  /// returns the earliest time that a timestamp states.
  func earliest(of stamp: Stamp, claim: (Stamp) -> Int64?) -> Int64? {
    guard let own = claim(stamp) else { return nil }
    guard let lastRight else { return errorMax.map(own.minus) }
    // Another node may have received the operation before the leader closed that batch.
    let isLater: Bool = stamp.node == lastRight.node && stamp.hybrid > lastRight.hybrid
    return claim(lastRight).map { min(own, $0.minus(isLater ? 0 : TimeModel.flightNanosecondsMax)) }
  }

  /// Returns the timestamps' times of the events that may have been received in a period, or nil if
  /// none can have been.
  package func claimedTimes(during period: Range<Int64>) -> Range<Int64>? {
    let start: Int64? = lastRight?.correctedNanoseconds.minus(TimeModel.flightNanosecondsMax)
    guard period.lowerBound <= time, start ?? .min < period.upperBound else { return nil }
    return period.lowerBound..<(errorMax.map(period.upperBound.plus) ?? .max)
  }
}

extension [EraStep] {
  /// Returns when an event was received, or nil if no step has discredited its timestamp.
  package func interval(of stamp: Stamp, at sequence: EventSequence) -> ClosedRange<Int64>? {
    interval(of: stamp) { $0.events.contains(sequence) }
  }

  /// Returns the same for an event that is known by the timestamp of its batch.
  package func interval(of stamp: Stamp, batchStamp: Stamp) -> ClosedRange<Int64>? {
    interval(of: stamp) { $0.discredits(batchStamp) }
  }

  private func interval(
    of stamp: Stamp, where discredits: (EraStep) -> Bool
  ) -> ClosedRange<Int64>? {
    var times: ClosedRange<Int64>?
    for step in self where discredits(step) {
      let latest: Int64 = Swift.min(times?.upperBound ?? stamp.correctedNanoseconds, step.time)
      let earliest: Int64 = step.earliest(of: stamp, claim: \.correctedNanoseconds) ?? .min
      times = Swift.min(times?.lowerBound ?? .max, earliest, latest)...latest
    }
    return times
  }

  /// Returns a time by the clocks of an event, but not after a step that has discredited them.
  package func limited(_ time: Int64, at sequence: EventSequence) -> Int64 {
    reduce(time) { $1.events.contains(sequence) ? Swift.min($0, $1.time) : $0 }
  }
}
