// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import LedgerRecords
import Bytes
import HybridTime
import Raft
import SegmentLog
import Testing

@testable import Replica

/// Batches of a faulty or malicious member. They must not stop a node or change committed entries.
@Suite struct ContradictionTests {
  private let cluster: SimulatedReplicas
  private let leader: NodeID
  private let follower: NodeID
  private let liar: NodeID

  init() throws {
    cluster = SimulatedReplicas(count: 3, seed: 5)
    let leader = try #require(cluster.runUntilLed())
    self.leader = leader
    let others = cluster.ids.filter { $0 != leader }
    (follower, liar) = (others[0], others[1])
    for number in 0..<6 { _ = cluster.submit(draft(UInt64(number)), at: leader) }
    cluster.run(ticks: 40)
    #expect(cluster.applied(follower) == 6)
  }

  private var replica: SimulatedReplicas.Box { cluster.boxes[follower]! }
  private var term: Term { replica.replica.raft.term }
  private var commit: LogIndex { replica.replica.raft.commit }
  private var log: [Batch] { cluster.disks[follower]!.written }

  /// A valid batch with a false previous hash or another stamp. Its own hash is correct.
  private func forged(_ index: LogIndex, term: Term, previousHash: Digest256) throws -> Batch {
    var fields = log[Int(index.rawValue) - 1].header.fields
    fields.term = term
    fields.previousHash = previousHash
    fields.hybridMax.logical += 1
    var builder = BatchBuilder()
    return try builder.build(fields, records: log[Int(index.rawValue) - 1].records)
  }

  private func say(
    _ batches: [Batch], after previous: EntryID, in term: Term, from peer: NodeID? = nil
  ) {
    let request = AppendRequest(
      term: term, previous: previous, commit: .zero, entryTerms: batches.map(\.term))
    cluster.feed(
      .receive(.append(request, batches: batches), from: peer ?? liar), to: follower)
  }

  /// Isolates the follower until it has no leader. Only then can another node contradict its log.
  private func loseLeader() {
    cluster.isolate(follower)
    for _ in 0..<200 where replica.replica.raft.leader != nil { cluster.tick() }
    #expect(replica.replica.raft.leader == nil)
  }

  private var falseHash: Digest256 { Digest256Hasher.digest([0x55].span.bytes) }

  @Test func `a first batch with a false previous hash stops no node`() throws {
    let before = term
    loseLeader()
    say(
      [try forged(LogIndex(1), term: before.next, previousHash: falseHash)], after: .zero,
      in: before.next)
    #expect(cluster.halts.isEmpty)
    #expect(replica.replica.contradiction?.index == LogIndex(1))
    #expect(replica.replica.contradiction?.peer == liar)
    #expect(term == before, "its term is not taken either")
    #expect(cluster.notes.contains(.contradicted(by: liar, at: LogIndex(1))))
    cluster.heal()
    // The leader's next batch continues the log, and the node votes again.
    let token = cluster.submit(draft(77), at: leader)
    cluster.run(ticks: 40)
    #expect(replica.replica.contradiction == nil)
    guard case .applied = cluster.settled[token] else {
      Issue.record("\(String(describing: cluster.settled[token]))")
      return
    }
    #expect(cluster.applied(follower) == 7 && cluster.digest(follower) == cluster.digest(leader))
  }

  @Test func `batches that contradict committed ones are reported and refused`() throws {
    let index = LogIndex(commit.rawValue - 1)
    let previous = EntryID(
      index: index.previous, term: log[Int(index.rawValue) - 2].term)
    let other = try forged(
      index, term: log[Int(index.rawValue) - 1].term,
      previousHash: log[Int(index.rawValue) - 2].header.hash)
    // While the node has a leader, contradictions by other nodes are ignored.
    for _ in 0..<5 { say([other], after: previous, in: term.next) }
    #expect(replica.replica.contradiction == nil && cluster.halts.isEmpty)
    #expect(cluster.notes.count { $0 == .contradictionDenied(by: liar, at: index) } == 1)
    loseLeader()
    let before = term
    say([other], after: previous, in: term.next)
    #expect(replica.replica.contradiction?.index == index && cluster.halts.isEmpty)
    // During the contradiction the node neither votes nor campaigns. The contradiction ends because
    // no node repeats it.
    for _ in 0..<10 { cluster.tick() }
    #expect(term == before && replica.replica.contradiction != nil)
    for _ in 0..<400 { cluster.tick() }
    #expect(term == before && replica.replica.contradiction == nil)
    cluster.heal()
    _ = cluster.submit(draft(78), at: leader)
    cluster.run(ticks: 60)
    #expect(replica.replica.contradiction == nil)
    #expect(cluster.digest(follower) == cluster.digest(leader))
  }

  /// A false leader has sent each follower a different batch in the same term. It is unreachable
  /// afterwards.
  @Test func `followers with different batches of a false leader agree again`() throws {
    let others = [leader, follower]
    cluster.isolate(liar)
    let next = term.next
    for (round, node) in others.enumerated() {
      let own = cluster.disks[node]!.written.last!
      var builder = BatchBuilder()
      for position in 0...round {
        let last = cluster.disks[node]!.written.last!
        var fields = own.header.fields
        (fields.index, fields.previousHash) = (last.index.next, last.header.hash)
        (fields.firstSequence, fields.term) = (last.header.sequenceAfter, next)
        (fields.startsSegment, fields.changesMembers, fields.count) = (false, false, 0)
        fields.hybridMax.logical += UInt32(10 * round + position + 1)
        fields.stamp.hybrid.logical += UInt32(10 * round + position + 1)
        let batch = try builder.build(fields, records: [])
        let request = AppendRequest(
          term: next, previous: EntryID(index: last.index, term: last.term), commit: .zero,
          entryTerms: [next])
        cluster.feed(.receive(.append(request, batches: [batch]), from: liar), to: node)
        cluster.tick()
      }
    }
    let last = others.map { cluster.disks[$0]!.written.last! }
    #expect(last.allSatisfy { $0.term == next } && last[0].header.hash != last[1].header.hash)
    cluster.run(ticks: 400)
    let token = cluster.submit(draft(99), at: follower)
    cluster.run(ticks: 100)
    guard case .applied = cluster.settled[token] else {
      Issue.record("\(String(describing: cluster.settled[token]))")
      return
    }
    cluster.heal()
    cluster.run(ticks: 200)
    #expect(Set(cluster.ids.map { cluster.digest($0) }).count == 1 && cluster.halts.isEmpty)
  }

  @Test func `unchained batches and batches of unknown nodes are refused`() throws {
    let last = replica.replica.raft.last
    var fields = log.last!.header.fields
    (fields.index, fields.previousHash) = (last.index.next, falseHash)
    var builder = BatchBuilder()
    let loose = try builder.build(fields, records: log.last!.records)
    say(
      [log.last!, loose], after: EntryID(index: last.index.previous, term: log[log.count - 2].term),
      in: term.next)
    #expect(cluster.halts.isEmpty && replica.replica.raft.last == last)
    say(
      [try forged(LogIndex(1), term: term.next, previousHash: falseHash)], after: .zero,
      in: term.next, from: NodeID(99))
    #expect(replica.replica.contradiction == nil && cluster.halts.isEmpty)
    // Batches of a second leader of the term are ignored too.
    say([try forged(LogIndex(1), term: term, previousHash: falseHash)], after: .zero, in: term)
    #expect(replica.replica.contradiction == nil)
    #expect(cluster.notes.contains { if case .peerRefused = $0 { true } else { false } })
  }
}

/// Invalid batches of a faulty leader after valid ones. None may enter the log, because a node that
/// cannot apply a committed batch can never start again.
@Suite struct SoundBatchTests {
  private let cluster: SimulatedReplicas
  private let follower: NodeID
  private let liar: NodeID

  init() throws {
    cluster = SimulatedReplicas(count: 3, seed: 5)
    let leader = try #require(cluster.runUntilLed())
    (follower, liar) = (cluster.ids.first { $0 != leader }!, leader)
    for number in 0..<3 { _ = cluster.submit(draft(UInt64(number)), at: leader) }
    cluster.run(ticks: 40)
    #expect(cluster.applied(follower) == 3)
  }

  private var raft: RaftNode { cluster.boxes[follower]!.replica.raft }

  /// Sends a batch that follows the last one, with its fields modified by `change`. Returns whether
  /// the follower accepted it.
  private func takes(
    _ records: [UInt8], count: Int, _ change: (inout BatchFields) -> Void = { _ in }
  ) throws -> Bool {
    let last = cluster.disks[follower]!.written.last!
    var fields = last.header.fields
    (fields.index, fields.previousHash) = (last.index.next, last.header.hash)
    (fields.startsSegment, fields.changesMembers) = (false, false)
    (fields.firstSequence, fields.count) = (last.header.sequenceAfter, count)
    change(&fields)
    var builder = BatchBuilder()
    let batch = try builder.build(fields, records: records)
    let request = AppendRequest(
      term: raft.term, previous: raft.last, commit: .zero, entryTerms: [batch.term])
    let before = raft.last
    cluster.feed(.receive(.append(request, batches: [batch]), from: liar), to: follower)
    #expect(cluster.halts.isEmpty)
    return raft.last != before
  }

  private func membership(
    _ voters: [UInt16], outgoing: [UInt16] = [], learners: [UInt16] = []
  ) -> [UInt8] {
    let stamp = cluster.disks[follower]!.written.last!.header.fields.stamp
    let change = MembershipChange(
      stamp: stamp, voters: voters.map { NodeID($0) }, outgoing: outgoing.map { NodeID($0) },
      learners: learners.map { NodeID($0) },
      members: Set(voters + outgoing + learners).sorted().map {
        ClusterMember(id: NodeID($0), peerAddress: "h\($0):1", publicKey: [])
      })
    var writer = ByteWriter()
    change.encode(into: &writer)
    return writer.bytes
  }

  private var payment: [UInt8] {
    cluster.disks[follower]!.written.last { $0.header.count == 1 }!.records
  }

  @Test func `a batch without events is accepted`() throws { #expect(try takes([], count: 0)) }

  @Test func `a batch with a payment is accepted`() throws { #expect(try takes(payment, count: 1)) }

  @Test func `a batch with a valid change of members is accepted`() throws {
    #expect(
      try takes(membership([1, 2, 4], outgoing: [1, 2, 3]), count: 1) { $0.changesMembers = true })
  }

  @Test func `batches with wrong sequences, counts or records are refused`() throws {
    #expect(try !takes(payment, count: 1) { $0.firstSequence = $0.firstSequence.next })
    #expect(try !takes(payment, count: 1) { $0.firstSequence = EventSequence(1) })
    // Nobody can make a batch whose records do not match its header.
    for (records, count) in [
      (payment, 2), (payment + payment, 1), ([9, 9, 9, 9], 1), (Array(payment.dropLast()), 1),
    ] {
      #expect(throws: BatchError.invalidRecords) { _ = try takes(records, count: count) }
    }
    let position = ReachedIndices(
      arrived: .zero, arrivedTerm: .zero, durable: .zero, committed: .zero, applied: .zero)
    let mark = ProgressMark(
      position: position,
      reading: cluster.disks[follower]!.written.last!.header.fields.stamp.reading,
      monotonicNanoseconds: 5)
    var writer = ByteWriter()
    LogProgress(node: follower, start: position, marks: [mark]).encode(into: &writer)
    #expect(try !takes(writer.bytes, count: 1), "a journal's record")
  }

  @Test func `invalid changes of members are refused`() throws {
    func takes(_ record: [UInt8], flag: Bool = true) throws -> Bool {
      try self.takes(record, count: 1) { $0.changesMembers = flag }
    }
    // The header does not announce the change of members, or announces one that the records do not
    // contain.
    #expect(try !takes(membership([1, 2, 4], outgoing: [1, 2, 3]), flag: false))
    #expect(try !takes(payment))
    // A change of all voters without a joint configuration; or a joint one with wrong old voters.
    #expect(try !takes(membership([4, 5, 6])))
    #expect(try !takes(membership([4, 5, 6], outgoing: [1, 2])))
    #expect(try !takes(membership([1])))
  }

  @Test func `only a voter can lead, and only one per term`() throws {
    #expect(
      try takes(membership([1, 2, 3], learners: [4]), count: 1) { $0.changesMembers = true })
    let before = raft.term
    let heartbeat = RaftMessage.heartbeatRequest(term: before.next, commit: .zero, round: 1)
    cluster.feed(.receive(.raft(heartbeat), from: NodeID(4)), to: follower)
    #expect(raft.term == before && raft.leader == liar)
    let other = try #require(cluster.ids.first { $0 != follower && $0 != liar })
    cluster.feed(.receive(.raft(heartbeat), from: other), to: follower)
    #expect(raft.term == before.next && raft.leader == other)
    cluster.feed(.receive(.raft(heartbeat), from: liar), to: follower)
    #expect(raft.leader == other)
  }
}

/// A learner has no vote. An attacker with its key cannot force an election.
@Suite struct LearnerTests {
  private let cluster: SimulatedReplicas
  private let leader: NodeID
  private let follower: NodeID
  private let learner = NodeID(4)

  init() throws {
    cluster = SimulatedReplicas(count: 3, spare: 1, seed: 6)
    let leader = try #require(cluster.runUntilLed())
    self.leader = leader
    follower = cluster.ids.first { $0 != leader }!
    cluster.run(ticks: 30)
    let member = ClusterMember(id: learner, peerAddress: "node4:1")
    _ = cluster.administer(.addLearner(member), at: leader)
    cluster.run(ticks: 100)
    #expect(raft.membership.learners == [learner])
  }

  private var raft: RaftNode { cluster.boxes[follower]!.replica.raft }

  private func say(_ message: RaftMessage, to node: NodeID? = nil) {
    cluster.feed(.receive(.raft(message), from: learner), to: node ?? follower)
  }

  @Test func `a learner's vote requests, terms and timeoutNow are ignored`() {
    let (term, last) = (raft.term, raft.last)
    for node in [leader, follower] {
      say(.voteRequest(term: term.next, last: last, transfer: true), to: node)
      say(.preVoteRequest(term: term.next, last: last), to: node)
      say(.timeoutNow(term: term), to: node)
      say(.heartbeatRequest(term: term.next, commit: .zero, round: 1), to: node)
    }
    say(.heartbeatResponse(term: term.next, round: 1), to: follower)
    cluster.run(ticks: 50)
    #expect(raft.term == term && cluster.leader == leader)
  }

  /// A learner that lost entries starts a new term. It must be able to follow again, but a faulty
  /// one must not start elections all the time.
  @Test func `a learner that stays in a later term makes the leader lead again, but not often`() {
    let (term, later) = (raft.term, Term(raft.term.rawValue + 3))
    for _ in 0..<5 {
      say(.heartbeatResponse(term: later, round: 1), to: leader)
      cluster.run(ticks: 50)
      #expect(raft.term == term && cluster.leader == leader)
    }
    cluster.run(ticks: 1000)
    say(.heartbeatResponse(term: later, round: 1), to: leader)
    cluster.run(ticks: 50)
    #expect(raft.term == later.next && cluster.leader == leader)
  }

  /// The learner may have become a voter and leader through entries that this node missed.
  @Test func `a node without a leader for a long time follows a learner`() throws {
    cluster.isolate(follower)
    for _ in 0..<2000 { cluster.tick() }
    let term = Term(raft.term.rawValue + 5)
    for round in 1...20 {
      say(.heartbeatRequest(term: term, commit: .zero, round: UInt64(round)))
      #expect(raft.leader == learner, "round \(round)")
      cluster.tick()
    }
  }
}

/// Which key and data directory belong to each node number.
@Suite struct AdmissionTests {
  private func identity(_ number: UInt8, directoryID: UInt64? = nil) -> PeerIdentity {
    PeerIdentity(
      directoryID: directoryID ?? UInt64(number) * 11, start: 1,
      publicKey: [UInt8](repeating: number, count: 32)
    )
  }

  private func cluster(pins: [UInt16: UInt8] = [:]) throws -> SimulatedReplicas {
    let cluster = SimulatedReplicas(count: 3, spare: 1, seed: 9) { configuration in
      let own = configuration.raft.id.rawValue
      configuration.directoryID = UInt64(own) * 11
      configuration.publicKey = [UInt8](repeating: UInt8(own), count: 32)
      if own == 4 { configuration.members = [ClusterMember(id: NodeID(1), peerAddress: "h1:1")] }
      for position in configuration.members.indices {
        guard let pin = pins[configuration.members[position].id.rawValue] else { continue }
        configuration.members[position].publicKey = [UInt8](repeating: pin, count: 32)
      }
    }
    return cluster
  }

  @Test func `without a key in the log the configured or the first proved key counts`() throws {
    let pinned = try cluster(pins: [2: 2])
    let one = pinned.boxes[NodeID(1)]!
    #expect(one.replica.admission(of: NodeID(2), identity(2)) == .admitted)
    #expect(one.replica.admission(of: NodeID(2), identity(7)) == .refused(.otherKey))
    #expect(one.replica.admission(of: NodeID(3), identity(3)) == .admitted)
    pinned.feed(.peerConnected(NodeID(3), identity(3)), to: NodeID(1))
    #expect(
      pinned.notes.contains { if case .keyTaken(of: NodeID(3), _) = $0 { true } else { false } })
    #expect(
      one.replica.admission(of: NodeID(3), identity(8, directoryID: 33)) == .refused(.otherKey))
    #expect(one.replica.admission(of: NodeID(3), identity(8)) == .refused(.otherDirectory))
    // With configured keys, an unlisted number is unknown.
    #expect(one.replica.admission(of: NodeID(9), identity(9)) == .unknown)
    // A key or directory of another node number.
    #expect(one.replica.admission(of: NodeID(2), identity(3)) == .refused(.identityOfAnother))
    #expect(
      one.replica.admission(of: NodeID(2), identity(2, directoryID: 33))
        == .refused(.identityOfAnother))
  }

  @Test func `a joining node accepts members introduced by a configured member`() throws {
    let cluster = try cluster()
    let joining = cluster.boxes[NodeID(4)]!
    let isOpen = joining.replica.takesUnlisted
    #expect(isOpen)
    #expect(joining.replica.admission(of: NodeID(9), identity(9)) == .unknown)
    let stamp = Stamp(
      reading: ClockReading(
        rawNanoseconds: 1, correctionNanoseconds: 0, boundNanoseconds: 1, epoch: 1,
        status: .synchronized, reference: .cluster), hybrid: .zero, node: NodeID(1))
    let change = MembershipChange(
      stamp: stamp, voters: [NodeID(1), NodeID(9)], outgoing: [], learners: [],
      members: [
        ClusterMember(id: NodeID(1), peerAddress: "h1:1", publicKey: identity(1).publicKey),
        ClusterMember(id: NodeID(9), peerAddress: "h9:1", publicKey: identity(9).publicKey),
      ])
    // An unknown node cannot introduce members.
    joining.replica.learnMembers(change, from: NodeID(8))
    #expect(joining.replica.admission(of: NodeID(9), identity(9)) == .unknown)
    joining.replica.learnMembers(change, from: NodeID(1))
    #expect(joining.replica.admission(of: NodeID(9), identity(9)) == .admitted)
    #expect(joining.replica.admission(of: NodeID(9), identity(7)) == .unknown)
  }

  @Test func `keys in the log count, and former members are remembered`() throws {
    let cluster = try cluster()
    for one in cluster.ids.prefix(3) {
      for other in cluster.ids.prefix(3) where other != one {
        cluster.feed(.peerConnected(other, identity(UInt8(other.rawValue))), to: one)
      }
    }
    _ = try #require(cluster.runUntilLed())
    cluster.run(ticks: 100)
    let replica = cluster.boxes[NodeID(1)]!
    let members = try #require(replica.replica.state.cluster.membership?.members)
    #expect(members.map(\.publicKey.first) == [1, 2, 3])
    #expect(replica.replica.admission(of: NodeID(2), identity(2)) == .admitted)
    #expect(
      replica.replica.admission(of: NodeID(2), identity(6, directoryID: 22)) == .refused(.otherKey))
    #expect(
      replica.replica.admission(of: NodeID(2), identity(2, directoryID: 5))
        == .refused(.otherDirectory))
    #expect(replica.replica.admission(of: NodeID(9), identity(9)) == .unknown)
    var facts = replica.replica.state.cluster
    var change = try #require(facts.membership)
    change.voters.removeAll { $0 == NodeID(3) }
    change.members.removeAll { $0.id == NodeID(3) }
    change.change(&facts, at: EventSequence(50))
    #expect(facts.former.map(\.id) == [NodeID(3)] && facts.former[0].directoryID == 33)
  }
}
