import Ledger
import LedgerRecords
import Audit
import Bytes
import LedgerModel
import NodeRuntime
import Raft
import Replica
import SegmentLog

extension World {
  /// Maximum time from the end of the faults until a new payment is acknowledged, and in which the
  /// nodes that are behind do not come nearer to the others, nanoseconds.
  static let settlingNanosecondsMax = 40 * Span.second
  private static let settleCheckInterval = 100 * Span.millisecond

  /// Ends faults and clients, heals partitions and starts all stopped nodes.
  func beginSettling() {
    isSettling = true
    trace.note(now, "faults end")
    network.isCalm = true
    mendLinks()
    for host in hosts {
      host.diskSlowness = 1
      host.diskHang = 0
      endDiskFull(host)
      host.disk.faults.failsNextSync = false
      host.disk.faults.failsNextWrite = false
      host.disk.faults.failsNextRead = false
      host.clock.setFrozen(false, at: now)
      // A running node with damage cannot send the damaged batches to nodes that are behind, so it
      // must find the damage. Where the scrub finds it, no restart is needed. Otherwise the node
      // restarts without snapshots, because a start does not read the batches that a snapshot
      // covers.
      if host.disk.isDamaged, !mendsItself(host) {
        crash(host, losesPower: false, "restarted to find its damage")
        removeSnapshots(host)
      }
      if !host.isUp, host.lostReason == nil, !host.isSpare {
        schedule(.start(host.position), in: faultRandom.span(0...500 * Span.millisecond))
      }
    }
    mendClocks()
    awaitRest()
  }

  /// Sends a new payment, and begins to check whether the cluster has settled.
  func awaitRest() {
    probe = workload.begin(client: options.workload.clientCount, isPlain: true)
    expectTimeout(probe, 0)
    schedule(.settleCheck, in: Self.settleCheckInterval)
  }

  /// Checks liveness: a majority is up and connected, so the probe must be acknowledged and all
  /// members must agree.
  func checkSettled() {
    let since = now - options.activeNanoseconds
    upgradeStragglers()
    if workload.operations[probe].isDone, isAtRest {
      isSettled = true
      statistics.settledAfterMax = since
      return
    }
    let commits = living.map(\.progress.commit.rawValue)
    let lag = commits.reduce(0) { $0 + (commits.max() ?? 0) - $1 }
    if lag < settling.lag, workload.operations[probe].isDone { settling = (lag, since) }
    guard since - settling.since < Self.settlingNanosecondsMax else {
      return fail("liveness after the faults", restlessness)
    }
    if since / Self.settleCheckInterval % 10 == 0 { stepLogTime() }
    schedule(.settleCheck, in: Self.settleCheckInterval)
  }

  /// Hosts of the current members, except those that lost their disk and still use their old
  /// number.
  var members: [SimulatedHost] {
    hosts.filter { membershipHistory.current.members.contains($0.id) && !$0.isGhost }
  }

  private var living: [SimulatedProcess] { members.compactMap(\.process) }

  private var isAtRest: Bool {
    guard members.allSatisfy({ $0.process != nil || $0.lostReason != nil }),
      hosts.allSatisfy({ $0.process == nil || !$0.disk.isDamaged }),
      let first = living.first?.progress
    else { return false }
    return living.allSatisfy {
      let progress = $0.progress
      return progress.commit == progress.last.index && progress.applied == progress.last
        && progress.applied == first.applied && progress.ledgerDigest == first.ledgerDigest
        && progress.durable == progress.last.index && progress.pendingCount == 0
        && !$0.isStoring && $0.environment.waiting.isEmpty
    }
  }

  var restlessness: String {
    let nodes = members.map { host in
      guard let progress = host.process?.progress else {
        return "node \(host.id.rawValue): \(host.lostReason ?? "down")"
      }
      return
        "node \(host.id.rawValue):\(host.disk.isDamaged ? " damaged," : "") commit "
        + "\(progress.commit.rawValue) of \(progress.last.index.rawValue), applied "
        + "\(progress.applied.index.rawValue), pending "
        + "\(progress.pendingCount)"
        + (host.process?.node.snapshot().obstacle.map { ", refuses payments: \($0)" } ?? "")
    }
    let isAnswered = workload.operations[probe].isDone
    return "\(isAnswered ? "" : "a new payment is not acknowledged; ")"
      + nodes.joined(separator: "; ")
  }

  /// Runs the checks that need the complete history.
  func checkEnd() throws(Violation) {
    statistics.boundChecks = checks.time.checkedCount
    for host in members {
      guard let process = host.process else { continue }
      let (balances, counts) = readLedger(of: process) { ($0.balances(), $0.counts) }
      try checks.ledger.check("node \(host.id.rawValue)", balances: balances, counts: counts)
      let (model, name) = (checks.ledger, "node \(host.id.rawValue)")
      if let violation = readLedger(of: process, { model.violation(in: $0, of: name) }) {
        throw violation
      }
    }
    try checks.ledger.checkClosedDays(checks.committed.entries.map(\.batch))
    try checkRefused()
    try checkHistory()
    try checkReads()
    try checkFiles()
    auditDisks()
    try checks.disks.checkEnd(checks.committed)
    try checks.checkpoints.check(checks.committed)
  }

  /// Checks that a payment is not applied if every call for it was refused.
  private func checkRefused() throws(Violation) {
    for operation in workload.operations {
      guard let first = checks.ledger.first(operation.draft.id),
        first.event.operation == operation.request,
        operation.calls.allSatisfy({ workload.calls[$0].isRefused }),
        workload.operations.count(where: { $0.request == operation.request }) == 1
      else { continue }
      throw Violation(
        "a refused payment is not applied",
        "\(operation.draft.id.text) was refused by every node, and is event "
          + "\(first.sequence.rawValue)")
    }
  }

  /// Checks that the outcomes of each transaction id are linearizable.
  private func checkHistory() throws(Violation) {
    var histories: [TransactionID: [SimulatedCall]] = [:]
    var ids: [TransactionID] = []
    for call in workload.calls {
      if histories[call.request.id] == nil { ids.append(call.request.id) }
      histories[call.request.id, default: []].append(call)
    }
    for id in ids {
      let history = TransactionSpecification.history(histories[id, default: []])
      guard history.count > 1 else { continue }
      guard Linearizability<TransactionSpecification>.holds(history) else {
        throw Violation("outcomes are linearizable", id.text)
      }
    }
  }

  /// Runs `syncpay-audit` on the simulated disks. Every byte must verify, sealed files must be
  /// identical on all nodes, and the ledger replayed from the files must match the model.
  private func checkFiles() throws(Violation) {
    let kept = members.filter { $0.process != nil && !$0.disk.isDamaged }
    guard let progress = kept.first?.process?.progress else { return }
    var disks: [String: SimulatedDisk] = [:]
    for host in kept { disks["node\(host.id.rawValue)"] = host.disk.copy(onlyDurable: false) }
    let directories = kept.map { "node\($0.id.rawValue)/\(SimulatedHost.directory)" }
    let files = MultiDiskFileSystem(disks)
    let report = try Self.audited { () throws(AuditError) in
      try VerifyReport(directories, in: files, meter: ProgressMeter())
    }
    guard !report.hasFault, !report.hasFailure else {
      throw Violation("audit: all files verify", Self.faults(of: report))
    }
    let log = try Self.audited { () throws(AuditError) in try AgreedLog(directories, in: files) }
    let replayed = try Self.audited { () throws(AuditError) in
      try log.replay(through: log.lastIndex)
    }
    guard replayed.index == progress.applied.index, replayed.state.digest == progress.ledgerDigest
    else {
      throw Violation(
        "audit: the files give the same ledger as the nodes",
        "the audit replays \(replayed.index.rawValue) batches, the nodes applied "
          + "\(progress.applied.index.rawValue)")
    }
    try checks.ledger.check(
      "the audit", balances: replayed.state.balances(), counts: replayed.state.counts)
  }

  private static func audited<R: ~Copyable>(
    _ body: () throws(AuditError) -> R
  ) throws(Violation) -> R {
    do throws(AuditError) { return try body() } catch {
      throw Violation("audit: all files are readable", "\(error)")
    }
  }

  private static func faults(of report: VerifyReport) -> String {
    let faults = report.nodes.compactMap { $0.fault?.sentence }
    let failures = report.nodes.flatMap(\.failures)
    let divergences = report.divergences.filter { $0.kind == .fault }.map {
      "\($0.label): \($0.reason)"
    }
    return (faults + failures + divergences).joined(separator: "; ")
  }
}

extension TransactionSpecification {
  /// Converts the calls under one id to a history. Refused calls had no effect and are left out. A
  /// call without an answer may take effect at any time after it was sent, so the first such call
  /// with the same contents represents all of them.
  static func history(_ calls: [SimulatedCall]) -> [TimedCall<Call>] {
    var history: [TimedCall<Call>] = []
    var open: Set<Int> = []
    for call in calls {
      let contents = calls.firstIndex { $0.request == call.request } ?? 0
      switch call.answer {
      case .refused, .idReused: continue
      case .stands(let sequence, let isDuplicate):
        let answer: Answer = isDuplicate ? .duplicate(of: sequence) : .applied(sequence: sequence)
        // If the answer was lost on the way to the client, the call still took effect.
        history.append(
          TimedCall(
            Call(contents: contents, answer: answer), invoked: call.invoked,
            answered: call.answered ?? .max))
      case .none, .inDoubt:
        guard open.insert(contents).inserted else { continue }
        history.append(
          TimedCall(
            Call(contents: contents, answer: .none), invoked: call.invoked, answered: nil))
      }
    }
    return history
  }
}
