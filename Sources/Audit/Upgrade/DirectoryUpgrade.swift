package import Bytes
package import SegmentLog

/// What `syncpay upgrade` has converted.
package struct Conversion: Hashable, Sendable {
  /// The log's last batch, committed or not.
  package let lastIndex: LogIndex
  /// Number of events in the log.
  package let eventCount: UInt64
  /// Number of segments that were converted in an archive.
  package let archivedCount: Int
  /// Number of events in the journal.
  package let journalEventCount: UInt64
  /// Number of signed checkpoints that the log matches.
  package let checkpointCount: Int
  /// The hash of the last converted batch. It is the same on all nodes that have this batch.
  package let hash: Digest256
  /// Remarks about what a crash had left.
  package let notes: [String]
}

/// The result of converting a data directory, a backup or an archive from format 1.
package enum DirectoryUpgrade: Hashable, Sendable {
  /// The directory was converted.
  case converted(Conversion)
  /// An interrupted run had converted and proved everything. This run put the files in place.
  case finished
  /// The directory has the present format.
  case unneeded

  /// Locks a directory until the result is released; nil if another process holds the lock. The
  /// flag says whether it is a node's data directory.
  package typealias Lock = (String, _ isOfNode: Bool) throws(FileError) -> AnyObject?

  /// Converts the directory at `path`, or finishes an interrupted conversion.
  ///
  /// After any failure or crash the directory has either all its originals in their places, or the
  /// mark `upgrade.ready`, from which the next call continues. `heldCount`: number of payments that
  /// stay in memory; nil: as many as fit.
  package init(
    _ path: String, in files: some LogFileSystem, holding heldCount: Int? = nil,
    meter: ProgressMeter, lock: Lock
  ) throws(UpgradeProblem) {
    let directory = LogSource.withoutTrailingSlashes(path)
    var locks: [AnyObject] = []
    defer { withExtendedLifetime(locks) {} }
    func take(_ paths: some Sequence<String>, isOfNode: Bool = false) throws(UpgradeProblem) {
      for path in paths.sorted() {
        guard let held = try upgrading({ () throws(FileError) in try lock(path, isOfNode) }) else {
          throw .inUse(path)
        }
        locks.append(held)
      }
    }
    guard try Self.isNeeded(directory, files) else {
      self = .unneeded
      return
    }
    let names = try upgrading { () throws(FileError) in try files.list(directory) }
    try take([directory])
    if names.contains("lock") || names.contains(UpgradeLayout.hardState) {
      try take([directory], isOfNode: true)
    }
    let exchange = UpgradeExchange(directory, in: files)
    // Another upgrade may have ended before the locks were taken.
    switch OtherVersion(of: directory, in: files) {
    case .upgradeUnfinished?:
      try take(upgrading { () throws(FileError) in try exchange.archives() })
      self = .finished
    case .older?:
      let kept = "\(directory)/\(UpgradeLayout.originals)"
      guard (try? files.list(kept))?.isEmpty ?? true else { throw .originalsExist(kept) }
      let staging = try UpgradeStaging(directory, in: files)
      try take(staging.archives)
      self = .converted(try staging.run(holding: heldCount, meter: meter))
    case .newer?, nil:
      self = .unneeded
      return
    }
    try upgrading { () throws(FileError) in
      try files.syncDirectory(directory)
      try exchange.run()
    }
  }

  /// Whether there is work to do. Throws if the directory is not one that can be converted.
  private static func isNeeded(
    _ directory: String, _ files: some LogFileSystem
  ) throws(UpgradeProblem) -> Bool {
    do throws(AuditError) {
      try LogSource(directory, in: files).requireKnownHardState(in: files)
      return false
    } catch {
      guard case .otherVersion(let version) = error, !version.isNewer else { throw .audit(error) }
      // `directory` may be `.` or a link, so its name does not say where it is.
      let outer = (try? files.list("\(directory)/..")) ?? []
      let own = (try? files.list(directory)) ?? []
      let isInner =
        !own.contains(UpgradeLayout.log) && outer.contains(UpgradeLayout.log)
        && [UpgradeLayout.log, UpgradeLayout.journal].contains {
          (try? files.list("\(directory)/../\($0)")) == own
        }
      guard !isInner, directory.split(separator: "/").last != UpgradeLayout.originals[...] else {
        throw .partOf(directory, whole: LogSource.parent(of: directory))
      }
      return true
    }
  }
}
