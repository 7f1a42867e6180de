import LedgerRecords
import Bytes
import ClockSync
import HybridTime
import PlainText
import Ledger
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization
import Telemetry

/// State of a running node at one instant, from which its metrics are read.
struct Scrape: Sendable {
  let node: RuntimeStatus
  let clock: ClockReading
  let counters: NodeCounters
  let disk: DiskRoom
  let scrub: ScrubProgress
  /// The log's segments; nil if they could not be listed.
  let segments: [SegmentExtent]?
  /// The totals of all accounts, and the numbers of operations; nil while the node stops.
  let ledger:
    (
      totals: [AccountTotal], operations: [(type: String, code: OutcomeCode, count: UInt64)],
      openResultsByteCount: Int, holds: HoldCounts, forcedCount: UInt64
    )?
  let idFilter: IDFilterLoad?
  let witnesses: [WitnessBoard.Standing]
  let identity: NodeIdentity
  /// When a backup was last reported, seconds since 1970; 0 if none was.
  let backupSeconds: Int64
  /// See ``LedgerIdentity``.
  let ledgerIdentity: String?
  let lostResultsCount: Int
  let index: IndexState?
  /// Whether the log names an evidence key that this node has lost.
  let needsEvidenceKey: Bool
  /// Monotonic clock at this instant, nanoseconds.
  let monotonicNanoseconds: Int64

  /// Whether a node is a present member other than this one.
  func isPeer(_ id: NodeID) -> Bool { id != identity.id && node.membership.members.contains(id) }
}

/// Definition of a metric, and the function that reads its samples.
struct NodeMetric: Sendable {
  let metric: Metric
  let read: @Sendable (Scrape) -> [Sample]

  init(
    _ kind: Metric.Kind, _ name: String, unit: String = "", _ help: String,
    by labels: [Metric.Label] = [], prefix: String = "syncpay_",
    _ read: @escaping @Sendable (Scrape) -> [Sample]
  ) {
    metric = Metric(kind, name, unit: unit, help, labels: labels, prefix: prefix)
    self.read = read
  }
}

/// All metrics of a node. To add a metric, add an element to one of the lists.
package enum NodeMetrics {
  static let all: [NodeMetric] =
    identity + requests + security + payments + raft + log + evidence + witnesses + clocks + upkeep
    + liveness + process

  /// Output of `syncpayd --metrics`.
  package static var text: String { MetricText.list(all.map(\.metric)) }

  /// The same as JSON, one object for each metric: `name`, `type`, `unit`, `labels`, `series_max`,
  /// `help`.
  package static var json: String {
    all.map { node in
      let metric = node.metric
      let members: JSONMembers = [
        "name": metric.name, "type": metric.kind.rawValue, "unit": metric.unit,
        "labels": metric.labels.map(\.name), "series_max": metric.seriesCountMax,
        "help": metric.help,
      ]
      return String(decoding: members.bytes, as: UTF8.self)
    }.joined(separator: "\n")
  }

  /// The samples of all metrics for one state.
  static func families(_ scrape: Scrape) -> [MetricFamily] {
    all.map { MetricFamily($0.metric, $0.read(scrape)) }
  }

  private static let peer = Metric.Label(
    "peer", "the other members' names", atMost: 2 * MembershipChange.listCountMax)

  private static let identity = [
    NodeMetric(
      .gauge, "build_info", "The running release; always 1",
      by: [Metric.Label("version", "one release", atMost: 1)]
    ) { _ in [Sample(1, labels: [Release.version])] },
    NodeMetric(
      .gauge, "node_info", "The node's name and cluster; always 1",
      by: [
        Metric.Label("node", "its name", atMost: 1),
        Metric.Label("cluster", "the cluster's name", atMost: 1),
      ]
    ) { [Sample(1, labels: [$0.identity.name, $0.identity.clusterName])] },
  ]

  private static let requests = [
    NodeMetric(
      .counter, "http_requests_total", "Completed requests of the HTTP API",
      by: [
        Metric.Label(
          "route", "the paths of the API, and none", atMost: EndpointTable.paths.count + 1),
        Metric.Label("method", "GET, HEAD, POST, PUT, PATCH, other", atMost: 6),
        Metric.Label("code", "the status codes that were given", atMost: 14),
      ]
    ) { scrape in
      scrape.counters.requests.all.map { request, count in
        Sample(count, labels: [request.route, request.method, "\(request.code)"])
      }.sorted { $0.labels.lexicographicallyPrecedes($1.labels) }
    },
    NodeMetric(
      .histogram, "http_request_duration_seconds", unit: "seconds",
      "Time from a request's header to the end of its response",
      by: [
        Metric.Label(
          "route", "the paths of the API, and none", atMost: EndpointTable.paths.count + 1)
      ]
    ) { scrape in
      scrape.counters.requestDurations.map { Sample(.distribution($1), labels: [$0]) }
    },
  ]

  private static let security = [
    NodeMetric(
      .counter, "auth_failures_total", "Connections and requests without a valid identity",
      by: [
        Metric.Label(
          "mechanism", NodeCounters.authenticationMechanisms.joined(separator: ", "),
          atMost: NodeCounters.authenticationMechanisms.count)
      ]
    ) { counted($0.counters.authenticationFailures.all) },
    NodeMetric(
      .gauge, "tls_certificate_not_after_timestamp_seconds", unit: "seconds",
      "When this node's certificate expires; absent without TLS",
      by: [Metric.Label("listener", "peer, http", atMost: TLSListener.allCases.count)]
    ) { scrape in
      let ends = scrape.counters.certificateEnds.withLock { $0 }
      return TLSListener.allCases.compactMap { listener in
        ends[listener].map { Sample($0, labels: [listener.rawValue]) }
      }
    },
  ]

  private static let payments = [
    NodeMetric(
      .counter, "transfers_total", "Operations of all types of this node's clients, by outcome",
      by: [
        Metric.Label("kind", "always payment", atMost: 1),
        Metric.Label("outcome", "applied, duplicate, rejected, refused", atMost: 4),
      ]
    ) { counted($0.counters.outcomes.all, before: ["payment"]) },
    NodeMetric(
      .counter, "rejections_total", "Operations that the ledger rejected",
      by: [
        Metric.Label(
          "code", "the ledger's codes", atMost: OutcomeCode.allCases.count(where: \.isRejection))
      ]
    ) { counted($0.counters.rejections.all) },
    NodeMetric(
      .counter, "refused_total", "Operations that were refused, or have no known outcome in time",
      by: [Metric.Label("reason", "why payments were refused, or in_doubt", atMost: 20)]
    ) { counted($0.counters.refusals.all) },
    NodeMetric(
      .counter, "idempotent_replays_total",
      "Retried operations that got the response of their first request"
    ) { [Sample($0.counters.outcomes.all["duplicate"] ?? 0)] },
    NodeMetric(
      .histogram, "ack_duration_seconds", unit: "seconds",
      "Time from the arrival of an operation, or of a part of a batch request, to its outcome",
      by: [Metric.Label("role", "role of the node: leader, follower", atMost: 2)]
    ) { scrape in
      [("leader", scrape.counters.leaderSeconds), ("follower", scrape.counters.followerSeconds)]
        .map { Sample(.distribution($1.distribution), labels: [$0]) }
    },
    NodeMetric(.gauge, "in_flight", "Payments that are waiting on this node for their outcome") {
      [Sample($0.node.pendingCount)]
    },
    NodeMetric(
      .gauge, "payments_taken", "Whether the node accepts payments: 0 exactly while /readyz is 503"
    ) { [Sample($0.node.obstacle == nil ? 1 : 0)] },
    NodeMetric(.counter, "ledger_events_total", "Events that the ledger has applied") {
      [Sample($0.node.counts.events)]
    },
    NodeMetric(
      .counter, "ledger_movements_total", "Applied payments, captures and refunds, also in groups"
    ) { [Sample($0.node.movementCount)] },
    NodeMetric(.gauge, "ledger_accounts", "Accounts; a name in two currencies counts twice") {
      $0.ledger.map { [Sample($0.totals.reduce(0) { $0 + $1.accountCount })] } ?? []
    },
    NodeMetric(
      .gauge, "ledger_open_results_bytes", unit: "bytes",
      "Memory used by the entries of the unsealed segment"
    ) { $0.ledger.map { [Sample($0.openResultsByteCount)] } ?? [] },
    NodeMetric(.gauge, "feed_readers", "Requests to the feed in progress, with their streams") {
      [Sample($0.counters.feedReaderCount.load(ordering: .relaxed))]
    },
    NodeMetric(
      .counter, "feed_slow_readers_total",
      "Event streams that were closed because the client read too slowly"
    ) {
      [Sample($0.counters.slowReaderCount.load(ordering: .relaxed))]
    },
    NodeMetric(
      .counter, "ledger_forced_operations_total", "Applied operations with a forced posting"
    ) {
      $0.ledger.map { [Sample($0.forcedCount)] } ?? []
    },
    NodeMetric(.gauge, "ledger_open_holds", "Holds that reserve money") {
      $0.ledger.map { [Sample($0.holds.openCount)] } ?? []
    },
    NodeMetric(
      .gauge, "ledger_oldest_hold_age_seconds", unit: "seconds",
      "Age of the oldest open hold; 0 if there is none"
    ) { scrape in
      let now = scrape.clock.correctedNanoseconds
      return scrape.ledger.map {
        [Sample(max(now - ($0.holds.oldestNanoseconds ?? now), 0) / 1_000_000_000)]
      } ?? []
    },
    NodeMetric(
      .counter, "ledger_ended_holds_total", "Holds that have ended",
      by: [Metric.Label("result", "captured, voided or expired", atMost: 3)]
    ) { scrape in
      HoldState.allCases.filter { $0 != .open }.compactMap { state in
        scrape.ledger.map { Sample($0.holds.endedCounts[state] ?? 0, labels: [state.name]) }
      }
    },
    NodeMetric(
      .counter, "ledger_operations_total",
      "Recorded operations that the ledger has applied or rejected",
      by: [
        Metric.Label("type", "the types of operations", atMost: EventKind.operationTypes.count),
        Metric.Label("outcome", "the ledger's codes", atMost: OutcomeCode.allCases.count),
      ]
    ) { ($0.ledger?.operations ?? []).map { Sample($0.count, labels: [$0.type, $0.code.name]) } },
    NodeMetric(
      .gauge, "ledger_imbalance", "Sum of all balances in minor units; anything but 0 is a fault",
      by: [Metric.Label("currency", "the currencies with accounts", atMost: 26 * 26 * 26)]
    ) {
      ($0.ledger?.totals ?? []).map {
        Sample(Int64(clamping: $0.sums.balance), labels: [$0.currency.code])
      }
    },
  ]

  private static let raft = [
    NodeMetric(.gauge, "raft_is_leader", "Whether this node is the leader") {
      [Sample($0.node.role == .leader ? 1 : 0)]
    },
    NodeMetric(.gauge, "raft_has_leader", "Whether this node knows a leader") {
      [Sample($0.node.leader == nil ? 0 : 1)]
    },
    NodeMetric(.gauge, "raft_term", "The node's term") { [Sample($0.node.term.rawValue)] },
    NodeMetric(
      .counter, "raft_leader_changes_total", "Changes of the leader that this node has observed"
    ) { [Sample($0.counters.leaderChanges.load(ordering: .relaxed))] },
    NodeMetric(
      .gauge, "raft_commit_index", "The index of the last batch that is known to be committed"
    ) {
      [Sample($0.node.commit.rawValue)]
    },
    NodeMetric(.gauge, "raft_applied_index", "The last batch applied to the ledger") {
      [Sample($0.node.applied.index.rawValue)]
    },
    NodeMetric(
      .gauge, "raft_peer_match_lag", "Batches that a peer is behind; only on a leader", by: [peer]
    ) { scrape in
      scrape.node.progress.filter { scrape.isPeer($0.id) }.map { progress in
        let last = scrape.node.last.index
        return Sample(
          last.rawValue - min(progress.match, last).rawValue,
          labels: [scrape.identity.name(of: progress.id)])
      }
    },
    NodeMetric(.gauge, "peer_up", "Whether a peer responds", by: [peer]) { scrape in
      scrape.node.peers.filter { scrape.isPeer($0.id) }.map {
        Sample($0.health == .healthy ? 1 : 0, labels: [scrape.identity.name(of: $0.id)])
      }
    },
    NodeMetric(
      .gauge, "peer_round_trip_seconds", unit: "seconds",
      "Round trip of the newest clock exchange with a peer",
      by: [peer]
    ) { scrape in
      scrape.node.roundTripNanoseconds.filter { scrape.isPeer($0.key) }.sorted { $0.key < $1.key }
        .map { Sample(seconds($0.value), labels: [scrape.identity.name(of: $0.key)]) }
    },
    NodeMetric(
      .counter, "peer_bytes_total", unit: "bytes", "Bytes to and from a peer",
      by: [peer, Metric.Label("direction", "sent, received", atMost: 2)]
    ) { scrape in
      scrape.counters.peerBytes.all.filter { scrape.isPeer($0.key.peer) }.map { key, count in
        Sample(
          count,
          labels: [scrape.identity.name(of: key.peer), key.isReceived ? "received" : "sent"])
      }.sorted { $0.labels.lexicographicallyPrecedes($1.labels) }
    },
    NodeMetric(
      .counter, "raft_faults_total", "Protocol violations by peers",
      by: [Metric.Label("kind", "five kinds", atMost: 5)]
    ) { scrape in
      let faults = scrape.node.faults
      return [
        ("own_number", faults.ownNumber), ("malformed", faults.malformed),
        ("conflict_at_commit", faults.conflictAtCommit), ("second_leader", faults.secondLeader),
        ("beyond_log", faults.beyondLog),
      ].map { Sample($1, labels: [$0]) }
    },
  ]

  private static let log = [
    NodeMetric(.histogram, "batch_events", "Events in each batch that was added to the log") {
      [Sample(.distribution($0.counters.batchEvents.distribution))]
    },
    NodeMetric(
      .histogram, "batch_bytes", unit: "bytes", "Size of each batch that was added to the log"
    ) { [Sample(.distribution($0.counters.batchBytes.distribution))] },
    NodeMetric(
      .histogram, "log_fsync_duration_seconds", unit: "seconds", "Flushes of the log to its disk"
    ) { [Sample(.distribution($0.counters.syncSeconds.distribution))] },
    NodeMetric(
      .histogram, "log_append_duration_seconds", unit: "seconds",
      "Time to write and flush each group of log writes"
    ) { [Sample(.distribution($0.counters.storageSeconds.distribution))] },
    NodeMetric(
      .histogram, "event_loop_turn_duration_seconds", unit: "seconds",
      "Duration of the turns of the node's event loop; a heartbeat waits for at most one turn"
    ) { [Sample(.distribution($0.counters.loopTurns.seconds.distribution))] },
    NodeMetric(
      .gauge, "event_loop_longest_turn_seconds", unit: "seconds",
      "The longest turn of the node's event loop in the last 10 to 20 seconds"
    ) { [Sample(Double($0.counters.loopTurns.longest().turn) / 1e9)] },
    NodeMetric(
      .gauge, "event_loop_longest_work_seconds", unit: "seconds",
      "The most processor time in a turn of the event loop in the last 10 to 20 seconds"
    ) { [Sample(Double($0.counters.loopTurns.longest().processor) / 1e9)] },
    NodeMetric(.gauge, "log_bytes", unit: "bytes", "Total size of the log's segments") { scrape in
      scrape.segments.map { [Sample($0.reduce(0) { $0 + $1.byteCount })] } ?? []
    },
    NodeMetric(.gauge, "log_segments", "Segments of the log") { scrape in
      scrape.segments.map { [Sample($0.count)] } ?? []
    },
    NodeMetric(.gauge, "disk_free_bytes", unit: "bytes", "Free space on the data directory's disk")
    {
      $0.disk.freeByteCount.map { [Sample($0)] } ?? []
    },
    NodeMetric(
      .gauge, "disk_reserve_bytes", unit: "bytes", "Free space below which payments are refused"
    ) { [Sample($0.disk.reserveByteCount)] },
    NodeMetric(
      .gauge, "disk_full_seconds", unit: "seconds",
      "Time until payments are refused for lack of space, at the rate of the last hour; absent in"
        + " the first ten minutes, and while the free space does not shrink"
    ) { $0.disk.secondsLeft.map { [Sample($0)] } ?? [] },
    NodeMetric(.counter, "scrub_segments_total", "Sealed segments that were checked") {
      [Sample($0.scrub.checkedCount)]
    },
    NodeMetric(
      .gauge, "scrub_last_success_timestamp_seconds", unit: "seconds",
      "End of the last complete check of the log; absent before the first"
    ) { $0.scrub.lastPassNanoseconds.map { [Sample(seconds($0))] } ?? [] },
    NodeMetric(.gauge, "scrub_damaged_segments", "Segments that are corrupted and not repaired") {
      [Sample($0.scrub.damaged.count)]
    },
  ]

  private static let evidence = [
    NodeMetric(
      .gauge, "checkpoint_age_seconds", unit: "seconds",
      "Time since a majority last signed a checkpoint; absent until the first"
    ) { scrape in
      let time = scrape.counters.checkpointTime.load(ordering: .relaxed)
      return time == 0 ? [] : [Sample(seconds(scrape.monotonicNanoseconds - time))]
    },
    NodeMetric(.gauge, "checkpoint_signers", "Nodes that have signed the newest checkpoint") {
      [Sample($0.counters.checkpointSigners.load(ordering: .relaxed))]
    },
    NodeMetric(
      .counter, "equivocations_total", "Checkpoints of peers that conflict with this node's log"
    ) { [Sample($0.counters.equivocations.load(ordering: .relaxed))] },
  ]

  private static let clocks = [
    NodeMetric(
      .gauge, "clock_bound_seconds", unit: "seconds",
      "Error bound: true time is within ± this of corrected time"
    ) { [Sample(seconds($0.clock.boundNanoseconds))] },
    NodeMetric(
      .gauge, "clock_correction_seconds", unit: "seconds", "Corrected time minus the system clock"
    ) { [Sample(seconds($0.clock.correctionNanoseconds))] },
    NodeMetric(
      .gauge, "clock_void_after_seconds", unit: "seconds",
      "Time until the clock becomes unsynchronized if no source responds; 0 if it already is"
    ) { [Sample(seconds($0.node.clock.voidAfterNanoseconds ?? 0))] },
    NodeMetric(
      .gauge, "clock_state", "1 for the clock's state, 0 for the others",
      by: [
        Metric.Label(
          "state", "unsynchronized, synchronized, holdover, disrupted",
          atMost: ClockStatus.allCases.count)
      ]
    ) { scrape in
      ClockStatus.allCases.map { Sample($0 == scrape.clock.status ? 1 : 0, labels: [$0.name]) }
    },
    NodeMetric(
      .gauge, "clock_source_offset_seconds", unit: "seconds",
      "A source's time minus the system clock",
      by: [
        Metric.Label(
          "source", "the other members, the time servers, the host",
          atMost: ClockReport.sourceCountMax)
      ]
    ) { scrape in
      scrape.node.clock.sources.compactMap { source in
        var name = source.name
        if case .peer(let peer) = source.source { name = scrape.identity.name(of: peer) }
        return source.offsetNanoseconds.map { Sample(seconds($0), labels: [name]) }
      }
    },
    NodeMetric(
      .gauge, "clock_falsetickers", "Time sources that disagree with the majority of the sources"
    ) {
      [
        Sample(
          $0.node.clock.sources.count { source in
            if case .falseticker = source.verdict { true } else { false }
          })
      ]
    },
    NodeMetric(
      .counter, "stamps_refused_total", "Events of a peer whose timestamps were too far ahead",
      by: [peer]
    ) { scrape in
      scrape.node.stampRefusals.sorted { $0.key < $1.key }.map {
        Sample($0.value.count, labels: [scrape.identity.name(of: $0.key)])
      }
    },
  ]

  private static let process =
    [
      NodeMetric(.gauge, "uptime_seconds", unit: "seconds", "Time since the process started") { _ in
        [Sample(ProcessFacts.uptimeSeconds)]
      },
      NodeMetric(
        .gauge, "process_start_time_seconds", unit: "seconds",
        "Start of the process, since 1970", prefix: ""
      ) { _ in [Sample(ProcessFacts.startSeconds)] },
    ] + usage(prefix: "syncpay_") + usage(prefix: "")

  /// Dashboards expect these without a prefix, as Prometheus' client libraries name them.
  private static func usage(prefix: String) -> [NodeMetric] {
    [
      NodeMetric(
        .counter, "process_cpu_seconds_total", unit: "seconds", "Processor time, user and system",
        prefix: prefix
      ) { _ in [Sample(ProcessFacts.processorSeconds)] },
      NodeMetric(
        .gauge, "process_resident_memory_bytes", unit: "bytes", "Resident memory", prefix: prefix
      ) { _ in ProcessFacts.residentByteCount.map { [Sample($0)] } ?? [] },
      NodeMetric(.gauge, "process_open_fds", "Open files and connections", prefix: prefix) { _ in
        ProcessFacts.openFileCount.map { [Sample($0)] } ?? []
      },
      NodeMetric(.gauge, "process_max_fds", "Limit of open files and connections", prefix: prefix) {
        _ in [Sample(descriptorLimit())]
      },
    ]
  }

  private static func seconds(_ nanoseconds: Int64) -> Double { Double(nanoseconds) / 1e9 }

  private static func counted(_ counts: [String: UInt64], before: [String] = []) -> [Sample] {
    counts.sorted { $0.key < $1.key }.map { Sample($0.value, labels: before + [$0.key]) }
  }
}
