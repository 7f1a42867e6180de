import TerminalKit
import SyncpayClient
import Bytes
import Glibc
import LedgerRecords
import Synchronization
import Telemetry

/// Reports how far a relay is: on standard error, and as metrics. It asks for the end of the log by
/// itself, so the lag also grows while the receiver hangs.
final class RelayMonitor: Sendable {
  /// Time between two looks at the end of the log, and between two lines about the lag.
  private static let intervals = (look: Duration.seconds(2), report: Duration.seconds(10))

  private struct State {
    var position: EventPosition?
    /// The end of the log, and when a node has said it, in seconds since 1970.
    var end: (sequence: UInt64, time: Int)?
    var deliveredCount = 0, skippedCount = 0, failureCount = 0

    var next: UInt64? { position?.sequence.rawValue }
    var lag: UInt64? { next.flatMap { next in end.map { max($0.sequence, next) - next } } }
  }

  private let state = Mutex(State())

  var position: EventPosition? { state.withLock { $0.position } }

  func note(_ position: EventPosition, deliveredCount: Int = 0) {
    state.withLock {
      $0.position = position
      $0.deliveredCount += deliveredCount
    }
  }

  func noteFailure() { state.withLock { $0.failureCount += 1 } }

  /// Reports a skipped event. `place` says where it is recorded.
  func noteSkipped(_ event: EventPosition, reason: String, place: String) {
    state.withLock { $0.skippedCount += 1 }
    Terminal.complain("event \(event) is skipped, and recorded in \(place): \(reason).")
  }

  /// Runs until it is cancelled.
  func watch(_ feed: EventFeed) async {
    var reported: (time: ContinuousClock.Instant, next: UInt64)?
    while (try? await Task.sleep(for: reported == nil ? .milliseconds(100) : Self.intervals.look))
      != nil
    {
      guard position != nil, let end = try? await feed.end() else { continue }
      let now = state.withLock {
        $0.end = (end.sequence.rawValue, time(nil))
        return $0
      }
      guard let next = now.next, let lag = now.lag,
        reported.map({ $0.time + Self.intervals.report <= .now }) ?? true
      else { continue }
      if lag > 0 || reported?.next != next { Terminal.note("position \(next), lag \(lag)") }
      reported = (.now, next)
    }
  }

  /// Answers `GET /metrics` until the program ends.
  func serve(at address: String) async throws {
    _ = try await SmallServer(address, option: "--metrics").listen { method, path, _ in
      guard method == "GET", path == "/metrics" else { return .init(404, "use GET /metrics") }
      return .init(200, MetricText.prometheus(self.families), type: MetricText.contentType)
    }
  }

  private var families: [MetricFamily] {
    let now = state.withLock { $0 }
    func family(_ kind: Metric.Kind, _ name: String, _ help: String, _ value: (some BinaryInteger)?)
      -> MetricFamily
    {
      MetricFamily(
        Metric(kind, name, help, prefix: "syncpay_relay_"), value.map { [Sample($0)] } ?? [])
    }
    return [
      family(
        .gauge, "lag_events",
        "Events in the log after the relay's position, including those that its filters exclude",
        now.lag),
      family(
        .gauge, "position", "The sequence of the last event that the relay has processed",
        now.next),
      family(
        .gauge, "last_contact_timestamp_seconds",
        "When a node last reported the end of the log to the relay",
        now.end?.time),
      family(
        .counter, "delivered_total", "Events that the receiver has accepted", now.deliveredCount),
      family(
        .counter, "skipped_total", "Events that were skipped with --skip instead of delivered",
        now.skippedCount),
      family(.counter, "failures_total", "Delivery attempts that have failed", now.failureCount),
    ]
  }
}
