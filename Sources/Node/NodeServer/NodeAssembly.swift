import Ledger
import Bytes
import ClockSync
import HostFiles
import HybridTime
import PlainText
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import ServiceLifecycle
import Synchronization
import Telemetry

/// All parts of a running node, and their life cycle: start, serve, stop.
struct NodeAssembly: Sendable {
  private let settings: NodeSettings
  private let logger: Logger
  private let group: MultiThreadedEventLoopGroup
  private let pools: NodePools
  private let snapshots: SnapshotQueue
  private let core: DriverLoop
  private let environment: ServerEnvironment
  private let timeServer: NTPServer?
  private let archive: ArchiveService
  private let certificates: CertificateWatch?
  private let httpTLS: HTTPTLS?
  private let tokens: TokenVerifier?
  private let lock: DataDirectoryLock

  static func start(_ settings: NodeSettings, _ progress: StartProgress, logger: Logger)
    async throws -> NodeAssembly
  {
    let lock = try DataDirectoryLock(settings.dataDirectory, logger: logger)
    let clock = HostClock(
      settings.distortion, sandbox: settings.sandbox.map { SandboxClock(startingAt: $0.time) })
    let corrected = CorrectedClock(clock, settings)
    let counters = NodeCounters(directory: settings.dataDirectory) { corrected.seconds }
    let pools = NodePools()
    let group = loopGroup(counters)
    let loop = group.next()
    let tls = try PeerTLS(settings, clock: corrected, logger: logger)
    let httpTLS = try HTTPTLS(settings, clock: corrected, counters: counters)
    let tokens = try await TokenVerifier.reading(settings.tokens)
    var startupEvidence = try StartupEvidence(settings, logger: logger)
    let server = StartServer(settings, tls: httpTLS, progress, loop: loop, logger: logger)
    var recovered = try await recover(
      settings, &startupEvidence, loop: loop, tls: tls, clock: clock,
      StartWatch(progress: progress, counters: counters, logger: logger))
    if recovered.wasVouchedFor, recovered.isBehindSigned { try startupEvidence.disownNewest() }
    corrected.setLogTime(nanoseconds: recovered.ledgerTime.wallNanoseconds)
    if !clock.isPossible { progress.enter(.awaitingClock) }
    try await awaitPossibleClock(clock, isAlone: recovered.members.count < 2, loop, logger)
    let environment = ServerEnvironment(
      settings, &recovered, startupEvidence, loop: loop, pools: pools, clock: corrected, tls: tls,
      counters: counters, logger: logger)
    environment.results.start(with: recovered.lostResults)
    let snapshots = SnapshotQueue(
      settings, loop: loop, pool: pools.background, last: recovered.snapshotSequence, logger: logger
    )
    let core = DriverLoop(
      loop: loop, environment: environment,
      driver: driver(settings, startupEvidence, recovered.takeReplica(), environment))
    let running = NodeAssembly(
      settings: settings, logger: logger, group: group, pools: pools, snapshots: snapshots,
      core: core, environment: environment,
      timeServer: settings.timeBind.map { [directoryID = recovered.directoryID] in
        NTPServer(loop: loop, address: $0, directoryID: directoryID) { environment.servedTime() }
      },
      archive: ArchiveService(
        loop: loop, pool: pools.background, log: recovered.logDirectory,
        archive: settings.archiveDirectory, environment: environment, logger: logger),
      certificates: CertificateWatch(
        peer: tls, http: httpTLS, loop: loop, pool: pools.readers, clock: corrected,
        counters: counters, logger: logger),
      httpTLS: httpTLS, tokens: tokens, lock: lock)
    try await running.connect(newerStart: startupEvidence.newerStart)
    try await running.serveTime()
    await server.close()
    return running
  }

  private static func loopGroup(_ counters: NodeCounters) -> MultiThreadedEventLoopGroup {
    MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: counters.loopTurns)
  }

  private static func driver(
    _ settings: NodeSettings, _ evidence: StartupEvidence, _ replica: consuming Replica,
    _ environment: ServerEnvironment
  ) -> ReplicaDriver<ServerEnvironment> {
    ReplicaDriver(
      replica: replica, clock: settings.clock, epoch: firstEpoch(environment.hostTime()),
      thresholds: settings.thresholds, timing: settings.timing,
      generator: SystemRandomNumberGenerator(), keys: evidence.keys, kept: evidence.steps.last,
      newest: evidence.newest?.note, environment: environment)
  }
}

extension NodeAssembly {
  /// Connects the parts with each other, then starts the peer transport, the driver and the
  /// background services. `newerStart`: see ``StartupEvidence/newerStart``.
  private func connect(newerStart: UInt64) async throws {
    let (transport, storage, disk) = (environment.transport, environment.storage, environment.disk)
    do {
      try await core.loop.flatSubmit { [self] () -> EventLoopFuture<Void> in
        transport.delegate = core
        environment.stages.built = { core.built($0) }
        environment.stages.applied = { core.applied($0) }
        environment.stages.searched = { core.searched($0) }
        environment.catchUp.loaded = { core.loaded($0, $1, for: $2) }
        snapshots.image = { core.image() }
        environment.savedState.replaceSnapshot.withLock { [snapshots, core, environment] in
          $0 = { damaged in
            environment.counters.foundDamage(in: .snapshot)
            core.loop.execute { snapshots.replace(damaged) }
          }
        }
        storage.report = { result in
          core.stored(result)
          if case .success(let report) = result { snapshots.sealed(report.sealed) }
        }
        disk.changed = { room in
          storage.hold(room.isExhausted)
          environment.journal?.isHeld = room.isShort
          snapshots.isHeld = room.isShort
          core.setDiskShort(room.isShort)
        }
        environment.timeServers.answered = { core.timeServerAnswered($0, $1, $2) }
        environment.timeServers.duplicated = { core.timeServerIsDuplicate($0) }
        return transport.start().map {
          core.start()
          if newerStart > 0 { core.isOldCopy(newerStart: newerStart, announced: nil) }
          archive.start()
          certificates?.checked = { transport.reviewCertificates() }
          certificates?.start()
          environment.journal?.start(
            environment.readClock(), lastIndex: environment.currentSnapshot().last.index)
        }
      }.get()
    } catch {
      await stop()
      throw StartProblem.bind(address: "\(settings.peerBind)", reason: bindReason(error))
    }
  }

  /// Starts the NTP server if `settings.timeBind` is set.
  private func serveTime() async throws {
    guard let timeServer, let address = settings.timeBind else { return }
    do { try await core.loop.flatSubmit { timeServer.start() }.get() } catch {
      await stop()
      throw StartProblem.bind(address: "\(address) (UDP)", reason: bindReason(error))
    }
  }

  /// The node's role and whether it takes payments, from its event loop; nil while it stops.
  func state() async -> String? {
    guard let snapshot = try? await core.freshSnapshot() else { return nil }
    return "\(snapshot.role), "
      + (snapshot.obstacle == nil ? "accepts payments" : "accepts no payments")
  }

  /// Whether the node's disk or ledger has stalled.
  var isStalled: Bool { environment.snapshotIfPublished()?.stalledPart != nil }

  /// Serves clients until graceful shutdown. Calls `onListening` when they can connect.
  func serve(onListening: @escaping @Sendable () -> Void) async throws {
    let threads = settings[.httpThreads]
    let httpGroup = MultiThreadedEventLoopGroup(numberOfThreads: threads)
    let identity = settings.identity(environment.names)
    let gateway = NodeGateway(
      identity: identity, core: core, environment: environment,
      backups: StoredTime("last-backup", in: settings.dataDirectory),
      electionMilliseconds: settings[.electionMax],
      answerMilliseconds: settings[.answerMilliseconds])
    if settings.adminSocket == nil, settings.sandbox == nil,
      !HostPort(host: settings.httpHost, port: 0).isLoopback
    {
      logger.warning("other hosts can change the cluster over HTTP: set admin.socket")
    }
    let books = BookIndex(
      in: settings.dataDirectory, of: gateway,
      searchedKeys: settings.hasSearch ? settings.searchedKeys : nil, logger: logger)
    let node = NodeResources(
      gateway, payments: gateway, identity: identity, books: books,
      sandbox: try await SandboxNode(settings.sandbox, gateway), counters: environment.counters,
      wallNanoseconds: { [clock = environment.corrected] in clock.nanoseconds })
    do {
      try await withThrowingTaskGroup { group in
        group.addTask {
          try await serve(node, settings.http, httpTLS, httpGroup) { port in
            onListening()
            logger.notice(
              "ready",
              metadata: [
                "node": "\(settings.name)", "http": "\(settings.httpHost):\(port)",
                "peers": "\(settings.peerBind)", "data": "\(settings.dataDirectory)",
              ])
          }
        }
        if let administration = settings.administration {
          group.addTask { try await serve(node, administration, nil, httpGroup) { _ in } }
        }
        group.addTask { await books.run() }
        if settings.isLogVouchedFor { group.addTask { await gateway.replaceLostEvidenceKey() } }
        if let tokens { group.addTask { await tokens.watch(logger) } }
        if !settings.witnesses.isEmpty {
          let service = WitnessService(environment.evidence, logger: logger)
          group.addTask { await service.run(on: httpGroup) }
        }
        // The first failure ends both servers. `waitForAll()` would wait for the other one.
        for try await _ in group {}
      }
    } catch {
      try? await httpGroup.shutdownGracefully()
      throw error
    }
    // The last connections may still have work on these loops.
    for loop in httpGroup.makeIterator() {
      try? await loop.scheduleTask(in: .milliseconds(10)) {}.futureResult.get()
    }
    try await httpGroup.shutdownGracefully()
  }

  /// Whether a process accepts connections at a Unix socket. Binding would replace it.
  private static func isAnswering(_ path: String, _ group: any EventLoopGroup) async -> Bool {
    let channel = try? await ClientBootstrap(group: group).connect(unixDomainSocketPath: path).get()
    try? await channel?.close()
    return channel != nil
  }

  /// Runs one HTTP server until graceful shutdown.
  private func serve(
    _ node: NodeResources, _ configuration: HTTPServerConfiguration, _ tls: HTTPTLS?,
    _ group: any EventLoopGroup, onRunning: @escaping @Sendable (_ port: Int) -> Void
  ) async throws {
    if let path = configuration.socketPath, await Self.isAnswering(path, group) {
      throw StartProblem.bind(address: path, reason: "another process listens there")
    }
    let clock = environment.corrected
    // The file permissions of an administration socket say who may use it.
    let isOpen = configuration.socketPath != nil || settings.authentication == .off
    let authenticator =
      isOpen
      ? nil
      : Authenticator(
        settings.authentication ?? .required, tokens: tokens, counters: environment.counters
      ) { clock.clientSeconds }
    let isListening = Atomic(false)
    let server = makeHTTPServer(
      configuration: configuration, tls: tls, authenticator: authenticator, node: node,
      eventLoopGroup: group, logger: logger,
      onRunning: { port in
        isListening.store(true, ordering: .relaxed)
        onRunning(port)
      })
    do {
      try await server.run()
    } catch {
      guard !isListening.load(ordering: .relaxed) else {
        throw StartProblem.http(reason: bindReason(error))
      }
      throw StartProblem.bind(
        address: configuration.socketPath ?? "\(configuration.host):\(configuration.port)",
        reason: bindReason(error))
    }
  }

  /// Stops the node: hands leadership over, makes everything durable, closes all sockets.
  func stop() async {
    logger.notice("stopping", metadata: ["node": "\(settings.name)"])
    let loop = core.loop
    try? await loop.submit { core.drain() }.get()
    for _ in 0..<Self.drainSteps {
      let snapshot = environment.snapshotIfPublished()
      guard let snapshot, snapshot.role == .leader || snapshot.pendingCount > 0,
        snapshot.membership.members.count > 1
      else { break }
      // The loop's timer uses only the monotonic clock.
      try? await loop.scheduleTask(in: .milliseconds(Self.drainStepMilliseconds)) {}.futureResult
        .get()
    }
    await environment.results.stop()
    try? await loop.flatSubmit { environment.storage.drained() }.get()
    try? await loop.flatSubmit {
      core.stop()
      archive.stop()
      certificates?.stop()
      environment.timeServers.close()
      timeServer?.close()
      return environment.transport.close()
    }.get()
    try? await loop.flatSubmit { () -> EventLoopFuture<Void> in
      environment.journal?.stop(environment.readClock()) ?? loop.makeSucceededVoidFuture()
    }.get()
    if let last = environment.snapshotIfPublished() {
      try? await loop.flatSubmit {
        snapshots.stop(after: EventSequence(last.counts.events))
      }.get()
    }
    await pools.stop()
    try? await group.shutdownGracefully()
    logger.notice("stopped", metadata: ["node": "\(settings.name)"])
  }

  private static let drainSteps = 150
  private static let drainStepMilliseconds: Int64 = 20
}
