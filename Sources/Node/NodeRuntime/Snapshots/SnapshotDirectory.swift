import Ledger
package import Bytes
import Raft
package import Replica
package import SegmentLog

/// A snapshot that was skipped, with the reason. For the operator.
package struct SnapshotNote: Hashable, Sendable {
  /// Id of the snapshot.
  package let id: SnapshotID
  /// Why it was skipped.
  package let problem: SnapshotProblem
}

/// A snapshot that was written to disk.
package struct WrittenSnapshot: Hashable, Sendable {
  /// Id of the snapshot.
  package let id: SnapshotID
  /// Length in bytes.
  package let byteCount: UInt64
  /// The last event in the snapshot.
  package let lastSequence: EventSequence

}

/// A node's snapshots, in `snapshots/` in its data directory.
package struct SnapshotDirectory<FileSystem: LogFileSystem>: Sendable {
  /// Number of snapshots kept. The second one is a reserve in case the newest is damaged.
  package static var keptCount: Int { 2 }

  private let files: FileSystem
  private let path: String
  private let clusterID: ClusterID

  /// The snapshots in the data directory `dataDirectory`.
  package init(_ files: FileSystem, dataDirectory: String, clusterID: ClusterID) {
    self.files = files
    path = dataDirectory + "/snapshots"
    self.clusterID = clusterID
  }

  /// Ids of the existing snapshots, newest first. Empty if the directory is missing or cannot be
  /// listed.
  package func ids() -> [SnapshotID] {
    let names = (try? files.list(path)) ?? []
    return names.compactMap { SnapshotID(fileName: $0) }.sorted().reversed()
  }

  /// Reads and verifies a whole snapshot.
  package func load(_ id: SnapshotID) throws(SnapshotProblem) -> LoadedSnapshot {
    let (files, name) = (files, path + "/" + id.fileName)
    let file = try snapshotFiles { () throws(FileError) in try files.open(name, .read) }
    return try SnapshotReader(file, clusterID: clusterID, id: id).read()
  }

  /// Writes a snapshot and removes all but the newest ones. `isGivenUp` is called before each
  /// piece; true cancels the snapshot.
  ///
  /// The file gets its final name only when it is durable, and replaces an existing file of that
  /// name. After an error the file is removed, because a failed sync must not be retried.
  package func write(
    _ image: StateImage, isGivenUp: () -> Bool = { false }
  ) throws(SnapshotProblem) -> WrittenSnapshot {
    let point = image.point
    let id = SnapshotID(point.applied.index)
    let name = path + "/" + id.fileName
    let partial = name + SnapshotID.partialSuffix
    try removeLeftovers()
    do throws(SnapshotProblem) {
      let byteCount = try writeFile(partial, image, isGivenUp)
      try snapshotFiles { () throws(FileError) in
        try files.rename(partial, to: name)
        try files.syncDirectory(path)
      }
      image.ledger.wasSaved()
      try removeOld()
      return WrittenSnapshot(
        id: id, byteCount: byteCount, lastSequence: point.lastBatch.header.lastSequence)
    } catch {
      try? files.remove(partial)
      throw error
    }
  }

  private func writeFile(
    _ partial: String, _ image: StateImage, _ isGivenUp: () -> Bool
  ) throws(SnapshotProblem) -> UInt64 {
    let file = try snapshotFiles { () throws(FileError) in try files.open(partial, .create) }
    var writer = try SnapshotWriter<FileSystem>(file, clusterID: clusterID, point: image.point)
    var bytes = ByteWriter()
    image.point.encode(into: &bytes)
    let limit = SnapshotFormat.blockByteCountMax
    guard bytes.count <= limit * SnapshotFormat.pointBlockCountMax else {
      throw .length(UInt64(bytes.count))
    }
    let pointBytes = bytes.bytes
    for start in stride(from: 0, to: pointBytes.count, by: limit) {
      let end = min(start + limit, pointBytes.count)
      try writer.append(.point, pointBytes.span.bytes.extracting(start..<end))
    }
    try image.ledger.writeSnapshot { piece throws(SnapshotProblem) in
      guard !isGivenUp() else { throw .givenUp }
      try writer.append(.ledger, piece)
    }
    return try writer.finish()
  }

  /// Creates the directory and removes incomplete files that a crash left.
  package func removeLeftovers() throws(SnapshotProblem) {
    try snapshotFiles { () throws(FileError) in
      try files.createDirectory(path)
      for name in try files.list(path) where name.hasSuffix(SnapshotID.partialSuffix) {
        try files.remove(path + "/" + name)
      }
    }
  }

  /// Removes a snapshot.
  package func remove(_ id: SnapshotID) throws(FileError) {
    try files.remove(path + "/" + id.fileName)
  }

  /// Removes the snapshots after a batch, as far as possible.
  func remove(after index: LogIndex) {
    for id in ids() where id.applied > index { try? remove(id) }
  }

  private func removeOld() throws(SnapshotProblem) {
    let old = ids().dropFirst(Self.keptCount)
    guard !old.isEmpty else { return }
    try snapshotFiles { () throws(FileError) in
      for id in old { try files.remove(path + "/" + id.fileName) }
      try files.syncDirectory(path)
    }
  }

  /// The newest readable snapshot taken at or before `limit`. `note` receives each skipped
  /// snapshot.
  package func newest(
    through limit: LogIndex = LogIndex(.max), _ note: (SnapshotNote) -> Void
  ) -> LoadedSnapshot? {
    for id in ids() where id.applied <= limit {
      do throws(SnapshotProblem) { return try load(id) } catch {
        note(SnapshotNote(id: id, problem: error))
      }
    }
    return nil
  }
}
