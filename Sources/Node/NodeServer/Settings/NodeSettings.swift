import LedgerRecords
package import Bytes
import ClockSync
package import Logging
package import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// All settings of a node, merged from file, environment and flags, and validated.
package struct NodeSettings: Sendable {
  /// This node's number.
  package var id: NodeID
  /// This node's name.
  package var name: String
  /// Directory of the log and the hard state.
  package var dataDirectory: String
  /// Directory for archived segments, an absolute path. Empty: segments are not archived.
  package var archiveDirectory: String
  /// The cluster's name.
  package var clusterName: String
  /// Peer addresses of the first voters. On a joining node: of the nodes that it knows.
  package var members: [(id: NodeID, address: HostPort)]
  /// Public keys pinned in `cluster.members`.
  package var pins: [NodeID: [UInt8]] = [:]
  /// Whether this node is to be added to a running cluster.
  package var isJoining: Bool
  /// When this node may help to begin a new ledger.
  var founding: Founding = .withAll
  /// The rules of a new ledger.
  var firstRules: AccountRules = .safe
  /// The API key that a new ledger logs; nil for none.
  var firstKey: FirstKey?
  /// Address that this node's peer listener binds.
  package var peerBind: HostPort
  /// Files for TLS between nodes; nil without TLS.
  package var peerTLS: TLSFiles?
  /// Whether connections between nodes without TLS are allowed.
  package var isPeerInsecure = false
  /// Files for TLS with clients; nil for plain HTTP.
  package var httpTLS: TLSFiles?
  /// Path of the Unix socket for changes of the cluster; nil without one.
  package var adminSocket: String?
  /// Whether clients must prove for whom they act; nil if the ledger's principals decide that.
  package var authentication: AuthenticationMode?
  /// Which JSON Web Tokens of clients are accepted; nil for none.
  package var tokens: TokenSettings?
  /// Whether plain HTTP is served in addition to HTTPS.
  package var isHTTPInsecure = false
  /// NTP servers.
  package var timeServers: [HostPort]
  /// Address for answering NTP requests; nil if the node does not answer any.
  package var timeBind: HostPort?
  /// Whether the kernel's clock estimate is a time source.
  package var usesKernelClock: Bool
  /// Whether the node keeps a journal.
  package var keepsJournal: Bool
  /// Lowest level that is logged.
  package var logLevel: Logger.Level
  /// Whether each line of the log is a JSON object.
  package var isLogJSON = false
  /// Whether the node serves the console.
  package var hasConsole = true
  var hostNames: [String] = []
  var hasSearch = true
  /// The keys of metadata that can be searched; empty for all.
  var searchedKeys: [String] = []
  /// Limits of payments by currency, each like `BTC=100`.
  var paymentLimits: [String] = []
  /// The outside witnesses.
  var witnesses: [WitnessAddress] = []
  /// Address that the HTTP listener binds.
  package var httpHost: String
  /// Address at which clients reach this node.
  package var clientAddress: HostPort
  /// Whether this start has the flag `--vouch-for-log`: the operator declares the log complete
  /// although the disk lost its end.
  package var isLogVouchedFor = false
  /// Whether this start has the flag `--force-new-cluster`: the node makes itself the only voter.
  package var isForced = false
  /// Error that a test adds to this node's system clock; nil if there is none.
  package var distortion: ClockDistortion?
  /// Nil on a production node.
  package internal(set) var sandbox: SandboxSettings?
  var integers: [String: Int]

  /// Length of a consensus tick, milliseconds.
  package static let tickMilliseconds = 10

  /// The address that the node announces to clients: `host:port`, or `https://host:port`.
  var announcedAddress: String { (httpTLS == nil ? "" : "https://") + "\(clientAddress)" }

  var mayFound: Bool { founding != .never }

  /// Why the node cannot start without a data directory; nil if it has one.
  package var missingDirectory: String? {
    guard dataDirectory.isEmpty else { return nil }
    return "a node starts only with node.data_directory. Without it, versions before 2.0 used "
      + "data/\(name) in the working directory"
  }

  /// How connections between nodes are protected.
  var peerProtection: PeerProtection {
    guard peerTLS != nil else { return .none }
    return isPeerInsecure ? .optional : .required
  }

  /// Value of an integer setting. Precondition: ``SettingKey/all`` contains the key.
  subscript(key: SettingKey) -> Int {
    guard let value = integers[key.name] else {
      preconditionFailure(
        SettingKey.all.contains { $0.name == key.name }
          ? "\(key.name) is not an integer setting" : "SettingKey.all does not contain \(key.name)")
    }
    return value
  }

  /// A setting in milliseconds, converted to ticks and rounded up. At least 1.
  func ticks(_ key: SettingKey) -> Int {
    max(1, (self[key] + Self.tickMilliseconds - 1) / Self.tickMilliseconds)
  }

  var replica: ReplicaConfiguration {
    var raft = RaftConfiguration(
      id: id, initial: isJoining ? .none : Membership(voters: members.map(\.id)),
      heartbeatTicks: ticks(.heartbeat),
      electionTicksMin: ticks(.electionMin), electionTicksMax: ticks(.electionMax),
      inFlightMessagesMax: 256, entriesPerMessageMax: 256,
      leaseTicks: self[.lease] / Self.tickMilliseconds)
    raft.inFlightByteCountMax = 16 << 20
    var replica = ReplicaConfiguration(
      cluster: sandbox?.cluster ?? ClusterID(name: clusterName), raft: raft)
    replica.members = members.map {
      ClusterMember(
        id: $0.id, peerAddress: "\($0.address)", publicKey: pins[$0.id] ?? [])
    }
    (replica.name, replica.clientAddress) = (name, announcedAddress)
    replica.founding = founding
    replica.restoresResults = true
    replica.hasTimeServers = !timeServers.isEmpty
    replica.firstRules = firstRules
    replica.firstKey = firstKey
    replica.batchEventsMax = self[.batchEvents]
    replica.batchByteCountMax = self[.batchBytes]
    replica.batchesInFlightMax = self[.batchesInFlight]
    replica.inlineByteCountMax = self[.batchInlineBytes]
    replica.segmentByteCountMax = self[.segmentBytes]
    replica.cacheByteCountMax = self[.cacheBytes]
    replica.heldTransactionsMax = self[.heldPayments]
    replica.idFilterByteCountMax = idFilterByteCount()
    replica.compressionLevel = self[.compressionLevel]
    replica.pendingPaymentsMax = self[.pendingMax]
    replica.answerTicksMax = ticks(.answerMilliseconds)
    replica.resendTicks = ticks(.resendMilliseconds)
    replica.hybridAheadNanosecondsMax = Int64(self[.timeAheadMax]) * 1_000_000
    return replica
  }

  var clock: ClockConfiguration {
    var clock = ClockConfiguration(node: id)
    clock.peers = members.map(\.id).filter { $0 != id }
    clock.servers = timeServers.enumerated().map {
      ClockServer(number: UInt16($0.offset), name: "\($0.element)")
    }
    // Peers are polled at a constant interval, because their health is derived from the answers.
    clock.peerPolling.intervalNanosecondsMin = Int64(self[.timePeerPoll]) * 1_000_000
    clock.peerPolling.intervalNanosecondsMax = clock.peerPolling.intervalNanosecondsMin
    clock.serverPolling.intervalNanosecondsMin = Int64(self[.timeServerPollMin]) * 1_000_000_000
    clock.serverPolling.intervalNanosecondsMax = Int64(self[.timeServerPollMax]) * 1_000_000_000
    clock.usesKernel = usesKernelClock && distortion == nil
    clock.isHostTrueTime = sandbox != nil
    clock.driftAllowancePartsPerBillion = Int64(self[.timeDrift]) * 1000
    clock.frequencyErrorPartsPerBillionMax = Int64(self[.timeFrequency]) * 1000
    clock.slewPartsPerMillionMax = Int64(self[.timeSlew])
    clock.hostClockBoundNanoseconds = Int64(self[.timeHostBound]) * 1_000_000
    return clock
  }

  /// Longest silence of a healthy connection. Clock exchanges run in both directions, so a longer
  /// silence means that the connection is broken.
  var silenceNanosecondsMax: Int64 {
    max(4000, 4 * Int64(self[.timePeerPoll])) * 1_000_000
  }

  var thresholds: HealthThresholds {
    HealthThresholds(
      suspectNanoseconds: Int64(self[.healthSuspect]) * 1_000_000,
      downNanoseconds: Int64(self[.healthDown]) * 1_000_000)
  }

  var timing: NodeTiming {
    var timing = NodeTiming()
    timing.tickNanoseconds = Int64(Self.tickMilliseconds) * 1_000_000
    timing.clockReportTicks = self[.timeReportSeconds] * 1000 / Self.tickMilliseconds
    timing.batchWaitNanoseconds = Int64(self[.batchWait]) * 1_000_000
    return timing
  }
}
