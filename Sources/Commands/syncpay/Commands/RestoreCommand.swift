import CommandKit
import TerminalKit
import SyncpayClient
import Evidence
import PlainText
import HybridTime
import Buckets
import ArgumentParser
import Audit
import Backups
import Bytes
import Glibc
import HostFiles
import SegmentLog
import Trust

/// `syncpay restore`.
struct RestoreCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore",
    abstract: "Create a node's data directory from a backup.",
    discussion: Help.text(
      example:
        "syncpay restore backups/monday --data run/node1/data --number 1 --policy trusted.txt",
      """
      The data directory is called DATA.partial until the whole copy is verified. Whoever changed \
      the backup could have replaced the keys in it, so it is checked against your own --policy, \
      or against a --key that has signed its last checkpoint.

      A running cluster accepts the node only with its private key (--key), or as a new member \
      (--join). To restore a whole cluster, restore every member from the same backup, and start \
      each once with 'syncpayd --vouch-for-log'. Operations after --until can be applied again, \
      and DATA/left-out.jsonl lists them.

      Exit codes: 0 restored; 1 the backup is unfinished, changed or does not match what was \
      signed, or needs 'syncpay upgrade' first, --reopen-periods or --revive-access; 2 the \
      object store does not respond; 9 a newer version wrote it; 64 invalid command line.
      """,
      page: "Backups"))

  @Argument(
    help: ArgumentHelp("The backup's directory, or s3://BUCKET/PREFIX.", valueName: "backup"))
  var backup: String

  @Option(
    help: ArgumentHelp("The node's data directory, new or empty.", valueName: "directory"))
  var data: String

  @Option(help: "The node's number.")
  var number: UInt16

  @Option(
    help: ArgumentHelp(
      "The trust policy with the keys to accept (C2SP tlog-policy).", valueName: "file"))
  var policy: String?

  @Option(
    help: ArgumentHelp("The node's private key, a copy of evidence/key.", valueName: "file"))
  var key: String?

  @Option(
    help: ArgumentHelp(
      "Stop at this sequence, or at a time such as 2026-01-02T03:04:05Z.",
      valueName: "end"), transform: Self.limit)
  var until: RestoreStop.Limit?

  @Flag(help: "Use the backup's saved state instead of replaying the whole log.")
  var withState: Bool = false

  @Flag(
    help: "Prepare a new member, whose --number must be higher than that of any earlier member.")
  var join: Bool = false

  @Flag(help: "With --until: allow the restore to reopen closed periods.")
  var reopenPeriods = false

  @Flag(help: "With --until: allow the restore to revive revoked keys and permissions.")
  var reviveAccess: Bool = false

  @Flag(help: "Trust the keys in the backup, and so everybody who could write to it.")
  var trustBackup: Bool = false

  @Option(
    help: ArgumentHelp(
      "How long to keep retrying while the object store is unreachable.", valueName: "seconds"))
  var timeout: UInt16 = UInt16(BucketClient.usualPatience.components.seconds)

  @Option(help: "Output format: table or json.")
  var format: OutputFormat = .table

  private static func limit(_ text: String) throws -> RestoreStop.Limit {
    if let sequence = UInt64(text) { return .sequence(EventSequence(sequence)) }
    do { return .time(try TimeText.nanoseconds(text)) } catch {
      throw ValidationError("write an event's sequence, or a time like 2026-01-02T03:04:05Z.")
    }
  }

  func validate() throws {
    guard timeout > 0 else { throw ValidationError("--timeout must be at least 1.") }
    guard !join || key == nil && until == nil && number < 1024 else {
      throw ValidationError(
        "--join needs a --number of at most 1023, and cannot be combined with --key or --until.")
    }
    guard until != nil || !reopenPeriods else {
      throw ValidationError("--reopen-periods needs --until.")
    }
    guard until != nil || !reviveAccess else {
      throw ValidationError("--revive-access needs --until.")
    }
    guard policy != nil || key != nil || trustBackup else {
      throw ValidationError(
        "A restore needs --policy with your own copy of GET /v1/trust-policy, or the node's --key. "
          + "If you have neither, and trust all who could write to the backup, pass --trust-backup."
      )
    }
    guard policy == nil || !trustBackup else {
      throw ValidationError("--trust-backup cannot be combined with --policy.")
    }
    guard !BucketURL.isMeant(by: data) else {
      throw ValidationError("--data must be a local directory.")
    }
  }

  func perform() async throws {
    HostMemory.keepFreed()
    let attached = AttachedBackups(patience: .seconds(timeout), salvages: true)
    var history =
      BucketURL.isMeant(by: backup) ? try attached.attach(backup, allowsDamage: true) : nil
    if history == nil { try BucketHistory.requireNoDownload(at: backup) }
    FileModes.follow(source: backup)
    try requireEnd(of: history)
    if let history, try BucketURL(backup) == history.fixedURL {
      throw CommandFailure(
        .usage, "specify \(history.url), and pass --until to choose where the restore ends.")
    }
    if until == nil, let later = try history?.continuation() {
      Terminal.complain(
        "warning: \(later) has later batches, which no manifest signs. An upload is running or was"
          + " interrupted, or the newest manifest is lost.")
    }
    /// Whether the bucket has other objects in the place of damaged ones.
    func avoids(_ damage: String) throws -> Bool {
      guard let other = try attached.avoidDamage() else { return false }
      try requireEnd(of: other)
      let isWhole: Bool = other.newest == history?.newest
      Terminal.complain(
        "warning: \(damage) "
          + (isWhole
            ? "The same batches are read from other objects." : "An earlier upload is read."))
      history = other
      return true
    }
    while let missing = try attached.findMissing() {
      if try avoids(missing.description) { continue }
      guard until != nil else { throw missing }
      break
    }
    var warnings: Set<String> = []
    while true {
      do throws(BackupProblem) {
        let restored: RestoredDirectory = try restore(history, attached) { warning in
          if warnings.insert(warning).inserted { Terminal.complain("warning: \(warning)") }
        }
        return show(restored)
      } catch {
        if case .unreachable(let sentence) = error { throw CommandFailure(.unreachable, sentence) }
        guard try !error.leavesCopyUsable && avoids(error.sentence) else {
          throw CommandFailure(error.isOfNewerVersion ? .newerVersion : .refused, error.sentence)
        }
      }
    }
  }

  /// Throws if the end of a bucket's log is damaged and the operator has not chosen an earlier one.
  private func requireEnd(of history: BucketHistory?) throws(CommandFailure) {
    guard let damage = history?.damage, let end = history?.newest?.checkpoint, until == nil else {
      return
    }
    throw CommandFailure(
      .refused,
      "\(damage) To restore the events before it, pass --until "
        + "\(end.lastSequence.rawValue) --reopen-periods.")
  }

  private func restore(
    _ history: BucketHistory?, _ attached: AttachedBackups, warn: @escaping (String) -> Void
  ) throws(BackupProblem) -> RestoredDirectory {
    var random: SystemRandomNumberGenerator = SystemRandomNumberGenerator()
    let state: RestoredState =
      history.map { .bucket($0) } ?? .directory(StateFolder(inBackup: backup))
    let seed: [UInt8] = (0..<NoteSigner.seedByteCount).map { _ in random.next() }
    return try RestoredDirectory(
      backup, at: data, number: number, policyPath: policy, keyPath: key, trustsBackup: trustBackup,
      newDirectoryID: UInt64.random(in: 1 ... .max, using: &random),
      stop: stop(in: history, attached),
      isBucket: history != nil, state: withState ? state : nil, joiningSeed: join ? seed : nil,
      isCopy: attached.isCopy, warn: warn, in: BucketFiles(GivenFiles(), with: attached),
      meter: Terminal.meter("verified"))
  }

  private func stop(in history: BucketHistory?, _ attached: AttachedBackups) -> RestoreStop? {
    guard let until else { return nil }
    return RestoreStop(
      until, reopensPeriods: reopenPeriods, revivesAccess: reviveAccess,
      damage: history?.damage?.description,
      search: history.map { own in { try attached.checkpoint(of: own, through: $0) } })
  }

  private static func span(_ seconds: Int64) -> String {
    let units: [(Int64, String)] = [(86_400, "day"), (3600, "hour"), (60, "minute")]
    let (length, name) = units.first { seconds >= 2 * $0.0 } ?? (1, "second")
    return ReportText.count((seconds + length / 2) / length, name)
  }

  private func advise(after use: StateUse?) {
    switch use {
    case .used(let list, _):
      Terminal.complain(
        "note: the state after event \(list.lastSequence.rawValue) was signed only by node "
          + "\(list.node.rawValue): no checkpoint proves its balances, permissions and keys. "
          + "Compare it with a full replay: syncpay-audit verify \(data) --with-state")
    case .refused(let reason):
      Terminal.complain(
        "warning: the whole log was replayed, because no saved state can be used: \(reason)")
    case nil: break
    }
    guard join else { return }
    Terminal.complain(
      "note: start the node with cluster.join set to true, and run: syncpay members add \(number)"
        + " --peer HOST:PORT")
  }

  private func show(_ restored: RestoredDirectory) {
    let signers = restored.log.confirmed.last?.signers.joined(separator: ", ") ?? "–"
    let file = "\(restored.path)/\(BackupLayout.leftOutName)"
    let last: Int64 = restored.lastTime
    let lastText: String = TimeText.text(nanoseconds: last, decimals: format == .json ? 9 : 0)
    let age: Int64 = Int64(time(nil)) - last / 1_000_000_000
    let state: StateList? = if case .used(let list, _) = restored.stateUse { list } else { nil }
    defer {
      advise(after: restored.stateUse)
      if case .time(let wanted) = until, restored.leftOut == nil, wanted > last {
        Terminal.complain(
          "warning: the backup ends at \(lastText), \(Self.span((wanted - last) / 1_000_000_000))"
            + " before --until. Any payments in between are not restored.")
      }
    }
    guard format == .table else {
      let result: JSONDocument = [
        "directory": .string(data), "events": .number("\(restored.log.eventCount)"),
        "last_index": .number("\(restored.log.lastIndex.rawValue)"),
        "signed_by": .string(signers), "left_out": restored.leftOut?.json(file: file) ?? .null,
        "last_time": .string(lastText), "age_seconds": .number("\(age)"),
        "state_sequence": state.map { .number("\($0.lastSequence.rawValue)") } ?? .null,
      ]
      return Terminal.data(result.description)
    }
    Terminal.line(
      "\(data): \(restored.log.eventCount) events up to batch \(restored.log.lastIndex.rawValue),"
        + " replayed\(state == nil ? "" : " from the saved state") to the checkpoint that"
        + " \(signers.isEmpty ? "earlier members" : signers) signed."
    )
    Terminal.line(
      "The last event is from \(lastText), \(Self.span(abs(age)))"
        + (age < 0 ? " ahead of this host's clock." : " ago."))
    for line in restored.leftOut?.lines(file: file) ?? [] { Terminal.line(line) }
    if trustBackup {
      Terminal.note(
        "The keys in the backup were trusted; specify your own copy of the keys with --policy.")
    }
  }
}

extension LeftOut {
  fileprivate func json(file: String) -> JSONDocument {
    [
      "operations": .number("\(operationCount)"), "applied": .number("\(appliedCount)"),
      "file": .string(file), "unread": unread.map(JSONDocument.string) ?? .null,
      "closings": .array(
        closings.map { ["transaction_id": .string($0.id), "through": .string($0.through)] }),
      "revived_access": .array(revivedAccess.map(JSONDocument.string)),
    ]
  }

  fileprivate func lines(file: String) -> [String] {
    let ids = firstIDs + (operationCount > firstIDs.count ? ["…"] : [])
    let operations =
      "Omitted: \(ReportText.count(operationCount, "operation")), \(appliedCount) of them "
      + "applied. These ids can be paid again: \(ids.joined(separator: ", ")). \(file) lists "
      + "all of them."
    return [operationCount == 0 ? "Omitted: no operation." : operations]
      + closings.map { "Reopened: the days that \($0.id) had closed, through \($0.through)." }
      + revivedAccess.map { "Revived: \($0).".printable }
      + (unread.map { ["More may be omitted, because the rest cannot be read. \($0)"] } ?? [])
  }
}
