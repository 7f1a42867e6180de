import Glibc
import HostFiles
import Logging
import Synchronization

/// Ends a process whose graceful shutdown waits for a disk or a ledger that hangs.
///
/// Nothing is lost by that, because what is not durable was never acknowledged.
final class ShutdownWatch: Sendable {
  /// The time in which a stalled node hands its role over and responds to its clients.
  private static let stalledPatience: Duration = .seconds(5)
  /// The time for any other shutdown. Its steps take seconds unless a disk hangs unnoticed, because
  /// even the last snapshot has a time limit. The packages allow 90 s before they kill.
  private static let patience: Duration = .seconds(80)

  private let isOver = Atomic(false)
  private let hasLogged = Atomic(false)
  private let isStalled: @Sendable () -> Bool
  private let logger: Logger

  init(logger: Logger, isStalled: @escaping @Sendable () -> Bool) {
    self.logger = logger
    self.isStalled = isStalled
  }

  /// Begins to watch, on a thread of its own, because the stall may hold up all pools.
  func begin() {
    let began: ContinuousClock.Instant = .now
    HostThread.detached { [self] in
      while !isOver.load(ordering: .relaxed) {
        if .now - began > (isStalled() ? Self.stalledPatience : Self.patience) { abort() }
        usleep(100_000)
      }
    }
  }

  /// Notes that the shutdown has ended by itself.
  func end() { isOver.store(true, ordering: .relaxed) }

  private func abort() -> Never {
    // The log may be a file on the same disk, so the last message is not awaited for long.
    HostThread.detached { [self] in
      logger.critical(
        isStalled()
          ? "stopping at once, because the node's disk or ledger does not respond"
          : "stopping at once, because the shutdown takes too long; check the node's disk")
      LogQueue.standardError.flush()
      hasLogged.store(true, ordering: .relaxed)
    }
    for _ in 0..<200 where !hasLogged.load(ordering: .relaxed) { usleep(10_000) }
    endSockets()
    _exit(HostOutput.failureStatus)
  }

  /// The kernel keeps a process, with its sockets, until its flush returns. Clients would then wait
  /// for a node that is gone.
  private func endSockets() {
    // An event loop may trap when a socket ends beneath it. Its thread then waits for the exit.
    for number in [SIGILL, SIGTRAP, SIGABRT] { signal(number) { _ in while true { pause() } } }
    guard let directory = opendir("/proc/self/fd") else { return }
    let nameOffset: Int = MemoryLayout<dirent>.offset(of: \.d_name) ?? 0
    while let entry = readdir(directory) {
      let name = String(
        cString: (UnsafeRawPointer(entry) + nameOffset).assumingMemoryBound(to: CChar.self))
      // Standard error may be a socket too.
      if let descriptor = Int32(name), descriptor > STDERR_FILENO {
        shutdown(descriptor, Int32(SHUT_RDWR))
      }
    }
  }
}
