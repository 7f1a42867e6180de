import Bytes
import Logging
import NodeAPI
import Synchronization

/// Gives each request an id, which its response and its line in the log have.
final class RequestLog: Sendable {
  /// The maximum number of bytes in a client's own id.
  private static let idByteCountMax = 128

  private let logger: Logger
  /// Distinguishes the nodes, their listeners and their runs.
  private let prefix: String
  private let count = Atomic<UInt64>(0)
  private let failures = Mutex(LogRateLimit(countMax: 10, spanNanoseconds: 1_000_000_000))

  init(_ node: NodeResources, isLocal: Bool, logger: Logger) {
    self.logger = logger
    let start = String(node.wallNanoseconds() / 1_000_000_000, radix: 36)
    prefix = "\(node.identity.id.rawValue)\(isLocal ? "s" : "")-\(start)-"
  }

  /// Returns the id of a request: its own `X-Request-Id` if that is visible ASCII, or a new one.
  func id(given: String?) -> String {
    if let given, (1...Self.idByteCountMax).contains(given.utf8.count),
      given.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
    {
      return given
    }
    return prefix + String(count.add(1, ordering: .relaxed).newValue, radix: 36)
  }

  /// Logs a response: an error as information, ten a second at most, and all others for debugging.
  /// Paths are omitted, because they have names and ids. `end` is in monotonic nanoseconds.
  func answered(_ id: String, _ facts: RequestFacts, status: Int, nanoseconds: Int64, end: Int64) {
    let isNoted = status >= 400 && failures.withLock { $0.take(end) } != nil
    logger.log(
      level: isNoted ? .info : .debug, "responded",
      metadata: [
        "request_id": "\(id)", "method": "\(facts.method)", "route": "\(facts.route)",
        "status": "\(status)", "microseconds": "\(nanoseconds / 1000)",
      ].merging(Self.traceID(facts.traceParent).map { ["trace_id": "\($0)"] } ?? [:]) { $1 })
  }

  /// Returns the trace id of a valid `traceparent` (W3C Trace Context §3.2). Later versions may add
  /// parts.
  private static func traceID(_ field: String?) -> Substring? {
    guard let parts = field?.split(separator: "-", maxSplits: 4, omittingEmptySubsequences: false),
      parts.prefix(4).map(\.utf8.count) == [2, 32, 16, 2],
      parts.prefix(4).allSatisfy({ $0.utf8.allSatisfy("0123456789abcdef".utf8.contains) }),
      parts[0] != "ff", parts[0] != "00" || parts.count == 4,
      parts[1...2].allSatisfy({ $0.contains { $0 != "0" } })
    else { return nil }
    return parts[1]
  }
}
