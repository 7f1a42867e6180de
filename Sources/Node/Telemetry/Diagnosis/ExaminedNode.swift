/// What one node says of itself.
package struct ExaminedNode: Sendable {
  /// Who can reach the node, by its settings.
  package struct Exposure: Sendable {
    /// Where other hosts reach the node's API, or nil if it listens on loopback.
    package var publicAddress: String?
    /// Whether clients need a key, a token or a certificate.
    package var needsCredentials = false
    /// The setting `http.authentication`.
    package var authentication: String = ""
    /// Whether the node accepts clients without TLS.
    package var hasPlainClients = true
    /// Whether the node accepts peers of other hosts without TLS.
    package var hasPlainPeers = false

    /// Creates the exposure of a node with the default settings.
    package init() {}
  }

  package let name: String
  /// Why the node does not respond, or nil if it does.
  let silence: String?
  /// Whether the node gives no response because it is still starting.
  package var isStarting: Bool = false
  /// For how long the node's start has not advanced, if the node reports that.
  package var startStalledSeconds: Int?
  /// Why the node takes no payments, or nil if it takes them.
  package var refusal: String?
  /// Whether the node's log belongs to a history that a restore has abandoned.
  package var isOutdated: Bool = false
  /// What is wrong with the node's place in the cluster, or empty if nothing is.
  package var remark = ""
  /// Why this client sees too little of a node that runs, or nil if it sees enough.
  package var obstruction: String?
  /// The node's corrected time, in seconds since 1970.
  package var now = 0.0
  /// The state of the node's clock, as in `GET /status`.
  package var clock: (status: String, reference: String)?
  /// The names of the node's time servers, as host or host:port.
  package var timeServers: [String] = []
  /// Who can reach the node, or nil if it does not show its settings.
  package var exposure: Exposure?
  /// Whether the log's feature level is below that of the node.
  package var hasEarlierLevel: Bool = false
  /// Whether the ledger has principals.
  package var hasPrincipals: Bool = false
  /// The permissions that were written for a prefix of any text, and cover no account.
  package var idlePermissions: [String] = []
  /// The names of the rules whose current values let a mistake create money.
  package var lenientRules: [String] = []
  /// Whether one of those rules has its value only because nobody has set it.
  package var hasUnchosenRule: Bool = false
  /// How many committed batches the node lacks, if it has applied none while it was watched.
  package var unappliedCount: Int?
  /// The samples of the node's metrics, by their names with their labels.
  var metrics: [String: Double] = [:]

  /// Creates a description of a node from its `metrics`, which are in the text format of
  /// Prometheus.
  package init(_ name: String, silence: String? = nil, metrics text: String = "") {
    self.name = name
    self.silence = silence
    for line in text.split(separator: "\n") where line.first != "#" {
      guard let gap = line.lastIndex(of: " "), gap > line.startIndex else { continue }
      metrics[String(line[..<gap])] = Double(line[gap...].dropFirst()).flatMap {
        // Findings print them as integers.
        abs($0) < 1e15 ? $0 : $0.isNaN ? nil : 1e15
      }
    }
  }

  /// Returns the samples of a metric, each with the text of its labels.
  func samples(_ name: String) -> [(labels: String, value: Double)] {
    metrics.filter { $0.key.utf8.starts(with: "syncpay_\(name)".utf8) }.compactMap { key, value in
      let parts = key.split(separator: "{", maxSplits: 1)
      return parts[0] == "syncpay_" + name
        ? (String(parts.dropFirst().first?.dropLast() ?? ""), value) : nil
    }.sorted { $0.labels < $1.labels }
  }

  func value(_ name: String, ofPeer peer: String) -> Double? {
    samples(name).first { $0.labels == "peer=\"\(peer)\"" }?.value
  }

  /// The last batch that the node knows to be committed, and the last one that it has applied.
  package var indexes: (committed: Int, applied: Int)? {
    guard let committed = self["raft_commit_index"], let applied = self["raft_applied_index"] else {
      return nil
    }
    return (Int(committed), Int(applied))
  }

  /// Whether one of the node's time servers runs on its own host.
  var hasLocalTime: Bool {
    timeServers.contains { ["127.", "localhost", "[::1]", "::1"].contains(where: $0.hasPrefix) }
  }

  /// Whether the node leads, by its metrics.
  package var isLeader: Bool { self["raft_is_leader"] == 1 }

  /// The size and the lag of the node's index, or nil if it has none.
  package var indexText: String? {
    guard let lag = self["index_lag_events"], let size = self["index_size_bytes"] else {
      return nil
    }
    return "\(Int((size / 1e6).rounded(.up))) MB, \(Int(lag)) events behind"
  }

  /// Returns the greatest sample of a metric.
  subscript(name: String) -> Double? { samples(name).map(\.value).max() }
}
