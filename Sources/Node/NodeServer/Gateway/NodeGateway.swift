import LedgerRecords
import Books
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
import ServiceLifecycle
import Telemetry

/// Connects the HTTP API to the running node.
final class NodeGateway: PaymentResource, LedgerResource {
  let identity: NodeIdentity
  let core: DriverLoop
  let environment: ServerEnvironment
  let backups: StoredTime
  private let startMonotonicNanoseconds: Int64
  private let electionMilliseconds: Int
  private let answerMilliseconds: Int

  init(
    identity: NodeIdentity, core: DriverLoop, environment: ServerEnvironment, backups: StoredTime,
    electionMilliseconds: Int, answerMilliseconds: Int
  ) {
    self.backups = backups
    self.identity = identity
    self.core = core
    self.environment = environment
    self.electionMilliseconds = electionMilliseconds
    self.answerMilliseconds = answerMilliseconds
    startMonotonicNanoseconds = environment.hostTime().monotonicNanoseconds
  }

  /// Submits the records that are not in the log yet.
  ///
  /// Only a payment that was sent alone is always looked up before it is logged. But a client may
  /// send a whole list of old payments again. The search for each in files would then keep the
  /// ledger, and everybody else's payments, waiting.
  func submit(_ records: SubmittedRecords, wantsEntries: Bool) async -> SubmissionAnswer {
    guard records.identity == nil, let old = environment.currentSnapshot().oldTransactions,
      old.mayHaveMany(of: records)
    else { return await core.submit(records, wantsEntries: wantsEntries) }
    let start = environment.clock.now().monotonicNanoseconds
    // The client must get a partial answer before it gives up, or its retries would not advance.
    let search = await environment.stages.search(
      for: records, in: old, until: .now + .milliseconds(answerMilliseconds / 2))
    if let failure = search.failure { core.searchFailed(failure) }
    // Payments that were not searched for may be old, so they are not logged.
    var known = KnownResults(search.found, inDoubt: search.count..<records.count)
    guard !known.places.isEmpty else {
      return await core.submit(records, wantsEntries: wantsEntries)
    }
    known.results = await confirmed(known.results)
    environment.counters.settled(
      known.results, isLeading: environment.currentSnapshot().role == .leader,
      nanoseconds: environment.clock.now().monotonicNanoseconds - start)
    let rest = records.without(known.places)
    guard rest.count > 0 else { return SubmissionAnswer(results: known.results) }
    var answer = await core.submit(rest, wantsEntries: wantsEntries)
    answer.results = known.joined(with: answer.results)
    return answer
  }

  func submit(
    one record: SubmittedRecords, wantsEntries: Bool,
    completion: @escaping @Sendable (SubmissionAnswer) -> Void
  ) {
    precondition(record.count == 1)
    core.submit(record, wantsEntries: wantsEntries, completion: completion)
  }

  func awaitPassed(_ stamp: Stamp) async -> Bool {
    let deadline = ContinuousClock.now + .milliseconds(answerMilliseconds)
    while true {
      let now = environment.readClock()
      // Times can be compared only if both have the same reference and at least one source confirms
      // the clock.
      guard now.reference == stamp.reading.reference, now.reference != .local else { return false }
      let left = stamp.latestNanoseconds - (now.correctedNanoseconds - now.boundNanoseconds)
      if left < 0 { return true }
      guard ContinuousClock.now < deadline else { return false }
      try? await Task.sleep(
        until: min(.now + .nanoseconds(left + 1), deadline), tolerance: .zero, clock: .continuous)
      if Task.isCancelled { return false }
    }
  }

  func explain(_ obstacle: PaymentObstacle) -> Unavailability {
    if obstacle == .noLeader, let why = isolation { return why }
    return Unavailability(
      obstacle, now: environment.readClock().correctedNanoseconds,
      electionSeconds: retryAfterSeconds, name: identity.name(of:))
  }

  /// Why waiting for a leader does not help this node: its peers refuse it, or it may not vote. Nil
  /// if neither applies.
  private var isolation: Unavailability? {
    let refusals = environment.transport.refusals.sorted { $0.key < $1.key }
    if let (peer, refusal) = refusals.first {
      let code = refusal == .notAMember ? "not_a_member" : "refused_by_peers"
      return Unavailability(code, silence(of: peer, refusal))
    }
    if let peer = environment.transport.tooOldPeer {
      return Unavailability(
        "no_majority",
        "this node refuses \(identity.name(of: peer)): \(PeerRefusal.versionTooOld.finding)")
    }
    let node = environment.currentSnapshot()
    if node.isBarredFromFounding { return Unavailability("no_majority", OperatorLog.emptyReason) }
    if !node.awaitedFounders.isEmpty {
      let names: String = node.awaitedFounders.map(identity.name(of:)).joined(separator: ", ")
      return Unavailability(
        "no_majority",
        "this node's log is empty, and a new ledger needs all first members: it waits for \(names)")
    }
    guard node.isAbstaining else { return nil }
    return Unavailability(
      "abstaining",
      "no leader is known, and this node abstains, because it was restored, its disk lost "
        + "acknowledged log entries, or its data directory is an old copy; if a majority is in "
        + "this state, see --vouch-for-log in 'syncpayd --help'")
  }

  private func silence(of peer: NodeID, _ refusal: PeerRefusal) -> String {
    "\(identity.name(of: peer)) refuses this node: \(refusal.sentence)"
  }

  func confirmReads() async throws(ReadProblem) {
    if let problem = problem(await core.awaitLinearizable()) { throw problem }
  }

  private func problem(_ result: ReadResult) -> ReadProblem? {
    switch result {
    case .granted: nil
    case .refused(.unavailable(.overloaded)): .busy(retryAfterSeconds: 1)
    case .refused(.unavailable(.stopping)): .stopping
    case .refused: .unconfirmed(retryAfterSeconds: retryAfterSeconds)
    }
  }

  func visitLedger(
    _ consistency: ReadConsistency,
    _ visit: @escaping @Sendable (inout LedgerState) -> @Sendable () -> Void,
    refused: @escaping @Sendable (ReadProblem) -> Void
  ) {
    core.confirm(consistency) { [self] result in
      if let problem = problem(result) { return refused(problem) }
      core.read(visit).whenSuccess { $0() }
    }
  }

  func balances(_ query: BalanceQuery) async throws(ReadProblem) -> BalancePage {
    do {
      guard let account = query.account else {
        try await arrangeAccounts()
        return try await core.withLedger(isLong: true) { BalancePage(&$0, query) }
      }
      return try await core.withLedger { ledger in
        let balances = ledger.currencies.compactMap { currency in
          ledger.balance(of: account, currency).map {
            AccountBalance(name: account, currency: currency, minorUnits: $0)
          }
        }
        return BalancePage(balances: balances, nextCursor: nil, totalAccounts: ledger.accountCount)
      }
    } catch {
      throw .stopping
    }
  }

  func belowPayments(
    _ write: @escaping @Sendable () -> [UInt8]
  ) async throws(ReadProblem) -> [UInt8] {
    do { return try await environment.scans.runBelowPayments(write) } catch { throw .stopping }
  }

  func lookup(
    _ id: TransactionID, _ consistency: ReadConsistency, withRows: Bool
  ) async throws(ReadProblem) -> FoundTransaction? {
    do {
      return try await core.lookup(id, consistency, withRows: withRows, problem: problem)
    } catch let problem
      as ReadProblem
    {
      throw problem
    } catch {
      return nil
    }
  }

  func transactions(_ query: TransactionQuery) async throws(ReadProblem) -> TransactionPage {
    let bounds: (last: EventSequence, total: UInt64)
    do {
      bounds = try await core.withLedger { ($0.lastSequence, $0.movementCount) }
    } catch { throw .stopping }
    let nodes = query.node.map { identity.names.nodes(named: $0) }
    if let name = query.node, nodes?.isEmpty ?? false {
      throw .unknownNode(name, known: identity.names.all)
    }
    var scan = TransactionScan(query: query, nodes: nodes, last: bounds.last)
    while scan.nextWindow() != nil {
      let found: TransactionScan.Found
      let window: TransactionScan.Window
      do {
        let step = try await environment.scans.runBelowPayments { [environment, scan] in
          try scan.step(from: environment.reader)
        }
        scan = step.scan
        guard let read = step.window else { break }
        (window, found) = (read, step.found)
      } catch let error as LogError {
        environment.scrub.met(error)
        throw ReadProblem(error)
      } catch { throw .stopping }
      let sequences = found.payments.map(\.sequence)
      let (tree, history) = try await withLedger(isLong: sequences.count > 2048) {
        ($0.outcomeHistory, $0.rejections(at: sequences))
      }
      let applied: [Bool] = try await readFiles(for: .longRead) { _ in
        guard let tree, var history else { return [] }
        return try history.areApplied(sequences, tree)
      }
      let steps = try await steps(at: found.stepped.map(\.logged.sequence), for: .longRead)
      scan.take(found.rows(applied: applied, steps: steps, account: query.account), of: window)
    }
    return TransactionPage(
      records: scan.records, nextCursor: scan.nextCursor, totalCount: bounds.total)
  }

  func record(at sequence: EventSequence) async -> PaymentRecord? {
    do {
      return try await environment.readers.runIfActive { [environment] in
        try TransactionScan.read(
          TransactionScan.Window(first: sequence, last: sequence), filter: .init(),
          from: environment.reader
        ).payments.first
      }
    } catch {
      if let error = error as? LogError { environment.scrub.met(error) }
      return nil
    }
  }
}

extension NodeGateway: MetricsResource {
  func metrics(ledger: String?, index: IndexState?) async -> [MetricFamily] {
    let node: RuntimeStatus = environment.currentSnapshot()
    // The metrics must not wait for the part whose stall they report.
    let hasLedger: Bool = node.stalledPart != .ledger
    let scrape = Scrape(
      node: node, clock: environment.readClock(),
      counters: environment.counters, disk: environment.disk.current,
      scrub: environment.scrub.progress,
      segments: node.stalledPart == .disk ? nil : try? await segments(),
      ledger: !hasLedger
        ? nil
        : try? await core.withLedger(isLong: true) {
          (
            $0.totals(), $0.operationsByOutcome, $0.openResultsByteCount, $0.holdCounts,
            $0.forcedCount
          )
        },
      idFilter: !hasLedger ? nil : try? await core.withLedger(isLong: true) { $0.idFilterLoad },
      witnesses: environment.evidence.witnesses.standings, identity: identity,
      backupSeconds: backups.seconds, ledgerIdentity: ledger,
      lostResultsCount: environment.results.lostCount, index: index,
      needsEvidenceKey: await core.needsEvidenceKey(),
      monotonicNanoseconds: environment.hostTime().monotonicNanoseconds)
    return NodeMetrics.families(scrape)
  }
}

extension NodeGateway: AdministrationResource {
  /// Time after which an election should be over, seconds.
  var retryAfterSeconds: Int { max(1, (electionMilliseconds + 999) / 1000) }

  func administer(_ given: OperatorRequest, by principal: String) async -> OperatorResult {
    var request = given
    if case .rotateKey(let node, _, _) = given {
      guard node == identity.id else { return .refused(.otherMember) }
      guard let rotation = await core.keyRotation() else { return .refused(.notReady) }
      request = rotation
    }
    let result = await core.administer(request, by: principal)
    guard case .done = result else { return result }
    // Wait until this node's answers show the change. A node that was removed receives no more
    // entries, so it does not wait.
    if request != .remove(identity.id) { _ = await core.awaitLinearizable() }
    await core.publishState()
    return result
  }

  /// Gives a restored node a new evidence key if its saved key file is from before a rotation.
  /// Otherwise the cluster could sign no checkpoint, and so could not be backed up.
  func replaceLostEvidenceKey() async {
    while await core.needsEvidenceKey(), !Task.isShuttingDownGracefully {
      if case .done = await administer(.rotateKey(identity.id, publicKey: []), by: "") {
        environment.logger.warning(
          "this node has replaced a signing key that it had lost: distribute a new trust policy")
      }
      guard (try? await Task.sleep(for: .milliseconds(250))) != nil else { return }
    }
  }

  func noteBackup() async {
    let seconds = environment.corrected.seconds
    try? await environment.readers.runIfActive { [backups] in backups.note(seconds: seconds) }
  }

  func noteRefused(_ text: String, of client: String) {
    core.loop.execute { [environment] in
      environment.noteRefusedAdministration(text, of: client)
    }
  }
}

extension NodeGateway: StatusResource {
  func advanceLogTime() { core.advanceLogTime() }

  func status() -> NodeStatus { status(of: environment.currentSnapshot()) }

  func publishedPolicy() -> ClusterPolicy { environment.published { $0.policy } }

  func access() -> AccessState {
    environment.published {
      AccessState(
        table: $0.access, leaderlessNanoseconds: $0.leaderlessNanoseconds,
        featureLevel: $0.policy[.featureLevel])
    }
  }

  func freshStatus() async -> NodeStatus {
    guard let snapshot = try? await core.freshSnapshot() else { return status() }
    return status(of: snapshot)
  }

  private func status(of snapshot: RuntimeStatus) -> NodeStatus {
    var status = NodeStatus(clock: environment.readClock())
    status.role =
      switch snapshot.role {
      case .leader: .leader
      case .follower: .follower
      case .candidate, .preCandidate: .candidate
      }
    status.term = snapshot.term
    status.leader = snapshot.leader
    status.commitIndex = snapshot.commit
    status.appliedIndex = snapshot.applied.index
    status.lastSequence = EventSequence(snapshot.counts.events)
    status.transactionCount = snapshot.counts.applied
    status.movementCount = snapshot.movementCount
    status.ledgerDigest = snapshot.ledgerDigest.hexadecimal
    status.pendingPayments = snapshot.pendingCount
    status.clockSnapshot = snapshot.clock
    for (position, source) in snapshot.clock.sources.enumerated() {
      guard case .peer(let peer) = source.source else { continue }
      status.clockSnapshot?.sources[position].name = identity.name(of: peer)
    }
    status.monotonicNanoseconds = environment.hostTime().monotonicNanoseconds
    status.uptimeNanoseconds = status.monotonicNanoseconds - startMonotonicNanoseconds
    status.unavailability = snapshot.obstacle.map(explain)
    status.ledgerTime = snapshot.ledgerTime
    status.peers = snapshot.peers.map { peer($0, snapshot) }
    status.members = snapshot.membership.members.map { member($0, snapshot, status.peers) }
    status.membershipIndex = snapshot.membershipIndex
    status.isChangingMembers = snapshot.membership.isJoint
    status.policy = snapshot.policy
    status.faults = snapshot.faults
    status.stampRefusals = snapshot.stampRefusals
    evaluate(snapshot, &status)
    return status
  }

  private func member(
    _ id: NodeID, _ snapshot: RuntimeStatus, _ peers: [PeerStatus]
  ) -> MemberStatus {
    let membership = snapshot.membership
    let role: MemberStatus.Role =
      if membership.voters.contains(id) {
        .voter
      } else if membership.outgoing.contains(id) {
        .outgoing
      } else {
        .learner
      }
    let peer = peers.first { $0.node == id }
    let isSelf = id == snapshot.id
    var status = MemberStatus(id: id, role: role, health: isSelf ? .healthy : peer?.health ?? .down)
    if let known = snapshot.members.first(where: { $0.id == id }) {
      status.peerAddress = known.peerAddress.isEmpty ? nil : known.peerAddress
      status.clientAddress = known.clientAddress.isEmpty ? nil : known.clientAddress
    }
    status.featureLevel = snapshot.featureLevels[id]
    let isLeading = isSelf && snapshot.role == .leader
    status.matchIndex = isLeading ? snapshot.durable : peer?.matchIndex
    status.lagBatches = isLeading ? 0 : peer?.lagBatches
    return status
  }

  private func peer(_ liveness: PeerLiveness, _ snapshot: RuntimeStatus) -> PeerStatus {
    var peer = PeerStatus(node: liveness.id, health: liveness.health)
    peer.lastSeenNanoseconds = liveness.heard.map {
      $0.rawNanoseconds + snapshot.clock.reading.correctionNanoseconds
    }
    if let progress = snapshot.progress.first(where: { $0.id == liveness.id }) {
      peer.matchIndex = progress.match
      peer.lagBatches =
        snapshot.last.index.rawValue - min(progress.match, snapshot.last.index).rawValue
    }
    if let source = snapshot.clock.sources.first(where: { $0.source == .peer(liveness.id) }) {
      peer.clockOffsetNanoseconds = source.offsetNanoseconds
      if source.lastHeardMonotonicNanoseconds != nil {
        (peer.reach, peer.delayNanoseconds) = (source.reach, source.delayNanoseconds)
      }
      peer.clockOffsetBoundNanoseconds = source.errorNanoseconds
    }
    return peer
  }

  private func evaluate(_ snapshot: RuntimeStatus, _ status: inout NodeStatus) {
    if let why = status.unavailability { status.reasons.append(why.sentence) }
    for (peer, refusal) in environment.transport.refusals.sorted(by: { $0.key < $1.key }) {
      let sentence = silence(of: peer, refusal)
      // This refusal may already be listed as the reason why payments are refused.
      if !status.reasons.contains(where: { $0.lowercased().hasPrefix(sentence.lowercased()) }) {
        status.reasons.append(sentence + ".")
      }
    }
    status.scrub = environment.scrub.progress
    status.disk = environment.disk.current
    status.evidence.checkpoint = environment.evidence.newest?.checkpoint
    status.evidence.publicKeys = snapshot.publicKeys
    for (node, publicKey) in snapshot.publicKeys {
      let evidenceKey = snapshot.members.first { $0.id == node }?.evidenceKey ?? []
      status.evidence.keys[node] = NodeKeys(
        publicKey: evidenceKey.isEmpty ? publicKey : evidenceKey, node: node,
        cluster: environment.evidence.cluster)
    }
    for segment in status.scrub.damaged {
      status.reasons.append("\(segment.fileName) is corrupted on this disk and not repaired yet.")
    }
    if snapshot.isAbstaining {
      status.reasons.append(
        "This node's disk lost acknowledged log entries: until it holds an entry of a "
          + "later leader, it does not vote, or only for nodes with newer logs."
      )
    }
    for peer in snapshot.peers where peer.health != .healthy {
      status.reasons.append("\(identity.name(of: peer.id)) is \(peer.health.rawValue).")
    }
    if snapshot.clock.reading.status != .synchronized && !snapshot.peers.isEmpty {
      status.reasons.append(
        snapshot.clock.reading.status == .holdover
          ? "The clock has lost its time sources."
          : "The clock is \(snapshot.clock.reading.status).")
    }
    status.health =
      status.unavailability != nil ? .unavailable : status.reasons.isEmpty ? .healthy : .degraded
  }
}
