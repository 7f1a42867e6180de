import LedgerRecords
import Bytes
import ClockSync
import HostFiles
import HybridTime
import Logging
import NIOCore
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import ServiceLifecycle

/// The observers of a node's startup.
struct StartWatch: Sendable {
  let progress: StartProgress
  let counters: NodeCounters
  let logger: Logger
}

/// The part of a start before the node joins its cluster.
extension NodeAssembly {
  /// Waits for a possible system clock, but only on a node without other members. Other members can
  /// correct the clock of this node. A node that is alone would timestamp its payments with times
  /// that no later payment could follow.
  static func awaitPossibleClock(
    _ clock: HostClock, isAlone: Bool, _ loop: any EventLoop, _ logger: Logger
  ) async throws {
    var count = 0
    while !clock.isPossible {
      if count.isMultiple(of: impossibleClockSteps) {
        logger.error(
          isAlone
            ? "the system clock is before 1970 or after 2106: set it; the node waits for that"
            : """
            the system clock is before 1970 or after 2106: set it; meanwhile the node \
            uses the nearer of these limits
            """
        )
      }
      guard isAlone else { return }
      if Task.isCancelled || Task.isShuttingDownGracefully { throw CancellationError() }
      try await loop.scheduleTask(in: .milliseconds(100)) {}.futureResult.get()
      count += 1
    }
  }

  /// The number of 100 ms steps between two log lines about the impossible clock.
  private static var impossibleClockSteps: Int { 150 }

  /// Recovers the node from its data directory. If the log is corrupted, repairs it first.
  static func recover(
    _ settings: NodeSettings, _ startupEvidence: inout StartupEvidence, loop: any EventLoop,
    tls: PeerTLS?, clock: HostClock, _ watch: StartWatch
  ) async throws -> NodeRecovery<PosixFileSystem> {
    let logger = watch.logger
    // A replay starts many short threads. The C library gives them its heaps in turn, and each heap
    // keeps what is freed between blocks that are still in use.
    let interval = TimeAmount.milliseconds(250)
    let trimming = loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
      HostMemory.giveBack()
    }
    defer { trimming.cancel() }
    let channels = PeerChannels(loop: loop, tls: tls)
    var notice = await StartNotice.listen(at: settings.peerBind, channels)
    // The event loop closes the listener before the node binds the address again.
    defer { notice?.close(promise: nil) }
    if settings.isForced { try await force(settings, &startupEvidence, loop, clock, watch) }
    do {
      let recovery = try NodeRecovery(settings, startupEvidence, watch)
      guard recovery.wasVouchedFor || !settings.isLogVouchedFor else {
        throw StartProblem.nothingToVouchFor
      }
      return recovery
    } catch let error as StartProblem {
      guard case .log(let damage) = error, damage.isRepairable else { throw error }
      logger.error("the log is corrupted", metadata: ["error": "\(damage.sentence)"])
    }
    watch.progress.enter(.repairing)
    notice?.close(promise: nil)
    // The failed recovery has counted this start. With a greater number, an old copy would pass for
    // the newest state of the directory.
    let own = HardState.read(PosixFileSystem(), directory: settings.dataDirectory).state
    let credentials = startupEvidence.credentials(
      directoryID: own?.directoryID ?? 0, start: own?.start ?? 0)
    startupEvidence.newerStart = try await RepairService.run(
      settings, credentials: credentials, signedThrough: startupEvidence.signedThrough, loop: loop,
      tls: tls, clock: clock, watch)
    notice = await StartNotice.listen(at: settings.peerBind, channels)
    return try NodeRecovery(settings, startupEvidence, watch)
  }

  /// Makes the node the only voter of its cluster, before the node starts (`--force-new-cluster`).
  private static func force(
    _ settings: NodeSettings, _ startupEvidence: inout StartupEvidence, _ loop: any EventLoop,
    _ clock: HostClock, _ watch: StartWatch
  ) async throws {
    var vouched = settings
    vouched.isLogVouchedFor = true
    var recovery = try NodeRecovery(vouched, startupEvidence, watch)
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
    watch.logger.critical(
      """
      this node is the only voter now, as its operator requested: payments that the other nodes \
      had acknowledged and this node did not have are lost, and the log records this. Never start \
      any of the other nodes again on its old data directory
      """, metadata: ["members before": "\(before)"])
  }

  /// Returns the members whose peer addresses accept connections.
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
  static func firstEpoch(_ now: HostTime) -> UInt32 {
    let start2026: Int64 = 1_767_225_600
    return UInt32(clamping: now.rawNanoseconds / 1_000_000_000 - start2026)
  }
}
