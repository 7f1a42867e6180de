import NodeServer
import PlainText

/// Standard error, for the lines of a node's log. They repeat settings and what peers have sent, so
/// control characters are shown, not sent.
struct LogStream: TextOutputStream, Sendable {
  func write(_ text: String) { LogQueue.standardError.write(Array(text.withoutControls.utf8)) }
}
