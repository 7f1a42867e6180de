import Bytes
import ClockSync
import HybridTime
import LedgerModel
import NodeRuntime
import Raft
import Replica
import SegmentLog

extension World {
  static let tickNanoseconds = 10 * Span.millisecond

  /// Calls into a running process, then checks the effects.
  func act(
    _ host: SimulatedHost, _ life: Int,
    _ body: (inout ReplicaDriver<SimulatedEnvironment>, HostTime) -> Void
  ) {
    guard host.life == life, let process = host.process else { return }
    body(&process.node, process.environment.hostTime())
    observe(host, process)
    guard host.process === process else { return }
    if !options.gathersCalls { return pump(host, life) }
    guard !process.isPumpDue else { return }
    process.isPumpDue = true
    schedule(.pump(host.position, life: life), in: nodeRandom.span(0...50 * Span.microsecond))
  }

  func tick(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process else { return }
    schedule(.tick(host.position, life: life), in: Self.tickNanoseconds)
    act(host, life) { node, _ in node.tick() }
    if liveHistory != nil { checkFence(of: host) }
    guard let reading = process.environment.readClock() else { return }
    check { () throws(Violation) in
      try checks.time.check(
        reading, of: host.id, atTrue: SimulatedClock.worldStartNanoseconds + now)
    }
  }

  func pump(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process else { return }
    process.isPumpDue = false
    process.node.flush()
    observe(host, process)
    runStorage(host)
  }

  /// Checks what a node has committed and applied during a call.
  private func observe(_ host: SimulatedHost, _ process: SimulatedProcess) {
    // Only what is compared: a copy of all fields takes longer than most calls.
    let (commit, applied) = (process.progress.commit, process.progress.applied)
    process.node.updateProgress(of: &process.progress)
    if process.progress.commit != commit {
      noteCommit(host, from: commit, through: process.progress.commit)
    }
    if process.progress.applied != applied {
      trace.mix(process.progress.applied.index.rawValue)
      check { () throws(Violation) in
        try checks.applied.applied(
          host.id, through: process.progress.applied.index, hash: process.progress.appliedHash,
          ledger: process.progress.ledgerDigest)
      }
    }
    let answers = answersToCheck
    answersToCheck.removeAll(keepingCapacity: true)
    for answer in answers {
      check { () throws(Violation) in try checkAnswer(answer.call, answer.result) }
    }
    if liveHistory != nil, !reads.granted.isEmpty || answers.contains(where: \.result.isOutcome) {
      noteConfirmation(by: host, process)
    }
    readGranted(host, process)
    if let reason = process.environment.haltReason {
      // Without a restore mark, a node learns only from the majority's digests that it is outdated.
      if liveHistory?.isRestored(host) == false { return stop(host) }
      fail(
        "a node halts only after a fault", "node \(host.id.rawValue) halted: \(reason)")
    }
    if host.crashesSoon {
      host.crashesSoon = false
      crash(host, losesPower: true, "after a message about a vote")
    }
  }

  private func noteCommit(_ host: SimulatedHost, from old: LogIndex, through new: LogIndex) {
    check { () throws(Violation) in
      guard new >= old else {
        throw Violation(
          "the commit index never decreases",
          "node \(host.id.rawValue): from \(old.rawValue) to \(new.rawValue)")
      }
      guard let term = host.term else { return }
      let fresh = try checks.committed.commits(
        host.id, from: old.next, through: new, of: host.log, in: term)
      for entry in fresh {
        trace.mix(entry.batch.header.hash.check)
        trace.note(
          now,
          "batch \(entry.batch.index.rawValue) of term \(entry.batch.term.rawValue) with "
            + "\(entry.batch.header.count) events is committed at node \(host.id.rawValue)")
        statistics.committedBatches += 1
        try checks.ledger.apply(entry.batch)
        try checkExpiries(in: entry.batch)
        if let change = entry.batch.membershipChange {
          statistics.memberChangeCount += change.membership == membershipHistory.current ? 0 : 1
          membershipHistory.commit(change, at: entry.batch.index)
        }
        commitTimes.append(contentsOf: repeatElement(now, count: entry.batch.header.count))
      }
    }
  }

  /// Updates the checkers' copy of a node's log when the node requests a change from storage.
  func logged(_ work: [StorageWork], at host: SimulatedHost) {
    for item in work {
      switch item {
      case .command(.append(let batches)):
        for batch in batches {
          host.log.append(batch)
          checkTerm(of: batch, at: host)
          checkLevel(of: batch, at: host)
          // A lone voter leads before its term is durable, and only its own disk knows. Its batches
          // count only once they are written, because it may lose the term and lead again in the
          // same term.
          if !host.isAlone { noteBatch(batch, at: host) }
        }
      case .command(.truncate(let index)):
        host.log.removeLast(max(0, host.log.count - Int(index.rawValue) + 1))
        host.durability.mayCut(from: index)
      case .command(.hardState(let state, _, _)): host.storedTerm = state.term
      case .command(.seal), .command(.indexInterval), .command(.startNumber), .release: break
      }
    }
  }

  /// Checks that a term is durable before any entry of it. Otherwise a crash in between would leave
  /// a log with a term that the node's hard state does not know.
  private func checkTerm(of batch: Batch, at host: SimulatedHost) {
    check { () throws(Violation) in
      guard batch.term > host.storedTerm else { return }
      throw Violation(
        "a term is stored before its entries",
        "node \(host.id.rawValue): batch \(batch.index.rawValue) of term \(batch.term.rawValue), "
          + "stored term \(host.storedTerm.rawValue)")
    }
  }

  /// Records a batch that a node has in its log and may have sent to other nodes.
  func noteBatch(_ batch: Batch, at host: SimulatedHost) {
    let position = Int(batch.index.rawValue) - 1
    let previous = position > 0 && position <= host.log.count ? host.log[position - 1] : nil
    check { () throws(Violation) in
      guard try checks.matching.holds(batch.header) else { return }
      try checks.order.check(batch, after: previous)
      if let change = batch.membershipChange { membershipHistory.propose(change, at: batch.index) }
    }
  }

  func noted(_ note: NodeNote, at host: SimulatedHost) {
    switch note {
    case .replica(.roleChanged(let role, let term, let leader)):
      host.term = term
      trace.note(
        now,
        "node \(host.id.rawValue) is \(role) in term \(term.rawValue), leader "
          + "\(leader.map { "\($0.rawValue)" } ?? "unknown")")
      guard role == .leader else { return }
      statistics.electionCount += 1
      if liveHistory?.isRestored(host) == false { liveHistory?.hasOldLeader = true }
      if !isSettling, faultRandom.chance(options.faults.strikeLeaderPermille) {
        schedule(
          .strikeLeader(host.position, life: host.life),
          in: faultRandom.span(0...options.faults.strikeLeaderWithin))
      }
      check { () throws(Violation) in
        try checks.elections.leads(host.id, in: term)
        try checks.committed.leads(host.id, in: term, with: host.log)
      }
    case .replica(.membersChanged(let membership, _)):
      host.membership = membership
      trace.note(now, "node \(host.id.rawValue): \(note)")
    case .replica(.resigning):
      statistics.resignationCount += 1
      trace.note(now, "node \(host.id.rawValue): \(note)")
    case .replica(.segmentClosed): statistics.segmentCount += 1
    case .replica(let note): trace.note(now, "node \(host.id.rawValue): \(note)")
    case .cosigning(let note): noted(note, at: host)
    case .clockMeasured, .logWentOn: break
    case .peerHealth: break
    case .clock(let clock):
      trace.note(
        now,
        "clock of node \(host.id.rawValue): \(clock.reading.status.name), reference "
          + "\(clock.reading.reference.name), bound \(clock.reading.boundNanoseconds) ns")
    }
  }
}
