import Synchronization

/// Runs one of two functions beside the calling thread. This module starts no thread itself.
package struct Beside: Sendable {
  /// Starts work, and returns a function that waits for its end.
  package typealias Start = @Sendable (@escaping @Sendable () -> Void) -> @Sendable () -> Void

  /// Runs both functions on the calling thread, one after the other.
  package static var never: Beside { Beside(nil) }

  private let start: Start?

  /// Creates one that gives work to `start`.
  package init(_ start: Start?) { self.start = start }

  private final class Slot<Value: Sendable>: Sendable {
    let value = Mutex<Value?>(nil)
  }

  /// Starts `work`, calls `meanwhile`, and returns the results of both when `work` has ended.
  func run<First: Sendable, Failure: Error, Second>(
    _ work: @escaping @Sendable () throws(Failure) -> First, meanwhile: () -> Second
  ) -> (Result<First, Failure>, Second) {
    guard let start else { return (Result(catching: work), meanwhile()) }
    let slot = Slot<Result<First, Failure>>()
    let wait = start {
      let result = Result(catching: work)
      slot.value.withLock { $0 = result }
    }
    let second = meanwhile()
    wait()
    guard let first = slot.value.withLock({ $0 }) else { preconditionFailure("the work has ended") }
    return (first, second)
  }
}
