import Audit
import Bytes
import Evidence
import SegmentLog

extension LogFileSystem {
  /// Removes a file, or a directory with its content, as far as possible. Follows no link.
  package func removeTree(_ path: String) {
    if (try? linkTarget(path)) == nil {
      for name in (try? list(path)) ?? [] { removeTree("\(path)/\(name)") }
    }
    try? remove(path)
  }

  /// Truncates a log after the batch at `index`: removes later segments, and in that batch's own
  /// segment everything behind it.
  func cut(_ log: String, after index: LogIndex) throws(BackupProblem) {
    let scanner = SegmentScanner(self, directory: log)
    let ids = try reading(log) { () throws(LogError) in try scanner.segments() }
    try backing { () throws(FileError) in
      for id in ids where id.firstIndex > index { try remove("\(log)/\(id.fileName)") }
    }
    guard let last = ids.last(where: { $0.firstIndex <= index }),
      let segment = try reading(
        log,
        { () throws(LogError) in
          try scanner.open(last, successor: nil)
        })
    else { throw .unproven("it has no batch up to \(index.rawValue)") }
    let end = try reading(log) { () throws(LogError) -> (index: LogIndex, byteCount: UInt64) in
      var iterator = SegmentIterator(segment)
      while iterator.summary.lastIndex < index, try iterator.next() != nil {}
      return (iterator.summary.lastIndex, iterator.summary.byteCount)
    }
    guard end.index == index else {
      throw .unproven("it ends with batch \(end.index.rawValue), before \(index.rawValue)")
    }
    // This removes the seal too: the node continues the log in its last segment, and a sealed
    // segment never grows.
    try backing { () throws(FileError) in
      try open("\(log)/\(last.fileName)", .update).truncate(to: end.byteCount)
    }
  }

  /// Verifies a log up to a signed checkpoint by replay, and returns the findings. Of a log that
  /// continues an `earlier` backup, it verifies only the hashes from that one's checkpoint on.
  /// `other`: a further checkpoint that the log is compared with. `isTrusted`: the signatures are
  /// not needed.
  func prove(
    _ log: String, checkpoint: String, policy: String, succession: String?,
    after earlier: EarlierBackup? = nil, claims: String? = nil, other: String? = nil,
    isTrusted: Bool = false, replays: Bool = true, meter: ProgressMeter
  ) throws(BackupProblem) -> LogVerification {
    var options = VerifyOptions()
    options.replay = replays ? .whole : .skipped
    options.claimsPath = claims
    options.sincePath = earlier?.checkpointPath
    options.checkpointPaths = [checkpoint, other].compactMap(\.self)
    options.policyPath = policy
    options.successionPaths = [succession].compactMap { $0 }
    let report: VerifyReport
    do throws(AuditError) {
      report = try VerifyReport([log], options, in: self, meter: meter)
    } catch {
      throw .audit(error)
    }
    if report.verdict == .newerVersion, let failure = report.nodes.first?.failures.first {
      throw .newerVersion(failure)
    }
    guard let verified = report.nodes.first?.log else {
      throw .unproven(report.nodes.first?.failure ?? "it cannot be read")
    }
    if let earlier, verified.agrees(with: earlier.checkpoint) != true {
      let cause = report.nodes.first?.fault.map { " (\($0.sentence))" } ?? ""
      throw .unproven("it does not continue \(earlier.path), which was not changed\(cause)")
    }
    if let fault = report.nodes.first?.fault { throw .unproven(fault.sentence) }
    if let failure = report.nodes.first?.failures.first { throw .unproven(failure) }
    guard let confirmed = verified.confirmed.first(where: { $0.path == checkpoint }),
      verified.ledgerDigest != nil || earlier != nil || !replays
    else {
      let reasons = report.checkpoints.problems + report.signatureNotes
      throw .unproven(reasons.first ?? "no ledger could be rebuilt")
    }
    if let rejection = confirmed.rejection, !isTrusted { throw .unproven(rejection.sentence) }
    return verified
  }
}

/// Runs an operation that reads a log and wraps its error.
private func reading<T>(
  _ log: String, _ body: () throws(LogError) -> T
) throws(BackupProblem) -> T {
  do { return try body() } catch { throw .audit(AuditError(error, directory: log)) }
}
