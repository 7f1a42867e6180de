import Bytes
import HostFiles
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization

/// Writes the node's ledger snapshots on a separate thread, one at a time, while the node runs.
///
/// `@unchecked Sendable`: all variables are used on `loop` only; the rest is immutable.
final class SnapshotQueue: @unchecked Sendable {
  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let directory: SnapshotDirectory<PosixFileSystem>
  private let logger: Logger
  private var schedule: SnapshotSchedule
  private var isBusy = false
  private var isStopping = false
  private var waiters: [EventLoopPromise<Void>] = []
  /// Whether a stopping node no longer waits for its snapshot.
  private let isGivenUp = Atomic(false)
  /// Maximum time that a stopping node waits. A snapshot only shortens the next start.
  private static let stopPatience = TimeAmount.seconds(5)
  /// Time until the ledger is asked again, if it could not give an image.
  private static let retryDelay = TimeAmount.milliseconds(100)

  /// Creates the queue. `pool` must be started and have one thread.
  init(
    loop: any EventLoop, pool: NIOThreadPool, directory: SnapshotDirectory<PosixFileSystem>,
    schedule: SnapshotSchedule, logger: Logger
  ) {
    self.loop = loop
    self.pool = pool
    self.directory = directory
    self.schedule = schedule
    self.logger = logger
  }

  /// Asks the ledger for an image of itself. Set it before the first segment is sealed.
  var image: (() -> EventLoopFuture<StateImage?>)?

  /// Whether no snapshots are written because the disk is short of space. On the loop.
  var isHeld = false

  /// Segments were sealed and are durable. On the loop.
  func sealed(_ seals: [SegmentSeal]) {
    for seal in seals where !isHeld && schedule.sealed(seal) { begin() }
  }

  /// Removes a damaged snapshot, and writes a new one. On the loop.
  func replace(_ damaged: SnapshotID) {
    guard !isHeld, !isStopping, schedule.damaged() else { return }
    logger.error(
      "a ledger snapshot is corrupted, and is replaced", metadata: ["snapshot": "\(damaged)"])
    pool.submit { [directory] _ in try? directory.remove(damaged) }
    begin()
  }

  /// Waits for the snapshot that is being written. Then writes a last one, if it shortens the next
  /// start enough. Both end after ``stopPatience``. `sequence`: the last applied event. On the
  /// loop.
  func stop(after sequence: EventSequence) -> EventLoopFuture<Void> {
    isStopping = true
    loop.assumeIsolated().scheduleTask(in: Self.stopPatience) { [self] in
      isGivenUp.store(true, ordering: .relaxed)
    }
    return idle().flatMap { [self] in
      if !isHeld, schedule.stopping(sequence) { begin() }
      return idle()
    }
  }

  private func idle() -> EventLoopFuture<Void> {
    let promise = loop.makePromise(of: Void.self)
    if isBusy { waiters.append(promise) } else { promise.succeed() }
    return promise.futureResult
  }

  private func begin() {
    isBusy = true
    guard let image else { return finish(.success(nil), .zero) }
    image().assumeIsolated().whenComplete { [self] result in
      if let image = (try? result.get()) ?? nil { return write(image) }
      if self.isStopping { return finish(.success(nil), .zero) }
      loop.assumeIsolated().scheduleTask(in: Self.retryDelay) { self.begin() }
    }
  }

  private func write(_ image: StateImage) {
    pool.submit { [self] state in
      guard case .active = state else { return }
      HostThread.giveWay()
      let start = ContinuousClock.now
      let result = Result { () throws(SnapshotProblem) -> WrittenSnapshot? in
        try directory.write(image) { self.isGivenUp.load(ordering: .relaxed) }
      }
      let took = ContinuousClock.now - start
      loop.execute { self.finish(result, took) }
    }
  }

  private func finish(_ result: Result<WrittenSnapshot?, SnapshotProblem>, _ took: Duration) {
    isBusy = false
    switch result {
    case .success(let written):
      schedule.built(written)
      if let written {
        logger.info(
          "ledger snapshot written",
          metadata: [
            "snapshot": "\(written.id)", "events": "\(written.lastSequence.rawValue)",
            "bytes": "\(written.byteCount)", "took": "\(took)",
          ])
      }
    case .failure(let problem):
      schedule.built(nil)
      logger.warning("no ledger snapshot could be written", metadata: ["reason": "\(problem)"])
    }
    // HAZARD: a waiter may begin the next snapshot, and wait for it too.
    let waiting = waiters
    waiters.removeAll()
    for waiter in waiting { waiter.succeed() }
  }
}

extension Logger {
  /// Logs that a snapshot was not used, and why.
  func snapshotPassedOver(_ note: SnapshotNote) {
    warning(
      "a ledger snapshot was skipped",
      metadata: ["snapshot": "\(note.id)", "reason": "\(note.problem)"])
  }
}
