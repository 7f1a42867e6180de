import Evidence
import Telemetry

extension NodeMetrics {
  private static let witness = Metric.Label(
    "witness", "the names in evidence.witnesses", atMost: WitnessAddress.countMax)

  /// The metrics about the outside witnesses' responses.
  static let witnesses = [
    NodeMetric(
      .gauge, "witness_age_seconds", unit: "seconds",
      "Time since a witness last cosigned for this node, or since the start", by: [witness]
    ) { scrape in
      scrape.witnesses.map {
        Sample($0.cosignedAt.duration(to: .now) / .seconds(1), labels: [$0.address.key.name])
      }
    },
    NodeMetric(
      .counter, "witness_submissions_total", "Checkpoints that were submitted to a witness",
      by: [
        witness,
        Metric.Label(
          "result", WitnessResult.allCases.map(\.rawValue).joined(separator: ", "),
          atMost: WitnessResult.allCases.count),
      ]
    ) { scrape in
      scrape.witnesses.flatMap { standing in
        WitnessResult.allCases.map {
          Sample(standing.counts[$0] ?? 0, labels: [standing.address.key.name, $0.rawValue])
        }
      }
    },
  ]
}
