import Bytes
import Raft

/// A cluster controlled by the commands of a transcript. Messages are delivered in order, disks
/// work at once or wait for a command, and every effect is written as a line of text.
struct TranscriptCluster {
  /// Most messages of one delivery. More mean that the nodes send messages endlessly.
  private static let deliveriesMax = 5000

  private(set) var nodes: [SimulatedNode] = []
  private(set) var lines: [String] = []
  /// Messages in transit, oldest first.
  private var packets: [Packet] = []
  /// Nodes whose disk works only on command.
  private var slowDisks: Set<NodeID> = []
  /// Pairs of nodes that cannot exchange messages.
  private var cut: Set<[NodeID]> = []
  private var initial = Membership.none
  private var leaseTicks = 0

  /// Returns the lines written since the last call.
  mutating func takeLines() -> [String] {
    defer { lines = [] }
    return lines
  }

  // MARK: Nodes

  /// Creates `count` voters, and `spare` nodes that are not in the configuration.
  mutating func create(count: Int, spare: Int, leaseTicks: Int) {
    initial = .voters(UInt16(count))
    self.leaseTicks = leaseTicks
    nodes = (1...(count + spare)).map { SimulatedNode(id: NodeID(UInt16($0))) }
    for position in nodes.indices { start(position) }
  }

  /// Gives a node a log from before the scenario.
  mutating func setLog(_ id: NodeID, term: UInt64, terms: [UInt64]) {
    let position = position(id)
    nodes[position].diskEntries = terms.map { SimulatedEntry(term: Term($0), value: 0) }
    nodes[position].diskVotingState = VotingState(term: Term(term), vote: nil)
    start(position)
  }

  mutating func crash(_ id: NodeID) {
    nodes[position(id)].raft = nil
    nodes[position(id)].disk = []
  }

  mutating func restart(_ id: NodeID) { start(position(id)) }

  /// A crash in which the disk loses its last entries. The node restarts and knows of the loss.
  mutating func loseTail(_ id: NodeID, count: Int) {
    crash(id)
    let position = position(id)
    nodes[position].diskEntries.removeLast(count)
    let term = nodes[position].diskVotingState.term
    nodes[position].suspectDisk = term
    nodes[position].diskVotingState = VotingState(term: term.next, vote: nil)
    start(position)
  }

  private mutating func start(_ position: Int) {
    let node = nodes[position]
    let (log, memberships) = node.recovered(initial)
    nodes[position].entries = node.diskEntries
    nodes[position].raft = RaftNode(
      configuration: .test(
        node.id, initial: memberships.entries[0].membership, leaseTicks: leaseTicks),
      votingState: node.diskVotingState, log: log, commit: .zero, memberships: memberships,
      voteRestriction: node.suspectDisk, random: UInt64(node.id.rawValue))
  }

  private func position(_ id: NodeID) -> Int { Int(id.rawValue) - 1 }

  // MARK: The network

  /// Delivers messages until none is left.
  mutating func deliverAll() {
    for _ in 0..<Self.deliveriesMax {
      guard !packets.isEmpty else { return }
      deliver(packets.removeFirst())
    }
    lines.append("the nodes send messages without end")
  }

  /// Delivers the messages now in transit from one node to another.
  mutating func deliver(from: NodeID, to: NodeID) {
    let due = packets.filter { $0.from == from && $0.to == to }
    packets.removeAll { $0.from == from && $0.to == to }
    for packet in due { deliver(packet) }
  }

  /// Loses the messages now in transit from one node to another.
  mutating func drop(from: NodeID, to: NodeID) {
    packets.removeAll { $0.from == from && $0.to == to }
  }

  /// Cuts the nodes of different sides off from each other. Messages in transit between them are
  /// lost.
  mutating func partition(_ sides: [[NodeID]]) {
    for (number, side) in sides.enumerated() {
      for other in sides.dropFirst(number + 1) {
        for left in side { for right in other { cut.formUnion([[left, right], [right, left]]) } }
      }
    }
    packets.removeAll { cut.contains([$0.from, $0.to]) }
  }

  mutating func heal() { cut = [] }

  private mutating func deliver(_ packet: Packet) {
    step(packet.to, .receive(packet.message, from: packet.from), payload: packet.payload)
  }

  private mutating func post(_ message: RaftMessage, from position: Int, to: NodeID) {
    var payload: [SimulatedEntry] = []
    if case .appendRequest(let request) = message {
      let start = Int(request.previous.index.rawValue)
      payload = Array(nodes[position].entries[start..<(start + request.entryTerms.count)])
    }
    let id = nodes[position].id
    let isLost = cut.contains([id, to])
    lines.append("\(id.rawValue) → \(to.rawValue): \(message.text)\(isLost ? " (lost)" : "")")
    guard !isLost else { return }
    packets.append(Packet(due: 0, from: id, to: to, message: message, payload: payload))
  }

  // MARK: The disks

  mutating func setDisk(_ id: NodeID, isSlow: Bool) {
    if isSlow { slowDisks.insert(id) } else { slowDisks.remove(id) }
    if !isSlow { persist(id) }
  }

  /// Carries out all tasks that wait for a disk.
  mutating func persist(_ id: NodeID) {
    let position = position(id)
    while !nodes[position].disk.isEmpty, nodes[position].raft != nil {
      switch nodes[position].disk.removeFirst() {
      case .votingState(let votingState): nodes[position].diskVotingState = votingState
      case .truncate(let from): nodes[position].diskEntries.removeSubrange((from - 1)...)
      case .write(let entries, let last):
        nodes[position].diskEntries += entries
        step(id, .persisted(last))
      case .send(let message, let to): post(message, from: position, to: to)
      }
    }
  }

  // MARK: Inputs and effects

  /// Proposes entries at a node, as a client of the leader would.
  mutating func propose(_ id: NodeID, count: Int, _ membership: Membership? = nil) {
    let position = position(id)
    guard let raft = nodes[position].raft, raft.role == .leader, !raft.isTransferring else {
      step(id, .propose(count: count))
      return
    }
    let entry = SimulatedEntry(term: raft.term, value: 0, membership: membership)
    nodes[position].entries += [SimulatedEntry](repeating: entry, count: count)
    let last = EntryID(
      index: LogIndex(UInt64(nodes[position].entries.count)), term: raft.term)
    nodes[position].disk.append(
      .write([SimulatedEntry](repeating: entry, count: count), upTo: last))
    step(id, membership.map { .proposeMembership($0) } ?? .propose(count: count))
  }

  /// Processes one input and carries out its effects, as the caller of the core must.
  mutating func step(_ id: NodeID, _ input: RaftInput, payload: [SimulatedEntry] = []) {
    let position = position(id)
    var effects: [RaftEffect] = []
    nodes[position].raft?.step(input.naming(payload), into: &effects)
    var hasWon = false
    for effect in effects { carryOut(effect, at: position, payload, &hasWon) }
    if nodes[position].raft?.voteRestriction == nil { nodes[position].suspectDisk = nil }
    if hasWon { propose(id, count: 1) }
    if let due = nodes[position].raft?.membershipDue { propose(id, count: 1, due) }
    if !slowDisks.contains(id) { persist(id) }
  }

  private mutating func carryOut(
    _ effect: RaftEffect, at position: Int, _ payload: [SimulatedEntry], _ hasWon: inout Bool
  ) {
    switch effect {
    case .send(let message, let to): return post(message, from: position, to: to)
    case .sendEntries(let request, let to):
      return post(.appendRequest(request), from: position, to: to)
    case .sendAfterPersist(let message, let to):
      return nodes[position].disk.append(.send(message, to: to))
    case .persistVotingState(let state): nodes[position].disk.append(.votingState(state))
    case .truncate(let from):
      nodes[position].entries.removeSubrange((Int(from.rawValue) - 1)...)
      nodes[position].disk.append(.truncate(from: Int(from.rawValue)))
    case .append(let range):
      let entries = Array(payload.suffix(range.count))
      nodes[position].entries += entries
      let term = entries.last?.term ?? .zero
      nodes[position].disk.append(
        .write(entries, upTo: EntryID(index: range.last, term: term)))
    case .roleChanged(.leader, _, _): hasWon = true
    case .commit, .roleChanged, .proposalDropped, .membershipChanged, .readReady, .readFailed,
      .transferEnded:
      break
    }
    lines.append("\(nodes[position].id.rawValue) \(effect.text)")
  }

  /// Proposes a change of members, or writes why the leader refuses it.
  mutating func changeMembers(_ id: NodeID, voters: [NodeID], learners: [NodeID]) {
    guard let raft = nodes[position(id)].raft else { return }
    do throws(MembershipRefusal) {
      propose(id, count: 1, try raft.membershipChange(voters: voters, learners: learners))
    } catch {
      lines.append("\(id.rawValue) refuses the change: \(error.text)")
    }
  }

  /// Writes the state of each node.
  mutating func status() {
    for node in nodes { lines.append("\(node.id.rawValue) \(node.raft?.text ?? "is down")") }
  }
}
