import CommandKit
import TerminalKit
import Audit
import Bytes
package import Evidence
import HostFiles
import SegmentLog
import Trust

/// The content of a backup.
package struct CopiedLog {
  package let checkpoint: LogCheckpoint
  package let segmentCount: Int
  package let byteCount: UInt64
  /// The number of segments of an earlier backup whose bytes this run has not read.
  package let unreadCount: Int
  /// The report on the saved state, or nil if none was requested.
  package let state: StateReport?
}

/// Copies a cluster's log into a backup. One node names the checkpoint and the segments, and each
/// segment comes from the first node that sends it intact.
package struct LogCopy {
  private var sources: [BackupSource]
  private let backup: BackupDirectory<PosixFileSystem>
  private let checkpoint: LogCheckpoint
  private let segments: [BackupSource.Listed]
  private var earlier: EarlierBackup?
  /// The node that has sent each new segment.
  private var sourceNodes: [SegmentID: BackupSource] = [:]
  /// Whether the list of the earlier backup does not prove all its segments.
  private var needsReplay = false

  /// Creates the backup at `path`. `policy` says whose signatures count. If it is nil, the nodes'
  /// own policy is used.
  package static func make(
    _ path: String, from sources: [BackupSource], policy: String?, increment: BackupIncrement?,
    withState: Bool
  ) async throws -> CopiedLog {
    try await sources.withFirstThatServes { try await make(path, $0, policy, increment, withState) }
  }

  private static func make(
    _ path: String, _ sources: [BackupSource], _ trusted: String?, _ increment: BackupIncrement?,
    _ withState: Bool
  ) async throws(SourceLost) -> CopiedLog {
    let (note, checkpoint) = try await sources[0].newest()
    let policy = if let trusted { trusted } else { try await sources[0].policy() }
    let succession = try await sources[0].succession()
    let segments = try await sources[0].listed().filter { $0.id.firstIndex <= checkpoint.index }
    if let increment, !increment.earlier.segments.isSubset(of: segments.map(\.id)) {
      throw .unsound("the log does not continue \(increment.earlier.path), which was not changed.")
    }
    do {
      increment?.clear()
      var copy = LogCopy(
        sources: sources,
        backup: try BackupDirectory(making: increment?.staging ?? path, in: PosixFileSystem()),
        checkpoint: checkpoint, segments: segments, earlier: increment?.earlier)
      try increment?.link(into: copy.backup.partial)
      // Copy the state first, because copying the log may take longer than the node keeps this
      // snapshot.
      let state: StateReport? = try await copy.copyState(
        under: withState ? MemberTrust(policy: policy, succession: succession) : nil,
        checksAll: increment?.checksAll ?? true)
      let check = increment?.check(segments)
      for id in check?.doubtful ?? [] { try await copy.replaceEarlier(id) }
      try await copy.copySegments { backup, earlier, replays in
        try backup.finish(
          note, policy: policy, succession: succession, after: earlier, replays: replays,
          meter: Terminal.meter("verified"))
      }
      if let check { try increment?.finish(after: check) }
      return CopiedLog(
        checkpoint: checkpoint, segmentCount: segments.count, byteCount: copy.byteCount,
        unreadCount: copy.needsReplay ? 0 : check?.unreadCount ?? 0, state: state)
    } catch let failure as CommandFailure {
      throw .final(failure)
    } catch let lost as SourceLost {
      throw lost
    } catch let problem as BackupProblem {
      if problem.mayBeOfCopy { throw .unsound(problem.sentence) }
      throw .final(
        CommandFailure(problem.isOfNewerVersion ? .newerVersion : .refused, problem.sentence))
    } catch {
      throw .unreachable("\(error)")
    }
  }

  /// Copies a node's state. Without `trust`, and after a failure, the backup keeps the state that
  /// the earlier one had.
  private func copyState(under trust: MemberTrust?, checksAll: Bool) async throws -> StateReport? {
    let folder = StateFolder(inBackup: backup.partial)
    let old: StateFolder? = earlier.map { StateFolder(inBackup: $0.path) }
    if old != nil || trust == nil { try folder.share(old) }
    guard let trust else { return nil }
    let report = await StateReport {
      try await OfferedState.save(
        from: sources, preferring: try? folder.list().node, for: checkpoint, under: trust
      ) {
        try await folder.update(from: $0, checksAll: checksAll)
      }
    }
    if report.list == nil { try folder.share(old) }
    return report
  }

  private var byteCount: UInt64 { segments.reduce(0) { $0 + $1.byteCount } }

  private var newSegments: [BackupSource.Listed] {
    segments.filter { $0.id >= earlier?.last ?? $0.id }
  }

  /// Copies the new segments, and calls `finish` until it accepts them or nothing else can be
  /// tried.
  private mutating func copySegments(
    _ finish: (BackupDirectory<PosixFileSystem>, EarlierBackup?, _ replays: Bool) throws -> Void
  ) async throws {
    func fails(_ copy: LogCopy) throws -> BackupProblem? {
      do { try finish(copy.backup, copy.earlier, copy.needsReplay) } catch let problem
        as BackupProblem where problem.mayBeOfCopy
      {
        return problem
      }
      return nil
    }
    try await copyNew()
    guard var problem = try fails(self) else { return }
    let damaged = newSegments.map(\.id).filter { !isSound($0) }
    let unusable =
      "The files of an earlier run in \(backup.partial) are unusable, and are copied again."
    if !damaged.isEmpty {
      if backup.isResumed { Terminal.note(unusable) }
      for id in damaged { try await fetchSound(id) }
      guard let next = try fails(self) else { return }
      problem = next
    }
    guard backup.isResumed else { throw problem }
    if damaged.isEmpty { Terminal.note(unusable) }
    try backup.discardSegments()
    try await copyNew()
    if let last = try fails(self) { throw last }
  }

  private mutating func copyNew() async throws {
    var done: UInt64 = 0
    let new = newSegments
    let total = new.reduce(0) { $0 + $1.byteCount }
    for segment in new {
      for left in sources.indices.reversed() {
        let source = sources[0]
        do {
          try await source.copy(segment.id, to: backup, resumes: true) {
            Terminal.progress("copied \(done + $0) of \(total) bytes from \(source.name)")
          }
          sourceNodes[segment.id] = source
          break
        } catch SourceLost.unreachable where left > 0 {
          sources.append(sources.removeFirst())
        }
      }
      done += segment.byteCount
    }
  }

  private func isSound(_ id: SegmentID) -> Bool {
    backup.isSound(id, successor: segments.first { $0.id > id }?.id, through: checkpoint.index)
  }

  /// Copies a segment from the first node that has it intact.
  private func fetchSound(_ id: SegmentID) async throws {
    // An interrupted run may have left the damage.
    let suspect = backup.isResumed ? nil : sourceNodes[id]
    await suspect?.reportDamage(of: id)
    for source in sources where source !== suspect {
      do {
        try await source.copy(id, to: backup, resumes: false) { _ in }
      } catch SourceLost.unreachable {
        continue
      }
      if isSound(id) { return }
      await source.reportDamage(of: id)
    }
    let rest = earlier.map { " \($0.path) was not changed." } ?? ""
    throw CommandFailure(.refused, "no node has sent an intact copy of \(id.fileName).\(rest)")
  }

  /// Handles a segment of the earlier backup that is missing, or differs from its list.
  private mutating func replaceEarlier(_ id: SegmentID) async throws {
    guard let path = earlier?.path else { return }
    if !isSound(id) {
      Terminal.complain(
        "warning: \(id.fileName) in \(path) is corrupted or missing, and is copied again. "
          + "Check that disk."
      )
      try await fetchSound(id)
    }
    if earlier?.forget(id, in: backup) != true { needsReplay = true }
  }
}
