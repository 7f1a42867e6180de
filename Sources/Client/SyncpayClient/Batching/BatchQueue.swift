import Synchronization

/// Decides which concurrent calls share a request, and when it is sent.
final class BatchQueue: Sendable {
  /// While so many requests are under way, further calls wait, but at most ``wait``.
  private static let underWayCountMax: Int = 2
  private static let wait: Duration = .milliseconds(10)

  private struct State {
    var underWayCount: Int = 0
    var waiting: (batch: SharedBatch, timer: Task<Void, any Error>)?
  }

  private let state = Mutex(State())

  /// Adds a call to the batch that waits, and returns its place there. Returns nil if the call may
  /// send its operation at once; it must then call ``finish(with:)``.
  func enter(
    _ line: OperationLine, deadline: ContinuousClock.Instant, with client: LedgerClient
  ) -> (batch: SharedBatch, place: Int)? {
    state.withLock { state in
      if let batch = state.waiting?.batch {
        if let place = batch.add(line, deadline: deadline) { return (batch, place) }
        flush(&state, with: client)
      } else if state.underWayCount < Self.underWayCountMax {
        state.underWayCount += 1
        return nil
      }
      let batch = SharedBatch(line, deadline: deadline, due: .now + Self.wait)
      let timer: Task<Void, any Error> = Task.detached {
        try await Task.sleep(until: batch.due)
        self.state.withLock { if $0.waiting?.batch === batch { self.flush(&$0, with: client) } }
      }
      state.waiting = (batch, timer)
      return (batch, 0)
    }
  }

  /// Notes that a request has returned.
  func finish(with client: LedgerClient) {
    state.withLock { state in
      state.underWayCount -= 1
      precondition(state.underWayCount >= 0)
      flush(&state, with: client)
    }
  }

  /// Sends the batch that waits.
  private func flush(_ state: inout State, with client: LedgerClient) {
    guard let (batch, timer) = state.waiting.take() else { return }
    timer.cancel()
    state.underWayCount += 1
    batch.start(with: client) { self.finish(with: client) }
  }
}
