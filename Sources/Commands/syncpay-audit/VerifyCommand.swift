import CommandKit
import Backups
import Evidence
import TerminalKit
import Bytes
import SegmentLog
import Buckets
import ArgumentParser
import Audit
import HostFiles
import NodeRuntime
import Trust

/// `syncpay-audit verify`.
struct VerifyCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify",
    abstract: "Re-read every byte, check every hash, and compare the nodes with each other.",
    discussion: Help.text(
      example: "syncpay-audit verify data/node1 data/node2 data/node3 --policy trusted.txt",
      """
      It checks every hash, rebuilds the ledger, and compares the logs with their signed \
      checkpoints. It reports the first fault of each node, and the last line says what was \
      checked.

      Exit status: 0 intact, or consistent without your own trust policy (6 with \
      --require-signatures); 1 corrupted or conflicting; 2 unreadable; 3 truncated; 4 too few \
      signatures; 5 outdated trust policy; 7 another log; 9 written by a newer version.
      """,
      page: "Outputs"))

  @OptionGroup var shared: SharedOptions

  @Option(
    help: ArgumentHelp(
      "The trust policy with the keys to accept (C2SP tlog-policy; GET /v1/trust-policy).",
      valueName: "file"))
  var policy: String?

  @Option(
    help: ArgumentHelp(
      "A signed checkpoint that the logs must match; repeatable.", valueName: "file"))
  var checkpoint: [String] = []

  @Option(
    help: ArgumentHelp(
      "Start at this signed checkpoint; the log before it is already verified.", valueName: "file"))
  var since: String?

  @Option(
    help: ArgumentHelp(
      "Signed membership changes since the policy: a file (GET /v1/succession), a node's data"
        + " directory or a backup. Repeatable.", valueName: "file"))
  var succession: [String] = []

  @Flag(help: "Exit with status 6 unless signatures were checked with your own --policy.")
  var requireSignatures = false

  @Option(
    help: ArgumentHelp(
      "Also write the claims with which 'segment' and Spark can replay each segment on its own.",
      valueName: "directory"))
  var writeClaims: String?

  @Option(
    help: ArgumentHelp(
      "Number of threads that verify a backup or an archive, 1 to 256; default: one per "
        + "core if there are at least 4, within about 1.5 GB of memory.",
      valueName: "count"))
  var jobs: Int?

  @Option(
    help: ArgumentHelp(
      "For a bucket, also check this many of the newest manifests and the objects that they list.",
      valueName: "count"))
  var manifests: UInt32 = 1000

  @Flag(
    help: ArgumentHelp(
      "Also compare the newest snapshot and id files with a full replay. It works on a "
        + "node's directory, even while the node runs, and on a backup directory."))
  var withState: Bool = false

  @OptionGroup var witness: WitnessOptions

  func validate() throws {
    guard (1...256).contains(jobs ?? 1) else { throw ValidationError("--jobs must be 1 to 256.") }
    guard !withState || shared.directories.map(BucketURL.isMeant) == [false] && since == nil else {
      throw ValidationError(
        "--with-state needs exactly one local directory, and cannot be combined with --since.")
    }
    guard writeClaims == nil || shared.directories.count == 1 && since == nil else {
      throw ValidationError("--write-claims needs one directory, and no --since.")
    }
  }

  /// A missing or changed object that the newest readable log of a bucket does not need.
  private func bucketFault(_ path: String) throws -> LogFault? {
    guard let history = try attach(path, allowsDamage: true) else { return nil }
    do throws(BucketError) {
      if let damage = history.damage { throw damage }
      if since == nil { try history.checkState() }
      let count = try history.checkManifests(count: Int(manifests))
      if count == manifests, count < history.newest?.number ?? 0 {
        Terminal.complain(
          "note: the whole log is read, but only the newest \(count) manifests are checked "
            + "(--manifests)."
        )
      }
      return nil
    } catch {
      guard case .damaged(let url, let reason) = error else {
        throw complain(of: error, isVerdict: true)
      }
      return LogFault(path: url, offset: 0, index: .zero, reason: reason)
    }
  }

  /// Why the saved state of a backup's directory is not whole, or with `--with-state` not trusted.
  private func stateFault(_ backup: String) -> LogFault? {
    let path: String = "\(LogSource.withoutTrailingSlashes(backup))/\(BackupLayout.stateName)"
    guard since == nil,
      ["list", "snapshots"].contains(where: { FileStatus("\(path)/\($0)") != nil })
    else { return nil }
    do {
      let list: StateList = try StateList(
        parsing: hostFiles.content(path + "/list", byteCountMax: StateList.byteCountMax))
      if let file = list.files.first(where: { !$0.isIntact(in: path, hostFiles) }) {
        throw StateError("\(file.path) is missing, or differs from its signed hash")
      }
      guard withState,
        let signed = try? SignedCheckpoints(
          beside: [backup], successionPaths: succession, policyPath: policy, in: givenFiles),
        let end = signed.found.map(\.checkpoint).max(by: { $0.index < $1.index }),
        let trust = signed.trust
      else { return nil }
      try list.verify(for: end, under: trust)
      return nil
    } catch {
      return LogFault(
        path: path, offset: 0, index: .zero,
        reason: "\(error). The log is not affected: back up again with --with-state --check-all")
    }
  }

  /// Loads the snapshot before the log is read, so that a running node's log covers it.
  private func replay() throws -> VerifyOptions.Replay {
    guard withState else { return .whole }
    let given: String = LogSource.withoutTrailingSlashes(shared.directories[0])
    do { _ = try PosixFileSystem().list(given) } catch {
      Terminal.complain(error.sentence)
      throw ExitCode(.unreadable)
    }
    for path in [given, "\(given)/\(BackupLayout.stateName)"] {
      let directory: StateDirectory<PosixFileSystem> = StateDirectory(PosixFileSystem(), path: path)
      guard let id = directory.snapshot() else { continue }
      do { return .comparing(try directory.comparison(of: id)) } catch {
        Terminal.complain("\(path): \(error).")
        throw ExitCode(error is StateError || error is DamagedSnapshotError ? .fault : .unreadable)
      }
    }
    Terminal.complain("\(given) has no snapshot to compare. Verify it without --with-state.")
    throw ExitCode(.unreadable)
  }

  func run() throws {
    let start = ContinuousClock.now
    let replay: VerifyOptions.Replay = try replay()
    var bucketFaults: [String: LogFault] = [:]
    for path in shared.directories {
      bucketFaults[LogSource.withoutTrailingSlashes(path)] =
        try bucketFault(path) ?? stateFault(path)
    }
    var report = try syncpay_audit.run { () throws(AuditError) in
      var options = VerifyOptions()
      (options.policyPath, options.replay) = (policy, replay)
      options.witnessAllowance = witness.allowance
      options.bucketFaults = bucketFaults
      options.checkpointPaths = checkpoint
      options.successionPaths = succession
      options.requiresSignatures = requireSignatures
      (options.threadCount, options.coreCount) = (jobs, HostProcessors.count)
      (options.sincePath, options.claimsPath) = (since, writeClaims)
      return try VerifyReport(
        shared.directories, options, in: givenFiles, meter: Terminal.meter())
    }
    Terminal.endProgress()
    report.elapsed = ContinuousClock.now - start
    try shared.text.write(report, as: shared.format)
    if report.status == .unreadable {
      Terminal.complain("some files could not be read; the report names them.")
    }
    if report.status != .intact { throw ExitCode(report.status.rawValue) }
  }
}
