import LedgerRecords
import HostFiles
import HybridTime
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import SegmentLog
import Synchronization

/// Moves old segments to the archive, following the cluster's rules `archive.after_days` and
/// `retain.days`.
///
/// `@unchecked Sendable`: `task`, `isMoving` and `hasTold` are used on `loop` only; the rest is
/// immutable.
final class ArchiveService: @unchecked Sendable {
  private static let intervalSeconds: Int64 = 60
  private static let firstMilliseconds: Int64 = 2000
  private static let dayNanoseconds: Int64 = 86_400_000_000_000
  /// Segments that are moved before snapshots and repairs get the thread.
  private static let stepCount = 4

  static let absence: Logger.Message =
    "the archive is not accessible: mount it. Until then, segments are neither moved nor checked"

  private let log: String
  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let mover: SegmentMover<PosixFileSystem>?
  private let environment: ServerEnvironment
  private let logger: Logger
  private var task: RepeatedTask?
  private var isMoving = false
  private var hasTold = false

  /// Creates the service. `pool` must be started. `archive`: the target directory; if it is empty,
  /// nothing is moved.
  init(
    loop: any EventLoop, pool: NIOThreadPool, log: String, archive: String,
    environment: ServerEnvironment, logger: Logger
  ) {
    self.log = log
    self.loop = loop
    self.pool = pool
    mover = archive.isEmpty ? nil : SegmentMover(PosixFileSystem(), log: log, archive: archive)
    self.environment = environment
    self.logger = logger
  }

  /// Starts to check regularly for old segments. On the loop.
  func start() {
    task = loop.scheduleRepeatedTask(
      initialDelay: .milliseconds(Self.firstMilliseconds), delay: .seconds(Self.intervalSeconds)
    ) { _ in
      self.checkReach()
      self.look()
    }
  }

  private func checkReach() {
    pool.submit { [log, logger, counters = environment.counters] state in
      guard case .active = state else { return }
      let isAbsent = PosixFileSystem().isArchiveAbsent(of: log)
      guard counters.isArchiveAbsent.exchange(isAbsent, ordering: .relaxed) != isAbsent else {
        return
      }
      if isAbsent {
        logger.error(Self.absence)
      } else {
        logger.notice("the archive is accessible again")
      }
    }
  }

  /// Stops the checks. On the loop.
  func stop() { task.take()?.cancel() }

  private func look() {
    let policy = environment.currentSnapshot().policy
    let days = Int64(policy[.archiveAfterDays])
    guard days > 0, !isMoving else { return }
    guard let mover else {
      if !hasTold {
        logger.warning(
          """
          the rule archive.after_days is set, but this node has no archive.directory: its old \
          segments stay in the log
          """
        )
      }
      hasTold = true
      return
    }
    isMoving = true
    let retained = Int64(policy[.retainDays])
    let now = environment.readClock().correctedNanoseconds
    let time = now - days * Self.dayNanoseconds
    let expiry = retained > 0 ? time - retained * Self.dayNanoseconds : nil
    pool.submit { [loop] state in
      guard case .active = state else { return }
      HostThread.giveWay()
      let result = Result { () throws(LogError) in
        try mover.move(before: time, expiry: expiry, countMax: Self.stepCount)
      }
      loop.execute { self.moved(result) }
    }
  }

  private func moved(_ result: Result<[MovedSegment], LogError>) {
    isMoving = false
    switch result {
    case .success(let moved):
      for segment in moved {
        logger.notice(
          "a segment was moved to the archive",
          metadata: ["segment": "\(segment.segment)", "path": "\(segment.path)"])
      }
      if moved.count == Self.stepCount, task != nil { look() }
    case .failure(let error):
      logger.warning(
        "a segment could not be moved to the archive", metadata: ["error": "\(error.sentence)"])
      environment.counters.archiveFailureCount.add(1, ordering: .relaxed)
      environment.scrub.met(error)
    }
  }
}
