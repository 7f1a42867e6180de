import HybridTime
import Synchronization

/// Formats the Date field once a second.
final class DateCache: Sendable {
  private let last = Mutex<(unixSeconds: Int64, text: String)>((-1, ""))

  func text(unixSeconds: Int64) -> String {
    last.withLock { last in
      if last.unixSeconds != unixSeconds {
        last = (unixSeconds, HTTPDate.text(unixSeconds: max(unixSeconds, 0)))
      }
      return last.text
    }
  }
}
