package import Logging
import ServiceLifecycle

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
    let running = try await manager.patiently("STATUS=reading the log") {
      try await NodeAssembly.start(settings, logger: logger)
    }
    let watchdog = manager.watch { await running.state() }
    var failure: (any Error)?
    do { try await running.serve { manager.notify("READY=1") } } catch { failure = error }
    watchdog?.cancel()
    await manager.patiently("STOPPING=1\nSTATUS=stopping") { await running.stop() }
    if let failure { throw failure }
  }
}
