package import Bytes
package import Ledger

/// The batch after which a node has saved its ledger.
package struct SnapshotPosition: Sendable {
  /// The snapshot's file.
  package let path: String
  package let index: LogIndex
  let hash: Digest256
  /// The last batch up to there that has changed the members; zero if there is none.
  let memberChange: LogIndex

  package init(path: String, index: LogIndex, hash: Digest256, memberChange: LogIndex) {
    self.path = path
    self.index = index
    self.hash = hash
    self.memberChange = memberChange
  }
}

/// Reads the snapshots of nodes, whose format belongs to the node's runtime.
package protocol SnapshotFiles: Sendable {
  /// Returns the readable snapshots in a data directory, the newest first.
  func positions(in directory: String) -> [SnapshotPosition]
  /// Loads one of them. Returns nil if it is damaged or gone.
  func ledger(at position: SnapshotPosition, in directory: String) -> LedgerState?
}
