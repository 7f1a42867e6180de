package import Logging
import ServiceLifecycle

/// A complete node as a service.
///
/// It recovers its log, joins its cluster and serves HTTP. On graceful shutdown it answers or
/// refuses the requests in flight, hands leadership over, and makes everything durable.
package struct NodeService: Service {
  private let settings: NodeSettings
  private let logger: Logger

  /// Creates a node without starting it.
  package init(settings: NodeSettings, logger: Logger) {
    self.settings = settings
    self.logger = logger
  }

  /// Starts the node, and returns after its shutdown.
  package func run() async throws {
    let running = try await NodeAssembly.start(settings, logger: logger)
    do {
      try await running.serve()
    } catch {
      await running.stop()
      throw error
    }
    await running.stop()
  }
}
