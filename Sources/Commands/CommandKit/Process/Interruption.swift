import Dispatch
import Glibc
import Synchronization

/// Actions that run before SIGINT, SIGTERM or SIGHUP ends the command.
package enum Interruption {
  private struct State {
    var actions: [(token: Int, perform: @Sendable () -> Void)] = []
    var tokenNext = 0
  }

  private static let state = Mutex(State())

  /// `nonisolated(unsafe)`: created once, under the lock of a lazy global, and never accessed
  /// again. The array only keeps the signal sources alive.
  private nonisolated(unsafe) static let sources: [any DispatchSourceSignal] = [
    SIGINT, SIGTERM, SIGHUP,
  ].compactMap { number in
    // A program begins with the default action (nil) or with the signal ignored.
    let wasIgnored = signal(number, SIG_IGN) != nil
    // nohup(1) asks that a hang-up does not end the command.
    if number == SIGHUP, wasIgnored { return nil }
    let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
    source.setEventHandler {
      while let token = state.withLock({ $0.actions.last?.token }) { perform(token) }
      // Not exit(3): other threads are still running.
      _exit(128 + number)
    }
    source.resume()
    return source
  }

  /// Registers an action. The last registered action runs first. The returned token is for
  /// ``perform(_:)`` and ``forget(_:)``.
  package static func onEnd(_ action: @escaping @Sendable () -> Void) -> Int {
    _ = sources
    return state.withLock { state in
      state.tokenNext += 1
      state.actions.append((state.tokenNext, action))
      return state.tokenNext
    }
  }

  /// Runs a short piece of work. A signal meanwhile ends the command only after it, or after a
  /// second.
  package static func deferred<E: Error>(_ body: () throws(E) -> Void) throws(E) {
    let done = DispatchSemaphore(value: 0)
    let token = onEnd { _ = done.wait(timeout: .now() + 1) }
    defer {
      forget(token)
      done.signal()
    }
    try body()
  }

  /// Runs an action now, unless it has already run.
  package static func perform(_ token: Int) { take(token)?() }

  /// Removes an action without running it.
  package static func forget(_ token: Int) { _ = take(token) }

  private static func take(_ token: Int) -> (@Sendable () -> Void)? {
    state.withLock { state in
      state.actions.firstIndex { $0.token == token }.map { state.actions.remove(at: $0).perform }
    }
  }
}
