import Evidence
import LedgerRecords
import Bytes
import ClockSync
import HybridTime
import Ledger
import Logging
import NIOCore
import NIOPosix
import NodeAPI
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization
import Trust

/// Runs the replica's driver on its event loop. Peer messages, storage reports, client payments and
/// ticks are processed here, and nothing blocks.
///
/// `@unchecked Sendable`: `driver` and `isPumpScheduled` are used on `loop` only, and every
/// external call changes to it; the rest is immutable or under a lock.
final class DriverLoop: @unchecked Sendable {
  let loop: any EventLoop
  private let environment: ServerEnvironment
  private var driver: ReplicaDriver<ServerEnvironment>
  private var isPumpScheduled = false
  private var tickTask: RepeatedTask?
  private var checkTask: RepeatedTask?
  private let submissionQueue = Mutex<[QueuedSubmission]>([])

  /// A client's records that wait for the loop.
  struct QueuedSubmission {
    let records: SubmittedRecords
    let reading: ClockReading
    let wantsEntries: Bool
    let completion: @Sendable (SubmissionAnswer) -> Void
  }

  init(
    loop: any EventLoop, environment: ServerEnvironment,
    driver: consuming ReplicaDriver<ServerEnvironment>
  ) {
    self.loop = loop
    self.environment = environment
    self.driver = driver
  }

  /// Starts the ticks and the background services. On the loop.
  func start() {
    loop.preconditionInEventLoop()
    environment.publishSnapshot(driver.snapshot())
    let tick = TimeAmount.milliseconds(Int64(NodeSettings.tickMilliseconds))
    tickTask = loop.scheduleRepeatedTask(initialDelay: tick, delay: tick) { _ in
      self.driver.tick()
      self.pump(isTick: true)
    }
    checkTask = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .hours(1)) { _ in
      self.environment.checkEvidence()
    }
    environment.scrub.start()
    environment.disk.start()
  }

  /// Submits records that a client sent together, from any thread. Returns the result of each when
  /// all are known.
  func submit(_ records: SubmittedRecords, wantsEntries: Bool) async -> SubmissionAnswer {
    await withCheckedContinuation { continuation in
      submit(records, wantsEntries: wantsEntries) { continuation.resume(returning: $0) }
    }
  }

  /// The same without a task. `completion` runs on the loop, and must not use the driver.
  func submit(
    _ records: SubmittedRecords, wantsEntries: Bool,
    completion: @escaping @Sendable (SubmissionAnswer) -> Void
  ) {
    let mail = QueuedSubmission(
      records: records, reading: environment.readClock(), wantsEntries: wantsEntries,
      completion: completion)
    let isFirst = submissionQueue.withLock { submissionQueue in
      submissionQueue.append(mail)
      return submissionQueue.count == 1
    }
    if isFirst { loop.execute { self.openMailbox() } }
  }

  /// Waits until this node's ledger and its published progress include everything that was
  /// acknowledged before the call. From any thread.
  func awaitLinearizable() async -> ReadResult {
    await withCheckedContinuation { continuation in
      confirm(.linearizable) { continuation.resume(returning: $0) }
    }
  }

  /// Calls `completion` on the loop when a read is granted or refused. It may read the ledger only
  /// if the read is granted. From any thread.
  func confirm(_ consistency: ReadConsistency, completion: @escaping @Sendable (ReadResult) -> Void)
  {
    loop.execute {
      guard consistency == .linearizable else { return completion(.granted) }
      self.driver.read(token: self.environment.register(read: completion))
      self.schedulePump()
    }
  }

  /// Submits an operator's request to the cluster, from any thread. Returns when it is carried out,
  /// refused or in doubt.
  func administer(_ request: OperatorRequest, by principal: String) async -> OperatorResult {
    await withCheckedContinuation { continuation in
      loop.execute {
        self.driver.administer(
          request, token: self.environment.register(operator: continuation), by: principal)
        self.schedulePump()
      }
    }
  }

  func advanceLogTime() {
    loop.execute {
      self.driver.advanceLogTime()
      self.schedulePump()
    }
  }

  /// Moves the clock of a sandbox forward to a time, unless it is past that time. On the loop.
  func move(_ clock: SandboxClock, to time: Int64) {
    let now: Int64 = environment.readClock().correctedNanoseconds
    if time > now {
      clock.advance(by: time - min(now, environment.hostTime().rawNanoseconds)) {
        driver.adoptSandboxTime()
      }
    }
    driver.writeBeacon()
    schedulePump()
  }

  /// Makes a new evidence key for this node, and returns the request that lets the log name it; nil
  /// if the key cannot be stored.
  func keyRotation() async -> OperatorRequest? {
    guard let keys = await environment.evidence.addKey() else { return nil }
    return try? await loop.submit {
      self.driver.setKeys(keys)
      return .rotateKey(
        self.environment.transport.credentials.node, publicKey: keys.newest,
        isLost: self.driver.isEvidenceKeyLost(keys))
    }.get()
  }

  /// Whether the log names an evidence key that this node has lost. From any thread.
  func needsEvidenceKey() async -> Bool {
    let keys: NodeKeyRing = environment.evidence.keys
    return (try? await loop.submit { self.driver.needsEvidenceKey(keys) }.get()) ?? false
  }

  /// A group of storage work was completed, or failed. On the loop.
  func stored(_ result: Result<StorageReport, LogError>) {
    switch result {
    case .success(let report):
      driver.stored(report)
      schedulePump()
    case .failure(let error):
      environment.halt("storage failed and must not be used again: \(error)")
    }
  }

  /// A datagram of a time server arrived. On the loop.
  func timeServerAnswered(_ server: UInt16, _ datagram: [UInt8], _ time: HostTime) {
    driver.timeServerAnswered(server, datagram: datagram, at: time)
  }

  /// A time server was not asked, because another source is the same server. On the loop.
  func timeServerIsDuplicate(_ server: UInt16) { driver.timeServerIsDuplicate(server) }

  /// The disk became short of space, or has enough again. On the loop.
  func setDiskShort(_ isShort: Bool) {
    driver.setDiskShort(isShort)
    schedulePump()
  }

  /// Stops accepting payments and hands leadership over. On the loop.
  func drain() {
    driver.drain()
    schedulePump()
  }

  /// Stops the ticks and the background services. On the loop.
  func stop() {
    tickTask?.cancel()
    checkTask?.cancel()
    environment.scrub.stop()
    environment.disk.stop()
  }

  /// The batch stage has built a batch. On the loop.
  func built(_ work: BatchWork) {
    driver.built(work)
    schedulePump()
  }

  /// The ledger stage gives the ledger back. On the loop.
  func applied(_ work: LedgerWork) {
    driver.applied(work)
    lendLedger()
    schedulePump()
  }

  /// Batches have been read for a follower. On the loop.
  func loaded(_ request: AppendRequest, _ batches: [Batch], for peer: NodeID) {
    driver.loaded(request, batches, for: peer)
    schedulePump()
  }

  /// A search for an old payment has ended. On the loop.
  func searched(_ work: SubmissionSearch) {
    driver.searched(work)
    schedulePump()
  }

  /// A search for the old payments of a list or of a reader could not read a file.
  /// From any thread.
  func searchFailed(_ error: TransactionHistoryError) {
    loop.execute { self.driver.searchFailed(error) }
  }

  /// Gives the ledger to the ledger stage if somebody wants to read it there.
  private func lendLedger() {
    guard environment.stages.hasReadings, let work = driver.lendLedger() else { return }
    environment.stages.apply(work)
  }

  /// Runs `body` with the ledger, on the loop or on the ledger stage. `isLong`: its work grows with
  /// the number of accounts.
  func withLedger<R: Sendable>(
    isLong: Bool = false, _ body: @escaping @Sendable (inout LedgerState) -> R
  ) async throws -> R {
    try await loop.flatSubmit { self.read(isLong: isLong, body) }.get()
  }

  /// The same on the loop. The permissions as of the read are published before it completes.
  func read<R: Sendable>(
    isLong: Bool = false, _ body: @escaping @Sendable (inout LedgerState) -> R
  ) -> EventLoopFuture<R> {
    if !isLong, let result = driver.withLedger(body) {
      publishProgress()
      return loop.makeSucceededFuture(result)
    }
    defer { lendLedger() }
    return environment.stages.read(isLong: isLong) { $0.withLedger(body) }
      .always { _ in self.publishProgress() }
  }

  /// The ledger and its position as they are now, for a snapshot; see ``Replica/LedgerWork``'s
  /// `image`. On the loop.
  func image() -> EventLoopFuture<StateImage?> {
    defer { lendLedger() }
    return environment.stages.read { $0.image() }
  }

  /// Looks up an id among the waiting payments, and then in the ledger. In the other order, a
  /// payment that is applied between the two look-ups would be found in neither.
  /// `problem` returns the error for a read that is not granted.
  func lookup(
    _ id: TransactionID, _ consistency: ReadConsistency, withRows: Bool,
    problem: @escaping @Sendable (ReadResult) -> ReadProblem?
  ) async throws -> FoundTransaction {
    let promise = loop.makePromise(
      of: (PendingLookup, FromMemory<TransactionLookup>, OperationRows?).self)
    confirm(consistency) { result in
      if let error = problem(result) { return promise.fail(error) }
      let pending = self.driver.pendingLookup(id)
      self.read { ledger in
        let recalled: FromMemory<TransactionLookup> = ledger.recallLookup(id)
        guard withRows, case .known(let known) = recalled else { return (pending, recalled, nil) }
        return (pending, recalled, ledger.rows(of: known))
      }.cascade(to: promise)
    }
    let (pending, recalled, rows) = try await promise.futureResult.get()
    let known =
      switch recalled {
      case .known(let known): known
      case .search(let search): try await lookup(search)
      }
    guard known == .unknown else { return (known, false, rows) }
    switch pending {
    case .known(let isPending): return (known, isPending, nil)
    case .search(let search): return (known, try await environment.stages.lookup(search), nil)
    }
  }

  /// Searches the files for a reader. A segment that cannot be read is checked and repaired.
  private func lookup(_ search: OldTransactionSearch) async throws -> TransactionLookup {
    do {
      return try await environment.stages.lookup { try search.lookup() }
    } catch TransactionHistoryError.segment(let first) {
      searchFailed(.segment(first))
      throw TransactionHistoryError.segment(first)
    }
  }

  /// The node's current state, not the last published one. From any thread.
  func freshSnapshot() async throws -> RuntimeStatus {
    try await loop.submit { self.driver.snapshot() }.get()
  }

  /// Publishes the node's current state, so that the next answers of this node show it. From any
  /// thread.
  func publishState() async {
    try? await loop.submit { self.environment.publishSnapshot(self.driver.snapshot()) }.get()
  }

  private func openMailbox() {
    let mails = submissionQueue.withLock { exchange(&$0, with: []) }
    let now = environment.clock.now().monotonicNanoseconds
    // A sandbox's clock may have moved since they arrived, and the log refuses timestamps so old.
    let moved: ClockReading? = environment.clock.sandbox.map { _ in environment.readClock() }
    let submissions = mails.map { mail in
      Submission(
        token: environment.register(
          mail.completion, id: mail.records.identity?.id, start: now),
        records: mail.records, reading: moved ?? mail.reading, wantsEntries: mail.wantsEntries)
    }
    driver.submit(submissions)
    schedulePump()
  }

  /// Schedules one flush after all events that are ready now.
  private func schedulePump() {
    guard !isPumpScheduled else { return }
    isPumpScheduled = true
    loop.execute {
      self.isPumpScheduled = false
      self.pump(isTick: false)
    }
  }

  private func pump(isTick: Bool) {
    if isTick, let step = environment.evidence.takeAdopted() { driver.adopt(step) }
    let earlier: Int64? = driver.batchDueNanoseconds
    driver.flush()
    if let due = driver.batchDueNanoseconds, due != earlier {
      let delay: Int64 = due - environment.hostTime().monotonicNanoseconds
      loop.scheduleTask(in: .nanoseconds(delay)) { self.schedulePump() }
    }
    environment.transport.flush()
    if environment.takeStateChanged() || (isTick && environment.isSnapshotOld()) {
      environment.publishSnapshot(driver.snapshot())
    } else {
      publishProgress()
    }
    environment.resumeGrantedReads()
  }

  /// Publishes what is applied now, and the rights as of that. On the loop.
  func publishProgress() { environment.updateSnapshot { driver.updateProgress(of: &$0) } }
}

extension DriverLoop: PeerTransportDelegate {
  var membersSequence: EventSequence { environment.currentSnapshot().membersSequence }

  var history: PeerHistory? { environment.currentSnapshot().history }

  func metUnauthenticated(_ history: PeerHistory, at peer: NodeID) {
    driver.noteUnauthenticated(history, at: peer)
  }

  func admission(
    of peer: NodeID, _ identity: PeerIdentity, by steps: [SuccessionStep]
  ) -> PeerAdmission {
    driver.admission(of: peer, identity, by: steps)
  }

  func succession(after sequence: EventSequence) -> [SuccessionStep] {
    environment.evidence.succession.filter { $0.members.sequence > sequence }
  }

  var isEmptyFounder: Bool { driver.isEmptyFounder }

  func tried(_ peer: NodeID, _ result: ConnectionAttempt) { driver.tried(peer, result) }

  func peerConnected(_ peer: NodeID, _ identity: PeerIdentity) {
    environment.scrub.setConnected(peer, true)
    environment.results.setConnected(peer, true)
    driver.peerConnected(peer, identity)
    schedulePump()
  }

  func isOldCopy(newerStart: UInt64, announced: PeerHistory?) {
    driver.isOldCopy(newerStart: newerStart, announced: announced)
    schedulePump()
  }

  func peerLost(_ peer: NodeID) {
    environment.scrub.setConnected(peer, false)
    environment.results.setConnected(peer, false)
    driver.peerLost(peer)
    schedulePump()
  }

  func peerSaid(_ message: PeerMessage, peer: NodeID, at time: HostTime) {
    driver.receive(message, from: peer, at: time)
  }

  func peersRead() { schedulePump() }
}
