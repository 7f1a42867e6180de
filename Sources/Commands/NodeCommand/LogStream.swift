import Glibc
import HostFiles
import PlainText

/// Standard error, for the lines of a node's log. They repeat settings and what peers have sent, so
/// control characters are shown, not sent.
struct LogStream: TextOutputStream, Sendable {
  func write(_ text: String) { _ = HostOutput.write(text.withoutControls.utf8, to: STDERR_FILENO) }
}
