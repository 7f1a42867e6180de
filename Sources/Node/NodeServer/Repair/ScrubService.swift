import Bytes
import HostFiles
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import Replica
import SegmentLog
import Synchronization

/// Checks the sealed segments of a running node, and repairs damage with batches from other nodes.
///
/// `@unchecked Sendable`: `plan`, `segment` and `task` are used on `loop` only, `scrubber` by one
/// job of `pool` at a time; the rest is immutable or under a lock.
final class ScrubService: @unchecked Sendable {
  private static let tickMilliseconds: Int64 = 100

  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let storage: StorageQueue<PosixFileSystem>
  private let transport: PeerTransport
  private let clock: CorrectedClock
  private let counters: NodeCounters
  private let logger: Logger
  private let scrubber: ScrubberBox
  private var plan: ScrubPlan
  private var task: RepeatedTask?
  /// The segment of the last check.
  private var segment: SealedSegment?
  private let published = Mutex(ScrubProgress())

  /// `pool` must be started. The first pass starts at a random index up to `last`, the log's end.
  init(
    _ settings: NodeSettings, loop: any EventLoop, pool: NIOThreadPool,
    storage: StorageQueue<PosixFileSystem>, transport: PeerTransport, clock: CorrectedClock,
    last: LogIndex, counters: NodeCounters, logger: Logger
  ) {
    self.counters = counters
    self.loop = loop
    self.pool = pool
    self.storage = storage
    self.transport = transport
    self.clock = clock
    self.logger = logger
    plan = ScrubPlan(
      bytesPerSecond: UInt64(settings[.scrubBytes]),
      pauseNanoseconds: Int64(settings[.scrubPause]) * 1_000_000_000,
      position: LogIndex(UInt64.random(in: 0...last.rawValue)),
      at: clock.host.now().monotonicNanoseconds)
    scrubber = ScrubberBox(
      SegmentScrubber(PosixFileSystem(), logDirectory: settings.dataDirectory + "/log"))
  }

  /// The present progress, from any thread.
  var progress: ScrubProgress { published.withLock { $0 } }

  /// Starts the checks. On the loop.
  func start() {
    let tick = TimeAmount.milliseconds(Self.tickMilliseconds)
    task = loop.scheduleRepeatedTask(initialDelay: tick, delay: tick) { _ in
      self.carryOut(self.plan.tick(at: self.now))
    }
  }

  /// Starts no further checks. On the loop.
  func stop() { task?.cancel() }

  /// A connection to the peer was established or closed. On the loop.
  func setConnected(_ peer: NodeID, _ isConnected: Bool) {
    plan.setConnected(peer, isConnected)
  }

  /// A node sent batches for a repair. On the loop.
  func received(_ answer: BatchesAnswer, from peer: NodeID) {
    carryOut(plan.received(answer, from: peer, at: now))
  }

  /// Reports a read error, from any thread. If it is damage, the segment is checked soon.
  func met(_ error: LogError) {
    guard let segment = error.damagedSegment else { return }
    suspect(segment)
  }

  /// Checks the segment soon. From any thread.
  func suspect(_ segment: SegmentID) { loop.execute { self.plan.suspect(segment) } }

  private var now: Int64 { clock.host.now().monotonicNanoseconds }

  private func carryOut(_ order: ScrubPlan.Order?) {
    switch order {
    case nil: break
    case .check(let target):
      storage.sealedSegment(target) { segment in
        guard let segment else { return self.checked(nil) }
        self.segment = segment
        let isNeeded = target == .segment(segment.id)
        self.run(
          { scrubber throws(LogError) in try scrubber.check(segment, isNeeded) }, self.checked)
      }
    case .ask(let request, let peer):
      transport.send(.batchesRequest(request), to: peer)
      transport.flush()
    case .restore(let batches):
      run({ scrubber throws(LogError) in try scrubber.restore(batches) }) { finding in
        self.plan.repaired(finding, at: self.now)
      }
    }
    report()
  }

  private func checked(_ finding: ScrubFinding?) {
    plan.checked(finding, at: now)
    report()
  }

  /// Runs `body` on the pool, and `then` with its result on the loop.
  private func run(
    _ body: @escaping @Sendable (ScrubberBox) throws(LogError) -> ScrubFinding,
    _ then: @escaping @Sendable (ScrubFinding) -> Void
  ) {
    pool.submit { [scrubber, loop] state in
      guard case .active = state else { return }
      HostThread.giveWay()
      let result = Result { () throws(LogError) in try body(scrubber) }
      loop.execute {
        switch result {
        case .success(let finding): then(finding)
        case .failure(let error):
          guard let segment = self.segment else { preconditionFailure("a check comes first") }
          self.plan.failed(error, in: segment, at: self.now)
        }
        self.report()
      }
    }
  }

  private func report() {
    published.withLock { progress in
      progress.damaged = plan.damaged
      progress.checkedCount = plan.checkedCount
      progress.repairedCount = plan.repairedCount
      if progress.passCount < plan.passCount {
        progress.lastPassNanoseconds = clock.nanoseconds
      }
      progress.passCount = plan.passCount
    }
    for note in plan.takeNotes() { log(note) }
  }

  private func log(_ note: ScrubPlan.Note) {
    switch note {
    case .outOfReach(let segment):
      guard !counters.isArchiveAbsent.exchange(true, ordering: .relaxed) else { return }
      logger.error(ArchiveService.absence, metadata: ["segment": "\(segment)"])
    case .damaged(let stretch):
      counters.foundDamage(in: .log)
      logger.error(
        "a part of a sealed segment is corrupted", metadata: stretch.metadata)
    case .repaired(let segment):
      logger.notice("a sealed segment is repaired", metadata: ["segment": "\(segment)"])
    case .noCopy(let index, let segment):
      logger.error(
        "no connected node has an intact copy of a corrupted batch; retrying",
        metadata: ["segment": "\(segment)", "batch": "\(index.rawValue)"])
    case .failed(let error):
      logger.error(
        "a sealed segment cannot be checked", metadata: ["error": "\(error.sentence)"])
    }
  }
}

extension DamagedStretch {
  /// Position and extent of the damage, for the log.
  var metadata: Logger.Metadata {
    let missing = missing.map { "\($0.lowerBound.rawValue)–\($0.upperBound.rawValue)" }
    return [
      "segment": "\(segment)", "bytes": "\(bytes)", "batches": "\(missing ?? "none")",
      "reason": "\(reason.sentence)",
    ]
  }
}

/// `@unchecked Sendable`: used by one job at a time (see ``ScrubService``).
private final class ScrubberBox: @unchecked Sendable {
  private var scrubber: SegmentScrubber<PosixFileSystem>

  init(_ scrubber: consuming SegmentScrubber<PosixFileSystem>) { self.scrubber = scrubber }

  func check(_ segment: SealedSegment, _ isNeeded: Bool) throws(LogError) -> ScrubFinding {
    try scrubber.check(segment, isNeeded: isNeeded)
  }

  func restore(_ batches: [Batch]) throws(LogError) -> ScrubFinding {
    try scrubber.restore(batches)
  }
}
