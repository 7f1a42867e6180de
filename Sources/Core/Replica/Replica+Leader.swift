import Ledger
import LedgerRecords
import Bytes
import DequeModule
import HybridTime
import Raft
import SegmentLog

extension Replica {
  /// On the leader: adds this node's own unsent payments and reports to the open batch.
  mutating func takeOwnPayments(into effects: inout [ReplicaEffect]) {
    for report in takeReports() {
      sequencer.append(
        report.record[...], count: 1, times: EventTimes(report.stamp), isBulk: false)
    }
    guard pendingRecords.hasUnsent else { return }
    let closed = closed
    var taken: [PendingRecords.Pending] = []
    pendingRecords.send(tick: tick) { pending in
      taken.append(pending)
      return true
    }
    // One set serves all submissions that are sent again.
    let repeated = taken.filter { $0.sentTick != nil }.map { EventTimes($0.stamp) }
    let inFlight =
      repeated.first.map { idsInFlight(during: repeated.reduce(into: $0) { $0.add($1) }) } ?? []
    for pending in taken {
      let times = EventTimes(pending.stamp, count: pending.count)
      guard pending.stamp.hybrid > closed else {
        refuse(
          ForwardRefusal(first: times.hybridMin, last: times.hybridMax, reason: .late),
          into: &effects)
        continue
      }
      let isUnsent = pending.sentTick == nil
      noteSize(of: pending.records)
      if isUnsent, sequencer.fits(count: pending.count, byteCount: pending.records.count) {
        sequencer.append(
          pending.records[...], count: pending.count, times: times,
          isBulk: sequencer.isBulk(byteCount: pending.records.count))
      } else if let parsed = try? ForwardedRecords(records: pending.records, count: pending.count) {
        appendNew(parsed, from: pending.records, inFlight: isUnsent ? nil : inFlight)
      }
    }
  }

  /// The hybrid time that the log has closed, or will with the batch that is being built: it takes
  /// no event that is as old.
  var closed: HybridTimestamp {
    max(entries.last?.header.closed ?? .zero, sequencer.building?.closed ?? .zero)
  }

  /// Ticks for which a member receives each new commit index at once.
  private static let hurryTicks = 10

  /// On the leader: adds events from another node to the open batch.
  mutating func take(
    _ events: ForwardedEvents, from peer: NodeID, reading: ClockReading,
    into effects: inout [ReplicaEffect]
  ) {
    // Otherwise the sender will learn of the new leader or term, and send them again.
    guard raft.role == .leader, events.term == raft.term else { return }
    // The sender sends events that are dropped here again.
    guard sequencer.hasRoom, events.count > 0 else { return }
    do {
      let summary = try events.summary ?? ForwardedSummary(events)
      if fitness.isDiskShort, summary.hasPayments {
        return try refuse(events, reason: .diskFull, to: peer, detail: nil, into: &effects)
      }
      // A correct ingress node waits until the level is committed.
      guard mayLog(events.records, stated: summary.featureLevel) else {
        let detail = "the events need a higher feature level than the log has"
        return try refuse(events, reason: .malformed, to: peer, detail: detail, into: &effects)
      }
      guard summary.times.hybridMin > closed else {
        return try refuse(events, reason: .late, to: peer, detail: nil, into: &effects)
      }
      do {
        try hybrid.observe(
          summary.times.hybridMax, correctedNanoseconds: agreedNanoseconds(reading))
      } catch {
        stampRefusals[peer, default: ClockAheadCount()].take(events.count, error)
        return try refuse(
          events, reason: .clockAhead, to: peer, detail: "\(error)", into: &effects)
      }
      if summary.hasPayments {
        noteSize(of: events.records)
        // Its clients wait.
        raft.hurryCommits(to: peer, ticks: Self.hurryTicks)
      }
      let mayBeRefused = refusedStamps.mayContain(summary.times, of: peer)
      guard
        events.mayRepeat || mayBeRefused
          || !sequencer.fits(count: events.count, byteCount: events.records.count)
      else {
        return sequencer.append(
          events.records[...], count: events.count, times: summary.times,
          isBulk: sequencer.isBulk(byteCount: events.records.count))
      }
      // The sender of a repeated event does not know whether it is in flight here. Skip events that
      // are in flight, and events whose state cannot be read now; the sender sends those again.
      let parsed = try ForwardedRecords(records: events.records, count: events.count)
      // The first refusal may have been lost, because the sender still has the events.
      for refusal in refusedStamps.refusals(of: parsed.records.lazy.map(\.stamp)) {
        effects.append(.send(.forwardRefused(refusal), to: peer))
      }
      appendNew(
        parsed, from: events.records,
        inFlight: events.mayRepeat ? idsInFlight(during: summary.times) : nil)
    } catch {
      effects.append(.note(.peerRefused(peer, reason: "malformed events: \(error)")))
    }
  }

  /// Adds the records that this leader has not refused. If `inFlight` is given, the records may
  /// have been sent before: those with these IDs, and those that the ledger knows, are left out.
  private mutating func appendNew(
    _ parsed: ForwardedRecords, from bytes: [UInt8], inFlight: Set<TransactionID>?
  ) {
    for record in parsed.records where refusedStamps[record.stamp] == nil {
      if let inFlight, let id = record.id, inFlight.contains(id) || isKnown(id) {
        continue
      }
      sequencer.append(
        bytes[record.range], count: 1, times: EventTimes(record.stamp),
        isBulk: sequencer.isBulk(byteCount: bytes.count))
    }
  }

  /// Whether the ledger's memory has this ID. False while the ledger stage has the ledger: it
  /// recognizes a repeated record anyway.
  private mutating func isKnown(_ id: TransactionID) -> Bool {
    guard case .known(let found)? = withLedger({ $0.recallLookup(id) }) else { return false }
    return found != .unknown
  }

  /// The transaction IDs in open batches and in batches that are not applied yet. The cost depends
  /// only on the size of those batches.
  ///
  /// `times`: reads only the batches that can contain events with these corrected times. That is
  /// enough to find an earlier copy of a record, which has the same stamp.
  func idsInFlight(during times: EventTimes? = nil) -> Set<TransactionID> {
    var ids: Set<TransactionID> = []
    func insert(_ bytes: [UInt8], from earliest: Int64, through latest: Int64) {
      if let times, times.correctedMax < earliest || latest < times.correctedMin { return }
      for identity in ClientRecord.identities(in: bytes.span.bytes) { ids.insert(identity.id) }
    }
    for batch in sequencer.waiting {
      guard let own = batch.times else { continue }
      insert(batch.records, from: own.correctedMin, through: own.correctedMax)
    }
    var index = state.last.index.next
    while let batch = entries[index] {
      insert(batch.records, from: batch.header.correctedMin, through: batch.header.correctedMax)
      index = index.next
    }
    return ids
  }

  private mutating func refuse(
    _ events: ForwardedEvents, reason: ForwardRefusalReason, to peer: NodeID, detail: String?,
    into effects: inout [ReplicaEffect]
  ) throws(DecodeError) {
    let parsed = try ForwardedRecords(records: events.records, count: events.count)
    // This may be a second copy of the frame. What the first one brought into the log must not be
    // refused: the sender would tell its clients that it was not paid. It will ask again.
    let inFlight = idsInFlight()
    for record in parsed.records {
      if let id = record.id, inFlight.contains(id) || isKnown(id) { return }
    }
    for record in parsed.records { refusedStamps.insert(record.stamp, reason) }
    // The sender takes all its payments between these two times for refused. It may have sent
    // others between its clock reports.
    let payments = parsed.records.filter { $0.id != nil }
    let times = (payments.isEmpty ? parsed.records.suffix(1) : payments[...]).map(\.stamp.hybrid)
    guard let first = times.min(), let last = times.max() else { return }
    if let detail { effects.append(.note(.peerRefused(peer, reason: detail))) }
    effects.append(
      .send(.forwardRefused(ForwardRefusal(first: first, last: last, reason: reason)), to: peer))
  }

  /// Ticks after the last single payment during which only one bulk batch at a time is on its way.
  private static var sharingTicks: Int { 20 }

  /// Notes the arrival of payments that did not come in bulk.
  private mutating func noteSize(of records: [UInt8]) {
    if !sequencer.isBulk(byteCount: records.count) { smallPaymentsTick = tick }
  }

  /// Ticks between the end of one bulk batch here and the next one, so that the other nodes can
  /// apply it too. `count`: its number of events.
  static func bulkPauseTicks(_ count: Int) -> Int { count / 4000 }

  /// Whether a bulk batch may be proposed now. While clients send single payments, the next one
  /// waits until the last one is applied here, and a little longer. Otherwise each single payment
  /// would wait for several of them at every step of its way.
  private var mayProposeBulk: Bool {
    tick - smallPaymentsTick > Self.sharingTicks
      || bulkReadyTick.map { tick >= $0 } ?? false
  }

  /// Proposes open batches while fewer than the limit are uncommitted. Records that arrive in the
  /// meantime make the next batch larger (group commit).
  mutating func closeBatches(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    while mayPropose, sequencer.building == nil,
      let batch = sequencer.next(mayBeBulk: mayProposeBulk)
    {
      guard batch.records.count > configuration.inlineByteCountMax else {
        propose(batch, reading: reading, into: &effects)
        continue
      }
      effects.append(.build(sequencer.work(batch, at: place(for: batch, reading: reading))))
    }
  }

  /// Whether a batch waits that more payments would make cheaper to store.
  package var hasShortBatch: Bool { sequencer.hasShortBatch }

  var mayPropose: Bool {
    func distance(_ index: LogIndex) -> Int { Int(raft.last.index.rawValue - index.rawValue) }
    return raft.role == .leader && !raft.isTransferring && logLevel >= FeatureLevel.base
      && owedRules == nil
      && distance(raft.commit) < configuration.batchesInFlightMax
      && distance(min(raft.durable, raft.last.index)) < configuration.batchesUnsyncedMax
      && distance(state.last.index) < configuration.batchesUnappliedMax
  }

  /// Proposes a batch that the batch stage has built. If another entry was appended meanwhile, the
  /// batch no longer follows the log and is built again.
  mutating func take(_ work: BatchWork, into effects: inout [ReplicaEffect]) {
    guard let open = sequencer.end(work) else { return }
    switch work.result {
    case .success(let batch):
      let follows = batch.header.previousHash == (entries.last?.header.hash ?? .zero)
      guard !raft.isTransferring, follows else { return sequencer.putBack(open) }
      append([batch], into: &effects)
      if open.isBulk {
        sequencer.bulkIndex = batch.index
        bulkReadyTick = nil
      }
      // The members apply it while this node does, not when they open the next long batch.
      raft.hurryCommits(to: nil, ticks: Self.hurryTicks)
      raft.step(.propose(count: 1), into: &raftEffects)
    case .failure(let error): effects.append(.halt(reason: "cannot build a batch: \(error)"))
    case nil: preconditionFailure("the batch stage has built the batch")
    }
  }

  /// On the leader of an idle log: writes one empty batch whose header says that the last events
  /// are committed. A header contains the commit index at the time of writing. Without the empty
  /// batch, the nodes would know that the newest payments are committed, but an audit of the files
  /// could not prove it.
  mutating func vouchForCommit(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    guard raft.role == .leader, !raft.isTransferring, raft.commit == raft.last.index,
      tick - appendedTick >= configuration.quietTicks, sequencer.isEmpty,
      let vouched = entries.last?.header.commit, lastEventful > vouched
    else { return }
    propose(OpenBatch(), reading: reading, into: &effects)
  }

  /// Appends a batch to the log and proposes it.
  mutating func propose(
    _ open: OpenBatch, membership: Membership? = nil, reading: ClockReading,
    into effects: inout [ReplicaEffect]
  ) {
    do {
      let batch = try sequencer.build(
        open, at: place(for: open, changesMembers: membership != nil, reading: reading))
      append([batch], into: &effects)
      raft.step(
        membership.map { .proposeMembership($0) } ?? .propose(count: 1), into: &raftEffects)
    } catch {
      effects.append(.halt(reason: "cannot build a batch: \(error)"))
    }
  }

  private mutating func place(
    for open: OpenBatch, changesMembers: Bool = false, reading: ClockReading
  ) -> BatchSequencer.Place {
    // Events of a batch that is being built may be older than what that batch closes. They are
    // among the waiting ones here.
    let closed = entries.last?.header.closed ?? .zero
    return BatchSequencer.Place(
      index: raft.last.index.next, term: raft.term, commit: raft.commit,
      stamp: batchStamp(reading),
      closed: closedTime.value(after: closed, waiting: sequencer.hybridMin),
      previousHash: entries.last?.header.hash ?? .zero,
      startsSegment: startsSegment(adding: open.records.count, events: open.count),
      changesMembers: changesMembers)
  }

  /// Whether the next batch starts a new segment, because the current one would exceed its limit of
  /// bytes, events or steps. The leader decides and writes the decision into the batch, so
  /// boundaries are the same on all nodes.
  private func startsSegment(adding recordsByteCount: Int, events: Int) -> Bool {
    guard raft.last.index > .zero else { return true }
    let used = entries.segmentByteCount
    let isLong = used + BatchHeader.byteCount + recordsByteCount / 2 > segmentByteCountMax
    let count = entries.segmentEventCount
    let isFull = count > 0 && count + events > configuration.segmentEventCountMax
    // Only the ledger knows the steps, so those of the batches in flight come on top.
    let steps = state.segmentSteps.flatMap { $0.first == entries.segmentFirstSequence ? $0 : nil }
    return used > 0 && (isLong || isFull || steps?.count ?? 0 >= configuration.segmentStepCountMax)
  }
}
