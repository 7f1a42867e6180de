/// One setting of a node: its key, type, default and description.
///
/// In the file, keys are nested objects: `{"http": {"port": 5001}}` is `http.port`. The environment
/// variable is `SYNCPAY_` and the key in capitals, with `_` for `.`: `SYNCPAY_HTTP_PORT`.
package struct SettingKey: Sendable {
  /// Type of a setting, with its default. Without a default the setting is required.
  package enum Kind: Sendable {
    /// An integer within a range.
    case integer(default: Int?, ClosedRange<Int>)
    /// `true` or `false`.
    case boolean(default: Bool)
    /// Text.
    case text(default: String?)
    /// A list of texts.
    case list(default: [String]?)
  }

  /// The full key, with `.` between its parts.
  package let name: String
  /// Type, default and range.
  package let kind: Kind
  /// Description for operators.
  package let summary: String

  init(_ name: String, _ kind: Kind, _ summary: String) {
    self.name = name
    self.kind = kind
    self.summary = summary
  }

  /// The default as the documentation shows it.
  package var defaultText: String {
    switch kind {
    case .integer(let value?, _): String(value)
    case .boolean(let value): String(value)
    case .text(let value?): value.isEmpty ? "(empty)" : value
    case .list(let values?): values.isEmpty ? "(none)" : values.joined(separator: ",")
    case .integer(nil, _), .text(nil), .list(nil): "(required)"
    }
  }
}

extension SettingKey {
  static let nodeID = SettingKey(
    "node.id", .integer(default: nil, 1...1023), "This node's number in the cluster.")
  static let nodeName = SettingKey(
    "node.name", .text(default: ""),
    "The node's name in responses, which it announces to the cluster. Empty: node<id>. A name that"
      + " another member already has is ignored.")
  static let dataDirectory = SettingKey(
    "node.data_directory", .text(default: nil),
    "Directory of the log and the hard state. Never share one between nodes.")
  static let clusterName = SettingKey(
    "cluster.name", .text(default: "syncpay"),
    "The cluster's name. Nodes and segments of another cluster are refused.")
  static let clusterMembers = SettingKey(
    "cluster.members", .list(default: nil),
    "The first voters as id=host:port of their peer listeners, including this node."
      + " Members in the log take precedence. id=host:port#KEY pins a node's public key, which the"
      + " node logs when it starts. Without a pin, the first key that the peer presents is"
      + " accepted until the log names one.")
  static let clusterJoin = SettingKey(
    "cluster.join", .boolean(default: false),
    "Whether this node is to be added to a running cluster. It takes no part until an operator"
      + " adds it, and cluster.members lists some of the running nodes. The setting has an effect"
      + " only until the node's log names it as a member.")
  static let clusterMayFound = SettingKey(
    "cluster.may_found", .boolean(default: true),
    "Whether this node may bootstrap a cluster, which needs all first members with empty logs. Set"
      + " it to false after the first start, so that the loss of all disks starts no second ledger."
  )
  static let clusterFirstRules = SettingKey(
    "cluster.first_rules", .text(default: "safe"),
    "The rules for accounts that a new ledger logs before its first operation: safe, strict or"
      + " lenient. A ledger that has operations keeps its rules.")
  static let clusterFirstKey = SettingKey(
    "cluster.first_key", .text(default: ""),
    "The id and the SHA-256 of an API key as ID:HASH, from syncpay cluster init. A new ledger logs"
      + " it with its first rules, for the principal operator. Later starts ignore it.")
  static let peerBind = SettingKey(
    "cluster.bind_host", .text(default: ""),
    "Address that the peer listener binds. Empty: the host of this node's own entry in"
      + " cluster.members.")
  static let peerCertificate = SettingKey(
    "peer.certificate", .text(default: ""),
    "File with this node's certificate for connections with the other nodes, in PEM "
      + "format. With it, the nodes use TLS 1.3 and require certificates of each other. Empty: "
      + "no TLS.")
  static let peerKey = SettingKey(
    "peer.key", .text(default: ""),
    "File with the private key of peer.certificate, in PEM format.")
  static let peerAuthorities = SettingKey(
    "peer.ca", .text(default: ""),
    "File with the certificates of the CAs that issue the nodes' certificates, in PEM "
      + "format. Use a CA that issues nothing else.")
  static let peerInsecure = SettingKey(
    "peer.insecure", .boolean(default: false),
    "Whether connections between nodes without TLS are allowed. Without peer.certificate a "
      + "node needs it, unless its peer listener is on a loopback address. With "
      + "peer.certificate both kinds are allowed, so that a running cluster can migrate to TLS.")
  static let certificateDays = SettingKey(
    "peer.unsynchronized_days", .integer(default: 7, 0...3650),
    "While this node's clock is unsynchronized, it accepts peers' certificates that are "
      + "valid within this many days of its time.")
  static let httpHost = SettingKey(
    "http.host", .text(default: "127.0.0.1"),
    "Address that the HTTP listener binds.")
  static let httpAdvertise = SettingKey(
    "http.advertise", .text(default: ""),
    "host:port at which clients reach this node, which it announces to the cluster. Empty:"
      + " http.host and http.port; if http.host means all addresses, the host of this node's own"
      + " entry in cluster.members.")
  static let httpCertificate = SettingKey(
    "http.certificate", .text(default: ""),
    "File with the certificate of the HTTP listener, then those of its intermediate CAs, "
      + "in PEM format. With it, clients must use HTTPS with TLS 1.3. Empty: plain HTTP.")
  static let httpKey = SettingKey(
    "http.key", .text(default: ""), "File with the private key of http.certificate, in PEM format.")
  static let httpClientAuthorities = SettingKey(
    "http.client_ca", .text(default: ""),
    "File with the certificates of the CAs that issue the clients' certificates, in PEM "
      + "format. With it, clients must present a certificate; load balancers and monitors need "
      + "none. Needs http.certificate. Empty: clients need no certificate.")
  static let httpAuthentication = SettingKey(
    "http.authentication", .text(default: ""),
    "Whether clients must authenticate with an API key or a client certificate: off, "
      + "optional (requests with credentials are checked, the others are served as with off) "
      + "or required. Empty: required as soon as the ledger has had a principal. A node that other "
      + "hosts can reach needs this setting or http.client_ca.")
  static let httpTokenKeys = SettingKey(
    "http.jwt_keys", .text(default: ""),
    "File with the public keys of an identity provider (JWK Set, RFC 7517). With it, clients may"
      + " also authenticate with the provider's JSON Web Tokens. The principal is jwt: and the"
      + " token's sub. The file may be replaced while the node runs. Needs"
      + " http.authentication, http.jwt_issuer and http.jwt_audience.")
  static let httpTokenIssuer = SettingKey(
    "http.jwt_issuer", .text(default: ""), "The claim iss that tokens must have.")
  static let httpTokenAudience = SettingKey(
    "http.jwt_audience", .text(default: ""),
    "The name that a token's claim aud must contain. Choose one for this cluster alone, or it"
      + " accepts tokens that were made for other services.")
  static let httpInsecure = SettingKey(
    "http.insecure", .boolean(default: false),
    "Whether plain HTTP is served in addition to HTTPS, while clients migrate to HTTPS.")
  static let httpPort = SettingKey(
    "http.port", .integer(default: 5000, 1...65_535),
    "Port of the HTTP listener.")
  static let httpConnectionsMax = SettingKey(
    "http.connections_max", .integer(default: 4096, 1...65_536),
    "Maximum number of client connections. Above it, those that have been idle the longest are"
      + " closed.")
  static let httpBodyBytesMax = SettingKey(
    "http.body_bytes_max", .integer(default: 65_536, 1024...1_048_576),
    "Maximum size of a request body. Larger ones get 413.")
  static let httpBatchEventsMax = SettingKey(
    "http.batch_events_max", .integer(default: 8192, 1...8192),
    "Maximum number of payments in one request to POST /v1/payments.")
  static let httpBatchBytesMax = SettingKey(
    "http.batch_bytes_max", .integer(default: 4_194_304, 1024...16_777_216),
    "Maximum size of the body of a batch request, in bytes.")
  static let httpBatchRequestsMax = SettingKey(
    "http.batch_requests_max", .integer(default: 32, 1...4096),
    "Maximum number of concurrent batch requests larger than http.body_bytes_max on each "
      + "listener, because each is kept in memory. Further ones get 503 with Retry-After.")
  static let httpConsole = SettingKey(
    "http.console", .boolean(default: true), "Whether the node serves the console at /console.")
  static let httpHostNames = SettingKey(
    "http.host_names", .list(default: []),
    "Additional host names under which browsers may use this node without a key and "
      + "without TLS. IP addresses, localhost, http.host and http.advertise need no entry.")
  static let searchEnabled = SettingKey(
    "search.enabled", .boolean(default: true),
    "Whether the node indexes operations for searches. Changing it rebuilds the index.")
  static let searchMetadataKeys = SettingKey(
    "search.metadata_keys", .list(default: []),
    "The keys of metadata that can be searched. None: all keys. Changing it rebuilds the index.")
  static let httpFeedReadersMax = SettingKey(
    "http.feed_readers_max", .integer(default: 256, 0...8192),
    "Maximum number of requests to GET /v1/events at a time, with their streams. More get"
      + " 503 with Retry-After.")
  static let httpIdleSeconds = SettingKey(
    "http.idle_seconds", .integer(default: 60, 1...3600),
    "A connection without a request is closed after this time.")
  static let httpThreads = SettingKey(
    "http.threads", .integer(default: 1, 1...64),
    "Number of threads that serve HTTP.")
  static let adminSocket = SettingKey(
    "admin.socket", .text(default: ""),
    "Path of a Unix socket for changes of members, leader and rules. With it, the HTTP listener"
      + " accepts them only if authentication is required, from principals whose rules allow it,"
      + " and the socket's file permissions decide who may make them there. Empty: the HTTP"
      + " listener accepts them from everybody.")
  static let paymentUnitsMax = SettingKey(
    "payment.amount_max", .integer(default: 1_000_000, 1...900_000_000_000_000),
    "Maximum amount of one payment, in whole currency units.")
  static let paymentLimits = SettingKey(
    "payment.amount_max_by_currency", .list(default: []),
    "Limits that replace payment.amount_max for some currencies, in whole units, such as"
      + " IDR=20000000000,BTC=100.")
  static let pendingMax = SettingKey(
    "payment.pending_max", .integer(default: 20_000, 1...1_000_000),
    "Maximum number of requests whose payments wait for their outcome. Further ones get "
      + "503. With batch requests, at most 65536 payments wait.")
  static let answerMilliseconds = SettingKey(
    "payment.answer_milliseconds", .integer(default: 5000, 100...60_000),
    "A payment whose outcome is not known after this time gets 503: it is in doubt, look it"
      + " up by its id.")
  static let resendMilliseconds = SettingKey(
    "payment.resend_milliseconds", .integer(default: 1000, 50...60_000),
    "A forwarded payment whose outcome is not known after this time is sent to the leader again.")
  static let heartbeat = SettingKey(
    "raft.heartbeat_milliseconds", .integer(default: 50, 10...10_000),
    "Interval between two heartbeats of a leader, and between two attempts of a node to be"
      + " elected.")
  static let electionMin = SettingKey(
    "raft.election_milliseconds_min", .integer(default: 300, 30...60_000),
    "Minimum time without a message from the leader before an election starts. It must be "
      + "more than two heartbeats.")
  static let electionMax = SettingKey(
    "raft.election_milliseconds_max", .integer(default: 600, 40...120_000),
    "Maximum time without a message from the leader before an election starts. Each "
      + "timeout is chosen at random between the minimum and this.")
  static let lease = SettingKey(
    "raft.lease_milliseconds", .integer(default: 0, 0...60_000),
    "How long after a round of heartbeats a leader serves reads without contacting a "
      + "majority. With 0, it always contacts one. It must be less than "
      + "raft.election_milliseconds_min, and a majority must set it. First read "
      + "'syncpay manual Configuration#leases'.")
  static let batchEvents = SettingKey(
    "batch.events_max", .integer(default: 8192, 1...65_536),
    "Maximum number of events in one batch.")
  static let batchBytes = SettingKey(
    "batch.bytes_max", .integer(default: 1_048_576, 8192...1_048_576),
    "Maximum size of the records in one batch, bytes.")
  static let batchesInFlight = SettingKey(
    "batch.in_flight_max", .integer(default: 2, 1...1024),
    "Maximum number of batches that are proposed and not yet committed. A lower number makes"
      + " larger batches.")
  static let batchWait: SettingKey = SettingKey(
    "batch.wait_milliseconds", .integer(default: 0, 0...50),
    "How long a leader waits for more payments before it writes a small batch. Fuller "
      + "batches need less disk space, and each response takes up to this much longer.")
  static let batchInlineBytes = SettingKey(
    "batch.inline_bytes_max", .integer(default: 16_384, 0...1_048_576),
    "Batches with records of at most this size, in bytes, are built and applied on the node's event"
      + " loop. That is faster for them; larger ones would delay heartbeats.")
  static let segmentBytes = SettingKey(
    "segment.bytes_max", .integer(default: 67_108_864, 65_536...1_073_741_824),
    "Maximum size of a segment, in bytes. A batch that would exceed it starts a new segment.")
  static let compressionLevel = SettingKey(
    "segment.compression_level", .integer(default: 0, 0...12),
    "LZ4 compression level of new batches: 0 is fast, 3 to 12 are high compression.")
  static let cacheBytes = SettingKey(
    "cache.bytes_max", .integer(default: 33_554_432, 65_536...1_073_741_824),
    "Maximum size of the applied batches kept in memory for followers that lag. For followers"
      + " further behind, batches are read from the disk.")
  static let heldPayments = SettingKey(
    "ledger.payments_in_memory", .integer(default: 2_097_152, 1000...1_000_000_000),
    "Number of the newest payments whose ids are kept in memory to detect retries, about "
      + "50 bytes each. Payments of the unsealed segment stay in memory too.")
  static let idFilterBytes = SettingKey(
    "ledger.id_filter_bytes", .integer(default: 0, 0...1_099_511_627_776),
    "Maximum memory for recognizing transaction ids as new. 1.75 bytes per operation are enough."
      + " With less, more new ids are searched for in files. 0: a third of the memory that the"
      + " host or the container has beyond the node's other needs.")
  static let snapshotEvents = SettingKey(
    "snapshot.events_min", .integer(default: 2_000_000, 0...1_000_000_000_000),
    "Minimum number of events between two ledger snapshots. A restart continues from the newest"
      + " one. 0: no snapshots.")
  static let storageReserve = SettingKey(
    "storage.reserve_bytes", .integer(default: 268_435_456, 0...1_099_511_627_776),
    "Free space to keep on the data directory's disk. With less, payments are refused with 507."
      + " With less than a quarter of it, nothing more is written to the log. 0: free space is not"
      + " checked.")
  static let archiveDirectory = SettingKey(
    "archive.directory", .text(default: ""),
    "Directory that sealed segments are moved to by the rule archive.after_days, an absolute path."
      + " Empty: they are not moved. Never share one between nodes.")
  static let scrubBytes = SettingKey(
    "scrub.bytes_per_second", .integer(default: 8_388_608, 0...1_073_741_824),
    "Average rate at which sealed segments are read from the disk and checked. 0: only "
      + "segments in which a reader found corruption are checked.")
  static let scrubPause = SettingKey(
    "scrub.pause_seconds", .integer(default: 3600, 1...31_536_000),
    "Pause between two checks of the whole log.")
  static let healthSuspect = SettingKey(
    "health.suspect_milliseconds", .integer(default: 2500, 100...600_000),
    "A peer that is silent for longer than this is reported as suspect.")
  static let healthDown = SettingKey(
    "health.down_milliseconds", .integer(default: 5000, 200...600_000),
    "A peer that is silent for longer than this is reported as down.")
  static let evidenceWitnesses = SettingKey(
    "evidence.witnesses", .list(default: []),
    "Outside witnesses (C2SP tlog-witness) as URL#KEY, at most 8. The node submits its checkpoints"
      + " to them, and puts their cosignatures into receipts.")
  static let timeServers = SettingKey(
    "time.servers", .list(default: []),
    "NTP servers as host or host:port. None: the nodes agree on cluster time among themselves.")
  static let timeServerPollMin = SettingKey(
    "time.server_poll_seconds_min", .integer(default: 16, 1...1024),
    "Shortest interval between two requests to a time server, after the first four.")
  static let timeServerPollMax = SettingKey(
    "time.server_poll_seconds_max", .integer(default: 1024, 1...131_072),
    "Longest interval between two requests to a time server. The interval grows while the age of"
      + " a response adds less error than the network path.")
  static let timeServe = SettingKey(
    "time.serve", .boolean(default: true),
    "Whether this node serves NTP (UDP) with its corrected time, at the address of its"
      + " peer listener.")
  static let timeServePort = SettingKey(
    "time.serve_port", .integer(default: 0, 0...65_535),
    "UDP port for NTP requests. 0: the same number as the peer listener's.")
  static let timeJournal = SettingKey(
    "time.journal", .boolean(default: true),
    "Whether this node keeps a journal: every response of a clock source, when its batches arrived"
      + " and were committed, refused payments, elections, health.")
  static let journalMegabytes = SettingKey(
    "time.journal_megabytes_max", .integer(default: 1024, 1...1_000_000),
    "Maximum size of the journal on disk. Above it, the oldest segments are removed.")
  static let timeKernel = SettingKey(
    "time.kernel", .boolean(default: true),
    "Whether the kernel's clock estimate is an additional time source, if a daemon disciplines the"
      + " host's clock.")
  static let timePeerPoll = SettingKey(
    "time.peer_poll_milliseconds", .integer(default: 1000, 100...60_000),
    "Interval between two clock exchanges with each peer, after the first ones.")
  static let timeDrift = SettingKey(
    "time.drift_allowance_ppm", .integer(default: 15, 1...1000),
    "How far an oscillator's rate may move from the rate that its samples show. Error bounds grow"
      + " by it with age.")
  static let timeFrequency = SettingKey(
    "time.frequency_error_ppm_max", .integer(default: 500, 1...10_000),
    "Maximum rate error of an oscillator. Error bounds grow by it until samples show the actual"
      + " rate.")
  static let timeSlew = SettingKey(
    "time.slew_ppm_max", .integer(default: 500, 1...100_000),
    "Maximum rate at which corrected time is slewed to a new estimate.")
  static let timeHostBound = SettingKey(
    "time.host_clock_bound_milliseconds", .integer(default: 1000, 1...3_600_000),
    "Error bound of timestamps while no source confirms this host's clock.")
  static let timeAheadMax = SettingKey(
    "time.ahead_milliseconds_max", .integer(default: 500, 1...60_000),
    "Maximum lead of hybrid time over corrected time. Timestamps beyond it are refused.")
  static let timeReportSeconds = SettingKey(
    "time.report_seconds", .integer(default: 10, 1...3600),
    "Longest interval between two clock reports of this node in the log. Reports begin one second"
      + " apart and become less frequent while nothing changes.")
  static let logLevel = SettingKey(
    "log.level", .text(default: "info"),
    "Lowest level that is logged: trace, debug, info, notice, warning, error, critical."
      + " SIGHUP reads it again.")
  static let logFormat = SettingKey(
    "log.format", .text(default: "text"), "Format of the log output: text or json.")

  /// Every setting, in the order of the documentation.
  package static let all: [SettingKey] = [
    nodeID, nodeName, dataDirectory, archiveDirectory, clusterName, clusterMembers, clusterJoin,
    clusterMayFound, clusterFirstRules, clusterFirstKey,
    peerBind, peerCertificate, peerKey, peerAuthorities, peerInsecure, certificateDays, httpHost,
    httpAdvertise, httpCertificate, httpKey, httpClientAuthorities, httpAuthentication,
    httpTokenKeys, httpTokenIssuer, httpTokenAudience,
    httpInsecure,
    httpPort,
    httpConnectionsMax, httpBodyBytesMax, httpBatchEventsMax, httpBatchBytesMax,
    httpBatchRequestsMax, httpFeedReadersMax, httpIdleSeconds, httpThreads, httpConsole,
    httpHostNames, searchEnabled, searchMetadataKeys,
    adminSocket,
    paymentUnitsMax, paymentLimits,
    pendingMax, answerMilliseconds, resendMilliseconds, heartbeat, electionMin, electionMax,
    lease, batchEvents, batchBytes, batchesInFlight, batchWait, batchInlineBytes, segmentBytes,
    compressionLevel, cacheBytes, heldPayments, idFilterBytes,
    snapshotEvents, storageReserve, scrubBytes, scrubPause, healthSuspect, healthDown,
    evidenceWitnesses, timeServers,
    timeServerPollMin, timeServerPollMax, timeServe, timeServePort, timeKernel, timeJournal,
    journalMegabytes,
    timePeerPoll,
    timeDrift, timeFrequency,
    timeSlew, timeHostBound,
    timeAheadMax, timeReportSeconds, logLevel, logFormat,
  ]
}
