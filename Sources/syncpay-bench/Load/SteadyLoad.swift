import Synchronization

/// Shared counters of the clients that pay continuously.
final class SteadyLoad: Sendable {
  private struct State {
    var isOver = false
    var count = 0
    /// Time of each client's last acknowledgement.
    var last: [Int: ContinuousClock.Instant] = [:]
    /// The longest time between two acknowledgements of one client.
    var pauseMax = Duration.zero
    /// The payment that took longest.
    var slowest = (took: Duration.zero, story: "")
  }

  private let state = Mutex(State())

  /// Whether the clients should stop.
  var isOver: Bool { state.withLock(\.isOver) }

  /// Number of acknowledged payments so far.
  var count: Int { state.withLock(\.count) }

  /// Asks the clients to stop after their current payment.
  func stop() { state.withLock { $0.isOver = true } }

  /// Records an acknowledgement.
  func acknowledged(by client: Int, at instant: ContinuousClock.Instant) {
    state.withLock { state in
      state.count += 1
      if let last = state.last[client] { state.pauseMax = max(state.pauseMax, instant - last) }
      state.last[client] = instant
    }
  }

  /// Records acknowledgements of a client that does not pay continuously.
  func acknowledged(count: Int) { state.withLock { $0.count += count } }

  /// The tries of the payment that took longest.
  var slowest: String { state.withLock(\.slowest.story) }

  /// Keeps the tries of a client's last payment, if it took longest.
  func note(_ client: borrowing RetryingClient) {
    let took = client.tries.last?.after ?? .zero
    guard took > state.withLock(\.slowest.took) else { return }
    let story = client.story
    state.withLock { if took > $0.slowest.took { $0.slowest = (took, story) } }
  }

  /// The longest time any client has waited for an acknowledgement since the last call, including
  /// clients that are still waiting.
  func takePauseMax(at now: ContinuousClock.Instant) -> Duration {
    state.withLock { state in
      defer { state.pauseMax = .zero }
      return state.last.values.reduce(state.pauseMax) { max($0, now - $1) }
    }
  }
}
