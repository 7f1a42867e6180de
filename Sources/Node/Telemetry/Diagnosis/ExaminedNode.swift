/// What one node says of itself.
package struct ExaminedNode: Sendable {
  /// Who can reach the node, by its settings.
  package struct Exposure: Sendable {
    /// Where other hosts reach its API; nil if it listens on loopback.
    package var publicAddress: String?
    /// Whether clients need a key, a token or a certificate.
    package var needsCredentials = false
    /// Whether it accepts clients without TLS.
    package var hasPlainClients = true
    /// Whether it accepts peers of other hosts without TLS.
    package var hasPlainPeers = false

    /// That of the default settings.
    package init() {}
  }

  package let name: String
  /// Why it does not answer; nil if it does.
  let silence: String?
  /// Whether it gives no answer because it is still starting.
  package var isStarting: Bool = false
  /// Why it takes no payments; nil if it takes them.
  package var refusal: String?
  /// What is wrong with its place in the cluster; empty if nothing is.
  package var remark = ""
  /// Why this client sees too little of a node that runs; nil if it sees enough.
  package var obstruction: String?
  /// Its corrected time, seconds since 1970.
  package var now = 0.0
  /// As in `GET /status`.
  package var clock: (status: String, reference: String)?
  /// The names of its time servers, as host or host:port.
  package var timeServers: [String] = []
  /// Nil if it does not show its settings.
  package var exposure: Exposure?
  /// The names of the rules that let a mistake create money, as far as they do.
  package var lenientRules: [String] = []
  /// The samples of its metrics, by their names with their labels.
  var metrics: [String: Double] = [:]

  /// `metrics`: in the text format of Prometheus.
  package init(_ name: String, silence: String? = nil, metrics text: String = "") {
    (self.name, self.silence) = (name, silence)
    for line in text.split(separator: "\n") where line.first != "#" {
      guard let gap = line.lastIndex(of: " "), gap > line.startIndex else { continue }
      metrics[String(line[..<gap])] = Double(line[gap...].dropFirst()).flatMap {
        // Findings print them as integers.
        abs($0) < 1e15 ? $0 : $0.isNaN ? nil : 1e15
      }
    }
  }

  /// The samples of a metric, each with the text of its labels.
  func samples(_ name: String) -> [(labels: String, value: Double)] {
    metrics.filter { $0.key.utf8.starts(with: "syncpay_\(name)".utf8) }.compactMap { key, value in
      let parts = key.split(separator: "{", maxSplits: 1)
      return parts[0] == "syncpay_" + name
        ? (String(parts.dropFirst().first?.dropLast() ?? ""), value) : nil
    }.sorted { $0.labels < $1.labels }
  }

  /// Whether one of its time servers runs on its own host.
  var hasLocalTime: Bool {
    timeServers.contains { ["127.", "localhost", "[::1]", "::1"].contains(where: $0.hasPrefix) }
  }

  /// Whether it leads, by its metrics.
  package var isLeader: Bool { self["raft_is_leader"] == 1 }

  /// The size and the lag of its index; nil if it has none.
  package var indexText: String? {
    guard let lag = self["index_lag_events"], let size = self["index_size_bytes"] else {
      return nil
    }
    return "\(Int((size / 1e6).rounded(.up))) MB, \(Int(lag)) events behind"
  }

  /// The greatest sample of a metric.
  subscript(name: String) -> Double? { samples(name).map(\.value).max() }
}
