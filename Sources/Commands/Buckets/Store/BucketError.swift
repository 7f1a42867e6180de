package import CommandKit

/// Why a bucket cannot be used.
package enum BucketError: Error, Equatable, Sendable, CustomStringConvertible {
  /// A URL, a variable or a file of settings is invalid.
  case settings(String)
  /// The store has given no answer, or says that it cannot serve now.
  case unreachable(String)
  /// The store refuses the request, with this code, or has no backup.
  case refused(String, code: String = "")
  /// An object that a backup needs is missing or changed. `reason` is a clause.
  case damaged(url: String, reason: String)
  /// A newer version wrote the manifest.
  case newerVersion(url: String)

  /// Whether the store has answered with this code.
  func has(code: String) -> Bool { if case .refused(_, code) = self { true } else { false } }

  package var description: String { failure.message }

  /// The end of a command that cannot go on.
  package var failure: CommandFailure {
    switch self {
    case .settings(let sentence): CommandFailure(.usage, sentence)
    case .unreachable(let sentence): CommandFailure(.unreachable, sentence)
    case .refused(let sentence, _): CommandFailure(.refused, sentence)
    case .damaged(let url, let reason): CommandFailure(.refused, "\(url): \(reason).")
    case .newerVersion(let url):
      CommandFailure(
        .newerVersion, "\(url) was written by a newer version of syncpay: use that one.")
    }
  }
}

/// Nil if an object is missing, changed or unreadable. Other errors are thrown.
func unlessDamaged<Value>(_ body: () throws(BucketError) -> Value) throws(BucketError) -> Value? {
  do { return try body() } catch {
    guard case .damaged = error else { throw error }
    return nil
  }
}
