import LedgerRecords
import Bytes

/// What a node knows of the feature levels of its peers and of its log.
struct KnownLevels {
  /// The number of ticks for which the level of a refused node is remembered. Such a node
  /// reconnects within that time.
  private static let refusedTicksMax = 2000

  /// The levels of the connected peers. A peer without a connection has none: it may come back with
  /// any version.
  private(set) var connected: [NodeID: Int64] = [:]
  /// Nodes that were refused for their level, with the tick of the last refusal.
  private var refusedNodes: [NodeID: (level: Int64, tick: Int)] = [:]
  /// The lowest level that any peer has announced since the start.
  private(set) var lowestAnnounced = Int64.max
  /// The batches that set the log's level and were not applied at the start, in ascending order.
  private var raises: [(index: LogIndex, level: Int64)] = []
  /// The level that this node, as leader, last reported as missing for a proposal of its own.
  var reportedMissing: Int64?
  /// Whether the node has already logged that no feature level can express its membership change.
  var hasReportedUnfit = false

  mutating func connect(_ peer: NodeID, level: Int64) {
    connected[peer] = level
    refusedNodes[peer] = nil
    lowestAnnounced = min(lowestAnnounced, level)
  }

  mutating func disconnect(_ peer: NodeID) { connected[peer] = nil }

  /// Records that a node was refused for this level, or nil if its level was no obstacle.
  mutating func setRefused(_ peer: NodeID, level: Int64?, tick: Int) {
    refusedNodes = refusedNodes.filter { tick - $0.value.tick < Self.refusedTicksMax }
    refusedNodes[peer] = level.map { ($0, tick) }
  }

  /// Returns the level of a peer that is connected, or was refused for its level just now;
  /// otherwise nil.
  func level(of peer: NodeID, tick: Int) -> Int64? {
    connected[peer]
      ?? refusedNodes[peer].flatMap { tick - $0.tick < Self.refusedTicksMax ? $0.level : nil }
  }

  mutating func append(raise level: Int64, at index: LogIndex) { raises.append((index, level)) }

  mutating func truncate(from index: LogIndex) { raises.removeAll { $0.index >= index } }

  /// Returns the level that the last recorded raise up to `index` sets; the first level if there is
  /// none.
  func raised(through index: LogIndex) -> Int64 {
    raises.last { $0.index <= index }?.level ?? FeatureLevel.first
  }
}
