import NodeAPI
import NodeRuntime
import Replica
import Synchronization
import Telemetry

/// Metrics of the parts of a node that can stop working while the node runs.
extension NodeMetrics {
  static let liveness: [NodeMetric] = [
    NodeMetric(
      .gauge, "stalled", "Whether a part of the node hangs, or is far slower than on the others",
      by: [Metric.Label("part", "disk, ledger", atMost: NodePart.allCases.count)]
    ) { scrape in
      NodePart.allCases.map { Sample(scrape.node.stalledPart == $0 ? 1 : 0, labels: [$0.rawValue]) }
    },
    NodeMetric(
      .gauge, "log_flush_age_seconds", unit: "seconds",
      "Age of the oldest unfinished flush of the log; 0 if there is none"
    ) { [Sample(Double($0.node.flushNanoseconds) / 1e9)] },
    NodeMetric(
      .counter, "log_messages_dropped_total",
      "Messages for standard error that were dropped, because its reader was too slow"
    ) { _ in [Sample(LogQueue.standardError.droppedCount)] },
    NodeMetric(
      .gauge, "tls_files_unusable",
      "Whether the certificate files cannot be loaded, so that the node uses earlier ones",
      by: [Metric.Label("listener", "peer, http", atMost: TLSListener.allCases.count)]
    ) { scrape in
      let known: [TLSListener: Bool] = scrape.counters.hasUnusableCertificates.withLock { $0 }
      return TLSListener.allCases.compactMap { listener in
        known[listener].map { Sample($0 ? 1 : 0, labels: [listener.rawValue]) }
      }
    },
  ]
}
