import LedgerRecords
import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

// MARK: - Nodes that may be lost

extension World {
  /// The machine whose node currently uses that number, or nil.
  func host(of number: NodeID) -> SimulatedHost? {
    guard let position = membershipHistory.position(of: number), hosts[position].id == number else {
      return nil
    }
    return hosts[position]
  }

  /// Whether majorities must not depend on this number: its disk is lost, damaged or possibly out
  /// of order, or its node abstains from votes because it has lost batches that it had
  /// acknowledged.
  private func isWeak(_ number: NodeID) -> Bool {
    if membershipHistory.lost.contains(number) { return true }
    guard let host = host(of: number) else { return false }
    if host.isAbstaining, let process = host.process {
      host.isAbstaining = process.node.snapshot().isAbstaining
    }
    return host.isSuspect || host.isAbstaining || host.lostReason != nil
  }

  /// Whether each half of a configuration has a majority without its weak members and `extra`.
  private func isBearable(_ membership: Membership, without extra: NodeID? = nil) -> Bool {
    membership.halves.allSatisfy { half in
      half.count(where: { $0 == extra || isWeak($0) }) <= (half.count - 1) / 2
    }
  }

  private var livingMemberships: [Membership] {
    membershipHistory.living(after: checks.committed.last)
  }

  /// Whether a machine may be lost in every configuration that a node may use for majorities.
  private func canLose(_ host: SimulatedHost) -> Bool {
    livingMemberships.allSatisfy {
      !$0.isVoter(host.id) || isBearable($0, without: host.id)
    }
  }

  /// Marks a machine as possibly lost. Returns false if too many others already are.
  func reserveSuspect(_ host: SimulatedHost) -> Bool {
    if host.isSuspect { return true }
    guard canLose(host) else { return false }
    host.isSuspect = true
    return true
  }

  /// Whether a torn write of a machine may keep a later sector and lose an earlier one. Its node
  /// then asks every member in its log before it discards the write. It would wait forever for a
  /// number that never returns, unless its log reliably shows that the number has left.
  func mayScatter(_ host: SimulatedHost) -> Bool {
    let isAwaited = membershipHistory.left.contains {
      $0.index > host.vouched && self.host(of: $0.number) == nil
    }
    return !isAwaited
      && livingMemberships.allSatisfy { membership in
        membership.members.allSatisfy { self.host(of: $0) != nil }
      }
  }

  /// Whether a change that a leader would start leaves a majority of voters that are not weak. An
  /// operator checks this before the request, but the request may take a long time to arrive.
  func isBearable(_ request: OperatorRequest, at host: SimulatedHost) -> Bool {
    guard let node = host.process?.node.snapshot(), node.role == .leader else { return true }
    var voters = node.membership.voters
    switch request {
    case .addLearner, .setPolicy, .setZone, .changeAccess, .transferLeadership, .rotateKey,
      .raiseLevel:
      return true
    case .promote(let number): voters.append(number)
    case .demote(let number), .remove(let number): voters.removeAll { $0 == number }
    case .replace(let old, let new):
      voters.removeAll { $0 == old }
      voters.append(new)
    }
    return voters.isEmpty || Set(voters).count < voters.count
      || isBearable(Membership(voters: voters, outgoing: node.membership.voters))
  }
}

// MARK: - Operators

extension World {
  func ask(_ request: OperatorRequest, at host: SimulatedHost) {
    operatorRequestCount += 1
    let token = operatorRequestCount
    guard isBearable(request, at: host), accepts(request, at: host) else { return }
    trace.note(now, "operator \(token) at node \(host.id.rawValue): \(request)")
    act(host, host.life) { node, _ in node.administer(request, token: token) }
  }

  /// A random change of rules or of rights.
  func nextPolicy() -> OperatorRequest {
    switch faultRandom.number(0...7) {
    case 5:
      .changeAccess(
        .setRules(
          principal: faultRandom.pick(["shop", "bank"]),
          faultRandom.chance(300) ? [] : [AccessRule(.pay), AccessRule(.audit)]),
        requester: "")
    case 0: .setPolicy(.segmentBytes, to: faultRandom.pick([4 << 10, 8 << 10, 64 << 10]))
    case 1: .setPolicy(.compressionLevel, to: faultRandom.pick([0, 3, 9, 12]))
    case 2: .setPolicy(.indexBytes, to: faultRandom.pick([4 << 10, 16 << 10]))
    // Usually refused, because the log is not ahead of the clocks.
    case 3: .setPolicy(.clockEra, to: nextEra)
    case 6: .setPolicy(.overdraft, to: faultRandom.pick([0, 1]))
    case 7: .setPolicy(.accountsOpen, to: faultRandom.pick([0, 1, AccountRules.safeValue]))
    case 4 where options.workload.otherPermille > 0: .setZone(faultRandom.pick(Workload.zones))
    default: .setPolicy(.retainDays, to: Int64(faultRandom.number(0...36_500)))
    }
  }

  /// An operator requests one membership change, based on the committed members.
  func changeMembers(askedAt host: SimulatedHost) -> Bool {
    // Usually asks a node that can know the leader.
    let fit = hosts.filter {
      $0.process != nil && membershipHistory.current.members.contains($0.id)
    }
    let host = fit.isEmpty || faultRandom.chance(100) ? host : faultRandom.pick(fit)
    guard hosts.count > 1, host.process != nil, let request = nextChange() else { return false }
    ask(request, at: host)
    return true
  }

  private func nextChange() -> OperatorRequest? {
    let (voters, learners) = (membershipHistory.current.voters, membershipHistory.current.learners)
    let fit = learners.filter { !isWeak($0) }
    if let gone = membershipHistory.current.members.first(where: {
      membershipHistory.lost.contains($0)
    }),
      faultRandom.chance(700)
    {
      guard voters.contains(gone), let learner = fit.first, faultRandom.chance(700) else {
        return .remove(gone)
      }
      return .replace(gone, with: learner)
    }
    if learners.count < 3, faultRandom.chance(500), let machine = freeMachine() {
      settle(machine)
      return .addLearner(MembershipHistory.member(machine.id))
    }
    let voter = faultRandom.pick(voters)
    switch faultRandom.number(0...5) {
    case 0: return mayShrink ? .demote(voter) : nil
    case 1: return mayShrink ? .remove(voter) : nil
    case 2: return learners.isEmpty ? nil : .remove(faultRandom.pick(learners))
    case 3: return fit.isEmpty ? nil : .replace(voter, with: faultRandom.pick(fit))
    default: return learners.isEmpty ? nil : .promote(faultRandom.pick(learners))
    }
  }

  /// Whether a change may reduce the number of voters. Small clusters tolerate few faults, so most
  /// worlds keep three voters if they started with at least three.
  private var mayShrink: Bool {
    membershipHistory.current.voters.count > min(3, options.nodeCount) || faultRandom.chance(150)
  }

  /// A machine for a new node: an unused one, or one whose node has left the cluster or lost its
  /// disk.
  private func freeMachine() -> SimulatedHost? {
    // A node that repairs its log may still need an answer from nodes that have left.
    guard !hosts.contains(where: isRepairing) else { return nil }
    let free = hosts.filter { host in
      host.isSpare || host.isGhost || host.lostReason != nil
        || livingMemberships.allSatisfy { !$0.members.contains(host.id) }
    }
    return free.isEmpty ? nil : faultRandom.pick(free)
  }

  private func isRepairing(_ host: SimulatedHost) -> Bool {
    host.repair != nil || (host.process == nil && host.mayBeTorn && !host.isGhost)
  }

  /// Starts a node under a new number on a machine with an empty disk. The node then waits until an
  /// operator adds it.
  private func settle(_ host: SimulatedHost) {
    if host.isUp { crash(host, losesPower: true, "to come back under a new number") }
    if host.lostReason != nil, !membershipHistory.lost.contains(host.id) {
      membershipHistory.lose(host.id)
    }
    wipeDisk(host)
    host.id = membershipHistory.takeNumber(for: host.position)
    host.isSpare = false
    host.isGhost = false
    host.isJoining = true
    host.lostReason = nil
    host.configured = membershipHistory.members + [MembershipHistory.member(host.id)]
    statistics.newNodeCount += 1
    trace.note(now, "node \(host.id.rawValue) starts on machine \(host.position)")
    planStart(host, in: faultRandom.span(10 * Span.millisecond...Span.second))
  }
}

// MARK: - Lost disks

extension World {
  /// A machine loses its disk, and its node returns under its old number. No other node may accept
  /// it.
  ///
  /// The other nodes must be able to detect this: each node with a log durably holds the entry that
  /// records the data directory. Nodes without a log accept each other, so they must not be a
  /// majority of the members that the cluster started with.
  func wipe(_ host: SimulatedHost) -> Bool {
    guard !host.isSpare, !host.isGhost, host.lostReason == nil,
      membershipHistory.current.members.contains(host.id), canLose(host),
      let known = membershipHistory.directoryIDs[host.id], known.directoryID == host.directoryID,
      hosts.count(where: \.isGhost) < (options.nodeCount - 1) / 2,
      !hosts.contains(where: { isRepairing($0) && $0 !== host })
    else { return false }
    for other in hosts where other !== host && !other.isSpare && !other.isGhost {
      guard other.durability.holds(known.index, of: checks.committed) else { return false }
    }
    if host.isUp { crash(host, losesPower: true, "lost its disk") }
    trace.note(now, "node \(host.id.rawValue) lost its disk")
    wipeDisk(host)
    host.isGhost = true
    membershipHistory.lose(host.id)
    return true
  }

  func wipeDisk(_ host: SimulatedHost) {
    host.disk.wipe()
    host.diskNumber += 1
    host.evidenceKeyCount = 0
    host.steps = []
    host.durability = Durability()
    host.damagedSnapshots = []
    host.passedOverSnapshots = []
    host.unvouchedDamage = []
    host.rottenCopies = [:]
    host.vouched = .zero
    host.term = nil
    host.directoryID = 0
    host.isSuspect = false
    host.isAbstaining = false
    host.mayBeTorn = false
  }
}
