import Bytes
import Raft
import Testing

/// Configurations and their majorities, compared with simple models.
@Suite struct MembershipTests {
  @Test func `members contains each node once, in order`() {
    let membership = Membership(
      voters: [nodeC, nodeA], outgoing: [nodeB, nodeA], learners: [nodeD, nodeB])
    #expect(membership.members == [nodeA, nodeB, nodeC, nodeD])
    #expect(membership.isJoint)
    #expect(membership.isVoter(nodeB))
    #expect(!membership.isVoter(nodeD))
    #expect(Membership.none.members.isEmpty)
  }

  @Test func `a node has one role and the lists have a limit`() {
    let many = (1...16).map { NodeID(UInt16($0)) }
    func canBe(_ voters: [NodeID], _ outgoing: [NodeID] = [], _ learners: [NodeID] = []) -> Bool {
      Membership.canBe(voters: voters, outgoing: outgoing, learners: learners)
    }
    #expect(canBe([nodeA], [nodeA, nodeB], [nodeB]))
    #expect(canBe(Array(many.prefix(15)), Array(many.prefix(15)), [many[15]]))
    #expect(!canBe([nodeA, nodeA]))
    #expect(!canBe([nodeA], [nodeB, nodeB]))
    #expect(!canBe([nodeA], [], [nodeB, nodeB]))
    #expect(!canBe([nodeA], [], [nodeA]))
    #expect(!canBe(many))
    #expect(!canBe([nodeA], many))
    #expect(!canBe([], [], many))
  }

  /// A random selection of up to 15 of the nodes 1 to 20.
  private func some(_ generator: inout SeededGenerator, atLeast: Int) -> [NodeID] {
    let all = (1...20).map { NodeID(UInt16($0)) }.shuffled(using: &generator)
    return Array(all.prefix(Int.random(in: atLeast...15, using: &generator)))
  }

  @Test func `joint majorities match a simple count`() {  // Raft §6
    for seed in UInt64(0)..<500 {
      var generator = SeededGenerator(seed: seed)
      let voters = some(&generator, atLeast: 1)
      let outgoing = Bool.random(using: &generator) ? some(&generator, atLeast: 1) : []
      let learners = some(&generator, atLeast: 0).filter { !voters.contains($0) }
      let membership = Membership(voters: voters, outgoing: outgoing, learners: learners)
      let own = NodeID(UInt16.random(in: 1...20, using: &generator))
      let voterSet = VoterSet(membership, own: own, departing: some(&generator, atLeast: 0))
      let values = voterSet.ids.map { _ in UInt64.random(in: 0...6, using: &generator) }
      func value(_ id: NodeID) -> UInt64 { voterSet.position(of: id).map { values[$0] } ?? 0 }
      func isMajority(_ set: [NodeID], _ holds: (NodeID) -> Bool) -> Bool {
        set.isEmpty || 2 * set.count(where: holds) > set.count
      }
      func agree(_ holds: (NodeID) -> Bool) -> Bool {
        isMajority(voters, holds) && isMajority(outgoing, holds)
      }
      let agreed = (UInt64(0)...6).last { index in agree { value($0) >= index } }
      #expect(voterSet.agreedValue { values[$0] } == agreed, "seed \(seed)")
      #expect(voterSet.agreedIndex { LogIndex(values[$0]) }.rawValue == agreed, "seed \(seed)")
      #expect(voterSet.hasMajority { values[$0] >= 3 } == agree { value($0) >= 3 }, "seed \(seed)")
      func bits(_ isIn: (UInt64) -> Bool) -> UInt64 {
        voterSet.ids.indices.reduce(0) { $0 | (isIn(values[$1]) ? 1 << UInt64($1) : 0) }
      }
      let outcome = voterSet.outcome(granted: bits { $0 >= 4 }, refused: bits { $0 == 0 })
      let expected: VoterSet.Outcome =
        agree { value($0) >= 4 } ? .won : agree { value($0) > 0 } ? .open : .lost
      #expect(outcome == expected, "seed \(seed)")
      #expect(voterSet.voters == voterSet.ids.filter(membership.isVoter), "seed \(seed)")
      #expect(voterSet.ids[voterSet.ownPosition] == own, "seed \(seed)")
    }
  }

  @Test func `departing nodes are listed and not counted`() {
    let voterSet = VoterSet(
      Membership(voters: [nodeA, nodeB]), own: nodeA, departing: [nodeB, nodeC])
    #expect(voterSet.ids == [nodeA, nodeB, nodeC])
    #expect(voterSet.hasDeparting)
    #expect(!voterSet.isVoter(2))
    #expect(!VoterSet(.voters(3), own: nodeA, departing: [nodeC]).hasDeparting)
  }

  @Test func `a single voter is alone, and no voters means no majority`() {
    #expect(VoterSet(.voters(1), own: nodeA).isAlone)
    #expect(!VoterSet(.voters(1), own: nodeB).isAlone)
    #expect(!VoterSet(Membership(voters: [nodeA], outgoing: [nodeA, nodeB]), own: nodeA).isAlone)
    let nobody = VoterSet(.none, own: nodeA)
    #expect(!nobody.isAlone)
    #expect(!nobody.hasMajority { _ in true })
    #expect(nobody.agreedValue { _ in 9 } == 0)
  }

  @Test func `the list of configurations follows the log`() {  // Raft §6
    for seed in UInt64(0)..<300 {
      var generator = SeededGenerator(seed: seed)
      var log = MembershipLog(initial: .voters(1))
      var model = log.entries
      var commit: UInt64 = 0
      var last: UInt64 = 0
      for _ in 0..<30 {
        switch Int.random(in: 0..<3, using: &generator) {
        case 0:
          last += UInt64.random(in: 1...3, using: &generator)
          let entry = MembershipEntry(
            index: LogIndex(last), membership: .voters(UInt16.random(in: 1...9, using: &generator)))
          log.append(entry)
          model.append(entry)
        case 1 where last > commit:
          let from = UInt64.random(in: (commit + 1)...last, using: &generator)
          let isInUse = model.last.map { $0.index.rawValue >= from } ?? false
          model.removeAll { $0.index.rawValue >= from }
          last = from - 1
          #expect(log.truncate(from: LogIndex(from)) == isInUse, "seed \(seed)")
        default:
          commit = UInt64.random(in: commit...max(commit, last), using: &generator)
          log.compact(committed: LogIndex(commit))
        }
        #expect(log.current == model.last, "seed \(seed)")
        #expect(log.entries.count == 1 || log.previous == model.dropLast().last, "seed \(seed)")
        // The log keeps the configurations that a truncation can restore, and no others.
        let needed = model.last { $0.index.rawValue <= commit }
        #expect(log.entries.contains { $0 == needed }, "seed \(seed)")
        #expect(
          Array(log.entries.suffix(model.count { $0.index.rawValue > commit }))
            == model.filter { $0.index.rawValue > commit }, "seed \(seed)")
      }
    }
  }
}

/// One test for each reason to refuse a change.
@Suite struct MembershipRefusalTests {
  private let three = Membership.voters(3).voters

  private func refusal(
    _ node: RaftNode, _ voters: [NodeID], _ learners: [NodeID] = []
  ) -> MembershipRefusal? {
    do throws(MembershipRefusal) {
      _ = try node.membershipChange(voters: voters, learners: learners)
      return nil
    } catch {
      return error
    }
  }

  @Test func `a change is refused without leadership or during a transfer`() {
    var node = RaftNode.test(log: [1, 1], commit: 2)
    #expect(refusal(node, three, [nodeD]) == .notReady)
    node.win()
    // Thesis §4.1, the bug of single-server changes: a change by another leader may be committed.
    #expect(refusal(node, three, [nodeD]) == .notReady)
    node.take(.propose(count: 1))
    node.take(.persisted(node.last))
    node.takeAck(3, from: nodeB)
    #expect(refusal(node, three, [nodeD]) == nil)
    node.take(.transferLeadership(to: nodeB))
    #expect(refusal(node, three, [nodeD]) == .notReady)
  }

  @Test func `a change is refused while another is in progress`() throws {
    var node = RaftNode.test()
    node.winAndSettle()
    try node.change(voters: three, learners: [nodeD])
    #expect(refusal(node, three) == .changing)
    #expect(node.take(.proposeMembership(.voters(3))) == [.proposalDropped(count: 1)])
    #expect(node.membership == Membership(voters: three, learners: [nodeD]))
    node.takeAck(3, from: nodeB)
    #expect(refusal(node, three) == nil)
    try node.change(voters: [nodeA, nodeB])
    for peer in [nodeB, nodeC] { node.takeAck(node.last.index.rawValue, from: peer) }
    // The joint configuration is committed; the final one must be written next.
    #expect(refusal(node, three) == .changing)
  }

  @Test func `invalid lists are refused`() {
    var node = RaftNode.test()
    node.winAndSettle()
    #expect(refusal(node, [nodeA, nodeA]) == .malformed)
    #expect(refusal(node, three, [nodeC]) == .malformed)
    #expect(refusal(node, (1...16).map { NodeID(UInt16($0)) }) == .malformed)
    #expect(refusal(node, [], [nodeA]) == .noVoters)
    #expect(refusal(node, [nodeC, nodeB, nodeA]) == .unchanged)
  }

  @Test func `a new voter must be a learner that has nearly caught up`() throws {  // thesis §4.2.1
    var node = RaftNode.test()
    node.winAndSettle()
    #expect(refusal(node, three + [nodeD]) == .notLearner(nodeD))
    try node.change(voters: three, learners: [nodeD])
    for peer in [nodeB, nodeC] { node.takeAck(3, from: peer) }
    node.take(.propose(count: 126))
    for peer in [nodeB, nodeC] { node.takeAck(129, from: peer) }
    #expect(refusal(node, three + [nodeD]) == .behind(nodeD, entryCount: 129))
    // A small lag is not enough: the learner must hold an entry of this term.
    node.takeAck(1, from: nodeD)
    #expect(refusal(node, three + [nodeD]) == .behind(nodeD, entryCount: 128))
    node.takeAck(2, from: nodeD)
    #expect(refusal(node, three + [nodeD]) == nil)
  }

  @Test func `a majority of the new voters must be reachable`() {
    var node = RaftNode.test()
    node.winAndSettle()
    #expect(refusal(node, [nodeA, nodeC]) == nil)
    for _ in 0..<10 {
      node.takeAck(2, from: nodeB)
      node.take(.tick)
    }
    #expect(refusal(node, [nodeA, nodeC]) == .wouldStop)
    #expect(refusal(node, [nodeA, nodeB]) == nil)
  }

  @Test func `a majority of the new voters must hold an entry of the term`() {
    // A node that abstains from votes does not count as one that can vote.
    var node = RaftNode.test()
    node.win()
    node.take(.propose(count: 1))
    node.take(.persisted(node.last))
    node.takeAck(2, from: nodeB)
    node.takeAck(1, from: nodeC)
    #expect(refusal(node, [nodeA, nodeC]) == .wouldStop)
    #expect(refusal(node, [nodeA, nodeB]) == nil)
  }
}
