import Ledger
import NodeRuntime
import Synchronization
import Telemetry

extension NodeMetrics {
  /// What alerts need to know of backups, the archive and the rules.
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
      .gauge, "clock_tolerance_seconds", unit: "seconds", "The cluster's rule for the error bound"
    ) { [Sample(Double($0.node.policy[.clockToleranceMicroseconds]) / 1e6)] },
  ]
}
