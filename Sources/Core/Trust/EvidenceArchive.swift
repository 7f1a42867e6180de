package import Bytes
import Evidence
package import SegmentLog

/// Copies the nodes' signatures over archived segments into the archive, so that the archive can be
/// verified without the data directory.
package struct EvidenceArchive<Files: LogFileSystem>: Sendable {
  /// Name of the evidence directory within a data directory and within an archive.
  package static var directoryName: String { "evidence" }
  private static var policyName: String { "policy" }
  private static var partialSuffix: String { ".partial" }

  private let files: Files
  private let source: String
  private let target: String

  /// Copies from `source` to `target`. Both are parent directories of an evidence directory, which
  /// may not exist yet.
  package init(_ files: Files, from source: String, to target: String) {
    self.files = files
    self.source = "\(source)/\(Self.directoryName)"
    self.target = "\(target)/\(Self.directoryName)"
  }

  /// Copies the checkpoints of segment ends and the signed changes of members, both up to batch
  /// `last`. Also writes the trust policy of the members at that batch. Returns the number of files
  /// that are new in the archive.
  package func copy(through last: LogIndex) throws(FileError) -> Int {
    guard let names = try files.listIfPresent(source) else { return 0 }
    let present = Set(try files.listIfPresent(target) ?? [])
    var count = 0
    var members: SuccessionStep?
    for name in names {
      let isStep = name.hasSuffix(SuccessionStep.fileSuffix)
      let end = NumberedFileName.index(of: name, suffix: LogCheckpoint.fileSuffix)
      guard isStep || end.map({ $0 <= last }) ?? false else { continue }
      let bytes = try files.open("\(source)/\(name)", .read)
        .read(at: 0, count: SuccessionStep.byteCountMax)
      if isStep {
        let text = String(decoding: bytes, as: UTF8.self)
        guard let step = try? SuccessionFile(parsing: text).steps.first,
          step.checkpoint.index <= last
        else { continue }
        members = step
      }
      guard !present.contains(name) else { continue }
      try write(bytes, name, present)
      count += 1
    }
    if let members,
      let policy = TrustPolicy(
        members.change, cluster: members.checkpoint.cluster, at: members.members.sequence)
    {
      try write(Array(policy.description.utf8), Self.policyName, present)
    }
    return count
  }

  private func write(
    _ bytes: [UInt8], _ name: String, _ present: Set<String>
  ) throws(FileError) {
    try files.createDirectory(target)
    let partial = "\(target)/\(name)\(Self.partialSuffix)"
    if present.contains(name + Self.partialSuffix) { try files.remove(partial) }
    let file = try files.open(partial, .create)
    try file.write(bytes.span.bytes, at: 0)
    try file.sync()
    try files.rename(partial, to: "\(target)/\(name)")
    try files.syncDirectory(target)
  }
}
