import Synchronization

/// Remembers the signatures that were made in this process, so that they need not be verified.
///
/// For simulations, in which all nodes share one process and verifying would take a quarter of the
/// time. Any other signature, message or key is verified as usual. Its memory is not bounded.
package final class SignatureCache: Sendable {
  private struct Signed: Equatable {
    let publicKey: [UInt8]
    let message: [UInt8]
  }

  /// The cache that keys and signers use; none in a node or an audit.
  @TaskLocal static var current: SignatureCache?

  private let bySignature = Mutex<[[UInt8]: Signed]>([:])

  /// Runs `body` with a new cache.
  package static func using<R>(_ body: () -> R) -> R {
    $current.withValue(SignatureCache(), operation: body)
  }

  func add(_ signature: [UInt8], of message: [UInt8], by publicKey: [UInt8]) {
    bySignature.withLock { $0[signature] = Signed(publicKey: publicKey, message: message) }
  }

  func contains(_ signature: [UInt8], of message: [UInt8], by publicKey: [UInt8]) -> Bool {
    bySignature.withLock { $0[signature] == Signed(publicKey: publicKey, message: message) }
  }
}
