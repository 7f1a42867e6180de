import LedgerRecords
import HostFiles
import Ledger
import NIOCore
import NIOPosix
import NodeAPI
import Replica
import SegmentLog
import Synchronization

/// The batch stage and the ledger stage: two threads that do for the event loop what grows with a
/// batch or with the number of accounts. Three more search for payments that may be old: for
/// single payments, for lists, and for readers.
///
/// `@unchecked Sendable`: `built`, `applied` and `searched` are set before the first work, and
/// called on `loop` only; the rest is immutable or under a lock.
final class NodeStages: @unchecked Sendable {
  /// Payments of a list that are searched for before other lists have their turn.
  private static let searchStepCount = 64
  /// Most lists that are being searched for.
  static let listCountMax = 64
  /// Most searches for readers that wait or run.
  static let lookupCountMax = 256

  private let loop: any EventLoop
  private let batches: NIOThreadPool
  private let ledger: NIOThreadPool
  private let searches: NIOThreadPool
  private let lists: NIOThreadPool
  private let lookups: NIOThreadPool
  private let listLimit = RequestLimit(listCountMax)
  private let lookupLimit = RequestLimit(lookupCountMax)
  private let readings = Mutex(WaitingReads<@Sendable (LedgerWork) -> @Sendable () -> Void>())
  /// Called on `loop` with each batch.
  var built: ((BatchWork) -> Void)?
  /// Called on `loop` when the ledger is back.
  var applied: ((LedgerWork) -> Void)?
  /// Called on `loop` when a search has ended.
  var searched: ((SubmissionSearch) -> Void)?

  /// Creates the stages. Each pool must be started and have one thread.
  init(
    loop: any EventLoop, batches: NIOThreadPool, ledger: NIOThreadPool, searches: NIOThreadPool,
    lists: NIOThreadPool, lookups: NIOThreadPool
  ) {
    self.loop = loop
    self.batches = batches
    self.ledger = ledger
    self.searches = searches
    self.lists = lists
    self.lookups = lookups
  }

  func search(_ work: SubmissionSearch) {
    searches.submit { [self] state in
      guard case .active = state else { return }
      HostThread.giveWay()
      var work = work
      work.run()
      let searched = work
      loop.execute { self.searched?(searched) }
    }
  }

  /// Runs a search for a reader. It has a thread of its own, so that no payment waits for it.
  /// Throws ``ReadProblem/busy(retryAfterSeconds:)`` if too many wait.
  func lookup<R: Sendable>(_ search: @escaping @Sendable () throws -> R) async throws -> R {
    try await lookupLimit.run { try await lookups.runBelowPayments(search) }
  }

  /// Searches for the payments of a submission that may be old, until a file cannot be read or the
  /// deadline has passed. It has a thread of its own: a new single payment that the filter suspects
  /// by mistake must not wait for lists. Searches for none if too many lists wait.
  func search(
    for records: SubmittedRecords, in files: OldTransactionFiles,
    until deadline: ContinuousClock.Instant
  ) async -> ListSearch {
    var search = ListSearch()
    do {
      try await listLimit.run {
        let payments = try await lists.runBelowPayments { records.identities }
        for first in stride(from: 0, to: payments.count, by: Self.searchStepCount) {
          let step = payments[first...].prefix(Self.searchStepCount)
          let found = try await lists.runBelowPayments {
            ContinuousClock.now < deadline ? try files.search(for: step) : nil
          }
          guard let found else { return }
          search.found += found
          search.count += step.count
        }
      }
    } catch {
      // Otherwise the node is busy or stopping.
      search.failure = error as? TransactionHistoryError
    }
    return search
  }

  func build(_ work: BatchWork) {
    batches.submit { [self] state in
      guard case .active = state else { return }
      var work = work
      work.run(beside: Beside { HostThread.beside($0) })
      let built = work
      loop.execute { self.built?(built) }
    }
  }

  func apply(_ work: LedgerWork) {
    ledger.submit { [self] state in
      guard case .active = state else { return }
      var work = work
      work.run()
      let answers = readings.withLock { $0.take() }.map { $0(work) }
      let applied = work
      loop.execute {
        // In this order, no reader knows more than the loop, which has the rights.
        self.applied?(applied)
        for answer in answers { answer() }
      }
    }
  }

  /// Lets `body` read the ledger after a work of the ledger stage. `isLong`: it takes milliseconds.
  func read<R: Sendable>(
    isLong: Bool = false, _ body: @escaping @Sendable (LedgerWork) -> R
  ) -> EventLoopFuture<R> {
    let promise = loop.makePromise(of: R.self)
    readings.withLock {
      $0.add(
        { work in
          let result = body(work)
          return { promise.succeed(result) }
        }, isLong: isLong)
    }
    return promise.futureResult
  }

  /// Whether a function still waits for the ledger.
  var hasReadings: Bool { readings.withLock { !$0.isEmpty } }
}

/// Reads that wait for the ledger. Payments wait while they run, so only one long read runs between
/// two works of the ledger stage.
struct WaitingReads<Read> {
  private var short: [Read] = []
  private var long: [Read] = []

  var isEmpty: Bool { short.isEmpty && long.isEmpty }

  mutating func add(_ read: Read, isLong: Bool) {
    if isLong { long.append(read) } else { short.append(read) }
  }

  /// Removes and returns the reads that run next: all short ones, and the oldest long one.
  mutating func take() -> [Read] {
    defer { short = [] }
    return long.isEmpty ? short : short + [long.removeFirst()]
  }
}

/// What the search for the old payments of a submission has found.
struct ListSearch {
  /// The payments that the log has, in the order of the submission.
  var found: [KnownPayment] = []
  /// Number of payments that were searched for, from the first one on.
  var count = 0
  /// Why the search ended early, if a file could not be read.
  var failure: TransactionHistoryError?
}
