import LedgerRecords
import Ledger
import Bytes
import HybridTime
import Raft
import SegmentLog

/// Applying committed batches, and the answers to the clients whose payments are in them.
extension Replica {
  /// Applies the batches that are committed and durable on this node, and answers this node's
  /// clients. Large batches go to the ledger stage, one at a time.
  mutating func applyReady(into effects: inout [ReplicaEffect]) {
    let target =
      configuration.appliesUncommitted && raft.role == .leader
      ? raft.durable : min(raft.commit, raft.durable)
    var stepsLeft = configuration.inlineStepCountMax
    while !isLedgerAway, unreadableTick != tick, state.last.index < target {
      var (work, isSmall) = nextWork(through: target)
      if isSmall {
        work.stepsLeft = stepsLeft
        work.run()
        stepsLeft = work.stepsLeft ?? 0
        guard work.failure == .mustReadFiles else {
          guard finish(work, into: &effects) else { return }
          continue
        }
        // The ledger stage may wait for the files of old ids, and make any number of steps.
        if !work.applied.isEmpty { _ = finish(work, into: &effects) }
        (work, _) = nextWork(through: target)
      }
      isLedgerAway = true
      effects.append(.apply(work))
      return
    }
    if !isLedgerAway, state.last.index >= target { prepareNext(into: &effects) }
  }

  /// Lets the ledger stage prepare the next batch while the disks write it. That costs two more
  /// changes of thread, so the batch must have four times the bytes that the loop applies itself.
  private mutating func prepareNext(into effects: inout [ReplicaEffect]) {
    guard let batch = entries[state.last.index.next],
      batch.records.count / 4 > configuration.inlineByteCountMax, batch.header.hash != preparedHash
    else { return }
    preparedHash = batch.header.hash
    isLedgerAway = true
    effects.append(.apply(LedgerWork(ledger, cluster: configuration.cluster, preparing: batch)))
  }

  /// The next batches to apply: a group that is small enough for the event loop, or one large
  /// batch.
  private func nextWork(through target: LogIndex) -> (work: LedgerWork, isSmall: Bool) {
    var batches: [Batch] = []
    var byteCount = 0
    var index = state.last.index
    while index < target {
      index = index.next
      guard let batch = entries[index] else {
        preconditionFailure("the cache holds every batch that is not applied")
      }
      let sum = byteCount + batch.records.count
      if sum > configuration.inlineByteCountMax, !batches.isEmpty { break }
      batches.append(batch)
      byteCount = sum
    }
    // A record that still waits for its result was submitted before its batch was committed.
    let work = LedgerWork(
      ledger, cluster: configuration.cluster, batches: batches,
      resultsOf: pendingRecords.isEmpty ? nil : id, entriesOf: pendingRecords.wantingEntries,
      doubts: pendingRecords.doubts)
    return (work, byteCount <= configuration.inlineByteCountMax)
  }

  /// Reports what was applied. Returns false if a batch could not be applied.
  mutating func finish(_ work: LedgerWork, into effects: inout [ReplicaEffect]) -> Bool {
    // Payments that the leader refused for their time are accepted again in a new era.
    if let last = work.applied.last, last.batch.header.stamp.hybrid.era > state.time.era {
      leaderRefusal = nil
    }
    let levelBefore = appliedLevel
    state = AppliedFacts(ledger.state)
    if appliedLevel > levelBefore {
      effects.append(.note(.levelRaised(appliedLevel)))
      // The runtime then closes its connections to nodes of a lower level.
      membersChanged(into: &effects)
    }
    reviewMatch()
    for applied in work.applied { finish(applied, into: &effects) }
    if !work.applied.isEmpty {
      entries.trim(applied: state.last.index)
      compareDigests(into: &effects)
      noteMembers(into: &effects)
      followPolicy(into: &effects)
      if state.last.term == raft.term && settledTerm != raft.term {
        settledTerm = raft.term
        pendingRecords.endDoubts(before: settledTerm)
        // The leader leaves out what an earlier one has logged.
        answerRecorded(into: &effects)
        pendingRecords.resendAll()
      }
    }
    switch work.failure {
    case nil: return true
    case .mustReadFiles?: break
    case .pastUnreadable(let segment)?:
      handOverIfUnreadable()
      // Applying is tried again with each tick.
      unreadableTick = tick
      // If that lasts, the node refuses payments, also as the leader.
      commitWatch.record(raft.commit)
      effects.append(.suspect(segment))
    case .idFileUnreadable?: effects.append(.halt(reason: Self.idFileAdvice))
    case let error?:
      let index = state.last.index.next
      effects.append(.halt(reason: "batch \(index.rawValue) cannot be applied: \(error)"))
    }
    return false
  }

  /// Ticks for which a leader waits for a file before it hands over: a repair may take long.
  static var unreadableTicksMax: Int { 200 }

  private mutating func handOverIfUnreadable() {
    let patience = Self.unreadableTicksMax
    if tick - unreadableTick > patience { unreadableHandOverTick = tick + patience }
    guard raft.role == .leader, !raft.isTransferring, raft.membership.voters.count > 1,
      tick >= unreadableHandOverTick
    else { return }
    // All nodes may lack the same file.
    unreadableHandOverTick = tick + 30 * patience
    raft.step(.transferLeadership(to: nil), into: &raftEffects)
  }

  /// What the operator reads when a file of old ids cannot be used.
  static var idFileAdvice: String {
    "a file of old transaction ids or of results is corrupted or cannot be read: check the "
      + "disk, and start the node again; it rebuilds the files in ids/ and results/ from the "
      + "log, and no payment is lost"
  }

  private mutating func finish(_ applied: AppliedBatch, into effects: inout [ReplicaEffect]) {
    let index = applied.batch.header.index
    if let ended = applied.ended {
      effects.append(.store(.seal(ended.seal)))
      effects.append(.checkpoint(ended.checkpoint, endsSegment: true, members: ended.members))
      effects.append(.note(.segmentClosed(first: ended.seal.segment, last: index.previous)))
    }
    digests.applied(index, applied.ledgerDigest)
    if index == sequencer.bulkIndex {
      bulkReadyTick = tick + Self.bulkPauseTicks(applied.batch.header.count)
    }
    if let checkpoint = applied.checkpoint {
      effects.append(.checkpoint(checkpoint, endsSegment: false, members: applied.members))
    }
    for id in applied.doubted { pendingRecords.endDoubt(id) }
    for results in applied.results {
      var (rest, decisions) = (results.results[...], results.decisions[...])
      while !rest.isEmpty {
        let place = pendingRecords.place(of: results.first.advanced(by: rest.startIndex))
        let count = place.map { min(rest.count, pendingRecords.recordCount(from: $0)) } ?? 1
        let last = results.first.advanced(by: rest.startIndex + count - 1)
        let own = decisions.prefix { $0.stamp.hybrid <= last }
        if let place {
          if index > match.committed { pendingRecords.requireConfirmation(at: place) }
          if !own.isEmpty { pendingRecords.add(own, at: place) }
          settle(place, rest.prefix(count), into: &effects)
        }
        (rest, decisions) = (rest.dropFirst(count), decisions.dropFirst(own.count))
      }
    }
  }

  /// Records the results of consecutive pending records. Answers their clients when all records
  /// that they sent together have results.
  mutating func settle(
    _ place: PendingRecords.Place, _ results: ArraySlice<SubmissionResult>,
    into effects: inout [ReplicaEffect]
  ) {
    guard let (pending, all) = pendingRecords.settle(place, results) else { return }
    answer(pending, all, into: &effects)
  }

  /// Answers all submissions of records that are no longer pending.
  mutating func answer(
    _ pending: PendingRecords.Pending, _ results: [SubmissionResult],
    into effects: inout [ReplicaEffect]
  ) {
    if results.contains(where: \.isInDoubt) {
      for (identity, result) in zip(pending.identities, results) where result.isInDoubt {
        pendingRecords.doubt(identity.id, in: raft.term)
      }
    }
    for (position, token) in pending.tokens.enumerated() {
      var results = results
      // Submissions that joined a pending payment are duplicates of the first one.
      if position > 0, case .applied(let sequence, _, _)? = results.first {
        results = [.duplicate(of: sequence)]
      } else if position > 0, case .rejected(let code, let sequence, _)? = results.first {
        results = [.rejected(code, sequence: sequence, isRepeated: true)]
      }
      let decisions = position == 0 ? pending.decisions ?? [] : []
      respond(
        SubmissionAnswer(token: token, results: results, decisions: decisions),
        isProved: pending.isProved, into: &effects)
    }
  }
}
