import SQLiteIndex
import LedgerRecords
import NIOCore
import Books
import Bytes
import DerivedFiles
import Glibc
import HostFiles
import HybridTime
import Ledger
package import Logging
import NIOPosix
import NodeRuntime
import ServiceLifecycle
import Synchronization
import TermIndex

/// Keeps the sums by account and day, and the terms of searches, in `index/`. It follows the log
/// beside the ledger, below the priority of payments, and makes again what is missing or
/// corrupted.
package final class BookIndex: Sendable {
  /// How long changes stay in memory while no read needs them.
  private static let commitInterval = Duration.seconds(30)
  /// The open run is sealed at least this often, so that a start after a crash reads no segment
  /// that has been archived.
  private static let sealInterval = Duration.seconds(3600)
  /// The pause after a seal has failed.
  private static let sealRetryInterval = Duration.seconds(5)

  /// An index that is more than this many events behind may not use the disk's reserve.
  static let shortLagCountMax: UInt64 = 1 << 20

  /// The memory for batches that the ledger hands over: some 30,000 steps.
  private static let queueByteCountMax: Int = 16 << 20

  let terms: IndexedTerms
  private let queue: DecodedBatchQueue
  private let directory: String
  let node: any FeedResource & StatusResource
  private let logger: Logger
  let progress = Mutex(IndexProgress())
  private let writers = NIOThreadPool(numberOfThreads: 1)
  let readers = NIOThreadPool(numberOfThreads: 2)
  /// Look-ups by id have their own thread, so that they never wait for a search or a report.
  let lookupPool = NIOThreadPool(numberOfThreads: 1)
  let wakings = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
  /// The totals of the last trial balances, for their further pages.
  let totals = Mutex<[(key: TrialBalanceQuery.TotalsKey, rows: [TrialBalance.Row])]>([])

  /// Creates the index. `searchedKeys` lists the searchable metadata keys. An empty list means all
  /// keys, and nil turns the search off.
  package init(
    in dataDirectory: String, of node: any FeedResource & StatusResource, searchedKeys: [String]?,
    logger: Logger
  ) {
    terms = IndexedTerms(metadataKeys: searchedKeys)
    queue = DecodedBatchQueue(byteCountMax: Self.queueByteCountMax) { [wakings] in
      wakings.continuation.yield()
    }
    directory = dataDirectory + "/index"
    self.node = node
    self.logger = logger
    for pool in [writers, readers, lookupPool] { pool.start() }
  }

  var isStopping: Bool { progress.withLock { $0.isStopping } }
  var path: String { directory + "/books.sqlite" }

  /// The index's progress. Reading it is cheap and never waits.
  var state: IndexState {
    let now = progress.withLock { $0 }
    let end = node.publishedEnd().sequence
    return IndexState(
      lagCount: end.rawValue - min(now.reached, end).rawValue, byteCount: now.byteCount,
      isStopped: now.hasStalled)
  }

  /// Returns the free space that the index must leave on the disk. It may use a part of the reserve
  /// for the last payments that the node accepted, or no search could be served while the disk is
  /// short. The log stops at a quarter, and payments resume at nine eighths.
  private func keptByteCount(isFarBehind: Bool) -> UInt64 {
    node.status().disk.reserveByteCount / 4 * (isFarBehind ? 5 : 2)
  }

  private var keptByteCount: UInt64 {
    keptByteCount(isFarBehind: state.lagCount > Self.shortLagCountMax)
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
    await closeRuns()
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
      progress.books.ready = nil
      progress.search.ready = nil
      // Closing the store has dropped what was not committed.
      progress.reached = isDamage ? .zero : min(progress.reached, progress.written)
      if isDamage { progress.isDamaged = false }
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
    let runs: TermIndex? = try await openRuns()
    let store = try await writers.runBelowPayments { [self] in
      mkdir(directory, 0o777)
      return try StoreWriter(path, terms: terms, keepingFree: keptByteCount(isFarBehind: false))
    }
    var failure: (any Error)?
    do { try await follow(with: store, runs) } catch { failure = error }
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

  /// Returns without an error if a run is damaged.
  private func follow(with store: StoreWriter, _ runs: TermIndex?) async throws {
    if case let last = store.state.sequence, last > .zero {
      let mark: UInt64? = try await node.readFiles(for: .longRead) { _ in try self.mark(at: last) }
      guard mark == store.state.mark else { throw StoreDamage() }
    }
    let indexer = Indexer(store, runs: runs, terms: terms, node: node, thread: writers)
    var commitTime = ContinuousClock.now
    var sealTime: ContinuousClock.Instant = .now + Self.sealInterval
    var sealRetryTime = ContinuousClock.now
    var hasChanges = false
    progress.withLock { $0.written = store.state.sequence }
    publish(store, indexer, hasChanges: false)
    var wakings = wakings.stream.makeAsyncIterator()
    var ahead: WindowAhead?
    while !Task.isCancelled, runs?.isDamaged != true {
      store.keepFree(keptByteCount)
      if let runs, runs.isSealDue && .now >= sealRetryTime || .now > sealTime {
        if await !trySeal(runs) { sealRetryTime = .now + Self.sealRetryInterval }
        sealTime = .now + Self.sealInterval
      }
      let end: AppliedEnd = node.publishedEnd()
      let window: IndexWindow? = try await next(for: indexer, through: end, &ahead)
      if let window, try await indexer.add(window) { hasChanges = true }
      queue.remove(through: indexer.position)
      let stored: EventSequence = store.state.sequence
      let now: IndexProgress = progress.withLock { $0 }
      guard !now.isDamaged else { throw StoreDamage() }
      try store.checkFiles()
      // Only a commit shows that a stalled index works again, and look-ups do not ask for one.
      let isWanted: Bool =
        now.books.awaitsCommit(through: stored) || now.failure != nil
        || store.hasPendingPairs && now.search.awaitsCommit(through: stored)
      if hasChanges, isWanted || store.isCommitDue || .now > commitTime + Self.commitInterval {
        try await writers.runBelowPayments { try store.commit() }
        progress.withLock { $0.written = stored }
        commitTime = .now
        hasChanges = false
      }
      publish(store, indexer, hasChanges: hasChanges)
      if !hasChanges { progress.withLock { $0.failure = nil } }
      // Events are read once a second, unless they fill the queue or a read waits for them.
      if window == nil || indexer.end >= max(now.books.wanted, now.search.wanted, end.sequence) {
        await wakings.next()
      }
    }
  }

  /// Publishes the index's positions to the readers. `hasChanges` is true if the store has
  /// uncommitted changes.
  private func publish(_ store: StoreWriter, _ indexer: Indexer, hasChanges: Bool) {
    let reached: EventSequence = indexer.end
    let byteCount: Int = store.byteCount + (progress.withLock { $0.runs }?.byteCount ?? 0)
    progress.withLock {
      // Clock reports need no write, so reads continue while the disk is full.
      if !hasChanges { $0.books.ready = store.state.sequence }
      if !store.hasPendingPairs { $0.search.ready = reached }
      $0.reached = reached
      $0.byteCount = byteCount
    }
  }

  private func mark(at sequence: EventSequence) throws -> UInt64? {
    try node.hash(containing: sequence).map(EventPosition.mark)
  }

  /// Returns the runs of the search, or nil if it is off. Opening them drops the damaged ones.
  private func openRuns() async throws -> TermIndex? {
    let old: TermIndex? = progress.withLock { $0.runs }
    if let old, !old.isDamaged { return old }
    await closeRuns()
    let storage = DerivedFileDirectory(
      PosixFileSystem(), .terms, dataDirectory: directory,
      reserveByteCount: node.status().disk.reserveByteCount
    ) { [logger] note in
      guard case .failed(let problem) = note else { return }
      logger.warning("the search index cannot merge its runs", metadata: ["reason": "\(problem)"])
    }
    let runs: TermIndex? = try await node.readFiles(for: .longRead) { [self] _ in
      if terms.isOn { return try TermIndex(in: storage, settings: terms.mark, mark: mark) }
      for events in storage.ranges() { storage.remove(events) }
      return nil
    }
    if old != nil || runs?.hasDroppedRuns == true {
      logger.warning(
        """
        a part of the search index is missing or corrupted, or belongs to another history, release \
        or setting; it is rebuilt
        """)
    }
    progress.withLock { $0.runs = runs }
    return runs
  }

  /// Saves the open run if that is possible, so that its events need not be read again.
  private func closeRuns() async {
    let runs: TermIndex? = progress.withLock {
      $0.search.ready = nil
      $0.isSealOverdue = false
      return $0.runs.take()
    }
    guard let runs else { return }
    // A new task, because the pool runs nothing for one that is cancelled.
    await Task {
      try? await seal(runs)
      try? await writers.runBelowPayments { runs.close() }
    }.value
  }

  /// Returns false if the open run could not be sealed. If it is full, searches then wait for the
  /// next attempt, while the store goes on alone.
  private func trySeal(_ runs: TermIndex) async -> Bool {
    do { try await seal(runs) } catch {
      guard runs.isSealDue, !Task.isCancelled else { return false }
      if !progress.withLock({ exchange(&$0.isSealOverdue, with: true) }) {
        logger.error("indexing has stalled", metadata: ["reason": "\(error)"])
      }
      return false
    }
    progress.withLock { $0.isSealOverdue = false }
    return true
  }

  private func seal(_ runs: TermIndex) async throws {
    let needed: UInt64 = keptByteCount + UInt64(runs.sealByteCountMax)
    try await writers.runBelowPayments { [directory] in
      guard PosixFileSystem().freeByteCount(directory) ?? .max >= needed else {
        throw FullDiskError()
      }
      try runs.seal()
    }
  }

  private typealias WindowAhead = (start: EventSequence, task: Task<IndexWindow, any Error>)

  /// Returns the next window of the log, or nil if there is no further event. `ahead` reads the one
  /// after it meanwhile, so two windows are in memory at most.
  private func next(for indexer: Indexer, through end: AppliedEnd, _ ahead: inout WindowAhead?)
    async throws -> IndexWindow?
  {
    let after: EventSequence = indexer.position
    guard after < end.sequence else { return nil }
    func read(after sequence: EventSequence) -> Task<IndexWindow, any Error> {
      Task { [limit = indexer.limit(after: sequence)] in
        try await IndexWindow.read(
          after: sequence, limit: limit, through: end, terms: terms, from: node, queue: queue)
      }
    }
    // The runs skip the events of a run that was waiting behind a gap.
    let prepared: Task<IndexWindow, any Error>? = ahead.take().flatMap {
      $0.start == after ? $0.task : nil
    }
    let window: IndexWindow = try await (prepared ?? read(after: after)).value
    guard window.end > after else { return nil }
    if window.end < end.sequence { ahead = (window.end, read(after: window.end)) }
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
