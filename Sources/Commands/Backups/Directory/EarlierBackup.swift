package import Audit
package import Bytes
package import Evidence
package import SegmentLog

/// A complete backup that a new one continues.
package struct EarlierBackup: Sendable {
  /// The backup's directory.
  package let path: String
  /// Where the backup ends.
  package let checkpoint: LogCheckpoint
  /// The digests of the backup's sealed segments, as its list has them.
  package private(set) var sealed: [SegmentID: Digest256]
  /// The segments that the backup has or lists.
  package let segments: Set<SegmentID>
  /// The backup's last segment, which is copied again.
  package let last: SegmentID

  var checkpointPath: String { "\(path)/\(BackupLayout.checkpointName)" }

  /// Reads the list and the checkpoint of a backup. A list that is missing or corrupted proves no
  /// segment.
  package init(_ path: String, in files: some LogFileSystem) throws(BackupProblem) {
    self.path = path
    var listed: [SegmentID: Digest256] = [:]
    for (name, digest) in (try? BackupManifest.entries(of: path, in: files)) ?? [] {
      guard !name.hasPrefix(OtherVersion.originalsName) else {
        throw .unproven("a backup that was converted cannot be continued; make a new one")
      }
      let id = SegmentID(fileName: String(name.dropFirst(BackupLayout.logName.count + 1)))
      if let id { listed[id] = digest }
    }
    let names = (try? files.list("\(path)/\(BackupLayout.logName)")) ?? []
    segments = Set(names.compactMap(SegmentID.init(fileName:)) + listed.keys)
    guard let last = segments.max() else { throw .unfinished(path) }
    self.last = last
    sealed = listed.filter { $0.key < last }
    let place = "\(path)/\(BackupLayout.checkpointName)"
    do { checkpoint = try SignedCheckpoints.read(place, under: nil, in: files).checkpoint } catch {
      throw .audit(error)
    }
  }

  /// Returns the checkpoints that a backup has kept of its earlier runs, in ascending order. A
  /// corrupted one is omitted.
  package static func checkpoints(of path: String, in files: some LogFileSystem)
    throws(BackupProblem) -> [FoundCheckpoint]
  {
    let folder = "\(path)/\(BackupLayout.earlierName)"
    let names = try backing { () throws(FileError) in try files.listIfPresent(folder) }
    return (names ?? []).compactMap {
      try? SignedCheckpoints.read("\(folder)/\($0)", under: nil, in: files)
    }.sorted { $0.checkpoint.index < $1.checkpoint.index }
  }

  /// Takes a segment off the list, so that the new backup hashes its own file. Returns whether that
  /// file has the digest that was listed.
  package mutating func forget(_ id: SegmentID, in backup: BackupDirectory<some LogFileSystem>)
    -> Bool
  {
    sealed.removeValue(forKey: id).map { $0 == backup.digest(of: id) } ?? false
  }
}
