import LedgerRecords
import Bytes
import HostFiles
import PlainText
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import Replica
import SegmentLog
import Telemetry

// The parts of a node, created from its settings.

extension CorrectedClock {
  /// Corrected time of a node with these settings.
  convenience init(_ host: HostClock, _ settings: NodeSettings) {
    self.init(host, unsynchronizedSeconds: Int64(settings[.certificateDays]) * 86_400)
  }
}

extension NodeSettings {
  /// Peer addresses of `members`. An address in this node's configuration takes precedence over the
  /// log, because an operator can change it.
  func addresses(of members: [ClusterMember]) -> [(id: NodeID, address: HostPort)] {
    members.compactMap { member in
      let configured = self.members.first { $0.id == member.id }?.address
      return (configured ?? HostPort(member.peerAddress)).map { (member.id, $0) }
    }
  }

  /// The node's identity for the HTTP API, with the names from the log.
  func identity(_ names: MemberNames) -> NodeIdentity {
    guard var rules = PaymentRules(amountUnitsMax: Int64(self[.paymentUnitsMax])),
      paymentLimits.allSatisfy({ rules.addLimit($0) })
    else {
      preconditionFailure("the settings are valid for PaymentRules")
    }
    var identity = NodeIdentity(id: id, clusterName: clusterName, rules: rules, names: names)
    identity.settings = text.bytes
    identity.peerProtection = peerProtection
    identity.feedReadersMax = self[.httpFeedReadersMax]
    (identity.hasConsole, identity.isSandbox) = (hasConsole, sandbox != nil)
    (identity.hasArchive, identity.mayFound) = (!archiveDirectory.isEmpty, mayFound)
    let address = HostPort(host: httpHost, port: self[.httpPort])
    identity.exposure.publicAddress = address.isLoopback ? nil : "\(address)"
    identity.exposure.needsCredentials = authentication == .required || httpTLS?.authorities != nil
    identity.exposure.authentication = authentication?.rawValue ?? ""
    identity.exposure.hasPlainClients = httpTLS == nil || isHTTPInsecure
    identity.exposure.hasPlainPeers = isPeerInsecure
    identity.requestPaymentsMax = self[.httpBatchEventsMax]
    return identity
  }

  /// The server for changes of the cluster; nil without one.
  var administration: HTTPServerConfiguration? {
    guard let adminSocket else { return nil }
    var administration = http
    administration.socketPath = adminSocket
    administration.access = ListenerAccess(servesPayments: false, isLocal: true)
    administration.accessWithPrincipals = nil
    return administration
  }

  private func access(with mode: AuthenticationMode) -> ListenerAccess {
    // With rules for principals, those with the right role may change the cluster from anywhere.
    guard mode != .required else { return ListenerAccess() }
    return ListenerAccess(
      servesAdministration: adminSocket == nil, needsCertificate: httpTLS?.authorities != nil,
      hostNames: [httpHost, clientAddress.host] + hostNames)
  }

  var http: HTTPServerConfiguration {
    var http = HTTPServerConfiguration()
    http.access = access(with: authentication ?? .off)
    http.accessWithPrincipals = authentication == nil ? access(with: .required) : nil
    http.host = httpHost
    http.port = self[.httpPort]
    http.connectionsMax = self[.httpConnectionsMax]
    http.bodyByteCountMax = self[.httpBodyBytesMax]
    http.batchByteCountMax = self[.httpBatchBytesMax]
    http.batchRequestsMax = self[.httpBatchRequestsMax]
    http.idleNanosecondsMax = Int64(self[.httpIdleSeconds]) * 1_000_000_000
    if let supervisor = sandbox?.supervisor {
      let (count, hasTLS): (Int, Bool) = (adminSocket == nil ? 1 : 2, httpTLS != nil)
      http.inheritedSocket = SandboxSupervisor.listeningSocket
      http.onListening = {
        if supervisor.add(listener: $0) == count { supervisor.reportReady(hasTLS: hasTLS) }
      }
    }
    return http
  }
}

extension SnapshotQueue {
  /// A snapshot queue with these settings. `last`: last event of the newest snapshot.
  convenience init(
    _ settings: NodeSettings, loop: any EventLoop, pool: NIOThreadPool,
    last: EventSequence, logger: Logger
  ) {
    let directory = SnapshotDirectory(
      PosixFileSystem(), dataDirectory: settings.dataDirectory,
      clusterID: settings.replica.cluster)
    self.init(
      loop: loop, pool: pool, directory: directory,
      schedule: SnapshotSchedule(
        eventsMin: UInt64(settings[.snapshotEvents]), lastSequence: last),
      logger: logger)
  }
}

extension PeerTransport {
  /// The connections of a node with these settings to these members.
  convenience init(
    _ settings: NodeSettings, _ members: [ClusterMember], loop: any EventLoop, tls: PeerTLS?,
    credentials: PeerCredentials, starts: PeerStartCounters = PeerStartCounters(),
    clock: HostClock, logger: Logger, counters: NodeCounters = NodeCounters(),
    openers: NIOThreadPool? = nil
  ) {
    self.init(
      loop: loop, credentials: credentials, members: settings.addresses(of: members),
      bind: settings.peerBind, tls: tls, silenceNanosecondsMax: settings.silenceNanosecondsMax,
      starts: starts, clock: clock, logger: logger, counters: counters,
      openers: openers.map { FrameStage(pool: $0, inlineByteCountMax: settings[.batchInlineBytes]) }
    )
  }
}
