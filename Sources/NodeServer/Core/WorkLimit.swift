import Synchronization

/// Limits how many tasks of one kind wait or run at the same time.
final class WorkLimit: Sendable {
  private let countMax: Int
  private let count = Atomic(0)

  init(_ countMax: Int) { self.countMax = countMax }

  /// Runs `body`, or throws ``ReadProblem/busy(retryAfterSeconds:)`` at once if the limit is
  /// reached.
  func run<R>(_ body: () async throws -> R) async throws -> R {
    let earlier = count.add(1, ordering: .relaxed).oldValue
    defer { count.subtract(1, ordering: .relaxed) }
    guard earlier < countMax else { throw ReadProblem.busy(retryAfterSeconds: 1) }
    return try await body()
  }
}
