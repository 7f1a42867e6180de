/// Writes metrics in the Prometheus text exposition format 0.0.4.
package enum MetricText {
  /// The media type of ``prometheus(_:)``.
  package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

  /// The text of all families, each with its help and type.
  package static func prometheus(_ families: [MetricFamily]) -> String {
    var text = ""
    for family in families {
      let metric = family.metric
      text += "# HELP \(metric.name) \(escaped(metric.help, quotes: false)).\n"
      text += "# TYPE \(metric.name) \(metric.kind.rawValue)\n"
      for sample in family.samples { write(sample, of: metric, to: &text) }
    }
    return text
  }

  private static func write(_ sample: Sample, of metric: Metric, to text: inout String) {
    let labels = zip(metric.labels, sample.labels).map { ($0.name, $1) }
    switch sample.value {
    case .number(let value): line(metric.name, labels, value, to: &text)
    case .distribution(let distribution):
      var count: UInt64 = 0
      for (position, bucket) in distribution.counts.enumerated() {
        count += bucket
        let bound =
          position < distribution.bounds.count ? number(distribution.bounds[position]) : "+Inf"
        line(metric.name + "_bucket", labels + [("le", bound)], Double(count), to: &text)
      }
      line(metric.name + "_sum", labels, distribution.sum, to: &text)
      line(metric.name + "_count", labels, Double(count), to: &text)
    }
  }

  private static func line(
    _ name: String, _ labels: [(String, String)], _ value: Double, to text: inout String
  ) {
    text += name
    if !labels.isEmpty {
      let pairs = labels.map { "\($0)=\"\(escaped($1, quotes: true))\"" }
      text += "{" + pairs.joined(separator: ",") + "}"
    }
    text += " \(number(value))\n"
  }

  /// A number as text; whole numbers have no decimals.
  package static func number(_ value: Double) -> String {
    value.magnitude < 1e15 && value == value.rounded() ? String(Int64(value)) : String(value)
  }

  private static func escaped(_ text: String, quotes: Bool) -> String {
    guard text.utf8.contains(where: { $0 == 0x5c || $0 == 0x0a || $0 == 0x22 }) else { return text }
    var escaped = ""
    // Not characters: a combining mark would hide the quotation mark before it.
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\\": escaped += #"\\"#
      case "\n": escaped += #"\n"#
      case "\"" where quotes: escaped += #"\""#
      default: escaped.unicodeScalars.append(scalar)
      }
    }
    return escaped
  }

  /// The list of metrics for people: type, unit, description, labels and the most series of each.
  package static func list(_ metrics: [Metric]) -> String {
    metrics.map { metric in
      let labels = metric.labels.map { "\($0.name): \($0.values)" }.joined(separator: "; ")
      let unit = metric.unit.isEmpty ? "" : ", \(metric.unit)"
      return "\(metric.name)  (\(metric.kind.rawValue)\(unit))\n    \(metric.help)."
        + (labels.isEmpty ? "" : "\n    by \(labels) (at most \(metric.seriesCountMax) series)")
    }.joined(separator: "\n") + "\n"
  }
}
