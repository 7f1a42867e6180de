import Evidence
import TerminalKit
import SyncpayClient
import Bytes
import Audit
import Backups
import Buckets
import HostFiles
import HybridTime
import LedgerRecords
import PlainText
import SegmentLog
import Trust

/// What `syncpay backup --list` shows.
enum BackupList {
  static func show(_ path: String, as format: OutputFormat, patience: Duration) throws {
    guard BucketURL.isMeant(by: path) else {
      try BucketHistory.requireNoDownload(at: path)
      return try showCheckpoints(of: path, as: format)
    }
    var table = TextTable([
      .init("history"), .init("events", .right), .init("last event"), .init("restore marks"),
    ])
    var damage: [BucketError] = []
    for found in try BucketHistory.all(at: BucketURL(path), patience: patience, salvages: true) {
      do { damage += [try found.get().damage].compactMap(\.self) } catch { damage.append(error) }
      guard let history = try? found.get(), let newest = history.newest else { continue }
      damage += history.losses
      table.add([
        "\(history.url)", "\(newest.checkpoint.lastSequence.rawValue)",
        TimeText.text(nanoseconds: newest.timeNanoseconds, decimals: 0),
        history.marks.ids.map(RestoreMark.text).joined(separator: " after "),
      ])
      if format == .json { Terminal.data(history.json.description) }
    }
    // Print URLs without wrapping, so that they can be copied.
    if format == .table { for line in table.lines() { Terminal.data(line) } }
    for error in damage.dropLast() { Terminal.complain(error.failure.message) }
    if let last = damage.last { throw last }
  }

  /// Shows the members at the end of a backup, as the setting `cluster.members` lists them.
  static func showMembers(of path: String, as format: OutputFormat, patience: Duration) throws {
    let attached = AttachedBackups(patience: patience, salvages: true)
    if BucketURL.isMeant(by: path) { _ = try attached.attach(path, allowsDamage: true) }
    let files: BucketFiles<GivenFiles> = BucketFiles(GivenFiles(), with: attached)
    let change: MembershipChange?
    do throws(AuditError) { change = try lastChange(in: path, files) } catch {
      throw CommandFailure(.refused, error.description)
    }
    guard let members = change?.members else {
      throw CommandFailure(
        .refused,
        "the backup's log does not contain the members that its checkpoint names. Check it with"
          + " 'syncpay-audit verify'.")
    }
    for member in members {
      let json: JSONDocument = [
        "id": .number("\(member.id.rawValue)"), "peer": .string(member.peerAddress),
      ]
      let text: String = "\(member.id.rawValue)=\(member.peerAddress)"
      Terminal.data(format == .json ? json.description : text)
    }
  }

  /// Returns the change of members that a backup's checkpoint names.
  ///
  /// The signed changes are tried first, because reading the log can take long. They lack the
  /// newest change if the previous voters could not sign it, as after a restore without their keys.
  private static func lastChange(in path: String, _ files: some LogFileSystem) throws(AuditError)
    -> MembershipChange?
  {
    let end: LogCheckpoint = try SignedCheckpoints.read(
      "\(path)/\(BackupLayout.checkpointName)", under: nil, in: files
    ).checkpoint
    let signed: String = "\(path)/\(BackupLayout.successionName)"
    do throws(AuditError) {
      let steps: [SuccessionStep] = try SignedCheckpoints.succession(signed, in: files)
      if let step = steps.first(where: { $0.members == end.members }) { return step.change }
    } catch {
      if (try? files.open(signed, .read)) != nil { Terminal.complain("note: \(error.description)") }
    }
    Terminal.complain("note: the backup has no signed list of its members, so its log is read.")
    let log = try AgreedLog([path], in: files)
    guard let index = log.lastMemberChange(before: end.index.next) else { return nil }
    return try log.withBatch(index) { header, records in
      let found = MembersReference(sequence: header.firstSequence, record: records)
      return found == end.members ? MembershipChange(firstOf: records) : nil
    }
  }

  /// The checkpoints at which a restore of a directory can stop.
  private static func showCheckpoints(of path: String, as format: OutputFormat) throws {
    let found: [LogCheckpoint]
    do {
      let last = try EarlierBackup(path, in: PosixFileSystem()).checkpoint
      found =
        try EarlierBackup.checkpoints(of: path, in: PosixFileSystem()).map(\.checkpoint)
        .filter { $0.index < last.index } + [last]
    } catch {
      throw CommandFailure(.refused, error.sentence)
    }
    var table = TextTable([.init("events", .right), .init("batch", .right)])
    for checkpoint in found {
      let row = ["\(checkpoint.lastSequence.rawValue)", "\(checkpoint.index.rawValue)"]
      let json: JSONDocument = ["last_sequence": .number(row[0]), "last_index": .number(row[1])]
      if format == .json { Terminal.data(json.description) } else { table.add(row) }
    }
    if format == .table { Terminal.show(table) }
  }
}

extension BucketHistory {
  private var segmentCount: Int { pieces.count { $0.range.lowerBound == 0 } }
  private var byteCount: Int { pieces.reduce(0) { $0 + $1.range.count } }

  fileprivate var json: JSONDocument {
    [
      "history": .string("\(url)"), "manifest": .string("\(fixedURL)"),
      "segments": .number("\(segmentCount)"), "bytes": .number("\(byteCount)"),
      "last_sequence": .number("\(newest?.checkpoint.lastSequence.rawValue ?? 0)"),
      "last_index": .number("\(newest?.checkpoint.index.rawValue ?? 0)"),
      "last_time": .string(TimeText.text(nanoseconds: newest?.timeNanoseconds ?? 0, decimals: 9)),
      "restore_marks": .array(marks.ids.map { .string(RestoreMark.text(of: $0)) }),
    ]
  }

  /// Shows the result of a run that began at a time, in seconds since 1970.
  func show(completeAsOf seconds: Double, as format: OutputFormat) {
    let time = TimeText.text(nanoseconds: Int64(seconds * 1e9), decimals: format == .json ? 6 : 0)
    guard format == .table else {
      let result = json.setting(["complete_as_of"], to: .string(time))
        .setting(["requests"], to: .number("\(folder.client.requestCount)"))
      return Terminal.data(result.description)
    }
    let events = ReportText.count(newest?.checkpoint.lastSequence.rawValue ?? 0, "event")
    Terminal.data(
      "\(url): \(ReportText.count(segmentCount, "segment")), \(byteCount) bytes, "
        + "\(events). It contains everything that was acknowledged before \(time).")
  }
}
