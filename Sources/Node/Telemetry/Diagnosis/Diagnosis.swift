import PlainText

/// The findings about a cluster, from what its nodes say.
package struct Diagnosis {
  private static let day = 86_400.0
  /// Less free space than this is a problem, regardless of the configured reserve.
  private static let freeByteCountMin = Double(256 << 20)

  /// The tolerated lag of an index, which it can catch up in a few seconds.
  private static let indexLagCountMax = 200_000.0

  /// The findings of each node, followed by those of the cluster.
  package private(set) var findings: [Finding] = []
  /// The node whose findings are added.
  private var name: String?

  /// Examines the nodes. Members that response may be omitted.
  package init(_ nodes: [ExaminedNode], voterCount: Int) {
    for node in nodes {
      name = node.name
      if let reason = node.obstruction {
        warning(
          .members, "the node is running, but could not be examined (\(reason))",
          "Pass --ca and a key with the role operate, or run the doctor at that node.")
        continue
      }
      if let seconds = node.startStalledSeconds {
        problem(
          .flushes, "its start has stalled for \(seconds) s",
          "Check its disk. The start continues when the disk responds.")
        continue
      }
      if let reason = node.silence {
        let cure = node.isStarting ? "Wait until it has started." : "Start it, or replace it."
        let silent: String = "does not respond"
        problem(
          .members, "it " + (reason.hasPrefix(silent) ? reason : "\(silent) (\(reason))"), cure)
        continue
      }
      examineLiveness(node, among: nodes)
      examineState(node)
      examineRestore(node)
      examineStorage(node)
      examineDamage(node)
      examineIndex(node)
      examineIDs(node)
      examineClock(node)
      examineAccess(node, hasPrincipals: nodes.contains(where: \.hasPrincipals))
    }
    name = nil
    examineLedgers(nodes)
    examineCluster(
      nodes.filter { $0.silence == nil && $0.obstruction == nil }, voterCount: voterCount)
  }

  mutating func problem(
    _ check: Finding.Check, _ text: String, _ cure: String, see section: String? = nil
  ) {
    findings.append(
      Finding(
        check: check, isProblem: true, node: name, text: text, cure: cure,
        section: section ?? check.section))
  }

  mutating func warning(
    _ check: Finding.Check, _ text: String, _ cure: String, see section: String? = nil
  ) {
    findings.append(
      Finding(
        check: check, isProblem: false, node: name, text: text, cure: cure,
        section: section ?? check.section))
  }

  private mutating func examineState(_ node: ExaminedNode) {
    if !node.remark.isEmpty {
      problem(
        .members, node.remark,
        "Compare its data directory with the one that `syncpay members` expects.")
    }
    for (labels, lag) in node.samples("raft_peer_match_lag") where lag > 1000 {
      warning(
        .members, "\(labels) is \(Int(lag)) batches behind", "Check its disk and its network.")
    }
    if node.metrics.isEmpty {
      warning(
        .log, "its metrics cannot be read, so most checks were skipped", "Check GET /metrics.")
    }
    for name in ["raft_faults_total", "equivocations_total", "ledger_imbalance"]
    where node.samples(name).contains(where: { $0.value != 0 }) {
      problem(
        .log, "syncpay_\(name) is not 0", "Run `syncpay-audit verify` on all nodes' directories.")
    }
  }

  private mutating func examineRestore(_ node: ExaminedNode) {
    if node["evidence_key_missing"] == 1 {
      problem(
        .log, "it lacks the signing key that the log names, so its signatures do not count",
        "Run `syncpay members rotate-key` for this node.")
    }
  }

  private mutating func examineStorage(_ node: ExaminedNode) {
    if let free = node["disk_free_bytes"], let reserve = node["disk_reserve_bytes"] {
      let text = "\(Int(free / 1e6)) MB are free"
      let cure = "Enlarge the disk, or set archive.after_days."
      if free < max(2 * reserve, Self.freeByteCountMin) {
        problem(.disks, text, cure)
      } else if let left = node["disk_full_seconds"], left < 7 * Self.day {
        warning(.disks, "\(text), enough for about \(Int(left / 3600)) hours", cure)
      }
    }
    if node["archive_failures_total"] ?? 0 > 0 {
      warning(
        .disks, "segments could not be archived", "Check archive.directory; the log says why.")
    }
    if node["archive_out_of_reach"] == 1 {
      problem(
        .disks, "its archive directory is not accessible",
        "Mount it: the node cannot start without it.")
    }
    if node["archive_directory_missing"] == 1 {
      warning(
        .disks, "archive.after_days has no effect on this node",
        "Set archive.directory on this node.")
    }
    // The slowest hundredth of the flushes since the start.
    let buckets = node.samples("log_fsync_duration_seconds_bucket").compactMap { labels, count in
      Double(labels.filter { $0 != "\"" }.dropFirst(3)).map { (bound: $0, count: count) }
    }
    let total = node["log_fsync_duration_seconds_count"] ?? 0
    let exceeded = buckets.filter { $0.count < 0.99 * total }.map(\.bound).max() ?? 0
    if total >= 100, exceeded >= 0.05 {
      warning(
        .flushes, "one flush in a hundred takes more than \(Int(exceeded * 1000)) ms",
        "Give the data directory a faster disk of its own.")
    }
  }

  private mutating func examineDamage(_ node: ExaminedNode) {
    if let count = node["scrub_damaged_segments"], count > 0 {
      problem(
        .log, "it has " + ReportText.count(Int(count), "corrupted segment"),
        "Keep the other nodes up; replace the disk.", see: Finding.Check.disks.section)
    }
    if let count = node["results_lost_files"], count > 0 {
      problem(
        .log,
        ReportText.count(Int(count), "file") + " in results/ cannot be read, so some reads fail",
        "The node restores them; keep the other nodes up.", see: Finding.Check.index.section)
    }
    if let last = node["damage_last_timestamp_seconds"], last > 0, node.now - last < 7 * Self.day {
      warning(
        .disks, "a file was corrupted or missing \(Int(max(0, node.now - last) / 3600)) hours ago",
        "The node's log names it. Unless somebody removed it, replace the disk.")
    }
  }

  private mutating func examineIndex(_ node: ExaminedNode) {
    guard let text = node.indexText else { return }
    if node["index_stopped"] == 1 {
      warning(.index, "its indexing has stalled (\(text))", "The node's log says why.")
    } else if node["index_lag_events"] ?? 0 > Self.indexLagCountMax {
      warning(
        .index, "searches and reads by date wait for its index (\(text))",
        "Use another node meanwhile. If the lag grows, give this one more cores.")
    }
  }

  private mutating func examineIDs(_ node: ExaminedNode) {
    guard let left = node["id_filter_full_seconds"], left < 30 * Self.day,
      node["id_filter_needed_ratio"] ?? 0 >= 0.1
    else { return }
    warning(
      .ids,
      left > 0
        ? "its filter of transaction ids will be full within \(Int(left / Self.day) + 1) days"
        : "its filter of transaction ids is full, so new payments need more and more disk reads",
      "End new ids with a UUIDv7 or a ULID, or raise ledger.id_filter_bytes.")
  }

  private mutating func examineLedgers(_ nodes: [ExaminedNode]) {
    let cure = "Stop the clients, and keep every data directory."
    let section: String = "Troubleshoot.md#two-ledgers"
    let ledgers = Dictionary(grouping: nodes) { $0.samples("ledger_info").first?.labels }.filter {
      $0.key != nil
    }
    let leaders = nodes.filter(\.isLeader).map(\.name)
    if ledgers.count > 1 {
      let groups = ledgers.values.map { $0.map(\.name).joined(separator: " and ") }.sorted()
      problem(
        .log, "the nodes have different ledgers: " + groups.joined(separator: "; "), cure,
        see: section)
    } else if leaders.count > 1 {
      problem(
        .log, leaders.joined(separator: " and ") + " are each the leader of a separate ledger",
        cure, see: section
      )
    }
    let founders = nodes.filter { $0["may_found"] == 1 && $0["raft_applied_index"] ?? 0 > 0 }
    if !founders.isEmpty {
      warning(
        .members,
        founders.map(\.name).joined(separator: ", ")
          + " may start a second ledger after the loss of all disks",
        "Set cluster.may_found to false, and restart one node at a time.",
        see: "Maintain.md#a-node-whose-disk-is-gone")
    }
    let expiry = nodes.compactMap { node in
      node["api_key_next_expiry_timestamp_seconds"].map { $0 - node.now }
    }.min()
    guard let expiry, expiry < 14 * Self.day else { return }
    let text = "an API key expires in \(Int(max(0, expiry) / 3600)) hours"
    let renewal = "`syncpay keys list` shows which. Give its client a new one, and revoke it."
    if expiry < 2 * Self.day {
      problem(.access, text, renewal)
    } else {
      warning(.access, text, renewal)
    }
  }

  private mutating func examineClock(_ node: ExaminedNode) {
    guard let (status, reference) = node.clock else { return }
    // Further servers could outvote a local daemon, and with that undo its authentication.
    let local: String =
      "Check the host's time service, for example with `chronyc -N authdata` and `chronyc sources`."
    let servers: String =
      node.hasLocalTime
      ? local
      : node.timeServers.isEmpty
        ? "Run chrony on the host, with rtcsync, and check that it is synchronized."
        : "`syncpay clock` shows why each time server is used or ignored."
    if status != "synchronized" {
      let state: String = status == "holdover" ? "has lost its time sources" : "is \(status)"
      warning(.clocks, "its clock \(state)", servers)
    } else if let bound = node["clock_bound_seconds"], let most = node["clock_tolerance_seconds"],
      most > 0, bound > most
    {
      warning(
        .clocks, "its clock's error bound of \(Int(bound * 1000)) ms is above the tolerance",
        node.hasLocalTime || node.timeServers.isEmpty ? servers : "Use nearer time servers.")
    } else if reference != "external" {
      warning(.clocks, "no time server confirms its clock", servers, see: "Nodes.md#sources")
    }
    if node.hasLocalTime, node.timeServers.count > 1 {
      warning(
        .clocks, "its other time servers can outvote the one on its host",
        "If the local server uses NTS, remove the others from the node's settings.")
    }
    let excess: Double =
      abs(node["clock_correction_seconds"] ?? 0) - (node["clock_bound_seconds"] ?? .infinity)
    if excess > 1 {
      warning(
        .clocks, "its host's clock is wrong by at least \(Int(excess)) s",
        "Run chrony on that host.")
    }
  }

  private mutating func examineAccess(_ node: ExaminedNode, hasPrincipals: Bool) {
    for (labels, end) in node.samples("tls_certificate_not_after_timestamp_seconds") {
      let days = ((end - node.now) / Self.day).rounded(.down)
      let text =
        "the certificate with \(labels) "
        + (days < 0 ? "has expired" : "has \(Int(days)) days left")
      let cure = "Replace its files, for example with `syncpay pki renew`."
      if days < 7 {
        problem(.certificates, text, cure)
      } else if days < 30 {
        warning(.certificates, text, cure)
      }
    }
    for (labels, value) in node.samples("tls_files_unusable") where value == 1 {
      problem(
        .certificates,
        "the certificate files with \(labels) cannot be loaded, so a restart would fail",
        "The node's log says why. It uses the earlier files until you replace them.")
    }
    guard let open = node.exposure else {
      return warning(.access, "its settings cannot be read", "Use a key with the role operate.")
    }
    if open.hasPlainPeers {
      problem(
        .access, "it accepts peers without TLS", "Set peer.certificate, and remove peer.insecure.")
    }
    if hasPrincipals, open.authentication == "off" {
      problem(
        .access, "it checks no API keys and no permissions, so a revoked key still pays",
        "Set http.authentication to required.")
    } else if open.authentication == "optional" {
      warning(
        .access, "it checks permissions only for requests with credentials",
        "When all clients have keys, set http.authentication to required.")
    }
    guard let address = open.publicAddress else { return }
    if !open.needsCredentials {
      problem(
        .access, "everybody who reaches \(address) can pay",
        "Give the clients keys, and set http.authentication to required.")
    }
    if open.hasPlainClients {
      warning(.access, "it serves other hosts without TLS", "Set http.certificate and http.key.")
    }
  }

  private mutating func examineRules(_ nodes: [ExaminedNode]) {
    guard let rules = nodes.map(\.lenientRules).max(by: { $0.count < $1.count }), !rules.isEmpty
    else { return }
    let finding: String =
      "with " + rules.map { $0 + " = yes" }.joined(separator: " and ")
      + ", a payment with a mistyped name or currency can create money"
    let cure: String =
      "Give the accounts that may be negative a floor, and run `syncpay policy safe`."
    if nodes.contains(where: \.hasUnchosenRule) {
      problem(.rules, finding, cure + " To keep these rules, run `syncpay policy lenient`.")
    } else {
      warning(.rules, finding, cure)
    }
  }

  private mutating func examineCluster(_ nodes: [ExaminedNode], voterCount: Int) {
    if voterCount < 3 {
      warning(.members, "the loss of one node stops the cluster", "Run three voters.")
    } else if voterCount.isMultiple(of: 2) {
      warning(
        .members, "\(voterCount) voters tolerate no more failures than \(voterCount - 1)",
        "Run an odd number of voters.")
    }
    let versions = Set(nodes.flatMap { $0.samples("build_info").map(\.labels) }).sorted()
    if versions.count > 1 {
      warning(
        .versions, "the nodes run different versions: " + versions.joined(separator: " and "),
        "Finish the upgrade.")
    } else if nodes.contains(where: \.hasEarlierLevel) {
      warning(
        .versions,
        "the log has an earlier feature level, so the ledger still decides by the earlier rules",
        "Run `syncpay cluster finalize`. Until then, a prefix in a permission matches any text for "
          + "captures, voids and refunds, and metrics need no key.")
    }
    examineRules(nodes)
    for permission in Set(nodes.flatMap(\.idlePermissions)).sorted() {
      problem(
        .access, "the permission \(permission) covers no account",
        "A prefix matches whole parts between slashes. Replace it with `syncpay access set`.")
    }
    let cure = "Run `syncpay backup --incremental DIRECTORY` every hour."
    let last = nodes.compactMap { $0["backup_last_success_timestamp_seconds"] }.max() ?? 0
    let age = (nodes.map(\.now).max() ?? 0) - last
    if last == 0 {
      warning(.backups, "no backup was reported", cure)
    } else if age > 26 * 3600 {
      problem(.backups, "the last backup is \(Int(age / 3600)) hours old", cure)
    }
  }
}
