package import LedgerRecords
package import Bytes
package import ClockSync
package import Evidence
import HybridTime
package import Ledger
package import Raft
package import Replica
package import SegmentLog
package import Trust

/// Drives a replica over any environment. It passes events to the replica in the order in which
/// they happened, and carries out the replica's effects.
///
/// One thread makes all calls. ``flush()`` follows each group of calls.
package struct ReplicaDriver<Environment: HostEnvironment>: ~Copyable {
  let environment: Environment
  let timing: NodeTiming
  var replica: Replica
  var clock: ClockDriver<Environment>
  private var reports: ClockReportSchedule
  private var checkpoints: CheckpointDriver<Environment>
  var peers: PeerTable
  private var effects: [ReplicaEffect] = []
  private var tickCount = 0
  /// Monotonic time up to which ticks have been stepped, nanoseconds.
  private var tickedNanoseconds: Int64
  private var isHalted = false
  /// The monotonic time at which a short batch has waited enough. Call ``flush()`` then.
  package private(set) var batchDueNanoseconds: Int64?
  /// The indices at the last progress mark in the journal.
  private var marked: ReachedIndices

  /// Creates a driver for a replica that was rebuilt from disk. `generator` must produce
  /// unpredictable numbers. `kept` is the last stored step of the succession of members, `newest`
  /// the newest signed checkpoint on disk.
  package init(
    replica given: consuming Replica, clock: ClockConfiguration, epoch: UInt32,
    thresholds: HealthThresholds, timing: NodeTiming,
    generator: any RandomNumberGenerator & Sendable, keys: NodeKeyRing? = nil,
    kept: SuccessionStep? = nil, newest: SignedNote? = nil, environment: Environment
  ) {
    var replica = given
    let now = environment.hostTime()
    self.environment = environment
    self.timing = timing
    tickedNanoseconds = now.monotonicNanoseconds
    reports = ClockReportSchedule(timing)
    self.clock = ClockDriver(
      clock, epoch: epoch, node: replica.id, at: now, generator: generator,
      environment: environment)
    peers = PeerTable([], thresholds: thresholds)
    checkpoints = CheckpointDriver(
      keys.map {
        Cosigning(
          node: replica.id, cluster: replica.configuration.cluster, keys: $0, kept: kept,
          newest: newest)
      }, environment: environment)
    marked = replica.position
    replica.setSuccession(kept?.change)
    self.replica = replica
    watch(self.replica.members)
    self.clock.compare(environment.hostTime(), &self.replica)
  }

  /// Steps all ticks that are due by the monotonic clock.
  package mutating func tick() { makeUpForTicks(environment.hostTime()) }

  /// Steps the due ticks, one for each tick length that passed. After a pause of the process it
  /// steps all of them, before any event that arrived after the pause.
  ///
  /// Without this, a paused leader would keep its lease although the other nodes have elected a new
  /// one. A follower that stepped the ticks after processing a heartbeat that had waited in its
  /// socket could vote for another node, while the leader relies on its response to that heartbeat.
  private mutating func makeUpForTicks(_ now: HostTime) {
    let due = ticksOverdue(now)
    guard due > 0 else { return }
    tickedNanoseconds += Int64(due) * timing.tickNanoseconds
    let before = tickCount
    tickCount += due
    clock.ask(now)
    if Self.passes(timing.clockPollTicks, from: before, to: tickCount) {
      clock.poll(now, &replica)
    }
    if Self.passes(timing.healthTicks, from: before, to: tickCount) {
      judgePeers(now)
      checkpoints.wait(
        until: clock.reading(now).correctedNanoseconds / 1_000_000_000, &replica)
    }
    reportClock(now)
    for _ in 0..<min(due, timing.ticksAtOnceMax) { step(.tick) }
  }

  /// Whether a multiple of `interval` lies after `start` and not after `end`.
  private static func passes(_ interval: Int, from start: Int, to end: Int) -> Bool {
    end / interval > start / interval
  }

  /// Submits payments of this node's clients.
  package mutating func submit(_ submissions: [Submission]) {
    makeUpForTicks(environment.hostTime())
    reports.stamped(at: tickCount)
    step(.submit(submissions))
  }

  /// Writes a beacon, unless this node has just stamped an event. A clock that has never been
  /// synchronized writes no reports, so nothing else moves the time of its idle log.
  package mutating func advanceLogTime() {
    if replica.raft.leader != nil, reports.allowsBeacon(tick: tickCount) { step(.beacon) }
  }

  /// Adopts the time of a sandbox's host clock at once, after that was moved.
  package mutating func adoptSandboxTime() {
    precondition(replica.configuration.cluster.isSandbox, "a production clock never moves")
    clock.restart(at: environment.hostTime())
    watch(replica.members)
  }

  /// Writes a beacon, which brings the log's time up to the clock's.
  package mutating func writeBeacon() { step(.beacon) }

  /// Handles an operator's request. `token` identifies it in the answer.
  package mutating func administer(
    _ request: OperatorRequest, token: UInt64, by principal: String = ""
  ) {
    step(.administer(request, token: token, by: principal))
  }

  /// Replaces the private keys with which this node signs checkpoints.
  package mutating func setKeys(_ keys: NodeKeyRing) { checkpoints.setKeys(keys) }

  /// Continues after a step of the succession of members that another node had stored, and to which
  /// signatures lead from the last step here.
  package mutating func adopt(_ step: SuccessionStep) { checkpoints.adopt(step, &replica) }

  /// Whether the log names an evidence key for this node that is not among `keys`.
  package func isEvidenceKeyLost(_ keys: NodeKeyRing) -> Bool {
    let named = replica.members.first { $0.id == replica.id }?.evidenceKey ?? []
    return !named.isEmpty && !keys.has(named)
  }

  /// Whether that is so although the log names the key that identifies this node.
  package func needsEvidenceKey(_ keys: NodeKeyRing) -> Bool {
    let own: ClusterMember? = replica.members.first { $0.id == replica.id }
    return own?.publicKey == replica.configuration.publicKey && isEvidenceKeyLost(keys)
  }

  /// Requests a linearizable read for a client of this node. `token` identifies it in the answer.
  package mutating func read(token: UInt64) {
    makeUpForTicks(environment.hostTime())
    step(.read(token: token))
  }

  /// Handles a message of a peer that arrived at `time`.
  package mutating func receive(_ message: PeerMessage, from peer: NodeID, at time: HostTime) {
    makeUpForTicks(environment.hostTime())
    guard !replica.hasOtherHistory(peer) else { return }
    peers.heard(peer, at: time)
    switch message {
    case .clockRequest(let nonce):
      environment.send(.clockResponse(clock.answer(nonce: nonce, receivedAt: time)), to: peer)
    case .clockResponse(let answer): clock.take(answer, from: peer, at: time, &replica)
    case .batchesRequest(let request): help(request, from: peer)
    case .batches(let answer): environment.receive(answer, from: peer)
    case .resultsRequest(let part): environment.readAndSend(part, to: peer)
    case .results(let part, let bytes): environment.receive(part, bytes, from: peer)
    case .checkpoint(let message): checkpoints.take(message, from: peer, &replica)
    case .signedByRecipient(let message):
      guard let marks = checkpoints.marks(ifBeyondLog: message, replica) else { break }
      // The peer may have got a mark since this node signed.
      var announced: PeerHistory = replica.history(of: peer) ?? PeerHistory()
      announced.marks = marks
      isOldCopy(newerStart: 0, announced: announced)
    case .succession(let text):
      meetMembers(text, from: peer)
      environment.receiveSuccession(text, from: peer)
    case .raft, .append, .forward, .forwardRefused, .operatorRequest, .operatorResponse, .digest,
      .refused, .history:
      step(.receive(message, from: peer))
    }
  }

  /// Sends a damaged node the requested batches, if they are committed or, with a hash that proves
  /// them, durable.
  private func help(_ request: BatchesRequest, from peer: NodeID) {
    // A node in repair announces no history, and may be a restored one.
    guard replica.outdatedness == nil else { return }
    let raft = replica.raft
    let ends = LogEnds(
      committed: replica.state.last.index,
      durable: EntryID(index: raft.durable, term: raft.term(at: raft.durable) ?? .zero)
    ).informed(by: request)
    let isProvable = request.lastHash != nil
    if request.first <= ends.committed || (isProvable && request.last <= ends.durable.index) {
      return environment.readAndSend(request, ends: ends, to: peer)
    }
    // Batches that are not yet durable or committed here may still become so: no answer yet.
    guard (isProvable ? request.last : request.first) > raft.last.index else { return }
    environment.send(
      .batches(BatchesAnswer(request, problem: .absent, end: ends.durable)), to: peer)
  }

  /// Reports that a group of storage work is durable.
  package mutating func stored(_ report: StorageReport) {
    makeUpForTicks(environment.hostTime())
    for released in report.released { environment.send(released.message, to: released.to) }
    if let term = report.persistedTerm { step(.persistedTerm(term)) }
    if let entry = report.persisted { step(.persisted(entry)) }
  }

  /// Reports that the batch stage has built a batch.
  package mutating func built(_ work: BatchWork) {
    makeUpForTicks(environment.hostTime())
    step(.built(work))
  }

  /// Reports that the ledger stage has applied batches, or that the lent ledger is back.
  package mutating func applied(_ work: LedgerWork) {
    makeUpForTicks(environment.hostTime())
    step(.applied(work))
  }

  /// Reports the batches that were read for a follower.
  package mutating func loaded(_ request: AppendRequest, _ batches: [Batch], for peer: NodeID) {
    step(.loaded(request, batches, for: peer))
  }

  /// Reports that a search for an old payment has ended.
  package mutating func searched(_ work: SubmissionSearch) {
    makeUpForTicks(environment.hostTime())
    step(.searched(work))
  }

  /// Reports that a search for old payments of a list or for a reader could not read a file.
  package mutating func searchFailed(_ error: TransactionHistoryError) {
    step(.searchFailed(error))
  }

  /// Reports that a connection to the peer was established. `identity` is what the peer has proved.
  package mutating func peerConnected(_ peer: NodeID, _ identity: PeerIdentity = PeerIdentity()) {
    let now = environment.hostTime()
    peers.heard(peer, at: now)
    // The clock request goes first, so that the peer's clock is known before its vote arrives.
    clock.peerConnected(peer, at: now)
    step(.peerConnected(peer, identity))
    checkpoints.remind(peer, replica)
    environment.sendSuccession(to: peer)
  }

  /// Whether the node may have to begin a new ledger, and so needs ``tried(_:_:)``.
  package var isEmptyFounder: Bool { replica.isEmptyFounder }

  /// Reports the result of an attempt to connect to a member.
  package mutating func tried(_ peer: NodeID, _ result: ConnectionAttempt) {
    if isEmptyFounder { step(.tried(peer, result)) }
  }

  /// Reports that the connection to the peer broke.
  package mutating func peerLost(_ peer: NodeID) {
    step(.peerLost(peer))
  }

  /// Handles a time server's datagram that arrived at `time`.
  package mutating func timeServerAnswered(
    _ server: UInt16, datagram: [UInt8], at time: HostTime
  ) {
    clock.take(datagram, from: server, at: time, &replica)
  }

  /// Reports that a time server was not asked, because another source is the same server.
  package mutating func timeServerIsDuplicate(_ server: UInt16) { clock.noteDuplicate(server) }

  /// Reports whether the disk is short of space: see ``Replica/ReplicaInput/diskRoom(isShort:)``.
  package mutating func setDiskShort(_ isShort: Bool) { step(.diskRoom(isShort: isShort)) }

  /// Hands over leadership and accepts no more payments, because the node is about to stop.
  package mutating func drain() { step(.drain) }

  /// Ends a group of calls. Submissions that arrived together are sent together.
  package mutating func flush() {
    let now = environment.hostTime()
    makeUpForTicks(now)
    // Read the clock again: the ticks stepped above have written progress marks.
    let after = environment.hostTime()
    let reading = clock.reading(after)
    let due: Int64 = batchDueNanoseconds ?? after.monotonicNanoseconds + timing.batchWaitNanoseconds
    replica.flush(
      reading: reading, ticksOverdue: ticksOverdue(after),
      fillsBatch: after.monotonicNanoseconds < due, into: &effects)
    batchDueNanoseconds = timing.batchWaitNanoseconds > 0 && replica.hasShortBatch ? due : nil
    markProgress(reading, after)
    carryOut()
  }

  /// Number of due ticks that are not yet stepped. After a pause of the process, a leader's lease
  /// may have expired although no tick was stepped.
  private func ticksOverdue(_ now: HostTime) -> Int {
    max(0, Int((now.monotonicNanoseconds - tickedNanoseconds) / timing.tickNanoseconds))
  }

  private mutating func step(_ input: ReplicaInput) {
    guard !isHalted, !checkpoints.isOutvoted else { return }
    let now = environment.hostTime()
    let reading = clock.reading(now)
    replica.step(input, reading: reading, into: &effects)
    markProgress(reading, now)
    carryOut()
  }

  /// Records the log's progress in the journal. The reading is from the start of the step: after
  /// everything received before the step, and before everything the step sends.
  private mutating func markProgress(_ reading: ClockReading, _ now: HostTime) {
    let position = replica.position
    guard position != marked else { return }
    let mark = ProgressMark(
      position: position, reading: reading, monotonicNanoseconds: now.monotonicNanoseconds)
    environment.note(.logWentOn(mark, from: marked))
    marked = position
  }

  /// Monitors the health and the clocks of these members.
  private mutating func watch(_ members: [ClusterMember]) {
    let others = members.map(\.id).filter { $0 != replica.id }
    peers.setPeers(others)
    clock.setPeers(others, of: replica.raft.membership)
  }

  private mutating func carryOut() {
    var work: [StorageWork] = []
    var settlements: [SubmissionAnswer] = []
    var answers: [ReadAnswer] = []
    var operatorAnswers: [OperatorAnswer] = []
    for effect in effects {
      switch effect {
      case .store(let command): work.append(.command(command))
      case .build(let batch): environment.build(batch)
      case .apply(let batches): environment.apply(batches)
      case .search(let work): environment.search(work)
      case .sendAfterStore(let message, let peer): work.append(.release(message, to: peer))
      case .send(let message, let peer): environment.send(message, to: peer)
      case .readAndSend(let request, let peer): environment.readAndSend(request, to: peer)
      case .settle(let settlement): settlements.append(settlement)
      case .answerRead(let answer): answers.append(answer)
      case .answerOperator(let answer): operatorAnswers.append(answer)
      case .membersChanged(let members):
        watch(members)
        environment.setMembers(members)
      case .checkpoint(let checkpoint, let endsSegment, let change):
        let now = clock.reading(environment.hostTime()).correctedNanoseconds
        checkpoints.sign(
          checkpoint, endsSegment: endsSegment, change, seconds: now / 1_000_000_000, &replica)
      case .note(let note): environment.note(.replica(note))
      case .suspect(let segment):
        if segment > .zero { environment.suspect(SegmentID(segment)) }
      case .halt(let reason):
        isHalted = true
        environment.halt(reason)
      }
    }
    effects.removeAll(keepingCapacity: true)
    if !work.isEmpty { environment.store(work) }
    if !settlements.isEmpty { environment.settle(settlements) }
    if !answers.isEmpty { environment.answerReads(answers) }
    if !operatorAnswers.isEmpty { environment.answerOperators(operatorAnswers) }
  }
}

/// Periodic tasks of the driver.
extension ReplicaDriver {
  private mutating func judgePeers(_ now: HostTime) {
    for peer in peers.evaluate(monotonicNanoseconds: now.monotonicNanoseconds) {
      environment.note(.peerHealth(peer.id, peer.health))
    }
  }

  /// Appends this node's clock report or beacon to the log when it is due.
  private mutating func reportClock(_ now: HostTime) {
    guard replica.raft.leader != nil, clock.hasSynchronized else { return }
    if reports.isReportDue(clock.reading(now), tick: tickCount) {
      let snapshot = clock.snapshot(now)
      step(
        .report(
          driftPartsPerBillion: snapshot.driftPartsPerBillion ?? 0,
          sources: snapshot.sources.compactMap(ClockSourceReport.init)))
    }
    let appliedCount = replica.state.movementCount
    if reports.isBeaconDue(appliedCount: appliedCount, tick: tickCount) { step(.beacon) }
  }
}

/// Admission of peers.
extension ReplicaDriver {
  /// Whether this node may communicate with the peer, given the identity that the peer has proved.
  package mutating func admission(of peer: NodeID, _ identity: PeerIdentity) -> PeerAdmission {
    let admission = replica.admission(of: peer, identity)
    replica.note(admission, of: peer, identity)
    return admission
  }

  /// Whether this node may communicate with a peer whose number is unknown here. It may if the
  /// steps that the peer sent lead from the members in this node's log to members that include the
  /// peer.
  package mutating func admission(
    of peer: NodeID, _ identity: PeerIdentity, by steps: [SuccessionStep]
  ) -> PeerAdmission {
    let first = admission(of: peer, identity)
    guard first == .unknown, let change = replica.state.cluster.membership,
      let policy = TrustPolicy(change, cluster: replica.configuration.cluster),
      let members = MemberTrust(policy, steps: steps).members?.members,
      members.contains(where: { $0.id == peer && $0.publicKey == identity.publicKey })
    else { return first }
    return .admitted
  }

  /// On a node that is to be added: learns the current members from a configured member's
  /// succession file.
  private mutating func meetMembers(_ text: [UInt8], from peer: NodeID) {
    guard replica.takesUnlisted,
      let file = try? SuccessionFile(
        parsing: String(decoding: text, as: UTF8.self), countMax: SuccessionFile.newestCountMax),
      let newest = file.steps.max(by: { $0.members.sequence < $1.members.sequence }),
      newest.checkpoint.cluster == replica.configuration.cluster
    else { return }
    replica.learnMembers(newest.change, from: peer)
  }

  /// Reports that this node has already run on a newer state of its data directory. `newerStart` is
  /// the start number of that run, 0 if unknown. `announced`: the history that came with the proof.
  ///
  /// A run before a restore is no reason to abstain, because the operator has given it up. The node
  /// only counts on from it, so that a peer which remembers that run admits it and can catch up.
  package mutating func isOldCopy(newerStart: UInt64, announced: PeerHistory? = nil) {
    let isVouchedFor: Bool = replica.configuration.isLogVouchedFor
    // Until the restored nodes have a leader, that peer could be elected with the abandoned log.
    guard !isVouchedFor || replica.hasCaughtUp else { return }
    let hasStart: Bool = newerStart > 0 && newerStart < .max
    if hasStart { environment.countOn(from: newerStart + 1) }
    guard isVouchedFor || announced.map(replica.precedesRestore) == true else {
      return step(.oldCopy(newerStart: newerStart))
    }
    if hasStart { environment.store([.command(.startNumber(newerStart + 1))]) }
  }

  /// Reports the history of a process that responds at a member's address with an unknown key.
  package mutating func noteUnauthenticated(_ history: PeerHistory, at peer: NodeID) {
    replica.noteUnauthenticated(history, at: peer)
  }
}

/// Queries of the replica, on the driver's thread.
extension ReplicaDriver {
  /// Calls `body` with the ledger. Returns nil while the ledger stage has it.
  package mutating func withLedger<R>(_ body: (inout LedgerState) -> R) -> R? {
    replica.withLedger(body)
  }

  /// Gives the ledger to the caller, to be read on another thread; nil while the ledger stage has
  /// it. Return it with ``applied(_:)``.
  package mutating func lendLedger() -> LedgerWork? {
    replica.isLedgerAway ? nil : replica.lendLedger()
  }

  /// Whether a submitted payment with this id still waits for its answer on this node.
  package func pendingLookup(_ id: TransactionID) -> PendingLookup { replica.pendingLookup(id) }
}
