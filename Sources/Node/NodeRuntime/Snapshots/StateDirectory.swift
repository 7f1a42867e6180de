package import Evidence
package import LedgerRecords
package import Bytes
package import Ledger
import DerivedFiles
import Raft
import Replica
package import SegmentLog
package import Trust

/// A snapshot that this version cannot load.
package struct DamagedSnapshotError: Error, CustomStringConvertible {
  let id: SnapshotID

  package var description: String { "\(id) is corrupted, or was written by another version" }
}

/// The snapshots of a data directory with their files of ids and results, for backups and audits.
package struct StateDirectory<FileSystem: LogFileSystem>: Sendable {
  /// A snapshot and the files that belong to it.
  package struct Contents: Sendable {
    package let lastSequence: EventSequence
    /// The names, that of the snapshot first.
    package let names: [String]
    /// The files that a running node may remove meanwhile, by their names. It keeps all results.
    package let held: [String: FileSystem.File]
  }

  private let files: FileSystem
  private let path: String

  package init(_ files: FileSystem, path: String) {
    self.files = files
    self.path = path
  }

  private func derived(_ kind: DerivedFileKind) -> DerivedFileDirectory<FileSystem> {
    DerivedFileDirectory(files, kind, dataDirectory: path)
  }

  /// Returns the newest snapshot at or before a batch.
  package func snapshot(through limit: LogIndex = LogIndex(.max)) -> SnapshotID? {
    let names: [String] = (try? files.list(path + "/snapshots")) ?? []
    return names.compactMap { SnapshotID(fileName: $0) }.filter { $0.applied <= limit }.max()
  }

  /// Calls `body` with the file of a snapshot and with what its header states.
  private func withSnapshotFile<Value: ~Copyable>(
    _ id: SnapshotID, _ body: (FileSystem.File, ClusterID, EventSequence) throws -> Value
  ) throws -> Value {
    let file: FileSystem.File = try files.open("\(path)/snapshots/\(id)", .read)
    do {
      let (cluster, last) = try SnapshotReader.header(of: file)
      return try body(file, cluster, last)
    } catch is SnapshotProblem {
      throw DamagedSnapshotError(id: id)
    }
  }

  private func load(_ id: SnapshotID) throws -> LoadedSnapshot {
    try withSnapshotFile(id) { file, cluster, _ in
      try SnapshotReader(file, clusterID: cluster, id: id).read()
    }
  }

  /// Returns the last batch of each snapshot that can be opened, and the last one up to there that
  /// has changed the members. The newest snapshot comes first.
  package func points() -> [(
    path: String, index: LogIndex, hash: Digest256, memberChange: LogIndex
  )] {
    let names: [String] = (try? files.list(path + "/snapshots")) ?? []
    return names.compactMap { SnapshotID(fileName: $0) }.sorted(by: >).compactMap { id in
      try? withSnapshotFile(id) { file, cluster, _ in
        var reader = try SnapshotReader(file, clusterID: cluster, id: id)
        let point: RecoveryPoint = try reader.readPoint()
        return (
          "\(path)/snapshots/\(id)", id.applied, point.lastBatch.header.hash, point.membershipIndex
        )
      }
    }
  }

  /// Loads the ledger of a snapshot.
  package func ledger(of id: SnapshotID) throws -> LedgerState { try load(id).ledger }

  /// Opens and checks a snapshot. A file of ids that a merge has extended beyond it is omitted, and
  /// a restore rebuilds those ids.
  package func contents(of id: SnapshotID, results ranges: [ClosedRange<EventSequence>]) throws
    -> Contents
  {
    func name(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }
    return try withSnapshotFile(id) { file, cluster, last in
      let ids = derived(.ids)
      let results = derived(.results)
      let held: [(String, FileSystem.File)] =
        try [(id.fileName, file)]
        + ids.openAll { $0.upperBound <= last }.map { (name(ids.name($0.events)), $0.file) }
      try SnapshotReader(file, clusterID: cluster, id: id).check()
      let others: [String] = ranges.filter { $0.upperBound <= last }.map {
        name(results.name($0))
      }
      return Contents(
        lastSequence: last, names: held.map(\.0) + others,
        held: Dictionary(uniqueKeysWithValues: held))
    }
  }

  /// Loads a snapshot for a comparison with a replay.
  package func comparison(of id: SnapshotID) throws -> StateComparison {
    let loaded: LoadedSnapshot = try load(id)
    let ids = try derived(.ids).openAll(for: loaded.ledger.lastSequence)
    return StateComparison(
      loaded.ledger, at: id.applied, path: "\(path)/snapshots/\(id)", in: path, ids: ids,
      secret: files.hashSeed)
  }

  /// Replays the log after a snapshot as a starting node does, and compares the result with the
  /// checkpoint at its end. Writes a snapshot there, so that the node need not do it again.
  package func replay(after list: StateList, to end: LogCheckpoint, filterByteCountMax: Int) throws
    -> ClusterFacts
  {
    // No replica is started, so nothing uses the settings of consensus.
    var configuration = ReplicaConfiguration(
      cluster: end.cluster,
      raft: RaftConfiguration(
        id: list.node, initial: .none, heartbeatTicks: 1, electionTicksMin: 2, electionTicksMax: 3,
        inFlightMessagesMax: 1, entriesPerMessageMax: 1))
    configuration.collectsKeys = false
    configuration.idFilterByteCountMax = filterByteCountMax
    let opener: LogOpener<FileSystem> = LogOpener(
      files: files, logDirectory: path + "/log", configuration: configuration,
      knownDurable: end.index,
      ledgerSeed: 0, ids: derived(.ids), results: derived(.results),
      snapshots: SnapshotDirectory(files, dataDirectory: path, clusterID: end.cluster), monitor: nil
    )
    // These calls wait for the files that are being written.
    defer { _ = (opener.ids.ranges(), opener.results.ranges()) }
    let snapshot: LoadedSnapshot = try load(SnapshotID(list.index))
    guard snapshot.ledger.lastSequence == list.lastSequence else {
      throw StateError("its list of files belongs to another snapshot")
    }
    let opened: OpenedLog<FileSystem>?
    do throws(LogError) { opened = try opener.open(from: snapshot) } catch {
      throw StateError("it does not match this log (\(error.sentence))")
    }
    guard let opened else { throw StateError("files of its ids or results are missing") }
    guard opened.recovery.checkpoint == end, let image = opened.recovery.image() else {
      throw StateError("a replay from it does not match the signed checkpoint")
    }
    if list.index < end.index { _ = try? opener.snapshots.write(image) }
    return image.ledger.cluster
  }
}
