package import SyncpayClient
package import TerminalKit

extension CommandFailure {
  /// Creates the failure of a command from an error of its own or of its client.
  package init(any error: any Error) {
    self =
      error as? CommandFailure ?? (error as? ClientError).map(Self.init)
      ?? CommandFailure(.unreachable, "\(error)")
  }

  /// Creates the failure of a command whose client has given up.
  package init(_ error: ClientError) {
    switch error {
    case .invalidOptions: self.init(.usage, error.description)
    case .rejected, .refused: self.init(.refused, error.description)
    case .inDoubt, .unavailable: self.init(.unreachable, error.description)
    }
  }
}
