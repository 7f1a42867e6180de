import CHost
import ClockSync
import Glibc
package import NodeRuntime
import Synchronization

/// An artificial error of a node's system clock, for tests. There is no setting for it: only
/// `syncpayd-wrong-clock` creates one.
package struct ClockDistortion: Hashable, Sendable {
  let offsetNanoseconds: Int64
  let driftPartsPerMillion: Int64

  /// A clock with an offset, which also runs fast by a rate.
  package init(offsetMilliseconds: Int, driftPartsPerMillion: Int) {
    offsetNanoseconds = Int64(offsetMilliseconds) * 1_000_000
    self.driftPartsPerMillion = Int64(driftPartsPerMillion)
  }
}

/// The host's system clock and a monotonic clock.
///
/// The system clock is CLOCK_REALTIME. The monotonic clock is CLOCK_MONOTONIC_RAW plus the time the
/// host was suspended, which is CLOCK_BOOTTIME − CLOCK_MONOTONIC. So no daemon slews it, and it
/// includes suspends.
///
/// CLOCK_BOOTTIME alone is not sufficient: a daemon that adjusts the system clock slews it too.
/// chronyd slews by up to 8 %, far more than any oscillator drifts.
///
/// A system clock before 1970 or after 2106 is replaced by the nearer of the two limits, and
/// continues from there, because timestamps cannot represent other times.
package struct HostClock: Sendable {
  private let distortion: ClockDistortion?
  /// Nil on a production node.
  let sandbox: SandboxClock?
  private let startNanoseconds: Int64
  private let suspension = Suspension()
  private let kernelError = SharedKernelError()

  /// The host's clocks, with the error that a test requests.
  package init(_ distortion: ClockDistortion? = nil, sandbox: SandboxClock? = nil) {
    (self.distortion, self.sandbox) = (distortion, sandbox)
    startNanoseconds = suspension.nanoseconds() + HostClock.read(CLOCK_MONOTONIC_RAW)
  }

  /// Whether the system clock shows a possible time, 1970 … 2106.
  package var isPossible: Bool { Self.possible.contains(Self.read(CLOCK_REALTIME)) }

  /// 136 years, the range of 32 bits of seconds.
  private static let possible: ClosedRange<Int64> = 0...4_294_967_295_000_000_000

  /// Reads both clocks together. Repeats the reading if the thread was suspended between them.
  package func now() -> HostTime {
    let suspended = suspension.nanoseconds()
    var best = HostTime(rawNanoseconds: 0, monotonicNanoseconds: 0)
    var narrowest = Int64.max
    for _ in 0..<Self.attemptsMax {
      let before = Self.read(CLOCK_MONOTONIC_RAW)
      let raw = Self.read(CLOCK_REALTIME)
      let after = Self.read(CLOCK_MONOTONIC_RAW)
      if after - before < narrowest {
        narrowest = after - before
        best = HostTime(
          rawNanoseconds: raw, monotonicNanoseconds: suspended + before + (after - before) / 2)
      }
      if narrowest < Self.togetherNanoseconds { break }
    }
    let age = best.monotonicNanoseconds - startNanoseconds
    if best.rawNanoseconds < Self.possible.lowerBound {
      best.rawNanoseconds = Self.possible.lowerBound + age
    } else if best.rawNanoseconds > Self.possible.upperBound {
      best.rawNanoseconds = Self.possible.upperBound + age
    }
    if let distortion {
      best.rawNanoseconds +=
        distortion.offsetNanoseconds + age / 1_000_000 * distortion.driftPartsPerMillion
    }
    if let sandbox { best.rawNanoseconds += sandbox.offsetNanoseconds }
    return best
  }

  /// The kernel's estimate of the system clock (adjtimex(2)); nil if no daemon disciplines the
  /// clock.
  package func kernel() -> KernelClock? {
    var state = timex()
    let result = adjtimex(&state)
    guard result >= 0, result != TIME_ERROR else { return nil }
    let time = now()
    let error = kernelError.state.withLock { $0.nanoseconds(state, at: time.monotonicNanoseconds) }
    guard let error else { return nil }
    var clock = KernelClock(time: time, errorNanoseconds: error)
    // The flags stay set for a while after the leap second.
    if result == TIME_INS {
      clock.leap = .insert
    } else if result == TIME_DEL {
      clock.leap = .delete
    }
    return clock
  }

  private static let attemptsMax = 3
  private static let togetherNanoseconds: Int64 = 5000

  fileprivate static func read(_ clock: clockid_t) -> Int64 {
    var time = timespec()
    let result = clock_gettime(clock, &time)
    precondition(result == 0, "every Linux has these clocks")
    // After 2262 the product overflows.
    let seconds = Int64(time.tv_sec).multipliedReportingOverflow(by: 1_000_000_000)
    return seconds.overflow
      ? (time.tv_sec < 0 ? .min : .max)
      : seconds.partialValue.addingReportingOverflow(Int64(time.tv_nsec)).partialValue
  }
}

/// Total time the host has been suspended since it booted.
///
/// CLOCK_MONOTONIC is read after CLOCK_BOOTTIME, so a measured difference may be too small but
/// never too large. The largest difference so far is the most accurate, and using it keeps the
/// monotonic clock from going back.
private final class Suspension: Sendable {
  private let largest = Atomic<Int64>(0)

  func nanoseconds() -> Int64 {
    let total = HostClock.read(CLOCK_BOOTTIME)
    let difference = total - HostClock.read(CLOCK_MONOTONIC)
    return largest.max(difference, ordering: .relaxed).newValue
  }
}

private final class SharedKernelError: Sendable {
  let state = Mutex(KernelError())
}
