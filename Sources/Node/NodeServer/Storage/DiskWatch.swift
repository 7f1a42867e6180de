import HostFiles
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import SegmentLog
import Synchronization

/// Checks the free disk space regularly, and reports changes to the node and its storage.
///
/// `@unchecked Sendable`: `room`, `task` and `isLooking` are used on `loop` only; the rest is
/// immutable or under a lock.
final class DiskWatch: @unchecked Sendable {
  private static let intervalMilliseconds: Int64 = 200

  private let loop: any EventLoop
  private let pool: NIOThreadPool
  private let directory: String
  private let logger: Logger
  private var room: DiskRoom
  private var task: RepeatedTask?
  private var isLooking = false
  private let published: Mutex<DiskRoom>
  /// Called on the loop when a limit was crossed.
  var changed: ((DiskRoom) -> Void)?

  /// Watches the file system of the data directory. `pool` must be started.
  init(_ settings: NodeSettings, loop: any EventLoop, pool: NIOThreadPool, logger: Logger) {
    self.loop = loop
    self.pool = pool
    directory = settings.dataDirectory
    self.logger = logger
    room = DiskRoom(reserveByteCount: UInt64(settings[.storageReserve]))
    published = Mutex(room)
  }

  /// The result of the last check, from any thread.
  var current: DiskRoom { published.withLock { $0 } }

  /// Starts the checks. On the loop.
  func start() {
    task = loop.scheduleRepeatedTask(
      initialDelay: .zero, delay: .milliseconds(Self.intervalMilliseconds)
    ) { _ in self.look() }
  }

  /// Stops the checks. On the loop.
  func stop() { task?.cancel() }

  private func look() {
    // If the file system does not answer, no further checks are queued.
    guard !isLooking else { return }
    isLooking = true
    pool.submit { [directory, loop] state in
      guard case .active = state else { return }
      let free = PosixFileSystem().freeByteCount(directory)
      loop.execute { self.looked(free) }
    }
  }

  private func looked(_ free: UInt64?) {
    isLooking = false
    guard let free else { return }
    let before = room
    room.look(freeByteCount: free, now: Int64(NIODeadline.now().uptimeNanoseconds))
    published.withLock { $0 = room }
    guard room.isShort != before.isShort || room.isExhausted != before.isExhausted else { return }
    report(before)
    changed?(room)
  }

  private func report(_ before: DiskRoom) {
    let metadata: Logger.Metadata = [
      "free_bytes": "\(room.freeByteCount ?? 0)", "reserve_bytes": "\(room.reserveByteCount)",
    ]
    if room.isExhausted, !before.isExhausted {
      logger.critical(
        "the disk is almost full: nothing more is written to the log", metadata: metadata)
    } else if !room.isExhausted, room.isShort, !before.isShort {
      logger.error("the disk is nearly full: payments are refused", metadata: metadata)
    } else if room.isShort {
      logger.notice(
        "writing to the log has resumed; payments are still refused", metadata: metadata)
    } else {
      logger.notice("the disk has enough free space again", metadata: metadata)
    }
  }
}
