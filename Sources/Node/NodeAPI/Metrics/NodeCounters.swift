import LedgerRecords
package import Bytes
import HostFiles
package import Replica
package import Synchronization
package import Telemetry

/// Counters and histograms of a node since its start. Any thread may update them.
package final class NodeCounters: Sendable {
  /// Labels of the metric for answered requests.
  package struct Request: Hashable {
    package let route: String
    package let method: String
    package let code: Int
  }

  /// Labels of the metric for peer traffic.
  package struct PeerBytes: Hashable {
    package let peer: NodeID
    package let isReceived: Bool

    package init(peer: NodeID, isReceived: Bool) {
      self.peer = peer
      self.isReceived = isReceived
    }
  }

  /// Label for requests without an endpoint. Clients choose paths and methods freely, so unknown
  /// ones share one label each.
  package static let noRoute = "none"
  private static let noMethod = "other"

  package let requests = Counters(
    EndpointTable.all.map { Request(route: $0.path, method: $0.method, code: 200) })
  private let requestSeconds: [String: Histogram] = Dictionary(
    uniqueKeysWithValues: (EndpointTable.paths + [noRoute]).map { ($0, Histogram()) })

  /// Submissions of this node's clients, by outcome.
  package let outcomes = Counters(["applied", "duplicate", "rejected", "refused"])
  /// Submissions that the ledger rejected, by its code.
  package let rejections = Counters<String>()
  /// Submissions that were refused or are in doubt, by reason.
  package let refusals = Counters<String>()
  /// Refused connections and requests of unknown parties, by the mechanism that refused them.
  package let authenticationFailures = Counters(authenticationMechanisms)
  /// `none`: a request without credentials; `several`: credentials of different principals.
  package static let authenticationMechanisms = [
    "peer_certificate", "http_tls", "client_certificate", "api_key", "jwt", "none", "several",
  ]
  /// When this node's certificates expire, seconds since 1970.
  package let certificateEnds = Mutex<[TLSListener: Int64]>([:])
  /// Whether each listener's certificate files cannot be loaded now.
  package let hasUnusableCertificates = Mutex<[TLSListener: Bool]>([:])
  /// Time from a submission to its outcome, while this node led and while it did not.
  package let (leaderSeconds, followerSeconds) = (Histogram(), Histogram())

  /// Number of events in each batch that was added to the log.
  package let batchEvents = Histogram(bounds: [0, 1, 10, 100, 1000, 10_000])
  /// Size of each batch in the segment file.
  package let batchBytes = Histogram(bounds: [256, 1024, 4096, 16_384, 65_536, 262_144, 1_048_576])
  /// Time to write and flush a group of storage work.
  package let storageSeconds = Histogram()
  /// Time of each flush of the log.
  package let syncSeconds = Histogram()

  /// Requests to the feed in progress, with their streams.
  package let feedReaderCount = Atomic(0)
  /// Streams that were ended because their readers took nothing.
  package let slowReaderCount = Atomic(0)

  /// Failed attempts to move segments to the archive.
  package let archiveFailureCount = Atomic(0)

  /// Whether the log has links into an archive that is not there.
  package let isArchiveAbsent = Atomic(false)

  /// The files of a data directory that a node repairs.
  package enum Part: String, CaseIterable {
    case log, results, ids, snapshot
  }

  /// Damaged or missing files that were found, by ``Part``.
  package let damages = Counters(Part.allCases.map(\.rawValue))
  /// When the last one was found, also before this start.
  package let lastDamage: StoredTime?

  /// Turns of the node's event loop.
  package let loopTurns = LoopTurns()

  package let peerBytes = Counters<PeerBytes>()
  package let leaderChanges = Atomic<UInt64>(0)
  /// Signed checkpoints of peers that contradict this node's log.
  package let equivocations = Atomic<UInt64>(0)
  /// When a majority last signed a checkpoint, monotonic nanoseconds; 0 if none since the start.
  package let checkpointTime = Atomic<Int64>(0)
  package let checkpointSigners = Atomic<Int>(0)

  /// `directory`: the node's data directory.
  package init(directory: String? = nil, seconds: @escaping @Sendable () -> Int64 = { 0 }) {
    correctedSeconds = seconds
    lastDamage = directory.map { StoredTime("last-damage", in: $0) }
  }

  /// Corrected time in seconds since 1970, or in a sandbox the real time.
  package let correctedSeconds: @Sendable () -> Int64

  /// Counts a damaged or missing file.
  package func foundDamage(in part: Part) {
    damages.add(part.rawValue)
    let now = correctedSeconds()
    guard let lastDamage, lastDamage.seconds != now else { return }
    HostThread.detached { lastDamage.note(seconds: now) }
  }

  /// Counts an answered request.
  package func answered(_ route: String, _ method: String, code: Int, nanoseconds: Int64) {
    let isKnown = route != Self.noRoute || ["GET", "POST", "PUT", "PATCH", "HEAD"].contains(method)
    requests.add(Request(route: route, method: isKnown ? method : Self.noMethod, code: code))
    requestSeconds[route]?.observe(nanoseconds: nanoseconds)
  }

  /// Counts a submission with the outcomes of its records.
  package func settled(_ results: [SubmissionResult], isLeading: Bool, nanoseconds: Int64) {
    // Neighbours mostly have equal outcomes, and a counter is found by its name under a lock.
    var rest = results[...]
    while let first = rest.first {
      let run = rest.prefix { $0.isCounted(like: first) }
      rest = rest.dropFirst(run.count)
      let count = UInt64(run.count)
      switch first {
      case .applied: outcomes.add("applied", count)
      case .duplicate: outcomes.add("duplicate", count)
      case .rejected(let code, _, _):
        outcomes.add("rejected", count)
        rejections.add(code.name, count)
      case .refused(let refusal):
        outcomes.add("refused", count)
        refusals.add(refusal.name, count)
      }
    }
    (isLeading ? leaderSeconds : followerSeconds).observe(nanoseconds: nanoseconds)
  }

  /// Durations of requests by route, in the order of the API's documentation.
  package var requestDurations: [(route: String, distribution: Distribution)] {
    (EndpointTable.paths + [Self.noRoute]).compactMap { route in
      requestSeconds[route].map { (route, $0.distribution) }
    }
  }
}

extension SubmissionResult {
  /// Whether both results belong to the same counters.
  fileprivate func isCounted(like other: SubmissionResult) -> Bool {
    switch (self, other) {
    case (.applied, .applied), (.duplicate, .duplicate): true
    case (.rejected(let code, _, _), .rejected(let otherCode, _, _)): code == otherCode
    case (.refused(let refusal), .refused(let otherRefusal)): refusal == otherRefusal
    case (.applied, _), (.duplicate, _), (.rejected, _), (.refused, _): false
    }
  }
}

/// A listener with a certificate, as metrics name it.
package enum TLSListener: String, CaseIterable {
  /// For the other nodes.
  case peer
  /// For clients.
  case http
}
