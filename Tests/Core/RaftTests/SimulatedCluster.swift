import Bytes
import Raft

/// A property that the random test found violated.
struct Violation: Error, CustomStringConvertible {
  let description: String
  init(_ description: String) { self.description = description }
}

/// A cluster in one process, driven by one seed. Checks the properties of Raft figure 3 at every
/// effect.
struct SimulatedCluster {
  var generator: SeededGenerator
  var nodes: [SimulatedNode]
  var packets: [Packet] = []
  var now = 0
  var faultSchedule: FaultSchedule
  /// The side of the partition of each node. Nodes on different sides do not receive each other's
  /// messages.
  var sides: [Int]
  /// Most entries in one append. With a small limit, a new leader sends old entries without its
  /// own.
  let entriesMax: Int
  var faultCounts = FaultCounts()
  /// Whether leaders receive proposals.
  var hasClients = true
  let initial: Membership
  let leaseTicks: Int
  var nextValue: UInt64 = 1
  /// The number of committed entries when each read started, by context.
  var reads: [UInt64: Int] = [:]
  /// The leader of each term.
  var leaders: [Term: NodeID] = [:]
  /// The vote of each node in each term, as the node sent it.
  var votes: [Term: [NodeID: NodeID]] = [:]
  /// All committed entries, each with the term in which it was first committed.
  var committed: [(entry: SimulatedEntry, term: Term)] = []

  /// `count` initial voters, and `spare` nodes that can be added.
  init(count: Int, spare: Int = 0, seed: UInt64) {
    generator = SeededGenerator(seed: seed)
    faultSchedule = .random(&generator)
    entriesMax = Int.random(in: 1...4, using: &generator)
    leaseTicks = Bool.random(using: &generator) ? 5 : 0
    initial = .voters(UInt16(count))
    sides = [Int](repeating: 0, count: count + spare)
    nodes = (1...count + spare).map { SimulatedNode(id: NodeID(UInt16($0))) }
    for position in nodes.indices { start(position) }
  }

  /// Runs `count` ticks.
  mutating func run(ticks count: Int) throws(Violation) {
    for _ in 0..<count {
      now += 1
      if chance(faultSchedule.disturbances, of: 1000) { try disturb() }
      try deliver()
      for position in nodes.indices.shuffled(using: &generator) {
        try work(position)
        guard nodes[position].raft != nil else { continue }
        try tick(position)
        if hasClients && chance(faultSchedule.reads, of: 100) { try read(position) }
        let isLeading = nodes[position].raft?.role == .leader
        if hasClients && isLeading && chance(faultSchedule.changes, of: 100) {
          try changeMembers(position)
        }
        if hasClients && isLeading && chance(faultSchedule.proposals, of: 100) {
          try propose(position, Int.random(in: 1...6, using: &generator))
        }
      }
      if now % 100 == 0 { try checkLogs() }
    }
    try checkLogs()
  }

  /// Ends all faults and starts all nodes.
  mutating func heal() {
    faultSchedule = FaultSchedule()
    sides = [Int](repeating: 0, count: nodes.count)
    for position in nodes.indices where nodes[position].raft == nil { start(position) }
  }

  /// One tick of a node. Clocks run at different speeds, and some nodes pause; missed ticks are
  /// processed later.
  mutating func tick(_ position: Int) throws(Violation) {
    guard !chance(10, of: 100) else {
      nodes[position].ticksOverdue += 1
      return
    }
    nodes[position].ticksOverdue += 1
    try catchUp(position)
  }

  mutating func catchUp(_ position: Int) throws(Violation) {
    let count = nodes[position].ticksOverdue
    nodes[position].ticksOverdue = 0
    for _ in 0..<count { try step(position, .tick) }
  }

  mutating func read(_ position: Int) throws(Violation) {
    nextValue += 1
    reads[nextValue] = committed.count
    try step(
      position, .read(context: nextValue, ticksOverdue: nodes[position].ticksOverdue))
  }

  /// Proposes entries at a leader, as a client would.
  mutating func propose(
    _ position: Int, _ count: Int, _ membership: Membership? = nil
  ) throws(Violation) {
    guard let raft = nodes[position].raft else { return }
    guard raft.role == .leader && !raft.isTransferring else { return }
    let entries = (0..<count).map { offset in
      SimulatedEntry(term: raft.term, value: nextValue + UInt64(offset), membership: membership)
    }
    nextValue += UInt64(count)
    let last = EntryID(
      index: LogIndex(UInt64(nodes[position].entries.count + count)), term: raft.term)
    nodes[position].entries += entries
    nodes[position].disk.append(.write(entries, upTo: last))
    try step(position, membership.map { .proposeMembership($0) } ?? .propose(count: count))
  }

  mutating func chance(_ count: Int, of all: Int) -> Bool {
    Int.random(in: 0..<all, using: &generator) < count
  }
}
