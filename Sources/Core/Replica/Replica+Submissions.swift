import LedgerRecords
import Bytes
import HybridTime
import Ledger
import Raft
import SegmentLog

extension Replica {
  /// Adds a client's records to the pending ones, or answers them at once. `earlier`: a search that
  /// did not find the payment.
  mutating func submit(
    _ submission: Submission, after earlier: SubmissionSearch? = nil,
    into effects: inout [ReplicaEffect]
  ) {
    let records = submission.records
    precondition(records.count > 0)
    func answer(_ results: [SubmissionResult]) {
      effects.append(.settle(SubmissionAnswer(token: submission.token, results: results)))
    }
    // Only a payment that was sent alone is looked up.
    var isNew = records.identity == nil
    if let identity = records.identity {
      // A pending payment with other contents is no reason to refuse this one. It may never be
      // logged, and this one may be the retry of a payment that the log already has.
      if pendingRecords[identity.id]?.identity?.fingerprint == identity.fingerprint {
        return pendingRecords.join(identity.id, token: submission.token)
      }
      switch recorded(identity) {
      case .known(let result):
        let known: SubmissionAnswer = SubmissionAnswer(token: submission.token, results: [result])
        return respond(known, isProved: false, into: &effects)
      case .new: isNew = true
      // Another copy of the payment may have been applied during the search.
      case .old where earlier != nil && isLedgerAway: break
      case .old(let search) where search.through <= earlier?.excludedThrough ?? .zero: isNew = true
      case .old(let search):
        // It may be in the log, or just be searched for.
        guard searches.count < configuration.searchesMax else {
          return answer([.refused(.inDoubt)])
        }
        searches.begin(identity.id, token: submission.token, tick: tick)
        let work = SubmissionSearch(
          submission, search, fingerprint: identity.fingerprint,
          excludedThrough: withLedger { $0.lastSequence } ?? search.through)
        return effects.append(.search(work))
      case .notAsked: break
      }
    }
    if let obstacle = obstacle(submission.reading), !mayPass(obstacle) {
      // Only the ledger could tell that an earlier request has not made the payment.
      if isLedgerStalled {
        return answer(Array(repeating: .refused(.inDoubt), count: records.count))
      }
      // The ledger may know the payment: then the client gets its result in spite of the obstacle.
      if !isNew { return unasked.append(submission) }
      return answer(refusals(of: records, because: obstacle))
    }
    let stamp = stamp(afterBeacon(submission.reading), count: records.count)
    let stamped = records.stamped(stamp)
    if let level = missingLevel(for: stamped) {
      guard held.recordCount < configuration.pendingPaymentsMax else {
        return answer(refusals(of: records, because: .overloaded))
      }
      return held.add(submission, stamped: stamped, level: level, tick: tick)
    }
    pendingRecords.add(submission, stamp: stamp, stamped: stamped, isNew: isNew, tick: tick)
  }

  /// The search for an old payment has ended: answers it if it is in the log, and accepts it
  /// otherwise.
  mutating func finish(_ work: SubmissionSearch, into effects: inout [ReplicaEffect]) {
    let result: SubmissionResult?
    switch work.result {
    case .success(let known)?: result = SubmissionResult(known)
    case .failure(let error)?:
      report(error, into: &effects)
      result = .refused(.inDoubt)
    case nil: preconditionFailure("a search has a result when it is back")
    }
    guard searches.end(token: work.submission.token) else { return }
    guard let result else { return submit(work.submission, after: work, into: &effects) }
    let known: SubmissionAnswer = SubmissionAnswer(token: work.submission.token, results: [result])
    respond(known, isProved: false, into: &effects)
  }

  /// Handles a search for old payments that could not read the log or its index.
  func report(_ error: TransactionHistoryError, into effects: inout [ReplicaEffect]) {
    switch error {
    case .segment(let segment): effects.append(.suspect(segment))
    case .idFile: effects.append(.halt(reason: Self.idFileAdvice))
    }
  }

  /// Asks the ledger what could not be asked while it was away.
  mutating func askLedger(into effects: inout [ReplicaEffect]) {
    if isAskingLater { answerRecorded(into: &effects) }
    resubmitUnasked(into: &effects)
  }

  mutating func resubmitUnasked(into effects: inout [ReplicaEffect]) {
    let waiting = unasked
    unasked.removeAll()
    for submission in waiting { submit(submission, into: &effects) }
  }

  /// What this node's ledger says of a payment at its arrival.
  private enum Recorded {
    case known(SubmissionResult)
    case new
    /// It may be in the log, but no longer in the ledger's memory.
    case old(OldTransactionSearch)
    /// No file has it, and the ledger stage has the ledger. That stage will recognize the payment
    /// when it applies it.
    case notAsked
  }

  private mutating func recorded(_ identity: SubmittedRecords.Identity) -> Recorded {
    let recalled = withLedger {
      $0.recallPrecheck(identity.id, fingerprint: identity.fingerprint)
    }
    switch recalled {
    case .known(let known)?: return SubmissionResult(known).map { .known($0) } ?? .new
    case .search(let search)?: return .old(search)
    case nil:
      // If an old payment were logged, the ledger stage would search for it. Further old payments
      // would arrive meanwhile, and all new ones would wait for the disk.
      return state.oldTransactions?.search(for: identity.id).map { .old($0) } ?? .notAsked
    }
  }

  /// The results of records that are not accepted because of an obstacle. An earlier request with
  /// the same ID may be in the log.
  mutating func refusals(
    of records: SubmittedRecords, because obstacle: PaymentObstacle
  ) -> [SubmissionResult] {
    let refusal = SubmissionResult.refused(.unavailable(obstacle))
    let stuck: Set<TransactionID> = stuckIDs()
    guard pendingRecords.hasDoubts || !stuck.isEmpty else {
      return Array(repeating: refusal, count: records.count)
    }
    return records.identities.map {
      pendingRecords.isDoubtful($0.id) || stuck.contains($0.id) ? .refused(.inDoubt) : refusal
    }
  }

  /// Whether a payment is accepted and waits here until the obstacle is gone.
  private func mayPass(_ obstacle: PaymentObstacle) -> Bool {
    switch obstacle {
    case .leaderRefuses, .catchingUp: true
    case .noLeader: leaderlessSince.map { tick - $0 < leaderlessTicksMax } ?? true
    case .stopping, .notMember, .contradicted, .outdated, .diskShort, .clockUnfit, .clockAhead,
      .logAhead, .clockSettling, .overloaded, .stalled, .behind, .notUpgraded, .partStalled,
      .slowLink:
      false
    }
  }

  /// Ticks since this node last knew a leader; nil if it knows one. `.max` until it has caught up
  /// after its start: it may lack changes that the other nodes committed meanwhile.
  package var leaderlessTicks: Int? {
    hasCaughtUp ? leaderlessSince.map { tick - $0 } : .max
  }

  /// Ticks that payments wait for a new leader before they are refused.
  var leaderlessTicksMax: Int { 3 * configuration.raft.electionTicksMax }

  /// Stamps and encodes a clock report of this node.
  mutating func report(
    driftPartsPerBillion: Int64, sources: [ClockSourceReport], reading: ClockReading,
    into effects: inout [ReplicaEffect]
  ) {
    let report = ClockReport(
      stamp: batchStamp(reading), driftPartsPerBillion: driftPartsPerBillion, sources: sources)
    queue(report, into: &effects)
  }

  /// Stamps a beacon, which states that no earlier event of this node is in flight. Does nothing if
  /// payments are pending.
  mutating func beacon(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    guard pendingCount == 0 else { return }
    beaconReading = reading
    queue(Beacon(stamp: batchStamp(reading)), into: &effects)
  }

  /// The reading for a request that may have waited while a beacon promised that none was on its
  /// way. It then gets the beacon's, which is also from between its arrival and its response.
  private func afterBeacon(_ reading: ClockReading) -> ClockReading {
    guard let beacon = beaconReading, Int32(truncatingIfNeeded: beacon.epoch &- reading.epoch) >= 0,
      beacon.correctedNanoseconds > reading.correctedNanoseconds
    else { return reading }
    return beacon
  }

  /// Creates a stamp that other nodes will not refuse. Whatever this node's clock says, the hybrid
  /// time is at most the configured limit ahead of a majority's clocks.
  mutating func batchStamp(_ reading: ClockReading) -> Stamp { stamp(reading, count: 1) }

  /// Like ``batchStamp(_:)``, for `count` events that arrived together: the stamp of the first one.
  private mutating func stamp(_ reading: ClockReading, count: Int) -> Stamp {
    let hybrid = hybrid.tick(
      correctedNanoseconds: reading.correctedNanoseconds,
      agreedNanoseconds: agreedNanoseconds(reading), count: count)
    return Stamp(reading: reading, hybrid: hybrid, node: id)
  }

  private mutating func queue(_ event: some EventContent, into effects: inout [ReplicaEffect]) {
    guard mayLogOwn(event, into: &effects) else { return }
    var writer = ByteWriter(capacity: 128)
    event.encode(into: &writer)
    if reports.count >= Self.reportsMax { reports.removeFirst() }
    reports.append((writer.bytes, event.stamp))
  }

  /// Most clock reports and beacons that wait for a leader. Above the limit the oldest is dropped.
  private static var reportsMax: Int { 16 }

  /// Removes the clock reports and beacons, and returns those that the log still takes.
  mutating func takeReports() -> [(record: [UInt8], stamp: Stamp)] {
    guard !reports.isEmpty else { return [] }
    defer { reports.removeAll() }
    let closed = closed
    return reports.filter { $0.stamp.hybrid > closed }
  }

  /// Sends unsent payments and reports to the leader, in as few frames as possible.
  mutating func forward(into effects: inout [ReplicaEffect]) {
    guard let leader = raft.leader, leader != id else { return }
    // Reports may have waited long. Payments go in other frames, so that they are not refused with
    // them.
    let reports = takeReports()
    if !reports.isEmpty {
      let records = Array(reports.map(\.record).joined())
      effects.append(
        .send(
          .forward(
            ForwardedEvents(
              term: raft.term, count: reports.count, records: records, mayRepeat: false)),
          to: leader))
    }
    while pendingRecords.hasUnsent {
      var events = ForwardedEvents(term: raft.term, count: 0, records: [], mayRepeat: false)
      pendingRecords.send(tick: tick) { pending in
        // Only a bulk group may be so long, and it is sent alone. Of a frame with repetitions the
        // leader leaves out what it knows: a record sent for the first time would get no result.
        guard
          events.records.isEmpty
            || !sequencer.isBulk(byteCount: events.records.count + pending.records.count)
              && events.mayRepeat == (pending.sentTick != nil)
        else { return false }
        if events.records.isEmpty {
          events.records = pending.records
        } else {
          events.records.append(contentsOf: pending.records)
        }
        events.count += pending.count
        events.mayRepeat = events.mayRepeat || pending.sentTick != nil
        return true
      }
      effects.append(.send(.forward(events), to: leader))
    }
  }

  /// Handles the leader's refusal of events from this node: answers their clients.
  mutating func refuse(_ refusal: ForwardRefusal, into effects: inout [ReplicaEffect]) {
    if refusal.reason != .late { leaderRefusal = (refusal.reason, tick) }
    for part in pendingRecords.sent(from: refusal.first, through: refusal.last) {
      let result = SubmissionResult.refused(
        part.mayBeLogged ? .inDoubt : .unavailable(.leaderRefuses(refusal.reason)))
      settle(part.place, ArraySlice(repeating: result, count: part.count), into: &effects)
    }
  }

  /// Answers payments that have waited too long, and sends payments again that are probably lost.
  mutating func expire(into effects: inout [ReplicaEffect]) {
    if let since = leaderlessSince, tick - since >= leaderlessTicksMax {
      for pending in pendingRecords.removeAll(where: { $0.sentTick == nil }) {
        giveUp(pending, into: &effects)
      }
    }
    for pending in pendingRecords.removeExpired(tick: tick, ticksMax: configuration.answerTicksMax)
    {
      giveUp(pending, into: &effects)
    }
    for token in searches.removeExpired(tick: tick, ticksMax: configuration.answerTicksMax) {
      effects.append(.settle(SubmissionAnswer(token: token, results: [.refused(.inDoubt)])))
    }
    if pendingRecords.isOverdue(tick: tick, resendTicks: configuration.resendTicks) {
      answerRecorded(into: &effects)
      pendingRecords.resendAll()
    }
  }

  /// Answers records that are known to the ledger although the leader never logged this node's copy
  /// of them: a client sent the same payment through another node too, or an earlier leader had
  /// logged it.
  mutating func answerRecorded(into effects: inout [ReplicaEffect]) {
    isAskingLater = isLedgerAway
    guard !isAskingLater else { return }
    var identities: (number: Int, list: [SubmittedRecords.Identity]) = (-1, [])
    for place in pendingRecords.places(where: { $0.sendCount > 0 }) {
      if identities.number != place.number {
        guard let pending = pendingRecords.submission(of: place) else { continue }
        identities = (place.number, pending.identities)
      }
      let identity = identities.list[place.record]
      guard case .known(let result) = recorded(identity) else { continue }
      pendingRecords.requireConfirmation(at: place)
      settle(place, [result], into: &effects)
    }
  }

  /// Answers a submission whose records have waited too long.
  private mutating func giveUp(
    _ pending: PendingRecords.Pending, into effects: inout [ReplicaEffect]
  ) {
    let stuck: Set<TransactionID> = stuckIDs()
    let results = pending.identities.enumerated().map { record, identity -> SubmissionResult in
      if let result = pending.result(record) { return result }
      let isInDoubt =
        pending.sentTick != nil || !pending.isNew || pendingRecords.isDoubtful(identity.id)
        || stuck.contains(identity.id)
      return .refused(isInDoubt ? .inDoubt : .unavailable(.noLeader))
    }
    answer(pending, results, into: &effects)
  }
}
