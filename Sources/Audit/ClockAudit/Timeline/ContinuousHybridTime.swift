import HybridTime
import Ledger

/// Maps the hybrid times of all eras to one ascending scale, so that a merge that compares only
/// nanoseconds keeps their order. If an era begins below the previous times, its wall times are
/// shifted up behind them.
struct ContinuousHybridTime {
  private var era: UInt32 = 0
  /// The shift of the current era's wall times, nanoseconds.
  private(set) var shift: Int64 = 0
  /// The shift of the previous era, of which events may still arrive.
  private var shiftBefore: Int64 = 0
  /// The greatest position returned so far.
  private var last: Int64 = .min

  /// The position of a hybrid time on the common scale, nanoseconds. In the first era it equals the
  /// wall time.
  mutating func position(_ time: HybridTimestamp) -> Int64 {
    if time.era > era {
      (era, shiftBefore) = (time.era, shift)
      shift = max(0, last.minus(time.wallNanoseconds).plus(1))
    }
    let position = time.wallNanoseconds &+ (time.era < era ? shiftBefore : shift)
    last = max(last, position)
    return position
  }
}
