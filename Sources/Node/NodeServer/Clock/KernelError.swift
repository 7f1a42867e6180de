import CHost
import Glibc

/// Derives an error bound of the system clock from what a time daemon writes into the kernel
/// (adjtimex(2)).
///
/// chronyd and ntpd write their root distance as `maxerror`, but only when they update the clock:
/// with long polls, every 17 minutes or less often. The kernel adds 500 µs each second, the worst
/// case of a clock that nobody has corrected. Between two updates, the bound here grows by the 15
/// ppm that NTP assumes of a corrected clock (RFC 5905 §7.2, PHI).
struct KernelError {
  private static let kernelGrowthMicroseconds = 500
  private static let growthPartsPerMillion: Int64 = 15
  /// The value of both error fields when no daemon has written them, in microseconds.
  private static let unwrittenMicroseconds = 16_000_000

  /// The fields when they were first seen after the daemon's last update, and the monotonic time.
  private var firstSeen: (maxerror: Int, esterror: Int, nanoseconds: Int64)?

  /// Returns the bound for a state of the kernel at a monotonic time, or nil if the state gives
  /// none.
  mutating func nanoseconds(_ state: timex, at now: Int64) -> Int64? {
    guard state.status & STA_UNSYNC == 0, (0..<Self.unwrittenMicroseconds).contains(state.maxerror),
      !Self.isUnfounded(state)
    else {
      firstSeen = nil
      return nil
    }
    var known = firstSeen ?? (state.maxerror, state.esterror, now)
    let seconds = Int((now - known.nanoseconds) / 1_000_000_000)
    let steps = (state.maxerror - known.maxerror).quotientAndRemainder(
      dividingBy: Self.kernelGrowthMicroseconds)
    if state.esterror != known.esterror || steps.remainder != 0 || abs(steps.quotient - seconds) > 1
    {
      known = (state.maxerror, state.esterror, now)
    }
    firstSeen = known
    let growth = (now - known.nanoseconds) / 1_000_000 * Self.growthPartsPerMillion
    let slew = Int64(clamping: state.offset.magnitude) * (state.status & STA_NANO == 0 ? 1000 : 1)
    return min(Int64(known.maxerror) * 1000 + growth, Int64(state.maxerror) * 1000) + slew
  }

  /// Returns whether the daemon writes 0 as `maxerror`, which omits the path to its server and the
  /// server's own error. systemd-timesyncd does, and writes 0 as `esterror` too. Other programs
  /// leave that field unwritten.
  private static func isUnfounded(_ state: timex) -> Bool {
    if state.esterror == 0 { return state.status & STA_PLL != 0 || state.maxerror == 0 }
    return state.esterror >= unwrittenMicroseconds
      && state.maxerror.isMultiple(of: kernelGrowthMicroseconds)
  }
}
