import LedgerRecords
import Audit
import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// The end of some worlds: a majority is restored from an earlier backup. Each other member keeps
/// running, is cut off, or is down, and returns later with the abandoned history.
extension World {
  /// How long a restore takes. Leases and messages of the old majority do not last that long.
  private static let restoreNanoseconds: Int64 = 1500 * Span.millisecond
  private static let requestInterval: Int64 = 60 * Span.millisecond

  static let stoppedReason: String = "stopped"

  func restoreMajority() {
    let membership: Membership = membershipHistory.current
    let voters: [SimulatedHost] = membership.voters.compactMap(host(of:))
    var restored: [SimulatedHost] = voters.filter { $0.process != nil && !$0.isGhost }
    let majority: Int = membership.voters.count / 2 + 1
    guard !membership.isJoint, voters.count == membership.voters.count, restored.count >= majority
    else { return }
    while restored.count > majority {
      restored.remove(at: faultRandom.number(0...restored.count - 1))
    }
    let others: [SimulatedHost] = members.filter { host in
      host.process != nil && !restored.contains { $0 === host }
    }
    let backup: [Batch] = drawBackup(of: restored[0].log)
    let losesKeys: Bool = options.isSigning && faultRandom.chance(500)
    trace.note(now, "the nodes \(restored.map(\.id.rawValue)) are restored to \(backup.count)")
    statistics.restoreCount += 1
    liveHistory = LiveHistory(voters: voters, restored: restored)
    for host in hosts where !others.contains(where: { $0 === host }) { stop(host) }
    for host in restored {
      restore(host, to: backup, keepsKeys: !losesKeys || faultRandom.chance(300))
    }
    separate(others, from: restored)
    run(for: Self.restoreNanoseconds)
    liveHistory?.hasBegun = true
    resumeInTurn(restored)
    if options.isRestoreContested {
      isolateFirstLeader(of: restored, until: others)
    } else {
      sendRequests(for: faultRandom.span(0...3 * Span.second))
    }
    mendLinks()
    resumeInTurn(others)
    sendRequests(for: 2 * Span.second)
    for host in restored where faultRandom.chance(700) { stop(host) }
    resumeInTurn(restored)
    sendRequests(for: Span.second)
    // An old node knows only the old keys, so it cannot connect to a node with a new one. If it
    // was elected with the help of the others, that node must be replaced.
    if losesKeys, liveHistory?.hasOldLeader == true { return }
    checkRecovery(of: restored, others: losesKeys ? [] : others)
  }

  /// Returns a prefix of the log that has the current members. If it is the whole log, nobody
  /// diverges.
  private func drawBackup(of log: [Batch]) -> [Batch] {
    let first: Int = log.lastIndex { $0.membershipChange != nil } ?? 0
    // After such a prefix, both histories may have entries with the same index and term.
    let ends: [Int] = (first..<log.count - 1).filter { log[$0].term < log[$0 + 1].term }
    if options.isRestoreContested, !ends.isEmpty { return Array(log[...faultRandom.pick(ends)]) }
    return faultRandom.chance(200) ? log : Array(log[...faultRandom.number(first...log.count - 1)])
  }

  /// Gives a machine a new disk with what `syncpay restore` writes.
  private func restore(_ host: SimulatedHost, to backup: [Batch], keepsKeys: Bool) {
    let old = host.disk.copy(onlyDurable: false)
    let directoryID = host.directoryID
    guard let last = backup.last, let end = old.position(of: last.index) else {
      return fail("a settled node has its log", "node \(host.id.rawValue)")
    }
    let keys: (disk: Int, count: Int) = (host.diskNumber, host.evidenceKeyCount)
    wipeDisk(host)
    if keepsKeys { (host.diskNumber, host.evidenceKeyCount) = keys }
    let logDirectory: String = SimulatedHost.directory + "/log"
    do {
      for path in old.paths where path.hasPrefix(logDirectory) && path <= end.path {
        let whole: [UInt8] = old.bytes(path) ?? []
        try host.disk.replace(
          path, path == end.path ? Array(whole[..<end.range.upperBound]) : whole)
      }
      var file: HardStateFile<SimulatedDisk> = try HardStateFile(
        host.disk, directory: SimulatedHost.directory, clusterID: Self.cluster, logIsEmpty: true,
        newDirectoryID: directoryID)
      try file.write(
        HardState(
          term: last.term, knownDurable: last.index, isTailSuspect: true, directoryID: directoryID,
          number: host.id, isRestored: true))
    } catch {
      fail("a restore succeeds", "node \(host.id.rawValue): \(error)")
    }
    // A key in the settings is never replaced, so the operator removes those that may be lost.
    host.configured = host.configured.map { MembershipHistory.member($0.id) }
    host.isVouchedFor = true
    liveHistory?.stoppedLogs[host.position] = backup
  }

  private func separate(_ others: [SimulatedHost], from restored: [SimulatedHost]) {
    for other in others {
      switch options.isRestoreContested ? 0 : faultRandom.number(0...2) {
      case 0: stop(other)
      case 1:
        for host in restored {
          network.cut(other.position, host.position)
          network.cut(host.position, other.position)
        }
      default: break
      }
    }
  }

  /// Cuts off the first restored candidate once a peer has its term, so that no other node gets its
  /// mark. Then the other members return, and one with the abandoned history may be elected.
  private func isolateFirstLeader(of restored: [SimulatedHost], until others: [SimulatedHost]) {
    let end: Int64 = now + 3 * Span.second
    var candidate: SimulatedHost?
    run {
      let states: [RuntimeStatus] = restored.compactMap { $0.process?.node.snapshot() }
      candidate =
        zip(restored, states).first { _, own in
          own.role == .candidate && states.count { $0.term == own.term } > 1
        }?.0
      return candidate != nil || now > end
    }
    guard let candidate else { return }
    for host in hosts where host !== candidate { network.cut(candidate.position, host.position) }
    run(for: Self.requestInterval)
    for host in hosts where host !== candidate { network.cut(host.position, candidate.position) }
    resumeInTurn(others)
    sendRequests(for: faultRandom.span(Span.second...3 * Span.second))
    // The new leader's first appends to the node with the mark may be lost.
    mendLinks()
    network.isCalm = false
    sendRequests(for: 2 * Span.second)
    network.isCalm = true
  }

  /// Ends a process, and starts no other there until ``resumeInTurn(_:)``.
  func stop(_ host: SimulatedHost) {
    if host.isUp { liveHistory?.stoppedLogs[host.position] = host.log }
    crash(host, losesPower: false, "stopped")
    host.lostReason = Self.stoppedReason
  }

  private func resumeInTurn(_ stopped: [SimulatedHost]) {
    for host in stopped where !host.isUp {
      host.lostReason = nil
      start(host)
      run(for: faultRandom.span(0...300 * Span.millisecond))
    }
  }

  /// Clients send new payments, retry earlier ones and read balances, at all nodes.
  private func sendRequests(for nanoseconds: Int64) {
    for _ in 0..<nanoseconds / Self.requestInterval where violation == nil {
      let earlier: Int = workload.random.number(0...workload.operations.count - 1)
      let payment: Int = workload.begin(client: 0, isPlain: true, isExtra: true)
      send([payment])
      workload.finish(payment)
      send([earlier])
      beginRead(of: workload.operations[earlier].draft)
      run(for: Self.requestInterval)
    }
  }

  /// Checks that the restored nodes acknowledge a payment and have a mark, and that every other
  /// member either follows them or knows that it is outdated.
  private func checkRecovery(of restored: [SimulatedHost], others: [SimulatedHost]) {
    // After a late election, an old node may have halted since the others were started.
    resumeInTurn(others)
    probe = workload.begin(client: 0, isPlain: true, isExtra: true)
    expectTimeout(probe, 0)
    let end: Int64 = now + Self.settlingNanosecondsMax
    while violation == nil, let problem = recoveryProblem(restored, others) {
      guard now < end else { return fail("a restored cluster recovers", problem) }
      stepLogTime()
      run(for: 500 * Span.millisecond)
    }
    let longest: [Batch] = restored.map(\.log).max { $0.count < $1.count } ?? []
    checkAlways { () throws(Violation) in try liveHistory?.checkEnd(longest) }
    statistics.outdatedCount += others.count(where: \.isOutdated)
  }

  private func recoveryProblem(_ restored: [SimulatedHost], _ others: [SimulatedHost]) -> String? {
    guard workload.operations[probe].isDone else { return restlessness }
    let marks: RestoreLineage? = restored[0].process?.progress.restores
    for host in restored + others.filter({ !$0.isOutdated }) {
      guard let status = host.process?.node.snapshot(), status.restores == marks,
        status.restores.count > 0, status.history.owedMarkCount == 0
      else { return "node \(host.id.rawValue) lacks the mark, and is not known to be outdated" }
    }
    return restored.first(where: \.isOutdated).map { "restored node \($0.id.rawValue) is outdated" }
  }

  /// Checks that a node which an authenticated peer has shown to be outdated is silent in
  /// consensus, once it has had the time to give up its role.
  func checkFence(of host: SimulatedHost) {
    defer { host.hasTakenPart = false }
    guard case .outdated(let proof)? = host.process?.node.snapshot().obstacle, proof.isLasting
    else {
      host.outdatedSince = nil
      return
    }
    let since: Int64 = host.outdatedSince ?? now
    host.outdatedSince = since
    let graceTicks: Int = host.options.electionTicksMin + 5
    if host.hasTakenPart, now - since > Int64(graceTicks) * Self.tickNanoseconds {
      fail("an outdated node takes no part in consensus", "node \(host.id.rawValue)")
    }
  }

  /// Records that a node has reported an outcome or granted a read.
  func noteConfirmation(by host: SimulatedHost, _ process: SimulatedProcess) {
    let index = process.progress.applied.index
    let hash = process.progress.appliedHash
    checkAlways { () throws(Violation) in try liveHistory?.confirms(host.id, at: index, hash: hash)
    }
  }
}

extension SimulatedHost {
  fileprivate var isOutdated: Bool {
    if case .outdated? = process?.node.snapshot().obstacle { true } else { false }
  }
}
