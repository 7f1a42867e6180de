import HostFiles
package import NIOPosix

extension NIOThreadPool {
  /// Runs work below the priority of payments. The thread keeps that priority, so the pool must not
  /// do anything that new payments wait for.
  package func runBelowPayments<T: Sendable>(_ body: @escaping @Sendable () throws -> T)
    async throws -> T
  {
    try await runIfActive {
      HostThread.giveWay()
      return try body()
    }
  }
}
