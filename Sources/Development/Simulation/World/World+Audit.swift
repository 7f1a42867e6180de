import Audit
import Bytes
import Raft
import SegmentLog

/// Runs `syncpay-audit` on the disks in their state after a crash.
extension World {
  /// Minimum time between two audits while a node is running. An audit reads all headers of all
  /// logs, which is expensive.
  private static let auditInterval = Span.second

  /// Audits the disks of all members. For machines without a process it uses the disk as it is, for
  /// the other machines only the durable contents.
  func auditDisks() {
    guard violation == nil, checks.committed.last > .zero,
      !hosts.contains(where: \.isUp) || checks.disks.lastAudit + Self.auditInterval <= now
    else { return }
    checks.disks.lastAudit = now
    let given = hosts.filter { !$0.isSpare && !$0.isGhost && $0.directoryID != 0 }
    var disks: [String: SimulatedDisk] = [:]
    for host in given { disks[name(host)] = host.disk.copy(onlyDurable: host.isUp) }
    let files = MultiDiskFileSystem(disks)
    // A disk may have lost the directory entries of its log, or never had a log.
    let directories = given.map { "\(name($0))/\(SimulatedHost.directory)" }
      .filter { (try? LogSource($0, in: files)) != nil }
    guard !directories.isEmpty else { return }
    statistics.auditCount += 1
    check { () throws(Violation) in
      let stopped = try audit(directories, files, isInUse: { _ in false })
      if areAllVoters(given, after: stopped.committed) {
        try checks.disks.allDisks(
          through: stopped.committed, stopped.finding.reason?.sentence ?? "nothing follows")
      }
      let up = Set(given.filter(\.isUp).map { "\(name($0))/\(SimulatedHost.directory)" })
      guard stopped.finding.rule == .everyWinner, !up.isEmpty else {
        return try checks.disks.calls(
          stopped.committed, stopped.committedHash, checks.committed)
      }
      let running = try audit(directories, files, isInUse: up.contains)
      try checks.disks.calls(running.committed, running.committedHash, checks.committed)
    }
  }

  private func name(_ host: SimulatedHost) -> String { "machine\(host.position)" }

  private func audit(
    _ directories: [String], _ files: MultiDiskFileSystem, isInUse: @escaping (String) -> Bool
  ) throws(Violation) -> AgreedLog<MultiDiskFileSystem> {
    do throws(AuditError) {
      return try AgreedLog(
        directories, in: files, isInUse: isInUse,
        canary: options.canary == .presenceCountsAlone ? .countsPresenceAlone : [])
    } catch {
      throw Violation("audit: the disks are readable after a crash", "\(error)")
    }
  }

  /// Whether the given disks include those of all voters in every configuration that may count for
  /// the batches after `index`, and the log records the data directory of each.
  private func areAllVoters(_ given: [SimulatedHost], after index: LogIndex) -> Bool {
    membershipHistory.living(forCommitted: index).allSatisfy { membership in
      (membership.voters + membership.outgoing).allSatisfy { voter in
        given.contains {
          $0.id == voter && membershipHistory.directoryIDs[voter]?.directoryID == $0.directoryID
        }
      }
    }
  }
}
