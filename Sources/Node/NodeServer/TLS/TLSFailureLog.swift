import Bytes
import Logging
import NodeAPI
import Telemetry

/// Counts and logs failures of TLS between nodes, each kind once for a minute.
struct TLSFailureLog {
  private let logger: Logger
  private let counters: NodeCounters
  /// Logged failures with the other side, and when, monotonic nanoseconds.
  private var logged: [String: Int64] = [:]

  private static let pauseNanoseconds: Int64 = 60_000_000_000
  /// Maximum number of failures to remember. A stranger can choose its address.
  private static let loggedCountMax = 64

  init(logger: Logger, counters: NodeCounters) {
    self.logger = logger
    self.counters = counters
  }

  /// Counts a failure, and logs it unless it was logged within the last minute. `member`: the
  /// member that was dialled; nil if the other side connected from `address`.
  mutating func note(_ failure: TLSFailure, of member: NodeID?, _ address: String, _ now: Int64) {
    counters.authenticationFailures.add("peer_certificate")
    let other = member.map { "\($0.rawValue)" } ?? address
    let key = other + failure.sentence
    logged = logged.filter { now - $0.value < Self.pauseNanoseconds }
    // Strangers must not use up the lines of members.
    guard logged[key] == nil, member != nil || logged.count < Self.loggedCountMax else { return }
    logged[key] = now
    logger.warning(
      "a connection with a peer failed",
      metadata: ["peer": "\(other)", "reason": "\(failure.sentence)"])
  }
}
