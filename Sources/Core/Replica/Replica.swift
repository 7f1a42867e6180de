package import LedgerRecords
package import Bytes
package import HybridTime
package import Ledger
package import Raft
import SegmentLog

/// One node's decisions as a pure state machine: consensus, hybrid time, the ledger, and the
/// payments of this node's clients.
///
/// ``step(_:reading:into:)`` takes inputs and returns effects. After a group of inputs,
/// ``flush(reading:ticksOverdue:into:)`` closes batches and forwards payments, so that payments
/// that arrive together are sent, hashed and synced together.
///
/// A batch is applied when it is committed *and* durable on this node. So every payment that this
/// node has confirmed can be read from its own segments.
///
/// HAZARD: a copy shares the ledger with the original, so only the owner may step a replica. The
/// type is not `~Copyable`, because checking the moves of its several hundred fields in every
/// method doubles the time to compile this target.
package struct Replica {
  /// The settings of the replica, fixed at its start.
  package let configuration: ReplicaConfiguration
  /// The consensus state machine.
  package internal(set) var raft: RaftNode
  /// The position in the log up to which the ledger was applied, and what the replica needs to know
  /// of the ledger at any time.
  package internal(set) var state: AppliedFacts
  /// The ledger. Use it with ``withLedger(_:)`` only.
  let ledger: LedgerBox
  /// Whether the ledger stage has the ledger.
  package internal(set) var isLedgerAway = false
  /// The hash of the last batch that the ledger stage has prepared before it could be applied.
  var preparedHash: Digest256?
  /// Pending payments of this node's clients.
  var pendingRecords = PendingRecords()
  /// Payments that arrived during an obstacle while the ledger was away. It is back within
  /// milliseconds.
  var unasked: [Submission] = []
  /// The tick at which, as leader, this node last took payments that did not come in bulk.
  var smallPaymentsTick = -1_000
  /// The tick from which on this leader proposes the next bulk batch while clients send single
  /// payments; nil until the last one is applied here.
  var bulkReadyTick: Int? = 0
  /// The last batch of expiries that this node has proposed.
  var lastExpiries: EntryID?
  var searches = PendingSearches()
  /// Whether pending payments must be looked up when the ledger is back.
  var isAskingLater = false
  /// The tick at which a batch could not be applied, because an older segment is unreadable.
  var unreadableTick = -1
  /// The tick from which on a leader that still cannot read it hands over.
  var unreadableHandOverTick = Self.unreadableTicksMax
  /// Pending linearizable reads of this node's clients.
  var reads: LinearizableReads
  /// Whether this node has applied everything that was committed before its start. The replica
  /// finds out with a linearizable read of its own.
  package internal(set) var hasCaughtUp = false
  /// How far this node's log is known to equal the leader's.
  var match: LeaderMatch = LeaderMatch()
  /// The clock's reading in this node's last beacon.
  var beaconReading: ClockReading?
  /// The ids in the unapplied batches, as last needed for a refusal.
  var unapplied: UnappliedIDs?
  /// The restore marks of this node and of its peers.
  var histories: KnownHistories
  /// Pending requests of operators.
  var operatorRequests: PendingOperatorRequests
  /// The changes of members in the log, with addresses.
  var changes: MemberChanges
  /// The identities that peers have proved, and this node's own.
  var identities: [NodeID: PeerIdentity] = [:]
  /// The feature levels of the peers and of the log.
  var levels = KnownLevels()
  /// Records of this node's clients that wait for a higher feature level.
  var held = HeldSubmissions()
  /// Keys of members that the log does not contain yet, as a configured member reported them.
  var introduced: [NodeID: [UInt8]] = [:]
  /// The keys in the log that restored members have lost. Those members have proved new ones.
  var lostKeys: [NodeID: [UInt8]] = [:]
  /// Whether a peer has proved since the start that this node's data directory is an old copy.
  var isOldCopy = false
  var founding = BootstrapGate()
  /// The last signed change of members that is kept on this node; nil if there is none.
  var succession: MembershipChange?
  /// The tick since which the end of a change of members waits for signatures of the old voters;
  /// nil if none waits.
  var changeHeldSince: Int?
  /// The tick at which this node, as leader, last wrote the members; and whether a member may have
  /// announced a name or address that the log lacks.
  var (namesWritten, hasNewNames) = (-1_000, true)
  /// The batch of a peer that contradicts entries committed here; nil if there is none.
  package internal(set) var contradiction: LogContradiction?
  /// The last contradiction that was logged and ignored, because another leader was known.
  var denied: LogContradiction?
  /// The tick at which the last batches arrived that contradict the log.
  var contradictedTick = 0
  /// Compares this node's ledger with the other nodes'.
  var digests = LedgerDivergenceDetector()
  /// The newest batches, in memory.
  var entries: EntryCache
  /// This node's hybrid clock.
  var hybrid: HybridClock
  /// Builds batches while this node is the leader.
  var sequencer: BatchSequencer
  /// Decides which hybrid time this node's batches close while it is the leader.
  var closedTime = ClosedTime()
  /// Events that this node refused as leader.
  var refusedStamps = RefusedEvents()
  /// The interval of index positions last sent to storage, bytes; 0 if none was sent.
  var indexByteCount = 0
  /// Ticks since the start.
  var tick = 0
  /// The tick since which no leader is known; nil while one is known.
  var leaderlessSince: Int?
  /// Index of the last change of clients' rights that this node proposed as leader.
  var accessChanged = LogIndex.zero
  /// The latest term of which an entry has been applied here. Only after that does this node know
  /// the result of everything that earlier leaders logged, and sends the payments that are still
  /// pending.
  var settledTerm = Term.zero
  /// The latest term in which this node has written the first rules.
  var firstRulesTerm: Term = .zero
  /// The last batch of this log that contains events.
  var lastEventful = LogIndex.zero
  /// The tick at which this node last appended a batch.
  var appendedTick = 0
  /// The fields of the hard state on disk.
  var recorder: HardStateRecorder
  /// Counts of events that this node refused as leader because their stamps were ahead, by sender,
  /// since the start.
  package internal(set) var stampRefusals: [NodeID: ClockAheadCount] = [:]
  /// Whether the node is shutting down.
  package internal(set) var isDraining = false
  /// Whether this host is fit to lead.
  package var fitness: LeaderFitness
  /// Detects batches that are not committed or not applied for too long.
  var commitWatch = CommitStallDetector()
  var stalls: Stalls
  /// The last term that this node led while a learner was in a later one, and since which tick.
  var learnerAhead: (term: Term, since: Int)?
  /// The leader's last refusal of this node's payments: reason and tick.
  var leaderRefusal: (reason: ForwardRefusalReason, tick: Int)?
  /// Clock reports and beacons of this node that wait for a leader. They may be lost; payments may
  /// not.
  var reports: [(record: [UInt8], stamp: Stamp)] = []
  var raftEffects: [RaftEffect] = []

  /// Creates a replica from a finished recovery. Everything in it is durable.
  ///
  /// `voteRestriction`, `voteFloor`: see the initializer of ``Raft/RaftNode``.
  package init(
    configuration: ReplicaConfiguration, recovery: consuming ReplicaRecovery,
    votingState: VotingState, voteRestriction: Term? = nil, voteFloor: EntryID = .zero,
    seed: UInt64
  ) {
    self.configuration = configuration
    fitness = LeaderFitness(configuration)
    stalls = Stalls(configuration)
    raft = RaftNode(
      configuration: configuration.raft, votingState: votingState, log: recovery.terms,
      commit: recovery.applied.index, memberships: recovery.memberships,
      voteRestriction: voteRestriction, voteFloor: voteFloor,
      mayHaveGivenLease: votingState.term > .zero, random: seed)
    changes = recovery.changes
    var generator = SeededGenerator(seed: seed)
    reads = LinearizableReads(firstContext: generator.next())
    reads.add(.catchingUp, tick: 0)
    operatorRequests = PendingOperatorRequests(firstContext: generator.next())
    histories = KnownHistories(
      isAnyKnown: configuration.owedMarkCount > 0 || recovery.appliedMarkCount > 0,
      seed: generator.next())
    hybrid = HybridClock(
      after: recovery.hybridLast, aheadNanosecondsMax: configuration.hybridAheadNanosecondsMax,
      run: UInt8(truncatingIfNeeded: configuration.start))
    sequencer = BatchSequencer(configuration, nextSequence: recovery.nextSequence)
    entries = recovery.entries
    lastEventful = recovery.lastEventful
    recorder = HardStateRecorder(
      commit: recovery.applied.index, isTailSuspect: voteRestriction != nil,
      intervalTicks: configuration.recordCommitTicks)
    ledger = LedgerBox(recovery.takeState())
    ledger.state.features = configuration.features
    state = AppliedFacts(ledger.state)
    if configuration.directoryID != 0 || !configuration.publicKey.isEmpty {
      identities[configuration.raft.id] = PeerIdentity(
        directoryID: configuration.directoryID, publicKey: configuration.publicKey,
        name: configuration.name,
        clientAddress: configuration.clientAddress)
    }
    leaderlessSince = 0
    // In an idle cluster no further entry of this term may follow.
    settledTerm = state.last.term
    var index = state.last.index.next
    while let batch = entries[index] {
      if let level = batch.raisedLevel { levels.append(raise: level, at: index) }
      noteMark(of: batch)
      index = index.next
    }
    reviewFounding()
  }

  /// This node's number.
  package var id: NodeID { configuration.raft.id }

  /// The indices up to which this node's log is written, durable, committed and applied.
  package var position: ReachedIndices {
    ReachedIndices(
      arrived: raft.last.index, arrivedTerm: raft.last.term, durable: raft.durable,
      committed: raft.commit, applied: state.last.index)
  }

  /// Number of records that wait for their result on this node.
  package var pendingCount: Int { pendingRecords.count + held.recordCount }

  /// Whether a submitted payment with this ID waits for its result on this node.
  package func pendingLookup(_ id: TransactionID) -> PendingLookup {
    searches.contains(id) ? .known(true) : pendingRecords.lookup(id, alsoIn: held.lists)
  }

  /// Calls `body` with the ledger. Returns nil while the ledger stage has it. `body` must not apply
  /// events.
  package mutating func withLedger<R>(_ body: (inout LedgerState) -> R) -> R? {
    isLedgerAway ? nil : body(&ledger.state.ledger)
  }

  /// Gives the ledger away, so that another thread can read it. It returns as
  /// ``ReplicaInput/applied(_:)``. Precondition: it is here.
  package mutating func lendLedger() -> LedgerWork {
    precondition(!isLedgerAway)
    isLedgerAway = true
    return LedgerWork(ledger, cluster: configuration.cluster, batches: [], resultsOf: nil)
  }

  /// Processes one input. `reading` is the current reading of this node's clock.
  package mutating func step(
    _ input: ReplicaInput, reading: ClockReading, into effects: inout [ReplicaEffect]
  ) {
    switch input {
    case .tick:
      tick += 1
      closedTime.tick(tick, hybrid.last)
      reviewFounding()
      if !isAbstainingFromContradiction { raft.step(.tick, into: &raftEffects) }
      // A tick can make a single voter the leader. Its new term must be written to disk before any
      // batch of that term.
      carryOut(batches: [], firstIndex: .zero, reading: reading, into: &effects)
      commitWatch.tick(tick, commit: raft.commit, last: raft.last.index)
      reviewStalls(into: &effects)
      handOverIfUnfit()
      expire(into: &effects)
      expireReads(into: &effects)
      expireOperators(into: &effects)
      expireContradiction(into: &effects)
      reportDigest(into: &effects)
      announceHistory(isRepeated: tick.isMultiple(of: configuration.digestTicks), into: &effects)
      vouchForCommit(reading: reading, into: &effects)
      recordCommit(into: &effects)
    case .submit(let submissions):
      for submission in submissions { submit(submission, into: &effects) }
    case .administer(let request, let token, let principal):
      administer(request, by: principal, for: .here(token: token), reading: reading, into: &effects)
    case .read(let token): read(token: token, into: &effects)
    case .report(let drift, let sources):
      report(driftPartsPerBillion: drift, sources: sources, reading: reading, into: &effects)
    case .beacon: beacon(reading: reading, into: &effects)
    case .receive(let message, let peer):
      receive(message, from: peer, reading: reading, into: &effects)
    case .oldCopy(let start): becomeOldCopy(newerStart: start, into: &effects)
    case .persisted(let entry): raft.step(.persisted(entry), into: &raftEffects)
    case .persistedTerm(let term): stalls.noteStored(term, at: tick)
    case .built(let work): take(work, into: &effects)
    case .applied(let work):
      isLedgerAway = false
      _ = finish(work, into: &effects)
      askLedger(into: &effects)
    case .loaded(let request, let batches, let peer):
      send(request, batches, to: peer, into: &effects)
    case .searched(let work): finish(work, into: &effects)
    case .searchFailed(let error): report(error, into: &effects)
    case .peerConnected(let peer, let identity):
      learn(identity, of: peer, into: &effects)
      noteFounding(peer, isUp: true, into: &effects)
      match.forget(peer)
      take(identity.history, of: peer, into: &effects)
      // It may have changed since the greeting.
      if histories.announced != nil { effects.append(.send(.history(history), to: peer)) }
      if peer == raft.leader { pendingRecords.resendAll() }
      // The peer acknowledges entries from before this connection only if it receives them again.
      if raft.role == .leader { raft.step(.unreachable(peer), into: &raftEffects) }
    case .tried(let peer, let result): take(result, of: peer, into: &effects)
    case .peerLost(let peer):
      noteFounding(peer, isUp: false, into: &effects)
      // The peer may have announced other values to other nodes since.
      identities[peer]?.name = ""
      identities[peer]?.clientAddress = ""
      levels.disconnect(peer)
      raft.step(.unreachable(peer), into: &raftEffects)
    case .diskRoom(let isShort):
      fitness.setDiskShort(isShort, tick: tick)
      handOverIfUnfit()
    case .drain: drain()
    }
    carryOut(batches: [], firstIndex: .zero, reading: reading, into: &effects)
  }

  /// Ends a group of inputs: sends pending payments to the leader or, on the leader, closes batches
  /// while the pipeline has room.
  ///
  /// `ticksOverdue`: ticks that have passed on this host's monotonic clock and were not processed
  /// yet.
  /// With `fillsBatch`, a short batch is not proposed yet: see ``hasShortBatch``.
  package mutating func flush(
    reading: ClockReading, ticksOverdue: Int = 0, fillsBatch: Bool = false,
    into effects: inout [ReplicaEffect]
  ) {
    askForReads(ticksOverdue: ticksOverdue)
    writeFirstEvents(reading: reading, into: &effects)
    continueHeld(reading: reading, into: &effects)
    if isRouteKnown, mayPropose { _ = writeOwedMark(reading: reading, into: &effects) }
    if isRouteKnown {
      if raft.role == .leader { takeOwnPayments(into: &effects) } else { forward(into: &effects) }
    }
    continueChanges(reading: reading, into: &effects)
    proposeExpiries(reading: reading, into: &effects)
    if !fillsBatch || !hasShortBatch { closeBatches(reading: reading, into: &effects) }
    carryOut(batches: [], firstIndex: .zero, reading: reading, into: &effects)
  }

  /// Handles a learner's answer in a later term than this leader's. Such a term must not depose a
  /// leader. But if the learner's disk lost entries, or its directory is an old copy, it started
  /// that term itself (``Raft/RaftInput/restrictVote``), and would never follow this leader. So
  /// after some time the leader starts a later term. By then it would know of another leader.
  private mutating func outgrow(_ message: RaftMessage, from peer: NodeID) {
    guard raft.role == .leader, message.isLearners, raft.membership.learners.contains(peer) else {
      return
    }
    guard let ahead = learnerAhead, ahead.term == raft.term else {
      learnerAhead = (raft.term, tick)
      return
    }
    guard tick - ahead.since >= Self.forlornTimeouts * configuration.raft.electionTicksMax else {
      return
    }
    raft.step(.outgrow(message.term), into: &raftEffects)
  }

  /// Whether a leader is known and the result of everything logged in earlier terms is known.
  var isRouteKnown: Bool { raft.leader != nil && settledTerm == raft.term }

  private mutating func handOverIfUnfit() {
    guard raft.role == .leader, !raft.isTransferring,
      let target = fitness.successor(of: id, among: raft.membership.voters, tick: tick)
    else { return }
    raft.step(.transferLeadership(to: target), into: &raftEffects)
  }

  private mutating func drain() {
    isDraining = true
    if raft.role == .leader { raft.step(.transferLeadership(to: nil), into: &raftEffects) }
  }

  private mutating func receive(
    _ message: PeerMessage, from peer: NodeID, reading: ClockReading,
    into effects: inout [ReplicaEffect]
  ) {
    switch message {
    case .history(let theirs): take(theirs, of: peer, into: &effects)
    case .raft where ignores(message), .append where ignores(message): break
    case .raft(let raftMessage):
      if case .preVoteRequest = raftMessage { stalls.leader.preVoteTicks[peer] = tick }
      if raftMessage.isVoteRequest,
        isAbstainingFromContradiction || isBarredFromFounding || !holdsNewestMark(peer)
      {
        return
      }
      guard mayDecide(peer) || (raftMessage.isLearners && raftMessage.term <= raft.term) else {
        return outgrow(raftMessage, from: peer)
      }
      guard !raftMessage.isLeaders || mayLead(peer, raftMessage.term, into: &effects) else {
        return
      }
      if case .readRequest = raftMessage, raft.role == .leader {
        effects.append(.send(.digest(index: state.last.index, state.ledgerDigest), to: peer))
      }
      raft.step(.receive(raftMessage, from: peer), into: &raftEffects)
    case .append(var request, let batches):
      // As if the message was lost. The ledger stage will make room.
      guard batches.isEmpty || !isLedgerAway || !entries.isFull(configuration.unappliedByteCountMax)
      else { return }
      guard mayLead(peer, request.term, into: &effects),
        chainHolds(&request, batches, from: peer, into: &effects),
        mayAcknowledge(request, batches, from: peer),
        areSound(request, batches, from: peer, into: &effects)
      else { return }
      for batch in batches where batch.header.changesMembers {
        guard let change = batch.membershipChange else {
          effects.append(.note(.peerRefused(peer, reason: "unreadable change of members")))
          return
        }
        request.memberships.append(
          MembershipEntry(index: batch.index, membership: change.membership))
      }
      if request.term >= raft.term { commitWatch.record(request.commit) }
      raft.step(.receive(.appendRequest(request), from: peer), into: &raftEffects)
      carryOut(
        batches: batches[...], firstIndex: request.previous.index.next, reading: reading,
        into: &effects)
    case .forward(let events): take(events, from: peer, reading: reading, into: &effects)
    case .forwardRefused(let refusal):
      // Only the leader knows whether it logs a payment. After a change of leaders the payment is
      // sent again.
      if peer == raft.leader { refuse(refusal, into: &effects) }
    case .operatorRequest(let context, let request, let principal):
      administer(
        request, by: principal, context: context, from: peer, reading: reading, into: &effects)
    case .operatorResponse(let context, let result):
      receive(result, from: peer, context: context, into: &effects)
    case .digest(let index, let digest):
      take(.hasLedger, of: peer, into: &effects)
      awaitMatch(digest, at: index, from: peer)
      stalls.appliedByPeers[peer] = index
      digests.record(digest, at: index, from: peer)
      compareDigests(into: &effects)
    case .refused(let refusal):
      if refusal == .otherHistory { noteContradiction(by: peer, into: &effects) }
      effects.append(.note(.refused(refusal, by: peer)))
    case .clockRequest, .clockResponse, .batchesRequest, .batches, .checkpoint,
      .signedByRecipient, .succession, .resultsRequest, .results:
      preconditionFailure("the runtime answers these messages")
    }
  }
}
