import Bytes
import Raft

// Faults, and operators' requests during them.

extension SimulatedCluster {
  mutating func disturb() throws(Violation) {
    // Faults of leaders find the most bugs.
    let leading = nodes.indices.filter { nodes[$0].raft?.role == .leader }
    let any = Int.random(in: nodes.indices, using: &generator)
    let position = chance(50, of: 100) ? leading.randomElement(using: &generator) ?? any : any
    switch Int.random(in: 0..<26, using: &generator) {
    case 0...2: sides = nodes.map { _ in Int.random(in: 0...1, using: &generator) }
    // A node that was isolated is now with the other nodes. Logs that diverged meet without their
    // leader.
    case 3...6: sides = nodes.indices.map { $0 == position ? 1 : 0 }
    case 7...8: sides = [Int](repeating: 0, count: nodes.count)
    case 9...11: try crash(position)
    case 12: for position in nodes.indices where chance(70, of: 100) { try crash(position) }
    case 13...16:
      for position in nodes.indices where nodes[position].raft == nil { start(position) }
    case 17...19:
      let target = chance(50, of: 100) ? nodes.randomElement(using: &generator)?.id : nil
      if nodes[position].raft != nil { try step(position, .transferLeadership(to: target)) }
    case 20...21:
      try loseTail(any)
      // The nodes that hold the lost entries may crash too.
      for leader in leading where chance(50, of: 100) { try crash(leader) }
    case 22...24: for leader in leading { try changeMembers(leader) }
    default:
      if nodes[position].raft != nil { try step(position, .unreachable(nodes[any].id)) }
    }
  }

  /// Stops a node. Disk tasks that are not finished are lost; a write may be partly done.
  mutating func crash(_ position: Int) throws(Violation) {
    guard nodes[position].raft != nil else { return }
    faultCounts.crashes += 1
    if case .write(let entries, _) = nodes[position].disk.first {
      let kept = Int.random(in: 0...entries.count, using: &generator)
      nodes[position].diskEntries += entries.prefix(kept)
    }
    nodes[position].disk = []
    nodes[position].raft = nil
  }

  /// A crash after which the disk lacks entries that the node had acknowledged. Raft tolerates that
  /// on one node at a time, if the node knows of the loss.
  mutating func loseTail(_ position: Int) throws(Violation) {
    guard !nodes.contains(where: { $0.suspectDisk != nil }) else { return }
    // The other nodes must be able to elect a leader without this one.
    let isEnough = nodes.compactMap(\.raft?.membership).allSatisfy { membership in
      membership.voters.count != 1 && membership.voters.count != 2
        && membership.outgoing.count != 1 && membership.outgoing.count != 2
    }
    guard isEnough, nodes.allSatisfy({ $0.raft != nil }) else { return }
    try crash(position)
    let count = Int.random(in: 0...min(5, nodes[position].diskEntries.count), using: &generator)
    nodes[position].diskEntries.removeLast(count)
    nodes[position].diskCommit = min(
      nodes[position].diskCommit, nodes[position].diskEntries.count)
    let term = nodes[position].diskVotingState.term
    guard term > .zero else { return }
    nodes[position].suspectDisk = term
    nodes[position].diskVotingState = VotingState(term: term.next, vote: nil)
    faultCounts.losses += 1
  }

  mutating func start(_ position: Int) {
    let node = nodes[position]
    let (log, memberships) = node.recovered(initial)
    let commit = chance(50, of: 100) ? node.diskCommit : 0
    nodes[position].entries = node.diskEntries
    nodes[position].commit = commit
    nodes[position].ticksOverdue = 0
    nodes[position].raft = RaftNode(
      configuration: .hasty(
        node.id, initial: memberships.entries[0].membership, entriesMax: entriesMax,
        leaseTicks: leaseTicks),
      votingState: node.diskVotingState, log: log, commit: LogIndex(UInt64(commit)),
      memberships: memberships, voteRestriction: node.suspectDisk, random: generator.next())
  }

  /// A leader changes the members at random: some nodes become voters, some learners, some leave.
  mutating func changeMembers(_ position: Int) throws(Violation) {
    guard let raft = nodes[position].raft else { return }
    var voters = raft.membership.voters
    var learners = raft.membership.learners
    for id in nodes.map(\.id) where chance(30, of: 100) {
      voters.removeAll { $0 == id }
      learners.removeAll { $0 == id }
      switch Int.random(in: 0...2, using: &generator) {
      case 0: learners.append(id)
      case 1: voters.append(id)
      default: break
      }
    }
    // A node that just lost acknowledged entries must not become a voter whose vote is needed. A
    // leader that does not know of the loss cannot prevent that.
    guard voters.count >= 3 || !nodes.contains(where: { $0.suspectDisk != nil }) else { return }
    guard let change = try? raft.membershipChange(voters: voters, learners: learners)
    else { return }
    faultCounts.changes += 1
    if !voters.contains(raft.id) { faultCounts.removals += 1 }
    try propose(position, 1, change)
  }
}
