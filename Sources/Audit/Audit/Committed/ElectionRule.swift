package import Bytes

/// Computes which batches every future leader holds, from the logs of all voters while all are
/// stopped.
///
/// It is not enough to look at the logs that can win an election now (Raft §5.4.1). A winner may
/// replicate a part of its log and fail. The receiver has then replaced its differing batches, may
/// have a less recent log than before, and may vote for a candidate that it would have refused
/// (Raft figure 8 in several steps). So every part that a winner can leave on another node counts
/// as a log too, until no new part is found (Decisions/0001).
package struct ElectionRule {
  /// One batch.
  package struct Entry: Hashable, Sendable {
    /// The batch's term.
    package let term: Term
    /// The batch's hash. Hashes are chained, so it identifies all earlier batches too.
    package let hash: Digest256

  }

  /// How recent a log is, as a vote compares it (Raft §5.4.1).
  package struct Recency: Hashable, Comparable, Sendable {
    /// The term of the last batch.
    package let term: Term
    /// The index of the last batch.
    package let index: LogIndex

    /// Whether `right` is more recent than `left`.
    package static func < (left: Recency, right: Recency) -> Bool {
      (left.term, left.index) < (right.term, right.index)
    }
  }

  /// A log with which a node may vote and be a candidate. A node with several possible logs has one
  /// value for each.
  package struct Log: Sendable {
    /// The node that has the log.
    package let member: NodeID
    /// Recency of the whole log.
    package let recency: Recency
    /// The batches after the start; empty if the log does not reach the start.
    package var entries: [Entry] = []
    /// The voter configurations in these batches, ascending by index.
    package var configurations: [VoterConfiguration] = []
    /// Nil if the log holds the batch at the start. Otherwise the least recent log that the node
    /// can end up with when a winner's batches replace its own up to the first difference.
    package var floor: Recency?
    /// Whether more batches follow that are unknown except for the recency of the last one.
    package var isOpenEnded = false

    var holdsStart: Bool { floor == nil }
  }

  /// The result of ``ElectionRule/decide()``.
  package enum Outcome: Hashable, Sendable {
    /// The logs of these voters were not given.
    case missing([NodeID])
    /// No log can win, because too few nodes may vote.
    case nobody
    /// All winners hold the first `count` batches after the start of the log at position `log`.
    case held(count: Int, log: Int)
  }

  /// The last batch known to be committed.
  private let start: Recency
  /// The voter configuration at `start`.
  private let configuration: VoterConfiguration
  /// Members whose logs are known, including those that may neither vote nor be a candidate.
  private let present: Set<NodeID>
  private let logs: [Log]
  /// For each log, the recency of the least recent log that its node can end up with.
  private var floors: [Recency]
  /// For each node, the positions of the logs of which it may hold a part.
  private var sources: [[Int]]
  private var isWinner: [Bool]
  /// For each log, the smallest number of its batches that some node may hold as its whole log.
  private var partsFrom: [Int]

  /// Creates the rule. `logs`: the logs of those members in `present` that may vote.
  package init(
    start: Recency, configuration: VoterConfiguration, present: Set<NodeID>, logs: [Log]
  ) {
    self.start = start
    self.configuration = configuration
    self.present = present
    self.logs = logs
    floors = logs.map(\.recency)
    sources = logs.indices.map { [$0] }
    isWinner = logs.map { _ in false }
    partsFrom = logs.map { $0.entries.count }
  }

  /// Computes what every future leader holds.
  package mutating func decide() -> Outcome {
    let everybody = Set(
      ([configuration] + logs.flatMap(\.configurations)).flatMap(\.everybody))
    let missing = everybody.subtracting(present)
    guard missing.isEmpty else { return .missing(missing.sorted { $0 < $1 }) }
    while addWinners() { addParts() }
    let winners = logs.indices.filter { isWinner[$0] }
    guard let first = winners.max(by: { logs[$0].recency < logs[$1].recency }) else {
      return .nobody
    }
    return .held(count: winners.map { heldCount($0, first) }.min() ?? 0, log: first)
  }

  /// Marks further logs as winners, given the logs that the other nodes can end up with. Returns
  /// false if there is no new winner.
  private mutating func addWinners() -> Bool {
    let new = logs.indices.filter { !isWinner[$0] && wins($0, logs[$0].entries.count) }
    for log in new { isWinner[log] = true }
    return !new.isEmpty
  }

  /// Applies every replacement of a part of another node's log by a winner's batches.
  private mutating func addParts() {
    var hasGrown = true
    while hasGrown {
      hasGrown = false
      for winner in logs.indices where isWinner[winner] {
        for node in logs.indices {
          for source in sources[node] where source != winner {
            if replace(source, of: node, by: winner) { hasGrown = true }
          }
        }
      }
    }
  }

  /// A node that holds `source` receives a part of the winner's log. Returns true if that gives the
  /// node a possible log it did not have before.
  private mutating func replace(_ source: Int, of node: Int, by winner: Int) -> Bool {
    let shared = sharedCount(source, winner)
    guard let shared else {
      // The logs differ before the start, or one ends before it.
      partsFrom[winner] = 0
      guard let floor = logs[source].floor, floor < floors[node] else { return false }
      floors[node] = floor
      return true
    }
    let count = logs[winner].entries.count
    guard shared < count else {
      guard logs[winner].isOpenEnded, shared < logs[source].entries.count else { return false }
      // The logs may differ in the unknown batches.
      let floor = Recency(
        term: count > 0 ? logs[winner].entries[count - 1].term : start.term,
        index: LogIndex(start.index.rawValue + UInt64(count)))
      guard floor < floors[node] else { return false }
      floors[node] = floor
      return true
    }
    partsFrom[winner] = min(partsFrom[winner], shared + 1)
    // Appending without replacing only makes a log more recent.
    guard shared < logs[source].entries.count else { return false }
    let floor = recency(winner, shared + 1)
    let isNew = !sources[node].contains(winner)
    if isNew { sources[node].append(winner) }
    guard floor < floors[node] else { return isNew }
    floors[node] = floor
    return true
  }

  /// Whether the first `count` batches of a log can win an election.
  private func wins(_ log: Int, _ count: Int) -> Bool {
    let recency = recency(log, count)
    let configuration =
      logs[log].configurations.last { $0.index.rawValue <= start.index.rawValue + UInt64(count) }
      ?? self.configuration
    return configuration.hasMajority { member in
      logs.indices.contains { logs[$0].member == member && floors[$0] <= recency }
    }
  }

  private func recency(_ log: Int, _ count: Int) -> Recency {
    guard count < logs[log].entries.count else { return logs[log].recency }
    guard count > 0 else { return start }
    return Recency(
      term: logs[log].entries[count - 1].term,
      index: LogIndex(start.index.rawValue + UInt64(count)))
  }

  /// Number of batches after the start that two logs share; nil if one does not hold the start.
  private func sharedCount(_ one: Int, _ other: Int) -> Int? {
    guard logs[one].holdsStart, logs[other].holdsStart else { return nil }
    // Hashes are chained: after the first difference all later ones differ.
    return zip(logs[one].entries, logs[other].entries).prefix { $0.hash == $1.hash }.count
  }

  /// Number of batches of `first` that this winner holds, and every part of it that can win.
  private func heldCount(_ winner: Int, _ first: Int) -> Int {
    let shared = winner == first ? logs[first].entries.count : sharedCount(winner, first) ?? 0
    guard partsFrom[winner] < shared else { return shared }
    return (partsFrom[winner]..<shared).first { wins(winner, $0) } ?? shared
  }
}
