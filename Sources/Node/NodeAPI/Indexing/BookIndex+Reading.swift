import Books
import Bytes
import NIOCore
import NIOPosix
import NodeRuntime
import SQLiteIndex
import Synchronization

extension BookIndex {
  /// How long a read waits for the index.
  private static let readTimeout = Duration.seconds(3)

  /// Waits until a part has all that this node has applied, and returns the last of those
  /// events. Throws if that takes too long.
  func awaitApplied(in part: IndexPart) async throws(HTTPProblem) -> EventSequence {
    try await wait(for: appliedSequence(), in: part)
  }

  /// Returns the annotations of an operation, or nil if the index cannot respond soon. The store
  /// only has to include `lastAnnotation`, which it usually does without a new commit.
  func annotations(of operation: EventSequence, through lastAnnotation: EventSequence) async
    -> StoredAnnotations?
  {
    let now: IndexProgress = progress.withLock { $0 }
    let isFarBehind: Bool = now.reached.rawValue + Self.shortLagCountMax < lastAnnotation.rawValue
    guard now.failure == nil, !isFarBehind,
      (try? await wait(for: lastAnnotation, in: .books)) != nil
    else {
      return nil
    }
    do {
      return try await lookupPool.runIfActive { [self] in
        guard !isStopping, case let store = try StoreSnapshot(path),
          store.state.sequence >= lastAnnotation
        else { return nil }
        return try store.annotations(of: operation)
      }
    } catch {
      noteFailedRead(error)
      return nil
    }
  }

  private func noteFailedRead(_ error: any Error) {
    if StoreDamage.isShown(by: error) { progress.withLock { $0.isDamaged = true } }
    wakings.continuation.yield()
  }

  private func wait(for wanted: EventSequence, in part: IndexPart) async throws(HTTPProblem)
    -> EventSequence
  {
    let deadline: ContinuousClock.Instant = .now + Self.readTimeout
    while true {
      let now = progress.withLock { progress in
        // Later reads must not put off the commit that an earlier one waits for.
        if progress[part].wanted <= progress[part].ready ?? .zero { progress[part].wanted = wanted }
        return progress
      }
      // After a restart the store may be ahead of the ledger, whose entries a read needs too.
      guard now.books.ready ?? .zero <= node.publishedEnd().sequence else { throw building(wanted) }
      if let ready = now[part].ready, ready >= wanted, !now.isDamaged { return wanted }
      wakings.continuation.yield()
      let pause: Duration = max(.milliseconds(1), (Self.readTimeout - (deadline - .now)) / 8)
      guard .now < deadline, (try? await Task.sleep(for: pause)) != nil else {
        throw building(wanted)
      }
    }
  }

  /// Returns the store as it is now. It holds two file descriptors, so only a read with a turn in
  /// the ``ReadBudget`` may have one. `wanted` is the result of ``awaitApplied(in:)``.
  func snapshot(of part: IndexPart, including wanted: EventSequence) async throws(HTTPProblem)
    -> StoreSnapshot
  {
    let now: IndexProgress = progress.withLock { $0 }
    guard let ready = now[part].ready, ready >= wanted else { throw building(wanted) }
    let snapshot = try await read(nil) { [path] in try StoreSnapshot(path) }
    progress.withLock {
      $0.snapshots = $0.snapshots.filter { $0.store != nil } + [.init(store: snapshot)]
    }
    guard snapshot.state.sequence >= now.written else { throw building(wanted) }
    // The store may be ahead of the runs.
    snapshot.state.sequence = part == .search ? ready : max(snapshot.state.sequence, ready)
    snapshot.runs = now.runs
    return snapshot
  }

  private func appliedSequence() async throws(HTTPProblem) -> EventSequence {
    do { return try await node.appliedEnd().sequence } catch { throw HTTPProblem(error) }
  }

  /// Runs a read of the store on one of the index's threads. It ends early if the task is
  /// cancelled.
  func read<Value: Sendable>(
    _ store: StoreSnapshot?, _ body: @escaping @Sendable () throws -> Value
  )
    async throws(HTTPProblem) -> Value
  {
    do {
      return try await withTaskCancellationHandler {
        try await readers.runBelowPayments { [self] in
          guard !isStopping else { throw CancellationError() }
          return try body()
        }
      } onCancel: {
        store?.interrupt()
      }
    } catch {
      // SQLite may report an interrupted statement as damage.
      guard !Task.isCancelled, !isStopping else { throw HTTPProblem(ReadProblem.stopping) }
      noteFailedRead(error)
      throw building(node.publishedEnd().sequence)
    }
  }

  private func building(_ wanted: EventSequence) -> HTTPProblem {
    let now = progress.withLock { $0 }
    let reached = now.isDamaged ? .zero : min(now.reached, wanted)
    var problem = HTTPProblem(
      503, "index_building",
      "This node's index has \(reached.rawValue) of \(wanted.rawValue) events"
        + (now.reached > node.publishedEnd().sequence ? ", but the node is still catching up" : "")
        + (now.hasStalled ? ", and indexing has stalled: the node's log says why" : "")
        + "; retry, or try another node",
      retryAfterSeconds: 1)
    problem.progress = [reached.rawValue, wanted.rawValue]
    return problem
  }
}
