import HostFiles
import Ledger
import NIOCore
import NIOPosix
import Replica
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

  private let loop: any EventLoop
  private let batches: NIOThreadPool
  private let ledger: NIOThreadPool
  private let searches: NIOThreadPool
  private let lists: NIOThreadPool
  private let lookups: NIOThreadPool
  /// Functions that wait for the ledger, to read it on the ledger stage.
  private let readings = Mutex<[@Sendable (LedgerWork) -> Void]>([])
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
  func lookup<R: Sendable>(_ search: @escaping @Sendable () throws -> R) async throws -> R {
    try await lookups.runBelowPayments(search)
  }

  /// Searches for the payments of a submission that may be old, until a file cannot be read or the
  /// deadline has passed. It has a thread of its own: a new single payment that the filter suspects
  /// by mistake must not wait for lists.
  func search(
    for records: SubmittedRecords, in files: OldTransactionFiles,
    until deadline: ContinuousClock.Instant
  ) async -> ListSearch {
    var search = ListSearch()
    do {
      let payments = try await lists.runBelowPayments { records.identities }
      for first in stride(from: 0, to: payments.count, by: Self.searchStepCount) {
        let step = payments[first...].prefix(Self.searchStepCount)
        let found = try await lists.runBelowPayments {
          ContinuousClock.now < deadline ? try files.search(for: step) : nil
        }
        guard let found else { return search }
        search.found += found
        search.count += step.count
      }
    } catch {
      // Otherwise the node is stopping.
      search.failure = error as? TransactionHistoryError
    }
    return search
  }

  func build(_ work: BatchWork) {
    batches.submit { [self] state in
      guard case .active = state else { return }
      var work = work
      work.run()
      let built = work
      loop.execute { self.built?(built) }
    }
  }

  func apply(_ work: LedgerWork) {
    ledger.submit { [self] state in
      guard case .active = state else { return }
      var work = work
      work.run()
      for reading in takeReadings() { reading(work) }
      let applied = work
      loop.execute { self.applied?(applied) }
    }
  }

  /// Lets `body` read the ledger with the next work of the ledger stage.
  func read(_ body: @escaping @Sendable (LedgerWork) -> Void) {
    readings.withLock { $0.append(body) }
  }

  /// Whether a function still waits for the ledger.
  var hasReadings: Bool { readings.withLock { !$0.isEmpty } }

  private func takeReadings() -> [@Sendable (LedgerWork) -> Void] {
    readings.withLock { readings in
      let taken = readings
      readings.removeAll()
      return taken
    }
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
