import Ledger
import LedgerRecords
import HybridTime
import NodeAPI
import NodeRuntime
import Replica
import Synchronization
import Telemetry

extension NodeMetrics {
  /// What alerts need to know of backups, the archive, damage, keys and the rules.
  static let upkeep = [
    NodeMetric(
      .gauge, "backup_last_success_timestamp_seconds", unit: "seconds",
      "When syncpay backup last reported a complete backup to this node; 0 if never"
    ) { [Sample($0.backupSeconds)] },
    NodeMetric(
      .counter, "archive_failures_total", "Failed attempts to move segments to the archive"
    ) {
      [Sample($0.counters.archiveFailureCount.load(ordering: .relaxed))]
    },
    NodeMetric(
      .gauge, "archive_out_of_reach",
      "Whether archived segments are missing because the archive is not mounted"
    ) {
      [Sample($0.counters.isArchiveAbsent.load(ordering: .relaxed) ? 1 : 0)]
    },
    NodeMetric(
      .gauge, "archive_directory_missing",
      "Whether the rule archive.after_days is set, and this node has no archive.directory"
    ) {
      [Sample($0.node.policy[.archiveAfterDays] > 0 && !$0.identity.hasArchive ? 1 : 0)]
    },
    NodeMetric(
      .counter, "damage_found_total",
      "Corrupted or missing files that were found, whether repaired or not",
      by: [
        Metric.Label(
          "part", "log, results, ids, snapshot", atMost: NodeCounters.Part.allCases.count)
      ]
    ) { $0.counters.damages.all.sorted { $0.key < $1.key }.map { Sample($1, labels: [$0]) } },
    NodeMetric(
      .gauge, "damage_last_timestamp_seconds", unit: "seconds",
      "When a corrupted or missing file was last found, also before this start; 0 if never"
    ) { [Sample($0.counters.lastDamage?.seconds ?? 0)] },
    NodeMetric(
      .gauge, "results_lost_files",
      "Files in results/ that cannot be read, and are not restored yet"
    ) {
      [Sample($0.lostResultsCount)]
    },
    NodeMetric(
      .gauge, "id_filter_used_ratio",
      "How full the filter of transaction ids is, as a fraction of its capacity"
    ) {
      $0.idFilter.map { [Sample(Double($0.count) / Double(max($0.capacity, 1)))] } ?? []
    },
    NodeMetric(
      .gauge, "id_filter_full_seconds", unit: "seconds",
      "Time until the filter of transaction ids is full, at the rate of the last week"
    ) { $0.idFilter.map { [Sample($0.secondsLeft)] } ?? [] },
    NodeMetric(
      .gauge, "id_filter_needed_ratio",
      "Fraction of recent transaction ids that are not ordered by time"
    ) {
      $0.idFilter.map { [Sample(Double($0.unorderedPercent) / 100)] } ?? []
    },
    NodeMetric(.gauge, "index_lag_events", "Applied events that the index has not read yet") {
      $0.index.map { [Sample($0.lagCount)] } ?? []
    },
    NodeMetric(.gauge, "index_size_bytes", unit: "bytes", "Size of the files in index/") {
      $0.index.map { [Sample($0.byteCount)] } ?? []
    },
    NodeMetric(
      .gauge, "index_stopped", "Whether indexing has stalled because of a failure or a full disk"
    ) {
      $0.index.map { [Sample($0.isStopped ? 1 : 0)] } ?? []
    },
    NodeMetric(
      .gauge, "api_key_next_expiry_timestamp_seconds", unit: "seconds",
      "When the next valid API key expires; absent if none does"
    ) { scrape in
      let ends = scrape.node.access.keys.values.compactMap(\.expiresNanoseconds)
      return ends.filter { $0 / 1_000_000_000 > scrape.counters.correctedSeconds() }.min().map {
        [Sample($0 / 1_000_000_000)]
      } ?? []
    },
    NodeMetric(
      .gauge, "ledger_info",
      "The identity of the node's ledger; always 1, and absent while the log is empty",
      by: [Metric.Label("ledger", "as in GET /v1/members", atMost: 1)]
    ) { $0.ledgerIdentity.map { [Sample(1, labels: [$0])] } ?? [] },
    NodeMetric(
      .gauge, "restore_mark_info",
      "The newest restore mark in the log; always 1, and absent if the log has none",
      by: [Metric.Label("mark", "its id, as in the timeline", atMost: 1)]
    ) { $0.node.restores.ids.prefix(1).map { Sample(1, labels: [RestoreMark.text(of: $0)]) } },
    NodeMetric(.gauge, "restore_marks", "Restore marks in the log") {
      [Sample(Int($0.node.restores.count))]
    },
    NodeMetric(
      .gauge, "restore_mark_owed", "Whether this node was restored and its log has no mark for that"
    ) { [Sample($0.node.history.owedMarkCount > 0 ? 1 : 0)] },
    NodeMetric(
      .gauge, "evidence_key_missing", "Whether the log names a signing key that this node lacks"
    ) { [Sample($0.needsEvidenceKey ? 1 : 0)] },
    NodeMetric(
      .gauge, "may_found", "Whether the node could start a new ledger if its data were lost"
    ) {
      [Sample($0.identity.mayFound ? 1 : 0)]
    },
    NodeMetric(
      .gauge, "clock_tolerance_seconds", unit: "seconds",
      "The largest clock error bound that the cluster's rule allows"
    ) { [Sample(Double($0.node.policy[.clockToleranceMicroseconds]) / 1e6)] },
  ]
}
