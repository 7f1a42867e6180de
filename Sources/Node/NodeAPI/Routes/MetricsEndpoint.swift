import LedgerRecords
import Bytes
import HybridTime
import PlainText
package import Telemetry

/// Provides the node's metrics.
package protocol MetricsResource: Sendable {
  /// All metrics with their current values. Metrics of libraries come last. `ledger`: the
  /// ledger's identity, if it is known.
  func metrics(ledger: String?, index: IndexState?) async -> [MetricFamily]
}

extension Endpoint {
  /// The endpoint for monitoring systems.
  static let metrics = [
    Endpoint(
      "GET", "/metrics", for: [.metrics, .operate],
      "returns all metrics, in the text format of Prometheus or as JSON",
      parameters: ["format"]
    ) { request, node async throws(HTTPProblem) in
      let format = request.query["format"].map { String(decoding: $0, as: UTF8.self) }
      let families = await node.metrics.metrics(
        ledger: node.ledgerIdentity.text(), index: node.books?.state)
      switch format ?? "prometheus" {
      case "prometheus":
        var answer = HTTPAnswer(text: MetricText.prometheus(families))
        answer.contentType = MetricText.contentType
        return answer
      case "json": return HTTPAnswer(200, node.metricsText(families, isSummary: false))
      case "summary": return HTTPAnswer(200, node.metricsText(families, isSummary: true))
      default:
        throw .parameter("format", "format must be prometheus, json or summary")
      }
    }
  ]
}

extension NodeResources {
  /// Answer to `GET /metrics?format=json`, in the form of the earlier system. With `isSummary`,
  /// each metric is summed over its labels.
  fileprivate func metricsText(_ families: [MetricFamily], isSummary: Bool) -> JSONMembers {
    func members(_ kind: Metric.Kind) -> JSONMembers {
      JSONMembers(
        families.filter { $0.metric.kind == kind }.flatMap { isSummary ? $0.total : $0.byName })
    }
    return [
      "node_id": identity.name,
      "timestamp": ExactNumber(
        secondsOf: status.status().clock.correctedNanoseconds, decimals: 6),
      "uptime_seconds": MetricNumber(families.first("syncpay_uptime_seconds") ?? 0),
      "counters": members(.counter), "gauges": members(.gauge), "histograms": members(.histogram),
    ]
  }
}

/// A number in the notation of Prometheus.
private struct MetricNumber: JSONRepresentable {
  private let number: Double

  init(_ number: Double) { self.number = number }

  func write(to json: inout JSONWriter) { json.number(verbatim: MetricText.number(number)) }
}

extension Sample.Value {
  fileprivate var json: any Encodable {
    switch self {
    case .number(let number): return MetricNumber(number)
    case .distribution(let distribution):
      let (count, sum) = (distribution.count, distribution.sum)
      return [
        "count": count, "sum": MetricNumber(sum),
        "avg": MetricNumber(count == 0 ? 0 : sum / Double(count)),
        "p95": MetricNumber(distribution.quantile(0.95)),
        "max": MetricNumber(distribution.greatest),
      ] as JSONMembers
    }
  }
}

extension [MetricFamily] {
  fileprivate func first(_ name: String) -> Double? {
    guard case .number(let number)? = first(where: { $0.metric.name == name })?.samples.first?.value
    else { return nil }
    return number
  }
}

extension MetricFamily {
  /// Each sample, named by its metric and labels.
  fileprivate var byName: [(name: String, value: any Encodable)] {
    samples.map { sample in
      let labels = zip(metric.labels, sample.labels).map { "\($0.name)=\($1)" }
      return (
        metric.name + (labels.isEmpty ? "" : "{" + labels.joined(separator: ",") + "}"),
        sample.value.json
      )
    }
  }

  /// The sum of all samples.
  fileprivate var total: [(name: String, value: any Encodable)] {
    guard let first = samples.first else { return [] }
    return [(metric.name, samples.dropFirst().reduce(first.value) { $0.adding($1.value) }.json)]
  }
}
