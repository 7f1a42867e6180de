package import Bytes
import SegmentLog

/// Checks that everything reported as durable is still on a node's disk after a crash. Votes and
/// acknowledgements depend on this. Exception: the crash interrupted a requested truncation.
package struct Durability {
  /// Hashes of the batches that storage has reported as durable, from index 1.
  private var stored: [Digest256] = []
  /// The lowest index from which unfinished work may already have truncated the log.
  private var cutFrom = Int.max

  /// Starts with an empty disk.
  package init() {}

  /// Number of batches that are certainly stored.
  package var storedCount: Int { min(stored.count, cutFrom - 1) }

  /// Whether the committed batch at an index is stored. The node may have stored another one there.
  package func holds(_ index: LogIndex, of committed: CommittedLog) -> Bool {
    guard index > .zero, index.rawValue <= UInt64(storedCount), let agreed = committed[index]
    else { return false }
    return stored[Int(index.rawValue) - 1] == agreed.header.hash
  }

  /// Records that unfinished work may truncate the log from `index` on.
  package mutating func mayCut(from index: LogIndex) {
    cutFrom = min(cutFrom, Int(index.rawValue))
  }

  /// Records a repair of the log. The hard state certifies nothing from `index` on, so the node may
  /// have discarded batches there that no other node had, but no committed ones.
  package mutating func repaired(from index: LogIndex, _ committed: CommittedLog) {
    for position in Int(index.rawValue) - 1..<max(stored.count, Int(index.rawValue) - 1) {
      let agreed = committed[LogIndex(UInt64(position) + 1)]?.header.hash
      if agreed != stored[position] { return mayCut(from: LogIndex(UInt64(position) + 1)) }
    }
  }

  /// Records a finished truncation.
  package mutating func cut(from index: LogIndex) {
    stored.removeLast(max(0, stored.count - Int(index.rawValue) + 1))
  }

  /// Records a finished append.
  package mutating func append(_ hash: Digest256) { stored.append(hash) }

  /// Records that no work is unfinished.
  package mutating func settled() { cutFrom = .max }

  /// Checks the batches that a node finds on its disk after a restart.
  package mutating func recovered(_ node: NodeID, found: [Digest256]) throws(Violation) {
    let due = min(stored.count, cutFrom - 1)
    for position in 0..<due where position >= found.count || found[position] != stored[position] {
      throw Violation(
        "durable batches stay on the disk",
        "node \(node.rawValue) had stored \(stored.count) batches and finds \(found.count); the "
          + "first missing batch is \(position + 1)")
    }
    stored = found
    cutFrom = .max
  }
}
