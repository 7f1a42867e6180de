import NIOCore
import Synchronization

/// Counts invalid credentials by address. A client that sends many is told to stop; those with
/// valid credentials are not affected.
package final class FailureLimit: Sendable {
  /// Invalid credentials of one address in a second, above which further ones are answered 429.
  static let perSecondMax = 10
  /// Most addresses that are counted in a second. The others have no limit.
  private static let addressCountMax = 1000

  private struct Window {
    var seconds: UInt64 = 0
    var counts: [String: Int] = [:]
  }

  private let window = Mutex(Window())
  private let seconds: @Sendable () -> UInt64

  /// `seconds`: a monotonic clock.
  init(
    seconds: @escaping @Sendable () -> UInt64 = {
      NIODeadline.now().uptimeNanoseconds / 1_000_000_000
    }
  ) { self.seconds = seconds }

  /// Whether an address has not reached the limit.
  func hasRoom(for address: String?) -> Bool {
    let now = seconds()
    return window.withLock {
      $0.seconds != now || $0.counts[address ?? ""] ?? 0 < Self.perSecondMax
    }
  }

  /// Counts a failure. Returns false if the address has reached the limit.
  func add(_ address: String?) -> Bool {
    let now = seconds()
    return window.withLock { window in
      if window.seconds != now { window = Window(seconds: now) }
      let name = address ?? ""
      let count = window.counts[name] ?? 0
      if count > 0 || window.counts.count < Self.addressCountMax { window.counts[name] = count + 1 }
      return count < Self.perSecondMax
    }
  }
}
