import Synchronization

/// Limits how many requests of a kind are in progress at a time.
package final class RequestLimit: Sendable {
  private let countMax: Int
  private let count = Atomic(0)

  /// A limit of this many requests.
  package init(_ countMax: Int) { self.countMax = countMax }

  /// Whether another request may begin. If so, call ``leave()`` when it has ended.
  package func enter() -> Bool {
    if count.add(1, ordering: .relaxed).newValue <= countMax { return true }
    leave()
    return false
  }

  package func leave() { count.subtract(1, ordering: .relaxed) }

  /// Runs `body` as one request, or throws ``ReadProblem/busy(retryAfterSeconds:)`` at once if the
  /// limit is reached.
  package func run<R>(_ body: () async throws -> R) async throws -> R {
    guard enter() else { throw ReadProblem.busy(retryAfterSeconds: 1) }
    defer { leave() }
    return try await body()
  }
}
