// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import Ledger
import LedgerRecords
import Bytes
import HybridTime
import Raft
import SegmentLog
import Testing

@testable import Replica

/// The answers to a client that sends a payment again while the first submission has no result yet.
@Suite struct RetryTests {
  /// A cluster in which a payment was answered as in doubt, while its record is at a leader that
  /// cannot commit it.
  private func clusterWithDoubt() -> (cluster: SimulatedReplicas, sender: NodeID) {
    let cluster = SimulatedReplicas(count: 3, seed: 21) {
      $0.answerTicksMax = 15
      $0.resendTicks = 1000
    }
    let leader = cluster.runUntilLed()!
    let sender = cluster.ids.first { $0 != leader }!
    let other = cluster.ids.first { $0 != leader && $0 != sender }!
    cluster.run(ticks: 20)
    cluster.severed = [[leader, sender], [other, leader], [other, sender], [sender, other]]
    let token = cluster.submit(draft(1, cents: 1000), at: sender)
    cluster.run(ticks: 20)
    guard case .refused(.inDoubt) = cluster.settled[token] else {
      Issue.record("the case is not reached: \(String(describing: cluster.settled[token]))")
      return (cluster, sender)
    }
    return (cluster, sender)
  }

  @Test func `a payment of a waiting list is found, but not by the event loop`() {
    let cluster = SimulatedReplicas(count: 3, seed: 21)
    let leader = cluster.runUntilLed()!
    cluster.submit(SubmittedRecords((1...50).map { draft($0) }), at: leader)
    cluster.submit(draft(51), at: leader)
    if case .known = cluster.boxes[leader]!.replica.pendingLookup(draft(50).id) {
      Issue.record("the list was read")
    }
    #expect((1...60).filter { cluster.isPending(draft($0).id, at: leader) } == Array(1...51))
    cluster.run(ticks: 50)
    #expect(!cluster.isPending(draft(50).id, at: leader))
  }

  /// A cluster whose followers store payment 1, but whose leader does not learn that.
  private func clusterWithUncommittedPayment() -> (
    cluster: SimulatedReplicas, leader: NodeID, others: [NodeID]
  ) {
    let cluster = SimulatedReplicas(count: 3, seed: 21) { $0.resendTicks = 1000 }
    let leader = cluster.runUntilLed()!
    cluster.run(ticks: 20)
    let others = cluster.ids.filter { $0 != leader }
    cluster.severed = Set(others.map { [$0, leader] })
    _ = cluster.submit(draft(1, cents: 1000), at: leader)
    cluster.run(ticks: 5)
    return (cluster, leader, others)
  }

  @Test func `a payment that a lost leader had logged is answered as soon as there is another`() {
    for place in 0..<2 {
      let (cluster, leader, others) = clusterWithUncommittedPayment()
      cluster.severed.formUnion(others.map { [leader, $0] })
      // The client sends it to another node, which still forwards it to the lost leader.
      let token = cluster.submit(draft(1, cents: 1000), at: others[place])
      cluster.run(ticks: 200)
      guard case .duplicate = cluster.settled[token] else {
        Issue.record("\(String(describing: cluster.settled[token]))")
        continue
      }
    }
  }

  @Test func `a retry that arrives during an election does not wait for a timeout`() {
    for place in 0..<2 {
      let (cluster, leader, others) = clusterWithUncommittedPayment()
      cluster.severed.formUnion(others.flatMap { [[leader, $0], others, others.reversed()] })
      // This one goes to the lost leader, and so is sent again later.
      let sentBefore = cluster.submit(draft(2), at: others[place])
      while cluster.boxes[others[place]]!.replica.raft.leader != nil { cluster.run(ticks: 1) }
      let retry = cluster.submit(draft(1, cents: 1000), at: others[place])
      cluster.severed.subtract([others, others.reversed()])
      cluster.run(ticks: 200)
      guard case .duplicate = cluster.settled[retry], case .applied = cluster.settled[sentBefore]
      else {
        Issue.record("\([cluster.settled[retry], cluster.settled[sentBefore]])")
        continue
      }
    }
  }

  @Test func `a retry that leaves with repeated payments does not wait for a timeout`() {
    let cluster = SimulatedReplicas(count: 3, seed: 21) { $0.resendTicks = 1000 }
    let leader = cluster.runUntilLed()!
    let sender = cluster.ids.first { $0 != leader }!
    cluster.run(ticks: 20)
    cluster.withoutEntries = sender
    _ = cluster.submit(draft(1, cents: 1000), at: leader)
    let sentBefore = cluster.submit(draft(2), at: sender)
    cluster.run(ticks: 5)
    // A new connection and the retry arrive in one turn of the node's loop.
    var effects: [ReplicaEffect] = []
    cluster.boxes[sender]!.replica.step(
      .peerConnected(leader, PeerIdentity(featureLevel: FeatureLevel.current)),
      reading: cluster.reading(sender), into: &effects)
    let retry = cluster.submit(draft(1, cents: 1000), at: sender)
    cluster.withoutEntries = nil
    cluster.run(ticks: 200)
    guard case .duplicate = cluster.settled[retry], case .applied = cluster.settled[sentBefore]
    else {
      Issue.record("\([cluster.settled[retry], cluster.settled[sentBefore]])")
      return
    }
  }

  @Test func `another payment with an ID in doubt does not get the first one's result`() {
    let (cluster, sender) = clusterWithDoubt()
    let token = cluster.submit(draft(1, cents: 2000), at: sender)
    cluster.severed = []
    cluster.run(ticks: 300)
    guard case .refused(.idReused) = cluster.settled[token] else {
      Issue.record("\(String(describing: cluster.settled[token]))")
      return
    }
    #expect(cluster.withLedger(sender) { $0.balance(of: Array("bob".utf8), .usd) } == 1000)
  }

  @Test func `a retry is not refused because another payment with its ID is pending`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 21)
    let leader = try #require(cluster.runUntilLed())
    let behind = try #require(cluster.ids.first { $0 != leader })
    cluster.run(ticks: 20)
    cluster.severed = [[leader, behind], [behind, leader]]
    let paid = cluster.submit(draft(1, cents: 1000), at: leader)
    cluster.run(ticks: 5)
    let other = cluster.submit(draft(1, cents: 2000), at: behind)
    let retry = cluster.submit(draft(1, cents: 1000), at: behind)
    cluster.severed = []
    cluster.run(ticks: 300)
    guard case .applied(let sequence, _, _) = cluster.settled[paid],
      case .refused(.idReused) = cluster.settled[other],
      case .duplicate(of: sequence) = cluster.settled[retry]
    else {
      Issue.record("\([paid, other, retry].map { cluster.settled[$0] })")
      return
    }
    #expect(cluster.withLedger(behind) { $0.balance(of: Array("bob".utf8), .usd) } == 1000)
  }

  @Test func `a pending payment that is never logged does not use up its ID`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 21)
    let leader = try #require(cluster.runUntilLed())
    let alone = try #require(cluster.ids.first { $0 != leader })
    cluster.run(ticks: 20)
    cluster.isolate(alone)
    let tokens = [1000, 2000, 2000].map { cluster.submit(draft(1, cents: $0), at: alone) }
    #expect(cluster.isPending(draft(1).id, at: alone))
    cluster.run(ticks: 2000)
    for token in tokens { #expect(cluster.settled[token]?.isOutcome == false) }
    #expect(cluster.boxes[alone]!.replica.pendingRecords.isEmpty)
  }

  @Test func `the same payment sent again gets the sequence of the first one`() throws {
    let (cluster, sender) = clusterWithDoubt()
    let token = cluster.submit(draft(1, cents: 1000), at: sender)
    cluster.severed = []
    cluster.run(ticks: 300)
    guard case .duplicate(let sequence) = cluster.settled[token] else {
      Issue.record("\(String(describing: cluster.settled[token]))")
      return
    }
    #expect(cluster.withLedger(sender) { try? $0.lookup(draft(1).id) } == .applied(sequence))
  }

  @Test func `a payment in doubt stays in doubt while there is no leader`() {
    let (cluster, sender) = clusterWithDoubt()
    // The leader's heartbeats no longer arrive: the node refuses all payments at once.
    for other in cluster.ids where other != sender {
      cluster.severed.formUnion([[other, sender], [sender, other]])
    }
    cluster.run(ticks: 200)
    let again = cluster.submit(draft(1, cents: 1000), at: sender)
    let fresh = cluster.submit(draft(2, cents: 1000), at: sender)
    cluster.run(ticks: 100)
    guard case .refused(.inDoubt) = cluster.settled[again],
      case .refused(.unavailable) = cluster.settled[fresh]
    else {
      Issue.record("\([cluster.settled[again], cluster.settled[fresh]])")
      return
    }
    func isPending(_ id: TransactionID) -> Bool { cluster.isPending(id, at: sender) }
    #expect(isPending(draft(1).id) && !isPending(draft(2).id))
    cluster.severed = []
    cluster.run(ticks: 300)
    #expect(!isPending(draft(1).id))
  }

  @Test
  func `a retry at another node is answered from the failed leader's record`() {
    let cluster = SimulatedReplicas(count: 3, seed: 22) { $0.answerTicksMax = 400 }
    let leader = cluster.runUntilLed()!
    cluster.run(ticks: 20)
    let survivor = cluster.ids.first { $0 != leader }!
    cluster.submit(draft(1), at: leader)
    // The entry reaches the followers, but the message with the new commit index does not.
    let before = cluster.disks[survivor]!.written.count
    for _ in 0..<10 where cluster.disks[survivor]!.written.count == before { cluster.tick() }
    cluster.crash(leader)
    cluster.envelopes.removeAll()
    #expect(cluster.applied(survivor) == 0)
    let token = cluster.submit(draft(1), at: survivor)
    cluster.run(ticks: 250)
    guard case .duplicate = cluster.settled[token] else {
      Issue.record("\(String(describing: cluster.settled[token]))")
      return
    }
    #expect(cluster.applied(survivor) == 1)
  }

  /// With the lower limit the payment is long, and is forwarded in a frame of its own.
  @Test(arguments: [100, 16_384])
  func `old clock reports of a node that catches up make no payment late`(inlineMax: Int) throws {
    let cluster = SimulatedReplicas(count: 3, seed: 24) {
      $0.inlineByteCountMax = inlineMax
      $0.resendTicks = 1000
    }
    let sender = cluster.ids[0]
    cluster.crash(sender)
    let leader = try #require(cluster.runUntilLed())
    // It knows its leader, but cannot send it anything until it has the entries of its term.
    cluster.withoutEntries = sender
    cluster.start(sender)
    cluster.run(ticks: 20)
    cluster.feed(.report(driftPartsPerBillion: 0, sources: []), to: sender)
    for number in 10..<40 {
      cluster.submit(draft(UInt64(number)), at: leader)
      cluster.run(ticks: 100)
    }
    let token = cluster.submit(draft(1), at: sender)
    cluster.feed(.report(driftPartsPerBillion: 0, sources: []), to: sender)
    #expect(cluster.settled[token] == nil)
    cluster.withoutEntries = nil
    cluster.run(ticks: 300)
    guard case .applied = cluster.settled[token] else {
      Issue.record("\(String(describing: cluster.settled[token]))")
      return
    }
  }

  @Test func `a list whose refusal was lost is refused again with one message`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 23) { $0.resendTicks = 1000 }
    let leader = cluster.runUntilLed()!
    let sender = cluster.ids.first { $0 != leader }!
    cluster.run(ticks: 20)
    cluster.severed = [[sender, leader]]
    let token = cluster.submit(SubmittedRecords((1...500).map { draft($0) }), at: sender)
    let pending = cluster.boxes[sender]!.replica.pendingRecords
    let list = try #require(pending.submission(of: pending.places { _ in true }[0]))
    let events = ForwardedEvents(
      term: cluster.boxes[leader]!.replica.raft.term, count: 500, records: list.records,
      mayRepeat: false)
    var refusals: [ForwardRefusal] = []
    for isShort in [true, false] {
      var effects: [ReplicaEffect] = []
      cluster.boxes[leader]!.replica.fitness.setDiskShort(isShort, tick: 0)
      cluster.boxes[leader]!.replica.take(
        events, from: sender, reading: cluster.reading(leader), into: &effects)
      for case .send(.forwardRefused(let refusal), _) in effects { refusals.append(refusal) }
    }
    #expect(refusals.map(\.first) == [list.stamp.hybrid, list.stamp.hybrid])
    let last = list.stamp.hybrid.advanced(by: 499)
    #expect(refusals.map(\.last) == [last, last])
    // A refusal may also cover a part of a list.
    for part in [100..<300, 0..<100, 250..<500] {
      #expect(cluster.results[token] == nil)
      let refusal = ForwardRefusal(
        first: list.stamp.hybrid.advanced(by: part.lowerBound),
        last: list.stamp.hybrid.advanced(by: part.upperBound - 1), reason: .diskFull)
      cluster.feed(.receive(.forwardRefused(refusal), from: leader), to: sender)
    }
    let refusedCount = cluster.results[token]?.count {
      if case .refused(.unavailable(.leaderRefuses(.diskFull))) = $0 { true } else { false }
    }
    #expect(refusedCount == 500)
    let later = EventTimes(
      Stamp(reading: list.stamp.reading, hybrid: last.advanced(by: 1), node: sender))
    let isSuspect = cluster.boxes[leader]!.replica.refusedStamps.mayContain(later, of: sender)
    #expect(!isSuspect, "later frames are not read record by record")
  }

  @Test func `a refused copy of a payment that was sent twice leaves it in doubt`() {
    let cluster = SimulatedReplicas(count: 3, seed: 23) { $0.resendTicks = 3 }
    let leader = cluster.runUntilLed()!
    let sender = cluster.ids.first { $0 != leader }!
    let other = cluster.ids.first { $0 != leader && $0 != sender }!
    cluster.run(ticks: 20)
    cluster.severed = [[leader, sender], [other, leader], [other, sender], [sender, other]]
    let token = cluster.submit(draft(1), at: sender)
    cluster.run(ticks: 6)
    let stamp = cluster.boxes[sender]!.replica.pendingRecords[draft(1).id]!.stamp.hybrid
    cluster.feed(
      .receive(
        .forwardRefused(ForwardRefusal(first: stamp, last: stamp, reason: .clockAhead)),
        from: leader), to: sender)
    guard case .refused(.inDoubt) = cluster.settled[token] else {
      Issue.record("\(String(describing: cluster.settled[token]))")
      return
    }
  }

  @Test(arguments: [true, false])
  func `a node that is cut off neither confirms a retry nor refuses it`(isLeader: Bool) throws {
    let cluster = SimulatedReplicas(count: 3, seed: 7)
    let leader = try #require(cluster.runUntilLed())
    let node = try #require(cluster.ids.first { ($0 == leader) == isLeader })
    _ = cluster.submit(draft(1), at: node)
    cluster.run(ticks: 20)
    #expect(cluster.applied(node) == 1)
    cluster.isolate(node)
    cluster.run(ticks: 100)
    let retries = [draft(1), draft(1, cents: 7)].map { cluster.submit($0, at: node) }
    cluster.run(ticks: 400)
    for retry in retries {
      guard case .refused(.unconfirmed)? = cluster.settled[retry] else {
        Issue.record("\(String(describing: cluster.settled[retry]))")
        continue
      }
    }
  }
}
