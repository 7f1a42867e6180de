import HostFiles
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import Replica
import SegmentLog
import Telemetry

/// The node's storage thread. While one group of work is made durable, the next group collects.
/// This is the group commit.
///
/// `@unchecked Sendable`: `waiting` and `isBusy` are used on `loop` only, `worker` only on the one
/// thread of `pool`, by one job at a time.
final class StorageQueue<FileSystem: LogFileSystem>: @unchecked Sendable {
  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let worker: WorkerBox<FileSystem>
  private var waiting: [StorageWork] = []
  private var isBusy = false
  /// Builds and writes the footers of segments that end, so that no payment waits for them.
  private let indexer: NIOThreadPool
  /// Segments that wait for their footers, in order.
  private var ended: [SegmentSeal] = []
  private var isSealing = false
  /// Whether writing is paused because the disk has no space.
  private var isHeld = false
  private var idleWaiters: [EventLoopPromise<Void>] = []
  /// Called on `loop` with the result of each group, in order.
  var report: ((Result<StorageReport, LogError>) -> Void)?

  /// Creates the queue. `pool` and `indexer` must be started and have one thread each.
  init(
    loop: any EventLoop, pool: NIOThreadPool, indexer: NIOThreadPool,
    worker: consuming StorageWorker<FileSystem>,
    counters: NodeCounters
  ) {
    self.loop = loop
    self.pool = pool
    self.indexer = indexer
    self.worker = WorkerBox(worker, counters)
  }

  func append(_ work: [StorageWork]) {
    for item in work {
      if case .command(.seal(let seal)) = item, seal.keys != nil {
        ended.append(seal)
      } else {
        waiting.append(item)
      }
    }
    runNext()
    sealNext()
  }

  /// Seals the next segment that has ended. Later batches are written meanwhile.
  private func sealNext() {
    guard !isSealing, !isHeld, !ended.isEmpty else { return }
    isSealing = true
    var seal = ended.removeFirst()
    let (loop, pool, indexer, worker) = (loop, pool, indexer, worker)
    let built = indexer.runIfActive(eventLoop: loop) { [seal] in
      HostThread.beginLongWork()
      var seal = seal
      seal.buildIndex()
      return seal
    }
    // Freeing the keys takes milliseconds, so the indexer has the last reference to them.
    seal.dropIndex()
    let sealed = built.flatMap { seal in
      pool.runIfActive(eventLoop: loop) { try worker.footer(of: seal) }
    }.flatMap { footer in
      indexer.runIfActive(eventLoop: loop) {
        try footer?.write()
        return footer
      }
    }.flatMap { footer in
      pool.runIfActive(eventLoop: loop) { if let footer { worker.sealed(footer) } }
    }
    sealed.assumeIsolated().whenComplete { result in
      self.isSealing = false
      switch result {
      case .success:
        var report = StorageReport()
        report.sealed = [seal]
        self.report?(.success(report))
        self.sealNext()
        self.wakeIfIdle()
      case .failure(let error):
        // Otherwise the threads were stopped.
        if let error = error as? LogError { self.report?(.failure(error)) }
      }
    }
  }

  /// Looks up a sealed segment between two groups, and calls `body` with it on the loop. Does not
  /// call `body` if the pool is shut down.
  func sealedSegment(
    _ target: ScrubTarget, _ body: @escaping @Sendable (SealedSegment?) -> Void
  ) {
    pool.submit { [worker, loop] state in
      guard case .active = state else { return }
      let segment = worker.sealedSegment(target)
      loop.execute { body(segment) }
    }
  }

  /// Succeeds when all work appended so far is durable, except work that is paused.
  func drained() -> EventLoopFuture<Void> {
    let promise = loop.makePromise(of: Void.self)
    if isIdle { promise.succeed() } else { idleWaiters.append(promise) }
    return promise.futureResult
  }

  /// Whether no work was appended that is not durable yet. On the loop.
  var hasNoWork: Bool { !isBusy && waiting.isEmpty }

  private var isIdle: Bool { !isBusy && !isSealing }

  /// Pauses writing, or continues it. On the loop.
  func hold(_ isHeld: Bool) {
    self.isHeld = isHeld
    runNext()
    sealNext()
  }

  private func runNext() {
    guard !isBusy, !isHeld, !waiting.isEmpty else { return }
    isBusy = true
    let group = waiting
    waiting.removeAll(keepingCapacity: true)
    pool.submit { [worker, loop] state in
      let result: Result<StorageReport, LogError>
      switch state {
      case .active: result = worker.perform(group)
      case .cancelled: return
      }
      loop.execute { self.finish(result) }
    }
  }

  private func finish(_ result: Result<StorageReport, LogError>) {
    isBusy = false
    report?(result)
    guard case .success = result else { return }
    runNext()
    wakeIfIdle()
  }

  private func wakeIfIdle() {
    guard isIdle else { return }
    // A waiter may wait again.
    let waiting = idleWaiters
    idleWaiters.removeAll()
    for waiter in waiting { waiter.succeed() }
  }
}

/// `@unchecked Sendable`: used by one job at a time (see ``StorageQueue``).
private final class WorkerBox<FileSystem: LogFileSystem>: @unchecked Sendable {
  private var worker: StorageWorker<FileSystem>
  private let counters: NodeCounters

  init(_ worker: consuming StorageWorker<FileSystem>, _ counters: NodeCounters) {
    self.worker = worker
    self.counters = counters
  }

  func sealedSegment(_ target: ScrubTarget) -> SealedSegment? { worker.sealedSegment(target) }

  func footer(of seal: SegmentSeal) throws(LogError) -> UnwrittenFooter<FileSystem>? {
    try worker.footer(of: seal)
  }

  func sealed(_ footer: UnwrittenFooter<FileSystem>) { worker.sealed(footer) }

  func perform(_ group: [StorageWork]) -> Result<StorageReport, LogError> {
    func now() -> Int64 { Int64(NIODeadline.now().uptimeNanoseconds) }
    let start = now()
    do throws(LogError) {
      let report = try worker.perform(group, now: now)
      counters.storageSeconds.observe(nanoseconds: now() - start)
      if report.syncNanoseconds > 0 {
        counters.syncSeconds.observe(nanoseconds: report.syncNanoseconds)
      }
      return .success(report)
    } catch {
      return .failure(error)
    }
  }
}
