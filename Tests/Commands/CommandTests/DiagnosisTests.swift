import Telemetry
import Testing

@Suite struct DiagnosisTests {
  private static let healthy = [
    #"build_info{version="1.2.0"}"#: 1, "disk_free_bytes": 1e11, "disk_reserve_bytes": 2e8,
    "index_lag_events": 3, "index_size_bytes": 1e9, "clock_bound_seconds": 0.002,
    "clock_tolerance_seconds": 0.1,
    "backup_last_success_timestamp_seconds": 1e9 - 3600, "log_fsync_duration_seconds_count": 1000,
    #"log_fsync_duration_seconds_bucket{le="0.05"}"#: 995,
    #"log_fsync_duration_seconds_bucket{le="+Inf"}"#: 1000,
  ]

  private func findings(_ changes: [String: Double], _ open: ExaminedNode.Exposure = .init())
    -> [String]
  {
    let metrics = Self.healthy.merging(changes) { $1 }.map { "syncpay_\($0.key) \($0.value)\n" }
    var node = ExaminedNode("n", metrics: metrics.joined())
    node.now = 1e9
    node.clock = ("synchronized", "external")
    node.exposure = open
    return Diagnosis([node], voterCount: 3).findings.map { "\($0.level) \($0.check)" }
  }

  @Test func `a healthy cluster has no findings`() {
    #expect(findings([:]).isEmpty && findings(["clock_tolerance_seconds": 0]).isEmpty)
  }

  @Test(
    arguments: [
      ("disk_free_bytes", 3e8, "problem disks"), ("disk_full_seconds", 9000, "warning disks"),
      ("archive_failures_total", 1, "warning disks"), ("scrub_damaged_segments", 1, "problem log"),
      (#"ledger_imbalance{currency="USD"}"#, -1, "problem log"),
      (#"log_fsync_duration_seconds_bucket{le="0.05"}"#, 980, "warning flushes"),
      ("archive_out_of_reach", 1, "problem disks"), ("results_lost_files", 2, "problem log"),
      ("archive_directory_missing", 1, "warning disks"),
      ("damage_last_timestamp_seconds", 1e9 - 60, "warning disks"),
      ("api_key_next_expiry_timestamp_seconds", 1e9 + 9e4, "problem access"),
      ("api_key_next_expiry_timestamp_seconds", 1e9 + 9e5, "warning access"),
      ("log_flush_age_seconds", 2, "problem flushes"),
      (#"tls_files_unusable{listener="peer"}"#, 1, "problem certificates"),
      ("index_stopped", 1, "warning index"), ("index_lag_events", 1e6, "warning index"),
      ("clock_bound_seconds", 0.2, "warning clocks"),
      ("clock_correction_seconds", -5, "warning clocks"),
      (
        #"tls_certificate_not_after_timestamp_seconds{listener="peer"}"#, 1e9 + 9e4,
        "problem certificates"
      ),
      (
        #"tls_certificate_not_after_timestamp_seconds{listener="http"}"#, 1e9 + 9e5,
        "warning certificates"
      ),
      (#"build_info{version="1.1.0"}"#, 1, "warning versions"),
      (#"raft_peer_match_lag{peer="node2"}"#, 5000, "warning members"),
      ("backup_last_success_timestamp_seconds", 0, "warning backups"),
      ("backup_last_success_timestamp_seconds", 1e9 - 1e5, "problem backups"),
    ] as [(String, Double, String)])
  func `each fault is one finding`(metric: String, value: Double, finding: String) {
    #expect(findings([metric: value]) == [finding])
  }

  @Test func `a full disk is a problem also without a reserve`() {
    #expect(findings(["disk_reserve_bytes": 0, "disk_free_bytes": 1e6]) == ["problem disks"])
  }

  @Test func `a port for other hosts needs authentication and TLS`() {
    var open = ExaminedNode.Exposure()
    open.publicAddress = "0.0.0.0:5001"
    #expect(findings([:], open) == ["problem access", "warning access"])
    open.needsCredentials = true
    open.hasPlainClients = false
    #expect(findings([:], open).isEmpty)
  }

  @Test func `a refusal behind a broken link does not lead to the section on a lost majority`() {
    var cut = ExaminedNode("a", metrics: "syncpay_peer_up{peer=\"b\"} 0\n")
    cut.refusal = "this node knows no leader"
    let nodes = [cut, ExaminedNode("b", metrics: "syncpay_peer_up{peer=\"a\"} 1\n")]
    let problems = Diagnosis(nodes, voterCount: 3).findings.filter(\.isProblem)
    #expect(problems.map(\.check) == [.members, .links])
    #expect(Set(problems.map(\.section)) == ["Troubleshoot.md#a-broken-link"])
  }
}
