import Evidence
import SegmentLog
import Trust

/// The paths of the evidence files beside a log.
struct EvidenceFiles {
  private(set) var policies: [String] = []
  private(set) var checkpoints: [String] = []
  private(set) var successions: [String] = []

  var paths: [String] { policies + checkpoints + successions }

  /// Keeps only the last of the checkpoints made at segment ends.
  mutating func keepNewest() {
    let isNumbered = { (path: String) in
      path.split(separator: "/").last?.first?.isNumber ?? false
    }
    let last = checkpoints.filter(isNumbered).max {
      $0.split(separator: "/").last ?? "" < $1.split(separator: "/").last ?? ""
    }
    checkpoints.removeAll { isNumbered($0) && $0 != last }
  }

  /// Finds the files in a data directory (`evidence/`) or in a backup, and those that an upgrade
  /// has kept there. Throws if a directory exists and cannot be listed.
  init(beside directory: String, in files: some LogFileSystem) throws(FileError) {
    try add(directory, files)
    // A converted backup has the same checkpoint and policy in both places.
    if !checkpoints.contains("\(directory)/\(BackupLayout.checkpointName)") {
      try add("\(directory)/\(OtherVersion.originalsName)", files)
    }
  }

  private mutating func add(_ directory: String, _ files: some LogFileSystem) throws(FileError) {
    let evidence = "\(directory)/evidence"
    if let names = try files.listIfPresent(evidence) {
      if names.contains("policy") { policies.append("\(evidence)/policy") }
      checkpoints += names.filter { $0.hasSuffix(LogCheckpoint.fileSuffix) }
        .map { "\(evidence)/\($0)" }
      successions += names.filter { $0.hasSuffix(SuccessionStep.fileSuffix) }.sorted()
        .map { "\(evidence)/\($0)" }
    }
    guard let names = try files.listIfPresent(directory), names.contains(BackupLayout.logName)
    else { return }
    if names.contains(BackupLayout.checkpointName) {
      checkpoints.append("\(directory)/\(BackupLayout.checkpointName)")
    }
    if names.contains(BackupLayout.policyName) {
      policies.append("\(directory)/\(BackupLayout.policyName)")
    }
    if names.contains(BackupLayout.successionName) {
      successions.append("\(directory)/\(BackupLayout.successionName)")
    }
  }
}
