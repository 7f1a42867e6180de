package import Bytes

/// The result of reading a hard-state file without opening it for writing.
package enum HardStateReadResult: Hashable, Sendable {
  /// The newest state, the number of states written so far, and the cluster that the file belongs
  /// to.
  case state(HardState, counter: UInt64, cluster: ClusterID)
  /// The file does not exist.
  case missing
  /// The file has no valid copy, or the disk cannot read it.
  case unreadable

  /// The newest state; nil if none could be read.
  package var state: HardState? {
    if case .state(let state, _, _) = self { state } else { nil }
  }

  /// The number of states written so far; nil if none could be read. Each start of a node writes
  /// one.
  package var counter: UInt64? {
    if case .state(_, let counter, _) = self { counter } else { nil }
  }
}

extension HardState {
  /// Reads the hard state in `directory` by the rules of ``HardStateFile``, without writing. The
  /// node may be running, and the directory may be a copy.
  ///
  /// A node does not use a state before both its copies are durable. If neither copy is readable
  /// yet, the state before it is returned. HAZARD: two damaged blocks that contain both copies of
  /// the newest slot look the same.
  package static func read(
    _ fileSystem: some LogFileSystem, directory: String
  ) -> HardStateReadResult {
    let path = directory + "/" + HardStateRecord.fileName
    do throws(FileError) {
      let copies = try HardStateRecord.readAll(from: fileSystem.open(path, .read))
      guard let newest = copies.max(by: { $0.counter < $1.counter }) else { return .unreadable }
      return .state(newest.state, counter: newest.counter, cluster: newest.clusterID)
    } catch {
      return error.isMissing ? .missing : .unreadable
    }
  }
}
