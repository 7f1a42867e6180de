package import SegmentLog

/// The directories of one node's logs.
package struct LogSource: Hashable, Sendable {
  /// The directory as it was given, without trailing slashes. Reports use it as the node's name.
  package let label: String
  /// The directory of the replicated log's segments.
  package let log: String
  /// The directory of the journal's segments; nil if there is none.
  package let journal: String?

  /// Finds the logs in a node's data directory, or uses the directory itself as a log.
  ///
  /// Throws if the directory cannot be listed, is empty, is neither of the two, or was written by
  /// another version.
  package init(_ path: String, in files: some LogFileSystem) throws(AuditError) {
    let directory = Self.withoutTrailingSlashes(path)
    let names = try filing { () throws(FileError) in try files.list(directory) }
    if let version = OtherVersion(of: directory, in: files, prefersSegments: true) {
      throw .otherVersion(version)
    }
    label = directory
    try filing { () throws(FileError) in try Self.requireAccess(directory, names, in: files) }
    // A node that has never received a batch may have only a hard state.
    if names.contains("log") || names.contains("hardstate"),
      try Self.isDirectory("\(directory)/log", in: files)
    {
      log = "\(directory)/log"
      if names.contains("journal"), try Self.isDirectory("\(directory)/journal", in: files) {
        journal = "\(directory)/journal"
      } else {
        journal = nil
      }
      return
    }
    guard !names.isEmpty else { throw .emptyDirectory(directory) }
    guard names.contains(where: { SegmentID(fileName: $0) != nil }) else {
      throw .notALog(directory)
    }
    log = directory
    journal = nil
  }

  /// The node's data directory, which contains the hard state.
  package var data: String {
    log == label && label.hasSuffix("/log") ? Self.parent(of: label) : label
  }

  /// The directory in which a backup has the claims of its segments.
  var claims: String { "\(data)/\(SegmentClaims.directoryName)" }

  /// Throws if another version wrote the hard state. Reports read it only after the log.
  package func requireKnownHardState(in files: some LogFileSystem) throws(AuditError) {
    if let version = OtherVersion(hardStateIn: data, files) { throw .otherVersion(version) }
  }

  /// False if the path is a file or does not exist. Throws if it exists but cannot be listed.
  private static func isDirectory(
    _ path: String, in files: some LogFileSystem
  ) throws(AuditError) -> Bool {
    try filing { () throws(FileError) in try files.listIfPresent(path) } != nil
  }

  /// Throws if one of the files that show how far the log reaches exists and may not be read. A
  /// report would take it for absent, and so miss that the log was cut.
  private static func requireAccess(
    _ directory: String, _ names: [String], in files: some LogFileSystem
  ) throws(FileError) {
    var paths = names.filter { $0 == UpgradeLayout.hardState }.map { "\(directory)/\($0)" }
    _ = try files.listIfPresent("\(directory)/\(UpgradeLayout.snapshots)")
    let journal = "\(directory)/\(UpgradeLayout.journal)"
    if let last = try files.listIfPresent(journal)?.compactMap(SegmentID.init(fileName:)).last {
      paths.append("\(journal)/\(last.fileName)")
    }
    var evidence = try EvidenceFiles(beside: directory, in: files)
    evidence.keepNewest()
    try files.requireAccess(paths + evidence.paths)
  }

  /// The directory that contains `path`.
  package static func parent(of path: String) -> String {
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
  }

  package static func withoutTrailingSlashes(_ path: String) -> String {
    var path = path[...]
    while path.utf8.count > 1 && path.hasSuffix("/") { path = path.dropLast() }
    return String(path)
  }
}
