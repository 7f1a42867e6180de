package import Audit
import Bytes
package import Ledger
import NodeRuntime
package import SegmentLog

/// Gives reports the snapshots in the data directories of nodes.
package struct NodeSnapshots<Files: LogFileSystem>: SnapshotFiles {
  private let files: Files

  package init(_ files: Files) { self.files = files }

  package func positions(in directory: String) -> [SnapshotPosition] {
    StateDirectory(files, path: directory).points().map {
      SnapshotPosition(path: $0.path, index: $0.index, hash: $0.hash, memberChange: $0.memberChange)
    }
  }

  package func ledger(at position: SnapshotPosition, in directory: String) -> LedgerState? {
    try? StateDirectory(files, path: directory).ledger(of: SnapshotID(position.index))
  }
}
