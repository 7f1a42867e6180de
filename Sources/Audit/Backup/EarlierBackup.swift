import Bytes
import Evidence
package import SegmentLog

/// A complete backup that a new one continues. Its sealed segments are not read again.
package struct EarlierBackup: Sendable {
  /// Its directory.
  package let path: String
  let checkpoint: LogCheckpoint
  /// The files of its sealed segments, relative to it, each with its line in the list.
  package let sealed: [String: String]
  /// Its last segment, which is copied again.
  package let last: SegmentID

  var checkpointPath: String { "\(path)/\(BackupLayout.checkpointName)" }

  /// Reads the list and the checkpoint of a backup. Throws if it is incomplete.
  package init(_ path: String, in files: some LogFileSystem) throws(BackupProblem) {
    self.path = path
    var segments: [(id: SegmentID, name: String, line: String)] = []
    for (name, digest) in try BackupManifest.entries(of: path, in: files) {
      guard !name.hasPrefix(OtherVersion.originalsName) else {
        throw .unproven("a backup that was converted cannot be continued; make a new one")
      }
      let id = SegmentID(fileName: String(name.dropFirst(BackupLayout.logName.count + 1)))
      if let id { segments.append((id, name, "\(digest.hexadecimal)  \(name)\n")) }
    }
    segments.sort { $0.id < $1.id }
    guard let last = segments.popLast() else { throw .unfinished(path) }
    self.last = last.id
    sealed = Dictionary(segments.map { ($0.name, $0.line) }) { $1 }
    let place = "\(path)/\(BackupLayout.checkpointName)"
    do { checkpoint = try SignedCheckpoints.read(place, under: nil, in: files).checkpoint } catch {
      throw .audit(error)
    }
  }
}
