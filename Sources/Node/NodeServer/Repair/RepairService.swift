import LedgerRecords
import Bytes
import HostFiles
import Logging
import NIOCore
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import ServiceLifecycle
import Trust

/// Repairs a damaged log with batches from the other nodes, before the node starts.
///
/// `@unchecked Sendable`: everything after `init` happens on `loop`.
final class RepairService: @unchecked Sendable {
  private let loop: any EventLoop
  private let transport: PeerTransport
  private let logger: Logger
  private var repair: NodeRepair<PosixFileSystem>
  private var failure: LogError?
  /// The start number of a newer state of the data directory; 0 if no peer has shown one.
  private var newerStart: UInt64 = 0
  private var stepCount = 0

  private init(
    loop: any EventLoop, transport: PeerTransport, logger: Logger,
    repair: consuming NodeRepair<PosixFileSystem>
  ) {
    self.loop = loop
    self.transport = transport
    self.logger = logger
    self.repair = repair
  }

  /// Returns when the log can be opened: the start number of a newer state of the data directory,
  /// if a peer has shown that this one is an old copy, otherwise 0. Throws if no node has the
  /// missing batches, or if a file operation fails.
  static func run(
    _ settings: NodeSettings, credentials: PeerCredentials, signedThrough: LogIndex,
    loop: any EventLoop, tls: PeerTLS?, clock: HostClock, _ watch: StartWatch
  ) async throws -> UInt64 {
    let logger = watch.logger
    let repair = try begin(settings, signedThrough)
    if settings.isLogVouchedFor, !repair.isAlone { throw StartProblem.nothingToVouchFor }
    for stretch in repair.stretches {
      logger.error(
        "a part of the log is corrupted; it is fetched from the other nodes",
        metadata: stretch.metadata)
    }
    let transport = PeerTransport(
      settings, repair.members, loop: loop, tls: tls, credentials: credentials, clock: clock,
      logger: logger)
    let service = RepairService(loop: loop, transport: transport, logger: logger, repair: repair)
    do {
      try await loop.flatSubmit { () -> EventLoopFuture<Void> in
        transport.delegate = service
        return transport.start()
      }.get()
    } catch { throw StartProblem.bind(address: "\(settings.peerBind)", reason: bindReason(error)) }
    let outcome = await service.wait()
    try? await loop.flatSubmit { transport.close() }.get()
    if let outcome { throw outcome }
    try? await loop.submit {
      // A torn end is no fault of the disk.
      if service.repair.cutFrom == nil { watch.counters.foundDamage(in: .log) }
      service.sayCut(settings)
    }.get()
    logger.notice("the log is repaired")
    return (try? await loop.submit { service.newerStart }.get()) ?? 0
  }

  private static func begin(
    _ settings: NodeSettings, _ signedThrough: LogIndex
  ) throws(StartProblem) -> NodeRepair<PosixFileSystem> {
    do throws(LogError) {
      var repair = try NodeRepair.begin(
        PosixFileSystem(), directory: settings.dataDirectory, configuration: settings.replica,
        signedThrough: signedThrough)
      // `--vouch-for-log` discards damaged batches only on a node that is alone. Any other node
      // must fetch them from the other members.
      if settings.isLogVouchedFor, repair.isAlone { try repair.giveUp() }
      return repair
    } catch {
      throw StartProblem(opening: error, in: settings.dataDirectory + "/log")
    }
  }

  /// Ticks until the repair ends. Returns the error if it failed.
  private func wait() async -> (any Error)? {
    var lingering = Self.lingerSteps
    while true {
      let step = try? await loop.submit { self.step() }.get()
      switch step {
      case .underway: break
      case .whole: return nil
      case .failed(let error):
        // The other nodes may still ask this one. They give up only after all nodes have answered.
        guard case .everyCopyDamaged = error, lingering > 0 else { return error }
        lingering -= 1
      case nil: return CancellationError()
      }
      if Task.isCancelled || Task.isShuttingDownGracefully { return CancellationError() }
      try? await Task.sleep(for: .milliseconds(NodeSettings.tickMilliseconds))
    }
  }

  /// Number of ticks for which a node whose repair has failed still answers the other nodes.
  private static let lingerSteps = 500

  private enum Step: Sendable {
    case underway
    case whole
    case failed(StartProblem)
  }

  private func step() -> Step {
    if let failure { return .failed(.log(failure)) }
    switch repair.state {
    case .whole: return .whole
    case .unrecoverable(let index):
      return .failed(repair.isAlone ? .onlyCopyDamaged(index) : .everyCopyDamaged(index))
    case .underway: break
    }
    for sending in repair.tick() { transport.send(sending.message, to: sending.to) }
    transport.flush()
    stepCount += 1
    if stepCount.isMultiple(of: Self.sayingSteps) { sayWaiting() }
    return .underway
  }

  private func sayCut(_ settings: NodeSettings) {
    guard let index = repair.cutFrom else { return }
    let directory = settings.dataDirectory
    let sentence =
      repair.isGivenUp
      ? "as the operator requested, the log continues without this corrupted batch and all "
        + "later batches: payments that were acknowledged in them are gone from the ledger"
      : !repair.isAlone
        ? "the log's end was corrupted, and no node knows that it was committed: it was "
          + "truncated, like an interrupted write"
        : "the log's end was corrupted, and nothing shows that it was acknowledged: it was "
          + "truncated, like an interrupted write. This node is alone: payments that it "
          + "acknowledged in its last second may be among the removed ones"
    logger.warning(
      "\(sentence)",
      metadata: [
        "from batch": "\(index.rawValue)",
        "kept in": "\(NodeRepair<PosixFileSystem>.keptDirectory(in: directory, from: index))",
      ])
  }

  /// Logs regularly why the repair waits.
  private func sayWaiting() {
    guard let waiting = repair.waiting else { return }
    let isAlone = waiting.connected.isEmpty
    logger.warning(
      isAlone
        ? """
        the log is corrupted, and no other node is connected: start one or correct \
        cluster.members
        """
        : "the log is corrupted; the other nodes have not sent the missing batches yet",
      metadata: [
        "batch": "\(waiting.index.rawValue)",
        "connected": "\(waiting.connected.map(\.rawValue))",
        "not connected": "\(waiting.absent.map(\.rawValue))",
      ])
  }

  /// Interval between two of these log lines, in ticks: 15 seconds.
  private static let sayingSteps = 15_000 / NodeSettings.tickMilliseconds
}

extension RepairService: PeerTransportDelegate {
  /// Not known during a repair. Above zero it shows empty nodes that there is a ledger.
  var membersSequence: EventSequence { EventSequence(1) }

  /// Accepts the members that the log names. Batches are checked by their hashes, whichever member
  /// sends them.
  func admission(
    of peer: NodeID, _ identity: PeerIdentity, by steps: [SuccessionStep]
  ) -> PeerAdmission {
    let known = repair.members.first { $0.id == peer }
    guard let known else { return .refused(.notAMember) }
    if !known.publicKey.isEmpty, known.publicKey != identity.publicKey {
      return .refused(.otherKey)
    }
    if known.directoryID != 0, identity.directoryID != 0, known.directoryID != identity.directoryID
    {
      return .refused(.otherDirectory)
    }
    return .admitted
  }

  func succession(after sequence: EventSequence) -> [SuccessionStep] { [] }

  func peerConnected(_ peer: NodeID, _ identity: PeerIdentity) { repair.setConnected(peer, true) }

  /// Counts on from the newer start, so that the peers send the missing batches. The node abstains
  /// from votes when it runs.
  func isOldCopy(newerStart: UInt64, announced: PeerHistory?) {
    guard newerStart < .max else { return }
    self.newerStart = max(self.newerStart, newerStart)
    transport.setStart(newerStart + 1)
  }

  func peerLost(_ peer: NodeID) { repair.setConnected(peer, false) }

  func peerSaid(_ message: PeerMessage, peer: NodeID, at time: HostTime) {
    do throws(LogError) {
      for sending in try repair.receive(message, from: peer) {
        transport.send(sending.message, to: sending.to)
      }
    } catch { failure = failure ?? error }
  }

  func peersRead() { transport.flush() }
}
