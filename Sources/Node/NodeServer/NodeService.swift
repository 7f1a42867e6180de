import Glibc
package import Logging
import NIOCore
import NIOPosix
import ServiceLifecycle
import Synchronization

/// A complete node as a service.
///
/// It recovers its log, joins its cluster and serves HTTP. On graceful shutdown it answers or
/// refuses the requests in flight, hands leadership over, and makes everything durable.
package struct NodeService: Service {
  private let settings: NodeSettings
  private let logger: Logger
  private let manager: ServiceManager

  /// Creates a node without starting it.
  package init(
    settings: NodeSettings, logger: Logger, manager: ServiceManager = ServiceManager([:])
  ) {
    self.settings = settings
    self.manager = manager
    self.logger = logger
  }

  /// Starts the node, and returns after its shutdown.
  package func run() async throws {
    let running = try await start()
    let watchdog = manager.watch { await running.state() }
    var failure: (any Error)?
    let shutdown = ShutdownWatch(logger: logger) { running.isStalled }
    defer { shutdown.end() }
    await withGracefulShutdownHandler {
      do { try await running.serve { manager.notify("READY=1") } } catch { failure = error }
    } onGracefulShutdown: {
      shutdown.begin()
    }
    watchdog?.cancel()
    await manager.patiently(status: { "STOPPING=1\nSTATUS=stopping" }) { await running.stop() }
    if let failure { throw failure }
  }

  /// Reads the log on a thread of its own, so that signals are handled also with one processor.
  private func start() async throws -> NodeAssembly {
    let progress = StartProgress(writesSnapshots: settings[.snapshotEvents] > 0, logger: logger)
    let thread = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let leaving = Mutex<Task<Void, Never>?>(nil)
    defer {
      leaving.withLock { $0?.cancel() }
      thread.shutdownGracefully { _ in }
    }
    return try await withGracefulShutdownHandler {
      try await manager.patiently(status: { "STATUS=" + progress.report.text }) {
        try await withTaskExecutorPreference(LoopExecutor(thread.next())) {
          try await NodeAssembly.start(settings, progress, logger: logger)
        }
      }
    } onGracefulShutdown: {
      leaving.withLock { $0 = Task.detached { await leave(progress) } }
    }
  }

  /// Ends the process unless the start ends soon. A start may be killed at any point.
  private func leave(_ progress: StartProgress) async {
    async let saved: Void = progress.saveBeforeExit()
    try? await Task.sleep(for: .seconds(1))
    await saved
    guard !Task.isCancelled else { return }
    logger.notice("stopped before the node had started")
    LogQueue.standardError.flush()
    _exit(0)
  }
}
