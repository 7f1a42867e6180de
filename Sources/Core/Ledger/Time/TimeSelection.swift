package import Bytes
package import HybridTime

/// Selects the events that may have been received in a period. An event counts by its timestamp,
/// unless a step has discredited that. It then counts wherever its interval reaches.
package struct TimeSelection: Sendable {
  /// The period, in nanoseconds since 1970. It has no end if its upper bound is the largest time.
  package let period: Range<Int64>
  /// All steps of the log.
  package let steps: [EraStep]

  package init(_ period: Range<Int64> = .min ..< .max, steps: [EraStep] = []) {
    self.period = period
    self.steps = steps
  }

  /// The steps that have discredited events which may lie in the period.
  package var stepsInPeriod: [EraStep] { steps.filter { $0.claimedTimes(during: period) != nil } }

  /// Returns whether a time that no step concerns, such as one of a journal, is in the period.
  package func contains(_ time: Int64) -> Bool {
    time >= period.lowerBound && (time < period.upperBound || period.upperBound == .max)
  }

  /// Returns whether an event may lie in the period. `time` replaces its corrected time, unless
  /// its timestamp is discredited.
  package func contains(_ stamp: Stamp, at sequence: EventSequence, time: Int64? = nil) -> Bool {
    guard !steps.isEmpty, let interval = steps.interval(of: stamp, at: sequence) else {
      return contains(time ?? stamp.correctedNanoseconds)
    }
    return period.overlaps(interval)
  }
}
