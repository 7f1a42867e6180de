import Bytes
import HybridTime

/// The clock of a cluster's only voter, while no source has told it the time.
extension NodeClock {
  /// Moves corrected time to the host's system clock, which is the only one that this node has.
  /// Returns whether it was stepped.
  ///
  /// A step waits for the stepout interval, so a clock that is set wrong for a moment expires no
  /// hold. A small step back is slewed, so that timestamps keep their order.
  mutating func followHost(monotonic now: Int64) -> Bool {
    guard timekeeperCount == 1, isTimekeeper(configuration.node),
      configuration.servers.isEmpty || !discipline.hasSynchronized
    else { return false }
    let away: Int64 =
      discipline.rawMinusMonotonic + now - discipline.correctedNanoseconds(atMonotonic: now)
    let slewRate: Int64 = configuration.slewPartsPerMillionMax * 1000
    let isFar: Bool =
      away > configuration.stepThresholdNanoseconds
      || away < -PartsPerBillion.truncated(configuration.slewNanosecondsMax, rate: slewRate)
    outMonotonic = isFar ? outMonotonic ?? now : nil
    let isStep: Bool = outMonotonic.map { now - $0 >= configuration.stepoutNanoseconds } ?? false
    guard isStep || !isFar else { return false }
    outMonotonic = nil
    discipline.follow(
      hostRate: host.ratePartsPerBillion ?? 0, slewRateMax: slewRate, isStep: isStep, monotonic: now
    )
    return isStep
  }
}
