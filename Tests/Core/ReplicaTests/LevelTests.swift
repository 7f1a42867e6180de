// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import Evidence
import LedgerRecords
import Bytes
import HybridTime
import Raft
import SegmentLog
import Testing

@testable import Replica

/// Feature levels on complete replicas. Payments in francs stand for a feature of the newest level.
@Suite struct LevelTests {
  private static let new = FeatureLevel.current
  private static let old = new - 1
  private static let franc = try! Currency(iso4217: "CHF")

  /// Three nodes that have started with the earlier version, and a fourth that is no member.
  private let cluster = SimulatedReplicas(count: 3, spare: 1, seed: 3) {
    $0.features.level = Self.old
  }
  private var leader: NodeID { cluster.leader! }
  private var followers: [NodeID] { cluster.initial.filter { $0 != leader } }

  init() {
    cluster.heal()
    cluster.run(ticks: 200)
  }

  /// Restarts nodes with the version of this level, one by one.
  private func install(_ level: Int64, on nodes: [NodeID], segmentBytes: Int = 1 << 20) {
    cluster.adjust = {
      $0.features.level = level
      $0.features.trial = FeatureSet.Trial(line: "trial", level: Self.new) {
        (try? TransferView($0, in: $1))?.currency == Self.franc
      }
      $0.segmentByteCountMax = segmentBytes
    }
    for node in nodes {
      cluster.crash(node)
      cluster.start(node)
      cluster.heal()
      cluster.run(ticks: 200)
    }
  }

  private var levels: [Int64] { cluster.initial.map { cluster.boxes[$0]!.replica.appliedLevel } }

  private func francs(_ number: UInt64) -> PaymentDraft {
    let request = PaymentRequest(
      amount: Array("1".utf8), sender: Array("alice".utf8), receiver: Array("bob".utf8),
      currency: Array("CHF".utf8))
    return try! PaymentDraft(
      validating: request, rules: PaymentRules(), makeID: { TransactionID(high: 8, low: number) })
  }

  private func pay(_ payment: PaymentDraft, at node: NodeID) -> SubmissionResult? {
    let token = cluster.submit(payment, at: node)
    for _ in 0..<600 where cluster.settled[token] == nil { cluster.tick() }
    return cluster.settled[token]
  }

  private func shortfall(_ member: NodeID, _ announced: Int64?) -> LevelShortfall {
    LevelShortfall(needed: Self.new, member: member, announced: announced)
  }

  private func lead(_ node: NodeID) {
    if leader != node { _ = cluster.administer(.transferLeadership(to: node), at: leader) }
    cluster.run(ticks: 50)
    #expect(leader == node)
  }

  // MARK: New clusters

  @Test func `a new cluster starts at the level that all its members have`() {
    #expect(levels == [Self.old, Self.old, Self.old])
    for earlier in cluster.initial {
      let mixed = SimulatedReplicas(count: 3, seed: 3) {
        if $0.raft.id == earlier { $0.features.level = Self.old }
      }
      mixed.heal()
      mixed.run(ticks: 200)
      #expect(mixed.ids.allSatisfy { mixed.boxes[$0]!.replica.appliedLevel == Self.old })
    }
  }

  @Test func `a new cluster logs its level before its first payment, with only a majority`() throws
  {
    let fresh = SimulatedReplicas(count: 3, seed: 4)
    fresh.heal()
    fresh.isolate(NodeID(3))
    let tokens = [1, 2].map { fresh.submit(draft(UInt64($0)), at: NodeID($0)) }
    #expect(fresh.isPending(draft(1).id, at: NodeID(1)))
    fresh.run(ticks: 300)
    #expect(tokens.allSatisfy { fresh.settled[$0]?.isApplied == true })
    let first = fresh.disks[try #require(fresh.leader)]!.written.first { $0.header.count > 0 }
    #expect(first?.raisedLevel == Self.new)
  }

  @Test func `a peer below the base level is refused, also while the log has no level`() {
    let fresh = SimulatedReplicas(count: 3, seed: 4)
    func admission(_ level: Int64) -> PeerAdmission {
      fresh.boxes[NodeID(1)]!.replica.admission(of: NodeID(2), PeerIdentity(featureLevel: level))
    }
    #expect(admission(FeatureLevel.base - 1) == .refused(.versionTooOld))
    #expect(admission(FeatureLevel.base) == .admitted)
    for refusal in [PeerRefusal.versionTooOld, .noCommonVersion] {
      #expect(refusal.finding.contains("stop all nodes"))
    }
  }

  @Test func `a follower that is restarted in an idle cluster takes payments`() {
    let node = followers[0]
    install(Self.new, on: [node])
    #expect(pay(draft(1), at: node)?.isApplied == true)
  }

  // MARK: Finalizing

  @Test func `upgraded nodes raise no level by themselves, and finalize raises it once`() {
    install(Self.new, on: cluster.initial)
    for node in cluster.initial { cluster.feed(.beacon, to: node) }
    #expect(pay(draft(1), at: followers[0])?.isApplied == true)
    #expect(levels == [Self.old, Self.old, Self.old])
    for node in followers + [leader] {
      #expect(cluster.administer(.raiseLevel(to: nil), at: node)?.isDone == true)
    }
    cluster.run(ticks: 50)
    #expect(levels == [Self.new, Self.new, Self.new])
    #expect(cluster.disks[leader]!.written.compactMap(\.raisedLevel) == [Self.old, Self.new])
  }

  @Test func `finalize names a member of an earlier version, whichever node leads`() {
    install(Self.new, on: [NodeID(1), NodeID(2)])
    for leading in cluster.initial {
      lead(leading)
      for node in [NodeID(1), NodeID(2)] {
        let result = cluster.administer(.raiseLevel(to: nil), at: node)
        #expect(result == .notUpgraded(shortfall(NodeID(3), Self.old)))
      }
    }
    #expect(levels == [Self.old, Self.old, Self.old])
  }

  @Test(arguments: [true, false])
  func `a member that is down does not count with its last level`(isNoticed: Bool) {
    install(Self.new, on: cluster.initial)
    let down = followers[0]
    cluster.crash(down)
    if isNoticed { cluster.feed(.peerLost(down), to: leader) } else { cluster.run(ticks: 60) }
    let result = cluster.administer(.raiseLevel(to: nil), at: leader)
    #expect(result == .notUpgraded(shortfall(down, nil)))
    #expect(cluster.boxes[leader]!.replica.logLevel == Self.old)
  }

  @Test func `a level that no version has is refused`() {
    install(Self.new, on: cluster.initial)
    for node in cluster.initial {
      let expected = LevelShortfall(needed: 999, member: node, announced: Self.new)
      #expect(cluster.administer(.raiseLevel(to: 999), at: node) == .notUpgraded(expected))
    }
  }

  @Test func `a node of a lower level is not added, and the refusal names it`() {
    install(Self.new, on: cluster.initial)
    _ = cluster.administer(.raiseLevel(to: nil), at: leader)
    let newcomer = ClusterMember(id: NodeID(4), peerAddress: "d:1")
    let box = cluster.boxes[leader]!
    func greet(_ level: Int64) -> PeerAdmission {
      let identity = PeerIdentity(featureLevel: level)
      let admission = box.replica.admission(of: newcomer.id, identity)
      box.replica.note(admission, of: newcomer.id, identity)
      return admission
    }
    cluster.feed(.peerLost(newcomer.id), to: leader)
    let refusal = OperatorResult.notUpgraded(shortfall(newcomer.id, Self.old))
    #expect(greet(Self.old) == .refused(.versionTooOld))
    #expect(cluster.administer(.addLearner(newcomer), at: followers[0]) == refusal)
    #expect(greet(Self.new) == .unknown)
    #expect(cluster.administer(.addLearner(newcomer), at: leader)?.isDone == true)
    #expect(greet(Self.old) == .refused(.versionTooOld))
    #expect(cluster.administer(.promote(newcomer.id), at: leader) == refusal)
  }

  // MARK: Clients' records

  @Test(arguments: [true, false])
  func `a record that needs a level raises it first`(isAtLeader: Bool) throws {
    install(Self.new, on: cluster.initial)
    let result = pay(francs(1), at: isAtLeader ? leader : followers[0])
    guard case .applied(_, let index, _)? = result else { throw Unexpected(result: result) }
    let raise = try #require(cluster.disks[leader]!.written.first { $0.raisedLevel == Self.new })
    #expect(raise.index < index)
  }

  @Test func `such a record is refused while a member cannot follow, and others are accepted`()
    throws
  {
    install(Self.new, on: [NodeID(1), NodeID(2)])
    for leading in cluster.initial {
      lead(leading)
      let result = pay(francs(9), at: NodeID(1))
      guard case .refused(.unavailable(.notUpgraded(shortfall(NodeID(3), Self.old))))? = result
      else { throw Unexpected(result: result) }
      #expect(pay(draft(UInt64(leading.rawValue)), at: NodeID(1))?.isApplied == true)
    }
    install(Self.new, on: [NodeID(3)])
    #expect(pay(francs(9), at: NodeID(1))?.isApplied == true)
  }

  @Test func `such a record is refused in time if the leader cannot be reached`() throws {
    install(Self.new, on: cluster.initial)
    let node = followers[0]
    cluster.isolate(node)
    let result = pay(francs(1), at: node)
    guard case .refused(.unavailable(.noLeader))? = result else { throw Unexpected(result: result) }
    #expect(cluster.boxes[node]!.replica.pendingCount == 0)
  }

  @Test func `a leader refuses a forwarded record above the log's level`() throws {
    install(Self.new, on: cluster.initial)
    let node = followers[0]
    let term = cluster.boxes[leader]!.replica.raft.term
    let stamp = cluster.boxes[node]!.replica.batchStamp(cluster.reading(node))
    let records = francs(1).unstamped.stamped(stamp)
    let events = ForwardedEvents(term: term, count: 1, records: records, mayRepeat: false)
    cluster.feed(.receive(.forward(events), from: node), to: leader)
    cluster.run(ticks: 50)
    #expect(cluster.applied(leader) == 0)
    #expect(refusals == ["the events need a higher feature level than the log has"])
  }

  // MARK: Followers

  private var refusals: [String] {
    cluster.notes.compactMap { if case .peerRefused(_, let reason) = $0 { reason } else { nil } }
  }

  /// Sends a follower one new batch for each list of events. Returns whether it has stored them.
  private func takes(_ lists: [LogEvent]...) throws -> Bool {
    let follower = followers[0]
    let start = cluster.disks[follower]!.written.last!
    var batches: [Batch] = []
    var builder = BatchBuilder()
    for events in lists {
      let last = batches.last ?? start
      var fields = last.header.fields
      var writer = ByteWriter()
      for event in events { event.encode(into: &writer) }
      fields.index = last.index.next
      fields.previousHash = last.header.hash
      fields.startsSegment = false
      fields.changesMembers = false
      fields.firstSequence = last.header.sequenceAfter
      fields.count = events.count
      batches.append(try builder.build(fields, records: writer.bytes))
    }
    let request = AppendRequest(
      term: start.term, previous: EntryID(index: start.index, term: start.term), commit: .zero,
      entryTerms: batches.map(\.term))
    cluster.feed(.receive(.append(request, batches: batches), from: leader), to: follower)
    return cluster.boxes[follower]!.replica.raft.last.index > start.index
  }

  private var stamp: Stamp { cluster.disks[leader]!.written.last!.header.stamp }

  private func level(_ value: Int64) -> LogEvent {
    .policy(PolicyChange(stamp: stamp, key: .featureLevel, value: value))
  }

  @Test func `a follower stores a record only after the batch with its level`() throws {
    install(Self.new, on: cluster.initial)
    let payment = LogEvent.payment(Payment(draft: francs(1), stamp: stamp))
    #expect(try !takes([payment]))
    #expect(refusals.last?.hasSuffix("in a log of level \(Self.old)") == true)
    #expect(try !takes([level(Self.new), payment]))
    #expect(try !takes([level(1)]))
    #expect(try takes([level(Self.new)], [payment]))
  }

  @Test func `a follower does not store a level that it does not know`() throws {
    #expect(try !takes([level(Self.new)]))
    #expect(refusals.last?.hasSuffix("upgrade this node") == true)
  }

  @Test func `a level that is not committed survives a restart, but not its truncation`() throws {
    install(Self.new, on: cluster.initial)
    let deposed = leader
    for other in followers { cluster.severed.formUnion([[deposed, other], [other, deposed]]) }
    cluster.feed(.administer(.raiseLevel(to: nil), token: 99), to: deposed)
    cluster.run(ticks: 3)
    cluster.crash(deposed)
    cluster.start(deposed)
    #expect(cluster.boxes[deposed]!.replica.logLevel == Self.new)
    cluster.run(ticks: 300)
    cluster.heal()
    cluster.run(ticks: 200)
    #expect(cluster.boxes[deposed]!.replica.logLevel == Self.old)
  }

  // MARK: Checkpoints

  @Test func `a checkpoint's text depends only on the log's level at its batch`() throws {
    // Each batch starts a segment, so one ends just before the batch with the level.
    for node in cluster.initial {
      install(Self.new, on: [node], segmentBytes: 1)
      #expect(pay(draft(UInt64(node.rawValue)), at: node)?.isApplied == true)
    }
    _ = cluster.administer(.raiseLevel(to: nil), at: leader)
    cluster.run(ticks: 100)
    let raise = try #require(cluster.disks[leader]!.written.first { $0.raisedLevel == Self.new })
    for node in cluster.initial {
      let signed = cluster.checkpoints[node]!
      #expect(Set(signed.map(\.index)).isSuperset(of: [raise.index.previous, raise.index]))
      #expect(signed.allSatisfy { $0.text.hasSuffix("\ntrial\n") == ($0.index >= raise.index) })
    }
  }
}

private struct Unexpected: Error {
  let result: SubmissionResult?
}

extension SubmissionResult {
  fileprivate var isApplied: Bool { if case .applied = self { true } else { false } }
}

extension OperatorResult {
  fileprivate var isDone: Bool { if case .done = self { true } else { false } }
}
