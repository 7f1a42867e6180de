/// File names inside a backup.
package enum BackupLayout {
  /// The list of all files with their SHA-256, in the format of sha256sum(1).
  package static let listName = "SHA256SUMS"
  /// Suffix of the directory name while the backup is incomplete.
  package static let partialSuffix = ".partial"
  /// The signed checkpoint.
  package static let checkpointName = "checkpoint"
  package static let policyName = "trust-policy"
  package static let successionName = "succession"
  /// The folder of the segments.
  package static let logName = "log"
  /// The folder with the checkpoints of earlier runs. The list leaves it out.
  package static let earlierName = "checkpoints"
  /// The folder with a node's saved state, which has a signed list of its own.
  package static let stateName: String = "state"
  /// The file in a restored data directory that lists the operations which were left out.
  package static let leftOutName: String = "left-out.jsonl"
  /// All names that a backup's directory may have.
  package static let names = [
    listName, SegmentClaims.directoryName, logName, checkpointName, policyName, successionName,
    earlierName, stateName,
  ]
}
