package import Audit
package import Bytes
package import SegmentLog

/// What `syncpay upgrade` has converted.
package struct Conversion: Hashable, Sendable {
  /// The log's last batch, committed or not.
  package let lastIndex: LogIndex
  /// The number of events in the log.
  package let eventCount: UInt64
  /// The number of segments that were converted in an archive.
  package let archivedCount: Int
  /// The number of events in the journal.
  package let journalEventCount: UInt64
  /// The number of signed checkpoints that the log matches.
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
  /// The directory has the current format.
  case unneeded

  /// Locks a directory until the result is released, or nil if another process holds the lock. The
  /// flag says whether it is a node's data directory.
  package typealias Lock = (String, _ isOfNode: Bool) throws(FileError) -> AnyObject?

  /// Converts the directory at `path`, or finishes an interrupted conversion.
  ///
  /// After any failure or crash the directory has either all its originals in their places, or the
  /// mark `upgrade.ready`. The next call continues from there if an original has moved, and else
  /// converts again. `heldCount` payments stay in memory, or as many as fit if it is nil.
  package init(
    _ path: String, in files: some LogFileSystem, holding heldCount: Int? = nil,
    meter: ProgressMeter, lock: Lock
  ) throws(UpgradeError) {
    let directory = LogSource.withoutTrailingSlashes(path)
    do throws(UpgradeError) {
      self = try Self.run(directory, files, heldCount, meter, lock)
    } catch {
      guard case .audit(.file(let cause)) = error, cause.isDenied else { throw error }
      throw .denied(directory, cause)
    }
  }

  private static func run(
    _ directory: String, _ files: some LogFileSystem, _ heldCount: Int?, _ meter: ProgressMeter,
    _ lock: Lock
  ) throws(UpgradeError) -> DirectoryUpgrade {
    var locks: [AnyObject] = []
    defer { withExtendedLifetime(locks) {} }
    func take(_ paths: some Sequence<String>, isOfNode: Bool = false) throws(UpgradeError) {
      for path in paths.sorted() {
        guard let held = try upgrading({ () throws(FileError) in try lock(path, isOfNode) }) else {
          throw .inUse(path)
        }
        locks.append(held)
      }
    }
    guard try isNeeded(directory, files) else { return .unneeded }
    let names = try upgrading { () throws(FileError) in try files.list(directory) }
    try take([directory])
    if names.contains(UpgradeLayout.lock) || names.contains(UpgradeLayout.hardState) {
      try take([directory], isOfNode: true)
    }
    let exchange = UpgradeExchange(directory, in: files)
    let isReopened = try upgrading { () throws(FileError) in
      let now = try files.list(directory)
      // The node must be able to open a lock file that was created here.
      if now.contains(UpgradeLayout.lock), !names.contains(UpgradeLayout.lock) {
        try files.copyPermissions(
          of: "\(directory)/\(UpgradeLayout.hardState)", to: "\(directory)/\(UpgradeLayout.lock)")
      }
      guard now.contains(UpgradeLayout.ready) else { return false }
      guard try !exchange.hasBegun() else { return try exchange.isReopened() }
      try exchange.abandon()
      return false
    }
    guard !isReopened else { throw .reopened(directory) }
    let result: DirectoryUpgrade
    // Another upgrade may have ended before the locks were taken.
    switch OtherVersion(of: directory, in: files) {
    case .upgradeUnfinished?:
      try take(upgrading { () throws(FileError) in try exchange.archives() })
      result = .finished
    case .older?:
      let kept = "\(directory)/\(UpgradeLayout.originals)"
      let found = try upgrading { () throws(FileError) in try files.listIfPresent(kept) }
      guard found?.isEmpty ?? true else { throw .originalsExist(kept) }
      let staging = try UpgradeStaging(directory, in: files)
      try take(staging.archives)
      result = .converted(try staging.run(holding: heldCount, meter: meter))
    case .newer?, nil:
      return .unneeded
    }
    try upgrading { () throws(FileError) in
      try files.syncDirectory(directory)
      try exchange.run()
    }
    return result
  }

  /// Returns whether there is work to do. Throws if the directory is not one that can be converted.
  private static func isNeeded(
    _ directory: String, _ files: some LogFileSystem
  ) throws(UpgradeError) -> Bool {
    do throws(AuditError) {
      let source = try LogSource(directory, in: files)
      try source.requireKnownHardState(in: files)
      // The version of a file that cannot be read is unknown.
      try filing { () throws(FileError) in
        for name in try files.list(source.log) where SegmentID(fileName: name) != nil {
          _ = try files.openIfPresent("\(source.log)/\(name)")?.read(at: 0, count: 1)
        }
      }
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
