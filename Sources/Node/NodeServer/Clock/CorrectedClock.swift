import ClockSync
import HybridTime
import NodeRuntime
import Synchronization

/// The node's corrected time, for any thread.
final class CorrectedClock: Sendable {
  let host: HostClock
  /// The error that is assumed while no source confirms the host's clock.
  private let unsynchronizedSeconds: Int64
  private let discipline: Mutex<ClockDiscipline?> = Mutex(nil)
  /// The log's newest time when the node started, nanoseconds since 1970.
  private let logNanoseconds = Atomic<Int64>(0)

  init(_ host: HostClock, unsynchronizedSeconds: Int64) {
    self.host = host
    self.unsynchronizedSeconds = unsynchronizedSeconds
  }

  func publish(_ discipline: ClockDiscipline) { self.discipline.withLock { $0 = discipline } }

  /// The present reading with the discipline behind it; nil while the node starts.
  func readingIfPublished() -> (reading: ClockReading, discipline: ClockDiscipline)? {
    guard let sandbox = host.sandbox else { return read() }
    return sandbox.betweenMoves(read)
  }

  private func read() -> (reading: ClockReading, discipline: ClockDiscipline)? {
    let now = host.now()
    return discipline.withLock { $0 }.map { discipline in
      (
        discipline.reading(
          rawNanoseconds: now.rawNanoseconds, monotonicNanoseconds: now.monotonicNanoseconds),
        discipline
      )
    }
  }

  /// Corrected time, nanoseconds since 1970. While the node starts, it is the host's time.
  var nanoseconds: Int64 {
    readingIfPublished()?.reading.correctedNanoseconds ?? host.now().rawNanoseconds
  }

  /// The time for credentials, seconds since 1970: corrected time, or in a sandbox the real time.
  var seconds: Int64 { (host.sandbox?.realNanoseconds ?? nanoseconds) / 1_000_000_000 }

  func setLogTime(nanoseconds: Int64) { logNanoseconds.store(nanoseconds, ordering: .relaxed) }

  /// Most seconds by which a client's token, key or certificate may be outside its validity (RFC
  /// 7519 §4.1.4).
  private static let leewaySecondsMax: Int64 = 120

  /// The times at which a client's credentials may be valid, seconds since 1970: corrected time
  /// with its bound, but never more than the leeway. Unlike peers, clients cannot correct a clock.
  var clientSeconds: ClosedRange<Int64> {
    let now = seconds
    return trueSeconds.clamped(to: now - Self.leewaySecondsMax...now + Self.leewaySecondsMax)
  }

  /// The interval that contains the true time, seconds since 1970.
  ///
  /// While no source confirms the clock, the interval extends to the log's newest time. Otherwise a
  /// node whose clock is very wrong would refuse the certificates of the peers that could correct
  /// it.
  var trueSeconds: ClosedRange<Int64> {
    let billion: Int64 = 1_000_000_000
    guard let reading = readingIfPublished()?.reading, reading.status != .unsynchronized else {
      let now = (host.sandbox?.realNanoseconds ?? host.now().rawNanoseconds) / billion
      let known = logNanoseconds.load(ordering: .relaxed) / billion
      let log = known == 0 ? now : known
      return min(now, log) - unsynchronizedSeconds...max(now, log) + unsynchronizedSeconds
    }
    let (now, bound) = (reading.correctedNanoseconds / billion, reading.boundNanoseconds / billion)
    return now - bound - 1...now + bound + 1
  }
}
