import Glibc
import Synchronization

/// SIGHUP, as the request to read files again.
package enum ReloadSignal {
  private static let hasArrived = Atomic(false)

  /// From now on the signal does not end the program.
  package static func listen() {
    hasArrived.store(false, ordering: .relaxed)
    signal(SIGHUP) { _ in ReloadSignal.hasArrived.store(true, ordering: .relaxed) }
  }

  /// Whether the signal has arrived since the last ``take()``.
  package static var isPending: Bool { hasArrived.load(ordering: .relaxed) }

  /// Returns ``isPending``, and resets it.
  package static func take() -> Bool { hasArrived.exchange(false, ordering: .relaxed) }
}
