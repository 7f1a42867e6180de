import Bytes
import ClockSync
import HostFiles
import HybridTime
import JSONText
import Ledger
import Logging
import NIOCore
import NIOPosix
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

  static func start(_ settings: NodeSettings, logger: Logger) async throws -> NodeAssembly {
    let lock = try DataDirectoryLock(settings.dataDirectory)
    let counters = NodeCounters()
    let pools = NodePools()
    let group = loopGroup(counters)
    let loop = group.next()
    let clock = HostClock(settings.distortion)
    let corrected = CorrectedClock(clock, settings)
    let tls = try PeerTLS(settings, clock: corrected, logger: logger)
    let httpTLS = try HTTPTLS(settings, clock: corrected, counters: counters)
    let tokens = try await TokenVerifier.reading(settings.tokens)
    var startupEvidence = try StartupEvidence(settings, logger: logger)
    var recovered = try await recover(
      settings, &startupEvidence, loop: loop, tls: tls, clock: clock, logger: logger)
    if recovered.wasVouchedFor, recovered.isBehindSigned { try startupEvidence.disownNewest() }
    corrected.setLogTime(nanoseconds: recovered.ledgerTime.wallNanoseconds)
    try await awaitPossibleClock(clock, isAlone: recovered.members.count < 2, loop, logger)
    let environment = makeEnvironment(
      settings, &recovered, startupEvidence, loop: loop, pools: pools, clock: corrected, tls: tls,
      counters: counters, logger: logger)
    let snapshots = SnapshotQueue(
      settings, loop: loop, pool: pools.background, last: recovered.snapshotSequence, logger: logger
    )
    let core = DriverLoop(
      loop: loop, environment: environment,
      driver: driver(settings, startupEvidence, recovered.takeReplica(), environment))
    let running = NodeAssembly(
      settings: settings, logger: logger, group: group, pools: pools, snapshots: snapshots,
      core: core, environment: environment,
      timeServer: settings.timeBind.map {
        NTPServer(loop: loop, address: $0) { environment.servedTime() }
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
    return running
  }

  /// Creates the services that the node's driver uses. Takes the storage worker from `recovered`.
  private static func makeEnvironment(
    _ settings: NodeSettings, _ recovered: inout NodeRecovery<PosixFileSystem>,
    _ startupEvidence: StartupEvidence, loop: any EventLoop, pools: NodePools,
    clock corrected: CorrectedClock, tls: PeerTLS?, counters: NodeCounters, logger: Logger
  ) -> ServerEnvironment {
    let clock = corrected.host
    let transport = PeerTransport(
      settings, recovered.members, loop: loop, tls: tls,
      credentials: startupEvidence.credentials(
        directoryID: recovered.directoryID, start: recovered.start),
      starts: PeerStartCounters(settings.dataDirectory, pool: pools.evidence, logger: logger),
      clock: clock, logger: logger, counters: counters, openers: pools.batches)
    let timeServers = NTPClient(
      loop: loop, servers: settings.timeServers, clock: clock, logger: logger)
    let reader = recovered.reader
    let storage = StorageQueue(
      loop: loop, pool: pools.storage, indexer: pools.indexer, worker: recovered.takeWorker(),
      counters: counters)
    let scrub = ScrubService(
      settings, loop: loop, pool: pools.background, storage: storage, transport: transport,
      clock: clock, last: recovered.positions.last?.index ?? .zero, logger: logger)
    let catchUp = CatchUpReader(
      loop: loop, pool: pools.catchUp, reader: reader, transport: transport, logger: logger,
      met: { scrub.met($0) })
    let results = ResultsRepair(
      recovered.results, reader: reader, heldCount: settings.replica.heldTransactionsMax,
      transport: transport, pools: (pools.results, pools.catchUp), logger: logger,
      met: { scrub.met($0) })
    let disk = DiskWatch(settings, loop: loop, pool: pools.readers, logger: logger)
    let evidence = ReceiptService(
      startupEvidence, witnesses: settings.witnesses, reader: reader, pool: pools.evidence,
      proofs: pools.proofs, logger: logger,
      met: { scrub.met($0) })
    let names = MemberNames(recovered.formerMembers + recovered.members)
    let journal = JournalService(settings, loop: loop, pool: pools.evidence, logger: logger)
    return ServerEnvironment(
      corrected: corrected, transport: transport, storage: storage,
      stages: pools.stages(loop), reader: reader, readers: pools.readers, scans: pools.scans,
      catchUp: catchUp, scrub: scrub, results: results, disk: disk, evidence: evidence,
      timeServers: timeServers, journal: journal, logger: logger, names: names, counters: counters,
      haltProcess: { Halt.now($0, logger: logger) })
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
        snapshots.image = { core.image() }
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
        return transport.start().map {
          core.start()
          if newerStart > 0 { core.isOldCopy(newerStart: newerStart) }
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

  /// Waits for a possible system clock, but only on a node without other members.
  /// Other members can correct the clock of this node. A node that is alone would stamp its
  /// payments with times that no later payment could follow.
  private static func awaitPossibleClock(
    _ clock: HostClock, isAlone: Bool, _ loop: any EventLoop, _ logger: Logger
  ) async throws {
    var count = 0
    while !clock.isPossible {
      if count.isMultiple(of: impossibleClockSteps) {
        logger.error(
          isAlone
            ? "the system clock is before 1970 or after 2106: set it; the node waits for that"
            : "the system clock is before 1970 or after 2106; the node uses the nearer one: set it"
        )
      }
      guard isAlone else { return }
      if Task.isCancelled || Task.isShuttingDownGracefully { throw CancellationError() }
      try await loop.scheduleTask(in: .milliseconds(100)) {}.futureResult.get()
      count += 1
    }
  }

  /// Number of 100 ms steps between two log lines about the impossible clock.
  private static var impossibleClockSteps: Int { 150 }

  /// Recovers the node from its data directory. If the log is damaged, repairs it first.
  private static func recover(
    _ settings: NodeSettings, _ startupEvidence: inout StartupEvidence, loop: any EventLoop,
    tls: PeerTLS?, clock: HostClock, logger: Logger
  ) async throws -> NodeRecovery<PosixFileSystem> {
    // A replay starts many short threads. The C library gives them its heaps in turn, and each heap
    // keeps what is freed between blocks that are still in use.
    let interval = TimeAmount.milliseconds(250)
    let trimming = loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
      HostMemory.giveBack()
    }
    defer { trimming.cancel() }
    if settings.isForced { try await force(settings, &startupEvidence, loop, clock, logger) }
    do {
      let recovery = try NodeRecovery(settings, startupEvidence, logger: logger)
      guard recovery.wasVouchedFor || !settings.isLogVouchedFor else {
        throw StartProblem.nothingToVouchFor
      }
      return recovery
    } catch let error as StartProblem {
      guard case .log(let damage) = error, damage.isRepairable else { throw error }
      logger.error("the log is damaged", metadata: ["error": "\(damage.sentence)"])
    }
    // The failed recovery has counted this start. With a greater number, an old copy would pass for
    // the newest state of the directory.
    let own = HardState.read(PosixFileSystem(), directory: settings.dataDirectory).state
    let credentials = startupEvidence.credentials(
      directoryID: own?.directoryID ?? 0, start: own?.start ?? 0)
    startupEvidence.newerStart = try await RepairService.run(
      settings, credentials: credentials, signedThrough: startupEvidence.signedThrough, loop: loop,
      tls: tls, clock: clock, logger: logger)
    return try NodeRecovery(settings, startupEvidence, logger: logger)
  }

  /// Makes the node the only voter of its cluster, before the node starts (`--force-new-cluster`).
  private static func force(
    _ settings: NodeSettings, _ startupEvidence: inout StartupEvidence, _ loop: any EventLoop,
    _ clock: HostClock, _ logger: Logger
  ) async throws {
    var vouched = settings
    vouched.isLogVouchedFor = true
    var recovery = try NodeRecovery(vouched, startupEvidence, logger: logger)
    let before = recovery.members.map(\.displayName)
    let others = settings.addresses(of: recovery.members).filter { $0.id != settings.id }
    let answering = await reachable(others, loop).compactMap { id in
      recovery.members.first { $0.id == id }?.displayName
    }
    guard answering.isEmpty else { throw StartProblem.othersAnswer(answering) }
    let now = clock.now()
    let reading = ClockReading(
      rawNanoseconds: now.rawNanoseconds, correctionNanoseconds: 0,
      boundNanoseconds: settings.clock.hostClockBoundNanoseconds,
      epoch: firstEpoch(now), status: .unsynchronized, reference: .local)
    let isForced: Bool
    do throws(LogError) { isForced = try recovery.forceNewCluster(reading: reading) } catch {
      throw StartProblem.log(error)
    }
    guard isForced else { throw StartProblem.nothingToForce }
    if recovery.isBehindSigned { try startupEvidence.disownNewest() }
    logger.critical(
      """
      this node is the only voter now, as its operator requested: payments that the other nodes \
      had acknowledged and this node did not have are lost, and the log records this. Never start \
      any of the other nodes again on its old data directory
      """, metadata: ["members before": "\(before)"])
  }

  /// The members whose peer addresses accept connections.
  private static func reachable(
    _ members: [(id: NodeID, address: HostPort)], _ loop: any EventLoop
  ) async -> [NodeID] {
    var found: [NodeID] = []
    for member in members
    where await PeerChannels(loop: loop).isListening(at: member.address) { found.append(member.id) }
    return found
  }

  /// First clock epoch of this run: seconds since 2026.
  /// It is greater than the epochs of earlier runs, unless the system clock was set back by the
  /// time since then.
  private static func firstEpoch(_ now: HostTime) -> UInt32 {
    let start2026: Int64 = 1_767_225_600
    return UInt32(clamping: now.rawNanoseconds / 1_000_000_000 - start2026)
  }

  /// The node's role and whether it takes payments, from its event loop; nil while it stops.
  func state() async -> String? {
    guard let snapshot = try? await core.freshSnapshot() else { return nil }
    return "\(snapshot.role), "
      + (snapshot.obstacle == nil ? "takes payments" : "takes no payments")
  }

  /// Serves clients until graceful shutdown. Calls `onListening` when they can connect.
  func serve(onListening: @escaping @Sendable () -> Void) async throws {
    let threads = settings[.httpThreads]
    let httpGroup = MultiThreadedEventLoopGroup(numberOfThreads: threads)
    let identity = settings.identity(environment.names)
    let gateway = NodeGateway(
      identity: identity, core: core, environment: environment,
      backups: LastBackup(in: settings.dataDirectory), electionMilliseconds: settings[.electionMax],
      answerMilliseconds: settings[.answerMilliseconds])
    let clock = environment.clock
    if settings.adminSocket == nil, !HostPort(host: settings.httpHost, port: 0).isLoopback {
      logger.warning("other hosts can change the cluster over HTTP: set admin.socket")
    }
    let node = NodeResources(
      gateway, payments: gateway, identity: identity, counters: environment.counters,
      wallNanoseconds: { clock.now().rawNanoseconds })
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
        settings.authentication, tokens: tokens, counters: environment.counters
      ) { clock.clientSeconds }
    let isListening = Atomic(false)
    let server = try makeHTTPServer(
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
