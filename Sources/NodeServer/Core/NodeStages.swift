import HostFiles
import Ledger
import NIOCore
import NIOPosix
import Replica
import Synchronization

/// The batch stage and the ledger stage: two threads that do for the event loop what grows with a
/// batch or with the number of accounts. A third one searches for submitted payments that may be
/// old, and a fourth one for those that readers ask for.
///
/// `@unchecked Sendable`: `built`, `applied` and `searched` are set before the first work, and
/// called on `loop` only; the rest is immutable or under a lock.
final class NodeStages: @unchecked Sendable {
  /// Payments of a list that are searched for before others have their turn. A new payment that the
  /// filter suspects by mistake waits for the same thread.
  private static let searchStepCount = 64

  private let loop: any EventLoop
  private let batches: NIOThreadPool
  private let ledger: NIOThreadPool
  private let searches: NIOThreadPool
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
    lookups: NIOThreadPool
  ) {
    self.loop = loop
    self.batches = batches
    self.ledger = ledger
    self.searches = searches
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

  /// Searches for the payments of a submission that may be old.
  func search(
    for records: SubmittedRecords, in files: OldTransactionFiles
  ) async throws -> [KnownPayment] {
    let payments = try await searches.runBelowPayments { records.identities }
    var found: [KnownPayment] = []
    for first in stride(from: 0, to: payments.count, by: Self.searchStepCount) {
      let step = payments[first...].prefix(Self.searchStepCount)
      found += try await searches.runBelowPayments { try files.search(for: step) }
    }
    return found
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
