package import TerminalKit
import SyncpayClient

/// Why a bucket cannot be used.
package enum BucketError: Error, Equatable, Sendable, CustomStringConvertible {
  /// Why a store does not serve, as far as that changes how a request is retried.
  package enum Outage: Sendable {
    /// The store asks for fewer requests.
    case throttled
    /// The store's certificate is not trusted, which no retry changes.
    case untrustedCertificate
    case other
  }

  /// A URL, a variable or a file of settings is invalid.
  case settings(String)
  /// The store has given no response, or says that it cannot serve now.
  case unreachable(String, cause: Outage = .other)
  /// The store refuses the request, with this code, or has no backup.
  case refused(String, code: String = "")
  /// An object that a backup needs is missing or changed. `reason` is a clause.
  case damaged(url: String, reason: String)
  /// A newer version wrote the manifest.
  case newerVersion(url: String)

  /// Returns whether the store has answered with this code.
  func has(code: String) -> Bool { if case .refused(_, code) = self { true } else { false } }

  /// `outage` is nil unless the store is unreachable.
  var outage: Outage? { if case .unreachable(_, let cause) = self { cause } else { nil } }

  package var description: String { failure.message }

  /// The command failure for this error.
  package var failure: CommandFailure {
    switch self {
    case .settings(let sentence): CommandFailure(.usage, sentence)
    case .unreachable(let sentence, _): CommandFailure(.unreachable, sentence)
    case .refused(let sentence, _): CommandFailure(.refused, sentence)
    case .damaged(let url, let reason): CommandFailure(.refused, "\(url): \(reason).")
    case .newerVersion(let url):
      CommandFailure(
        .newerVersion, "\(url) was written by a newer version of syncpay: use that one.")
    }
  }
}

extension BucketError {
  /// Creates the error for a request that got no response. `subject` begins its sentence.
  init(_ silence: NoAnswer, subject: String) {
    let reason: String =
      switch silence.cause {
      case .untrustedCertificate:
        "its certificate has expired, is not for this address, or was not issued by a "
          + "trusted CA: set AWS_CA_BUNDLE to the CA's file"
      // A connection that is closed during the handshake looks like a server without TLS.
      case .noTLS: "the TLS handshake failed"
      case .tlsAlert(let alert): "it ends the TLS handshake with the alert \(alert)"
      case .starting, .other: silence.reason
      }
    self = .unreachable(
      "\(subject): \(reason).",
      cause: silence.cause == .untrustedCertificate ? .untrustedCertificate : .other)
  }
}

/// Nil if an object is missing, changed or unreadable. Other errors are thrown.
package func unlessDamaged<Value>(_ body: () throws(BucketError) -> Value) throws(BucketError)
  -> Value?
{
  do { return try body() } catch {
    guard case .damaged = error else { throw error }
    return nil
  }
}
