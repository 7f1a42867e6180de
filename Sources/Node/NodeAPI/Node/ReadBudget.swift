import Synchronization

/// Limits what all reads of a node take together, so that payments keep enough memory, file
/// descriptors and processor time.
///
/// A read waits for a turn in a lane. Each lane has its own limits, so that long statements do not
/// delay pages, and pages do not delay balances or the feed. A turn runs one job at a time on the
/// node's thread pools, and opens at most one connection to the index.
final class ReadBudget: Sendable {
  enum Lane: Int, CaseIterable {
    /// Every request, for as long as the node works on it.
    case request
    /// A page of a list, a read of the index, or a piece of a segment.
    case page
    /// A page of the feed.
    case feed
    /// A read that needs more memory than a page.
    case long

    /// The number of connections bounds the queues that have no limit here.
    var limits: (turnCount: Int, byteCount: Int, waitingCount: Int) {
      switch self {
      case .request: (1024, 0, .max)
      case .page: (8, 128 << 20, 256)
      case .feed: (8, 64 << 20, .max)
      case .long: (2, 256 << 20, 256)
      }
    }
  }

  /// The memory that is reserved for a page.
  static let pageByteCount: Int = 8 << 20
  /// A read that has waited so long for a turn is refused.
  private static let queueTimeout: Duration = .seconds(30)

  private struct Waiter {
    let id: Int
    let byteCount: Int
    /// The task that limits the wait. Cancelling it wakes the read.
    let timer: Task<Void, Never>
  }

  private struct Use {
    var turnCount: Int = 0
    var byteCount: Int = 0
    var waiters: [Waiter] = []
    var lastID: Int = 0

    mutating func take(_ wanted: Int, in lane: Lane) -> Bool {
      guard turnCount < lane.limits.turnCount, byteCount + wanted <= lane.limits.byteCount else {
        return false
      }
      (turnCount, byteCount) = (turnCount + 1, byteCount + wanted)
      return true
    }
  }

  private let uses: Mutex<[Use]> = Mutex(Lane.allCases.map { _ in Use() })

  func waitingCount(in lane: Lane) -> Int { uses.withLock { $0[lane.rawValue].waiters.count } }

  /// Runs `body` in a turn, in the order of arrival. A read that needs more memory than the lane
  /// has runs alone. Throws if the queue is full, the wait is too long, or the task is cancelled in
  /// it.
  func run<Value>(
    in lane: Lane, byteCount wanted: Int = pageByteCount,
    _ body: () async throws(HTTPProblem) -> Value
  ) async throws(HTTPProblem) -> Value {
    let byteCount: Int = min(wanted, lane.limits.byteCount)
    guard await enter(lane, byteCount) else {
      throw HTTPProblem(ReadProblem.busy(retryAfterSeconds: 1))
    }
    defer { release(lane, turnCount: 1, byteCount: byteCount) }
    return try await body()
  }

  /// Takes a turn without memory, unless the read would have to wait for it.
  func takeFreeTurn(in lane: Lane) -> Bool {
    uses.withLock { $0[lane.rawValue].waiters.isEmpty && $0[lane.rawValue].take(0, in: lane) }
  }

  /// Ends a turn from ``takeFreeTurn(in:)``.
  func returnTurn(in lane: Lane) { release(lane, turnCount: 1, byteCount: 0) }

  private func enter(_ lane: Lane, _ byteCount: Int) async -> Bool {
    let (hasTurn, waiter) = uses.withLock { uses -> (Bool, Waiter?) in
      let place: Int = lane.rawValue
      if uses[place].waiters.isEmpty, uses[place].take(byteCount, in: lane) { return (true, nil) }
      guard uses[place].waiters.count < lane.limits.waitingCount else { return (false, nil) }
      uses[place].lastID += 1
      let timer: Task<Void, Never> = Task { try? await Task.sleep(for: Self.queueTimeout) }
      uses[place].waiters.append(Waiter(id: uses[place].lastID, byteCount: byteCount, timer: timer))
      return (false, uses[place].waiters.last)
    }
    guard let waiter else { return hasTurn }
    await withTaskCancellationHandler {
      await waiter.timer.value
    } onCancel: {
      waiter.timer.cancel()
    }
    let wasWaiting: Bool = uses.withLock { uses in
      let place: Int? = uses[lane.rawValue].waiters.prefix { $0.id <= waiter.id }
        .lastIndex { $0.id == waiter.id }
      if let place { uses[lane.rawValue].waiters.remove(at: place) }
      return place != nil
    }
    // The reads that are queued behind this one may fit now.
    if wasWaiting { release(lane, turnCount: 0, byteCount: 0) }
    return !wasWaiting
  }

  fileprivate func release(_ lane: Lane, turnCount: Int, byteCount: Int) {
    let admitted: [Waiter] = uses.withLock { uses in
      let place: Int = lane.rawValue
      uses[place].turnCount -= turnCount
      uses[place].byteCount -= byteCount
      precondition(uses[place].turnCount >= 0 && uses[place].byteCount >= 0)
      var admitted: [Waiter] = []
      while let next = uses[place].waiters.first, uses[place].take(next.byteCount, in: lane) {
        admitted.append(uses[place].waiters.removeFirst())
      }
      return admitted
    }
    for waiter in admitted { waiter.timer.cancel() }
  }

  /// Counts a response against a lane until the result is released.
  func hold(_ byteCount: Int, in lane: Lane) -> UnsentBytes {
    uses.withLock { $0[lane.rawValue].byteCount += byteCount }
    return UnsentBytes { self.release(lane, turnCount: 0, byteCount: byteCount) }
  }
}

/// A response that counts against the budget of reads, because its client has not taken it yet.
package final class UnsentBytes: Hashable, Sendable {
  private let release: @Sendable () -> Void

  fileprivate init(_ release: @escaping @Sendable () -> Void) { self.release = release }

  deinit { release() }

  package static func == (left: UnsentBytes, right: UnsentBytes) -> Bool { left === right }
  package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
