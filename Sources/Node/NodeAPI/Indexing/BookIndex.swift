import SQLiteIndex
import LedgerRecords
import NIOCore
import Books
import Bytes
import Glibc
import HybridTime
package import Logging
import NIOPosix
import NodeRuntime
import ServiceLifecycle
import Synchronization

/// Keeps the sums by account and day, and the terms of searches, in `index/`. It follows the log
/// beside the ledger, below the priority of payments, and makes the store again if that is missing
/// or corrupted.
package final class BookIndex: Sendable {
  /// How long a read waits for the index.
  private static let readTimeout = Duration.seconds(3)
  /// How long changes stay in memory while no read needs them.
  private static let commitInterval = Duration.seconds(30)

  /// An index that is more than this many events behind may not use the disk's reserve.
  private static let shortLagCountMax: UInt64 = 1 << 20

  private struct Progress {
    /// The last event that readers find in the store, or nil while there is none.
    var committed: EventSequence?
    /// The last event of the last transaction. Those from there to `committed` change nothing.
    var written = EventSequence.zero
    /// The last event that was read from the log.
    var reached = EventSequence.zero
    /// The event that a read waits for.
    var wanted = EventSequence.zero
    /// Why the index does not continue, for the node's log.
    var failure: String?
    /// Whether a read has found damage.
    var isDamaged = false
    var byteCount = 0
    /// Whether the node stops, so that no read may begin.
    var isStopping = false
    /// The reads in progress.
    var snapshots: [OpenSnapshot] = []
  }

  private struct OpenSnapshot { weak var store: StoreSnapshot? }

  let terms: IndexedTerms
  private let directory: String
  private let node: any FeedResource & StatusResource
  private let logger: Logger
  private let progress = Mutex(Progress())
  private let writers = NIOThreadPool(numberOfThreads: 1)
  private let readers = NIOThreadPool(numberOfThreads: 2)
  /// Look-ups by id have their own thread, so that they never wait for a search or a report.
  private let lookupPool = NIOThreadPool(numberOfThreads: 1)
  private let wakings = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
  /// The totals of the last trial balances, for their further pages.
  let totals = Mutex<[(key: TrialBalanceQuery.TotalsKey, rows: [TrialBalance.Row])]>([])

  /// Creates the index. `searchedKeys` lists the searchable metadata keys. An empty list means all
  /// keys, and nil turns the search off.
  package init(
    in dataDirectory: String, of node: any FeedResource & StatusResource, searchedKeys: [String]?,
    logger: Logger
  ) {
    terms = IndexedTerms(metadataKeys: searchedKeys)
    directory = dataDirectory + "/index"
    self.node = node
    self.logger = logger
    for pool in [writers, readers, lookupPool] { pool.start() }
  }

  private var isStopping: Bool { progress.withLock { $0.isStopping } }
  private var path: String { directory + "/books.sqlite" }

  /// The index's progress. Reading it is cheap and never waits.
  var state: IndexState {
    let now = progress.withLock { $0 }
    let end = node.publishedEnd().sequence
    return IndexState(
      lagCount: end.rawValue - min(now.reached, end).rawValue, byteCount: now.byteCount,
      isStopped: now.failure != nil)
  }

  /// Returns the free space that the index must leave on the disk. It may use a part of the reserve
  /// for the last payments that the node accepted, or no search could be served while the disk is
  /// short. The log stops at a quarter, and payments resume at nine eighths.
  private func keptByteCount(isFarBehind: Bool) -> UInt64 {
    node.status().disk.reserveByteCount / 4 * (isFarBehind ? 5 : 2)
  }

  /// Follows the log until graceful shutdown.
  package func run() async {
    await cancelWhenGracefulShutdown {
      async let ticks: Void = self.tick()
      while !Task.isCancelled {
        do { try await self.follow() } catch { await self.recover(from: error) }
      }
      await ticks
    }
    for pool in [writers, readers, lookupPool] { try? await pool.shutdownGracefully() }
  }

  private func tick() async {
    while (try? await Task.sleep(for: .seconds(1))) != nil { wakings.continuation.yield() }
  }

  private func recover(from error: any Error) async {
    let isDamage = StoreDamage.isShown(by: error)
    if isDamage { StoreFiles(path).remove() }
    guard !Task.isCancelled else { return }
    let reason =
      if case ReadProblem.unreadable(let reason) = error { reason } else { "\(error)" }
    let failure = isDamage ? nil : reason
    let isNew = progress.withLock { progress in
      progress.committed = nil
      if isDamage {
        progress.reached = .zero
        progress.isDamaged = false
      }
      return exchange(&progress.failure, with: failure) != failure
    }
    if isDamage {
      if (error as? StoreDamage)?.isOfOtherVersion == true {
        logger.notice("the index is of another release; it is rebuilt")
      } else {
        logger.warning(
          "the index is corrupted, or belongs to another history or other settings; it is rebuilt")
      }
      totals.withLock { $0 = [] }
    } else if isNew {
      logger.error("indexing has stalled", metadata: ["reason": "\(reason)"])
    }
    try? await Task.sleep(for: .milliseconds(isDamage ? 100 : 1000))
    guard StoreDamage.isFullDisk(error) else { return }
    // Each attempt would fill the disk for a moment, so the next one waits for more room.
    let free: UInt64 = node.status().disk.freeByteCount ?? 0
    for _ in 0..<30 where node.status().disk.freeByteCount ?? 0 <= free + (1 << 20) {
      try? await Task.sleep(for: .seconds(1))
    }
  }

  private func follow() async throws {
    let store = try await writers.runBelowPayments { [self] in
      mkdir(directory, 0o777)
      return try StoreWriter(path, terms: terms, keepingFree: keptByteCount(isFarBehind: false))
    }
    var failure: (any Error)?
    do { try await follow(with: store) } catch { failure = error }
    if failure.map(StoreDamage.isShown) == true {
      // This must happen before SQLite closes the database, which would copy a part of a corrupted
      // write-ahead log into it.
      StoreFiles(path).remove()
    } else {
      if Task.isCancelled { endReads() }
      // A new task, because the pool runs nothing for one that is cancelled.
      try await Task { try await writers.runBelowPayments { try store.close() } }.value
    }
    if let failure { throw failure }
  }

  /// Makes all reads fail, so that they release the store, and its last checkpoint can finish.
  private func endReads() {
    let open: [StoreSnapshot] = progress.withLock {
      $0.isStopping = true
      return $0.snapshots.compactMap(\.store)
    }
    for store in open { store.interrupt() }
  }

  private func follow(with store: StoreWriter) async throws {
    if case let last = store.state.sequence, last > .zero {
      let hash = try await node.readFiles(for: .longRead) { [node] _ in
        try node.hash(containing: last)
      }
      guard hash.map(EventPosition.mark) == store.state.mark else { throw StoreDamage() }
    }
    var committed = store.state.sequence
    var commitTime = ContinuousClock.now
    var written = committed
    var hasChanges = false
    progress.withLock {
      $0.committed = committed
      $0.written = written
      $0.reached = committed
    }
    var wakings = wakings.stream.makeAsyncIterator()
    let indexer = Indexer(store, terms: terms, node: node, thread: writers)
    var ahead: Task<IndexWindow, any Error>?
    while !Task.isCancelled {
      store.keepFree(keptByteCount(isFarBehind: state.lagCount > Self.shortLagCountMax))
      let end: AppliedEnd = node.publishedEnd()
      let window: IndexWindow? = try await next(after: store.state.sequence, through: end, &ahead)
      if let window {
        try await indexer.add(window)
        hasChanges = hasChanges || window.hasChanges
      }
      let reached = store.state.sequence
      let now = progress.withLock { $0 }
      guard !now.isDamaged else { throw StoreDamage() }
      try store.checkFiles()
      // Only a commit shows that a stalled index works again, and look-ups do not ask for one.
      let isWanted = committed < now.wanted && now.wanted <= reached || now.failure != nil
      if hasChanges, isWanted || store.isCommitDue || .now > commitTime + Self.commitInterval {
        try await writers.runBelowPayments { try store.commit() }
        written = reached
        commitTime = .now
        hasChanges = false
      }
      // Clock reports need no write, so reads continue while the disk is full.
      if !hasChanges { committed = reached }
      let hasRead = window != nil
      let byteCount = store.byteCount
      progress.withLock {
        $0.committed = committed
        $0.written = written
        $0.reached = reached
        $0.byteCount = byteCount
        if !hasChanges { $0.failure = nil }
      }
      // Events are read once a second, unless they fill windows or a read waits for them.
      if !hasRead || reached >= now.wanted && reached >= end.sequence {
        await wakings.next()
      }
    }
  }

  /// Returns the next window of the log, or nil if there is no further event. `ahead` reads the one
  /// after it meanwhile. So the log itself is the index's queue, and two windows are in memory at
  /// most.
  private func next(
    after: EventSequence, through end: AppliedEnd, _ ahead: inout Task<IndexWindow, any Error>?
  ) async throws -> IndexWindow? {
    guard after < end.sequence else { return nil }
    func read(after sequence: EventSequence) -> Task<IndexWindow, any Error> {
      Task { try await IndexWindow.read(after: sequence, through: end, terms: terms, from: node) }
    }
    let window: IndexWindow = try await (ahead.take() ?? read(after: after)).value
    guard window.end > after else { return nil }
    if window.end < end.sequence { ahead = read(after: window.end) }
    return window
  }

  /// Calls `take` with the events in a range that the index has read before.
  func forEachWindow(
    after first: EventSequence, through last: EventSequence,
    _ take: (ArraySlice<DecidedOperation>) async throws -> Void
  ) async throws {
    var after = first
    while after < last {
      try Task.checkCancellation()
      let window = try await FeedWindow(after: after, through: node.publishedEnd(), from: node)
      guard window.end.sequence > after else { throw ReadProblem.busy(retryAfterSeconds: 1) }
      try await take(window.events(after: after, through: last))
      after = window.end.sequence
    }
  }
}

// MARK: - Reading

extension BookIndex {
  /// Waits until the store has all that this node has applied, and returns the last of those
  /// events. Throws if that takes too long.
  func awaitApplied() async throws(HTTPProblem) -> EventSequence {
    try await wait(for: appliedSequence())
  }

  /// Returns the annotations of an operation, or nil if the index cannot respond soon. The store
  /// only has to include `lastAnnotation`, which it usually does without a new commit.
  func annotations(of operation: EventSequence, through lastAnnotation: EventSequence) async
    -> StoredAnnotations?
  {
    let now: Progress = progress.withLock { $0 }
    let isFarBehind: Bool = now.reached.rawValue + Self.shortLagCountMax < lastAnnotation.rawValue
    guard now.failure == nil, !isFarBehind, (try? await wait(for: lastAnnotation)) != nil else {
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

  private func wait(for wanted: EventSequence) async throws(HTTPProblem) -> EventSequence {
    let deadline: ContinuousClock.Instant = .now + Self.readTimeout
    while true {
      let now = progress.withLock { progress in
        // Later reads must not put off the commit that an earlier one waits for.
        if progress.wanted <= progress.committed ?? .zero { progress.wanted = wanted }
        return progress
      }
      // After a restart the store may be ahead of the ledger, whose entries a read needs too.
      guard now.committed ?? .zero <= node.publishedEnd().sequence else { throw building(wanted) }
      if let committed = now.committed, committed >= wanted, !now.isDamaged { return wanted }
      wakings.continuation.yield()
      let pause: Duration = max(.milliseconds(1), (Self.readTimeout - (deadline - .now)) / 8)
      guard .now < deadline, (try? await Task.sleep(for: pause)) != nil else {
        throw building(wanted)
      }
    }
  }

  /// Returns the store as it is now. It holds two file descriptors, so only a read with a turn in
  /// the ``ReadBudget`` may have one. `wanted` is the result of ``awaitApplied()``.
  func snapshot(including wanted: EventSequence) async throws(HTTPProblem) -> StoreSnapshot {
    let now: Progress = progress.withLock { $0 }
    guard let committed = now.committed, committed >= wanted else { throw building(wanted) }
    let snapshot = try await read(nil) { [path] in try StoreSnapshot(path) }
    progress.withLock {
      $0.snapshots = $0.snapshots.filter { $0.store != nil } + [OpenSnapshot(store: snapshot)]
    }
    guard snapshot.state.sequence >= now.written else { throw building(wanted) }
    snapshot.state.sequence = max(snapshot.state.sequence, committed)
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
        + (now.failure == nil ? "" : ", and indexing has stalled: the node's log says why")
        + "; retry, or try another node",
      retryAfterSeconds: 1)
    problem.progress = [reached.rawValue, wanted.rawValue]
    return problem
  }
}
