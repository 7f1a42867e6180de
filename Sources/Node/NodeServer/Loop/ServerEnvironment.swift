import LedgerRecords
import Bytes
import ClockSync
import Glibc
import HostFiles
import HybridTime
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization
import Telemetry
import Trust

/// The node's environment in production: sockets, disk, clocks, waiting clients and the log for
/// operators.
///
/// `@unchecked Sendable`: what other threads use (`snapshot`, `corrected`, `clock`, `reader`) is
/// under a lock or immutable; the rest is used on the node's event loop only.
final class ServerEnvironment: HostEnvironment, @unchecked Sendable {
  let clock: HostClock
  let corrected: CorrectedClock
  let transport: PeerTransport
  let storage: StorageQueue<PosixFileSystem>
  let stages: NodeStages
  let reader: LogReader<PosixFileSystem>
  let readers: NIOThreadPool
  let responses: NIOThreadPool
  let scans: NIOThreadPool
  let documents: NIOThreadPool
  let scrub: ScrubService
  let results: ResultsRepair
  let disk: DiskWatch
  let evidence: ReceiptService
  let savedState: StateService
  let catchUp: CatchUpReader<PosixFileSystem>
  let timeServers: NTPClient
  let journal: JournalService?
  let logger: Logger
  let names: MemberNames
  let counters: NodeCounters
  private let directory: String
  private var isOutdatednessStored: Bool = false
  private let snapshot: Mutex<RuntimeStatus?> = Mutex(nil)
  private var waiters: [UInt64: PaymentWaiter] = [:]
  private var readWaiters: [UInt64: (ReadResult) -> Void] = [:]
  /// Granted reads that wait until the state they were granted with is published.
  private var grantedReads: [(ReadResult) -> Void] = []
  private var operatorWaiters: [UInt64: CheckedContinuation<OperatorResult, Never>] = [:]
  private var nextToken: UInt64 = 0
  private var hasStateChanged = false
  private var isNameTaken = false
  /// Whether this node led at the last snapshot.
  private var isLeading = false
  private var lastLeader: NodeID?
  private var roleChanges = LogRateLimit(countMax: 20, spanNanoseconds: 10_000_000_000)
  private var snapshotMonotonic: Int64 = 0
  /// The last logged reason why the node refuses payments; nil if it accepts them.
  private var notedObstacle: String?
  private var hasAcceptedPayments = false
  private var obstacleChanges = LogRateLimit(countMax: 10, spanNanoseconds: 10_000_000_000)

  /// A client that waits for the outcomes of its payments.
  private struct PaymentWaiter {
    let completion: (SubmissionAnswer) -> Void
    /// Nil if it sent several together.
    let id: TransactionID?
    /// When the payment arrived, monotonic nanoseconds.
    let start: Int64
  }

  /// Maximum age of a complete snapshot, nanoseconds. Its progress counters are updated more often.
  private static let snapshotAgeMax: Int64 = 100_000_000

  /// Creates the services that the node's driver uses. Takes the storage worker from `recovered`.
  init(
    _ settings: NodeSettings, _ recovered: inout NodeRecovery<PosixFileSystem>,
    _ startupEvidence: StartupEvidence, loop: any EventLoop, pools: NodePools,
    clock corrected: CorrectedClock, tls: PeerTLS?, counters: NodeCounters, logger: Logger
  ) {
    clock = corrected.host
    transport = PeerTransport(
      settings, recovered.members, loop: loop, tls: tls,
      credentials: startupEvidence.credentials(
        directoryID: recovered.directoryID, start: recovered.start),
      starts: PeerStartCounters(settings.dataDirectory, pool: pools.evidence, logger: logger),
      clock: clock, logger: logger, counters: counters, openers: pools.batches)
    timeServers = NTPClient(
      loop: loop, servers: settings.timeServers, clock: clock, logger: logger)
    reader = recovered.reader
    storage = StorageQueue(
      loop: loop, pool: pools.storage, indexer: pools.indexer, worker: recovered.takeWorker(),
      counters: counters)
    scrub = ScrubService(
      settings, loop: loop, pool: pools.background, storage: storage, transport: transport,
      clock: corrected, last: recovered.positions.last?.index ?? .zero, counters: counters,
      logger: logger)
    let met: @Sendable (LogError) -> Void = { [scrub] in scrub.met($0) }
    catchUp = CatchUpReader(
      loop: loop, pool: pools.catchUp, reader: reader,
      byteLimit: settings.replica.appendByteCountMax, transport: transport, logger: logger,
      met: met)
    results = ResultsRepair(
      recovered.results, reader: reader, settings,
      transport: transport, pools: (pools.results, pools.catchUp), counters: counters,
      logger: logger,
      met: met)
    disk = DiskWatch(settings, loop: loop, pool: pools.readers, logger: logger)
    evidence = ReceiptService(
      startupEvidence, witnesses: settings.witnesses, reader: reader, pool: pools.evidence,
      proofs: pools.proofs, logger: logger,
      met: met)
    savedState = StateService(path: settings.dataDirectory, node: settings.id, evidence: evidence)
    names = MemberNames(recovered.formerMembers + recovered.members)
    journal = JournalService(settings, loop: loop, pool: pools.evidence, logger: logger)
    (self.corrected, self.logger, self.counters) = (corrected, logger, counters)
    (stages, readers, scans) = (pools.stages(loop), pools.readers, pools.scans)
    responses = pools.responses
    documents = pools.documents
    directory = settings.dataDirectory
  }

  // Called by the node, on the loop.

  func hostTime() -> HostTime { clock.now() }

  func send(_ message: PeerMessage, to peer: NodeID) { transport.send(message, to: peer) }

  func store(_ work: [StorageWork]) {
    for case .command(.append(let batches)) in work {
      for batch in batches {
        counters.batchEvents.observe(Double(batch.header.count))
        counters.batchBytes.observe(Double(batch.bytes.count))
      }
    }
    if storage.hasNoWork, work.allSatisfy({ if case .release = $0 { true } else { false } }) {
      // Everything is durable, so the messages need not pass through the storage thread.
      for case .release(let message, let peer) in work { send(message, to: peer) }
    } else {
      storage.append(work)
    }
  }

  func build(_ work: BatchWork) { stages.build(work) }

  func apply(_ work: LedgerWork) { stages.apply(work) }

  func search(_ work: SubmissionSearch) { stages.search(work) }

  func readAndSend(_ request: AppendRequest, to peer: NodeID) {
    catchUp.readAndSend(request, to: peer)
  }

  func readAndSend(_ request: BatchesRequest, ends: LogEnds, to peer: NodeID) {
    catchUp.readAndSend(request, ends: ends, to: peer)
  }

  func receive(_ answer: BatchesAnswer, from peer: NodeID) { scrub.received(answer, from: peer) }

  func readAndSend(_ part: ResultsPart, to peer: NodeID) { results.send(part, to: peer) }

  func receive(_ part: ResultsPart, _ bytes: [UInt8], from peer: NodeID) {
    results.received(part, bytes, from: peer)
  }

  func settle(_ settlements: [SubmissionAnswer]) {
    let now = clock.now().monotonicNanoseconds
    for settlement in settlements {
      guard let waiter = waiters.removeValue(forKey: settlement.token) else { continue }
      counters.settled(
        settlement.results, isLeading: isLeading, nanoseconds: now - waiter.start)
      if case .refused(let refusal)? = settlement.results.first, let id = waiter.id {
        journal?.refused(.paymentRefused, id, because: refusal.name, readClock())
      }
      waiter.completion(settlement)
    }
  }

  /// Records a refused request to change the cluster. On the loop.
  func noteRefusedAdministration(_ text: String, of client: String) {
    journal?.refused(.administrationRefused, of: client, because: text, readClock())
  }

  func answerReads(_ answers: [ReadAnswer]) {
    for answer in answers {
      guard let waiter = readWaiters.removeValue(forKey: answer.token) else { continue }
      if answer.result == .granted {
        grantedReads.append(waiter)
      } else {
        waiter(answer.result)
      }
    }
  }

  /// Lets the granted reads go on. Precondition: the present state is published.
  func resumeGrantedReads() {
    for waiter in exchange(&grantedReads, with: []) { waiter(.granted) }
  }

  func answerOperators(_ answers: [OperatorAnswer]) {
    hasStateChanged = hasStateChanged || !answers.isEmpty
    for answer in answers {
      operatorWaiters.removeValue(forKey: answer.token)?.resume(returning: answer.result)
    }
  }

  func setMembers(_ members: [ClusterMember]) {
    names.set(members)
    sayNameTaken(members)
    transport.setMembers(members)
  }

  /// Logs once that another member already has the configured name.
  private func sayNameTaken(_ members: [ClusterMember]) {
    let (own, wanted) = (transport.credentials.node, transport.credentials.identity.name)
    guard !isNameTaken, let other = members.first(where: { $0.displayName == wanted }),
      other.id != own
    else { return }
    isNameTaken = true
    logger.warning(
      "another member already has this node.name; it is ignored",
      metadata: [
        "name": "\(wanted)", "member": "\(other.id.rawValue)", "called": "\(names.name(of: own))",
      ])
  }

  func publish(_ discipline: ClockDiscipline) { corrected.publish(discipline) }

  func askTimeServer(_ server: UInt16, datagram: [UInt8]) {
    timeServers.ask(server, datagram: datagram)
  }

  func kernelClock() -> KernelClock? { clock.kernel() }

  func signed(_ checkpoint: CosignedCheckpoint) {
    counters.checkpointTime.store(clock.now().monotonicNanoseconds, ordering: .relaxed)
    counters.checkpointSigners.store(checkpoint.signers.count, ordering: .relaxed)
    evidence.signed(checkpoint)
  }

  func countOn(from start: UInt64) { transport.setStart(start) }

  func keep(_ step: SuccessionStep) { evidence.keep(step) }

  /// Checks the stored evidence.
  func checkEvidence() { evidence.checkKept(transport.credentials.keys) }

  func sendSuccession(to peer: NodeID) {
    guard let text = evidence.successionText else { return }
    transport.send(.succession(Array(text.utf8)), to: peer)
  }

  func receiveSuccession(_ text: [UInt8], from peer: NodeID) {
    evidence.merge(text, from: peer) { [transport] answer in
      transport.sendLater(.succession(Array(answer.utf8)), to: peer)
    }
  }

  func note(_ note: NodeNote) {
    let log = OperatorLog(logger: logger, name: names.name(of:))
    switch note {
    case .clockMeasured, .logWentOn:
      journal?.take(note, readClock())
      return
    case .replica(.roleChanged(_, _, let leader)):
      hasStateChanged = true
      if let leader, leader != lastLeader {
        lastLeader = leader
        counters.leaderChanges.add(1, ordering: .relaxed)
      }
      // A faulty voter may raise the term thousands of times a second.
      guard let left = roleChanges.take(clock.now().monotonicNanoseconds) else { return }
      if left > 0 { log.leftOut(left) }
    case .cosigning(.successionBroken):
      // Other members may have the missing changes, and send them now. Log only if they do not
      // help.
      transport.loop.scheduleTask(in: Self.successionPatience) { [evidence] in
        if !evidence.isSuccessionWhole { log.write(note) }
      }
      return
    case .replica(.ledgerElsewhere(let peer)):
      let text = "\(names.name(of: peer)) already has a ledger"
      HostThread.detached { [directory] in DirectoryMark.ledgerElsewhere.write(text, in: directory)
      }
    case .cosigning(.contradicted): counters.equivocations.add(1, ordering: .relaxed)
    case .replica, .peerHealth, .clock, .cosigning: break
    }
    journal?.take(note, readClock())
    hasStateChanged = true
    log.write(note)
  }

  /// Logs when the node starts to refuse payments, when the reason changes, and when the node
  /// accepts them again.
  private func note(obstacle: PaymentObstacle?) {
    if obstacle == nil { hasAcceptedPayments = true }
    if case .outdated(let found)? = obstacle, found.isLasting, !isOutdatednessStored {
      isOutdatednessStored = true
      HostThread.detached { [directory] in DirectoryMark.outdated.write(found.text, in: directory) }
    }
    guard obstacle?.name != notedObstacle else { return }
    guard obstacleChanges.take(clock.now().monotonicNanoseconds) != nil else { return }
    notedObstacle = obstacle?.name
    OperatorLog(logger: logger, name: names.name(of:)).write(
      obstacle, now: readClock().correctedNanoseconds, isStarting: !hasAcceptedPayments)
  }

  private static let successionPatience = TimeAmount.seconds(10)

  func suspect(_ segment: SegmentID) { scrub.suspect(segment) }

  func halt(_ reason: String) { Halt.now(reason, directory: directory, logger: logger) }

  // Called by ``DriverLoop``, on the loop.

  func register(
    _ completion: @escaping (SubmissionAnswer) -> Void, id: TransactionID?,
    start: Int64
  ) -> UInt64 {
    nextToken += 1
    waiters[nextToken] = PaymentWaiter(completion: completion, id: id, start: start)
    return nextToken
  }

  func register(read completion: @escaping (ReadResult) -> Void) -> UInt64 {
    nextToken += 1
    readWaiters[nextToken] = completion
    return nextToken
  }

  func register(operator continuation: CheckedContinuation<OperatorResult, Never>) -> UInt64 {
    nextToken += 1
    operatorWaiters[nextToken] = continuation
    return nextToken
  }

  func takeStateChanged() -> Bool {
    defer { hasStateChanged = false }
    return hasStateChanged
  }

  func isSnapshotOld() -> Bool {
    clock.now().monotonicNanoseconds - snapshotMonotonic > Self.snapshotAgeMax
  }

  func publishSnapshot(_ snapshot: RuntimeStatus) {
    isLeading = snapshot.role == .leader
    snapshotMonotonic = snapshot.time.monotonicNanoseconds
    note(obstacle: snapshot.obstacle)
    self.snapshot.withLock { $0 = snapshot }
  }

  func updateSnapshot(_ update: (inout RuntimeStatus) -> Void) {
    snapshot.withLock { snapshot in
      guard var changed = snapshot.take() else { return }
      update(&changed)
      snapshot = changed
    }
  }

  // Called from any thread.

  func readClock() -> ClockReading {
    guard let (reading, _) = corrected.readingIfPublished() else {
      preconditionFailure("the node publishes its clock before it accepts payments")
    }
    return reading
  }

  /// The time data for answers to NTP requests.
  func servedTime() -> NTPServer.ServedTime {
    guard let (reading, discipline) = corrected.readingIfPublished() else {
      preconditionFailure("the node publishes its clock before it answers requests")
    }
    return NTPServer.ServedTime(
      reading: reading, stratum: discipline.stratum,
      estimatedNanoseconds: discipline.estimatedNanoseconds,
      leap: discipline.leapIndicator(at: reading.correctedNanoseconds))
  }

  func snapshotIfPublished() -> RuntimeStatus? { snapshot.withLock { $0 } }

  func currentSnapshot() -> RuntimeStatus { published { $0 } }

  /// A part of the published state. A copy of all of it would retain dozens of references.
  @inline(__always)
  func published<Value: Sendable>(_ part: (RuntimeStatus) -> Value) -> Value {
    guard let value = snapshot.withLock({ $0.map(part) }) else {
      preconditionFailure("the core publishes a snapshot before the first request")
    }
    return value
  }
}
