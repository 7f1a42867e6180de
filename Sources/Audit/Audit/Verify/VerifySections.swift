import Bytes
import Evidence
import HybridTime
package import PlainText
package import Reports
import SegmentLog
import Trust

extension VerifyReport: Report {
  package var title: (heading: String, kind: String) { ("Verification", "verify report") }

  package var sections: [ReportSection] {
    let table = ReportTable(
      [
        ("log", .left), ("segments", .right), ("sealed", .right), ("batches", .right),
        ("events", .right), ("bytes", .right), ("last index", .right), ("ledger digest", .left),
        ("verdict", .left),
      ],
      names: [
        "log", "segments", "sealed", "batches", "events", "bytes", "last index", "ledger digest",
        "verdict",
      ], nodes.flatMap { node in [node.log, node.journal].compactMap { $0.map(row) } })
    let sentences =
      nodes.flatMap(lines) + checkpointLines
      + divergences.map { ($0.kind == .fault ? "FAULT: " : "note: ") + $0.sentence }
      + lags.filter { !sentence.contains($0) }.map { "note: \($0)" }
    let speed = byteCount == 0 ? nil : elapsed.map(rates)
    return (extent.isEmpty ? [] : [ReportSection(role: .lead, sentences: extent)])
      + [ReportSection(table: table)]
      + (sentences.isEmpty ? [] : [ReportSection(sentences: sentences)])
      + [
        ReportSection(role: .footer, sentences: provenance.lines + [speed].compactMap(\.self)),
        ReportSection(role: .verdict(tone), sentences: [sentence]),
      ]
  }

  /// Which batches were read, and when they were made.
  private var extent: [String] {
    clusters.compactMap { cluster in
      let logs = nodes.compactMap(\.log).filter { $0.cluster == cluster }
      let times = logs.compactMap(\.times)
      guard let first = logs.map(\.firstIndex).min(), let start = times.map(\.lowerBound).min(),
        let end = times.map(\.upperBound).max()
      else { return nil }
      return "Batches \(first.rawValue) to \(lastIndex(of: cluster).rawValue) of cluster "
        + "\(cluster), from \(TimeText.text(nanoseconds: start, decimals: 0)) to "
        + "\(TimeText.text(nanoseconds: end, decimals: 0))."
    }
  }

  private var tone: ReportSection.Tone {
    switch verdict {
    case .intact: .good
    case .signaturesNotChecked, .keysNotGiven, .notSignedEnough, .policyOutOfDate, .newerVersion:
      .unknown
    case .fault, .cut, .unreadable, .otherLog: .wrong
    }
  }

  private func lines(_ node: NodeVerification) -> [String] {
    func line(_ fault: LogFault, _ sentence: String) -> String {
      "\(fault.isCut ? "CUT" : "FAULT"): \(sentence)"
    }
    var lines = node.failures.map { "could not read: \($0)" }
    for log in [node.log, node.journal].compactMap({ $0 }) {
      if let fault = log.fault { lines.append(line(fault, fault.sentence)) }
      lines += log.notes.map { "note: \($0)" }
    }
    if let log = node.log, let day = log.closedThrough, log.fault == nil {
      lines.append(
        "\(log.directory): closed through \(day); no later operation is dated in a closed period"
      )
    }
    if let fault = node.originals?.fault { lines.append(line(fault, fault.sentence)) }
    lines += (node.originals?.notes ?? []).map { "note: \($0)" }
    for case let fault? in [node.backupFault, node.log?.resultsFault] {
      lines.append(line(fault, "\(fault.path): \(fault.reason)"))
    }
    return lines
  }

  private var checkpointLines: [String] {
    var lines: [String] = []
    for node in nodes {
      guard let log = node.log, let newest = log.confirmed.last else { continue }
      lines.append(
        "\(log.directory): agrees with "
          + "\(ReportText.count(UInt64(log.confirmed.count), "signed checkpoint")), the newest at "
          + "index \(newest.checkpoint.index.rawValue)"
          + (newest.signers.isEmpty ? "" : ", signed by \(newest.signers.joined(separator: ", "))"))
    }
    lines += checkpoints.problems.map { "could not read: \($0)" }
    lines += checkpoints.damaged.map { "FAULT: corrupted evidence: \($0)" }
    lines += unreached.map { "CUT: all logs end before the batch that \($0.path) covers" }
    lines += witnesses.map { ($0.lateCount > 0 ? "warning: " : "note: ") + $0.sentence }
    lines += signatureNotes.map { "note: \($0)" }
    lines += equivocations.map { "FAULT: \($0.sentence)" }
    if let path = checkpoints.policyFoundAt {
      lines.append(
        "note: signatures were checked with the keys in \(path), which was found beside the log")
    }
    guard let covering, let trust = checkpoints.trust,
      (try? trust.policy.verify(covering.note)) == nil
    else { return lines }
    return lines
      + trust.steps.map { step in
        "note: the members of event \(step.members.sequence.rawValue) are trusted by the signed "
          + "change in the checkpoint at index \(step.checkpoint.index.rawValue)"
      }
  }

  private func row(_ log: LogVerification) -> [ReportCell] {
    let end =
      log.fault.map { $0.isCut ? "CUT" : "FAULT" }
      ?? (log.isNewer ? "newer version" : nil)
      ?? (log.failure != nil ? "unreadable" : log.invalidEnd != nil ? "end not valid" : "intact")
    return [
      .text(log.directory), .count(log.segmentCount), .count(log.sealedCount),
      .count(log.batchCount), .count(log.eventCount), .byteCount(log.byteCount),
      .number(log.lastIndex.rawValue),
      log.ledgerDigest.map { .text(String($0.hexadecimal.prefix(16))) } ?? .absent, .text(end),
    ]
  }

  /// The software and files that the report was made from.
  package var provenance: Provenance {
    Provenance(
      inputs: nodes.map { node in
        let log = node.log
        let isEmpty = log.map { $0.lastIndex < $0.firstIndex } ?? true
        return Provenance.Input(
          directory: node.label, clusterID: log?.cluster,
          indexes: log.flatMap { isEmpty ? nil : $0.firstIndex...$0.lastIndex },
          chainHash: log.flatMap { $0.hash($0.lastIndex) })
      })
  }

  private func rates(_ elapsed: Duration) -> String {
    let (seconds, attoseconds) = elapsed.components
    let milliseconds = UInt64(max(1, seconds * 1000 + attoseconds / 1_000_000_000_000_000))
    return "Read \(ReportText.bytes(byteCount)) of files in "
      + "\(ReportText.decimal(milliseconds, decimals: 3)) s, with "
      + "\(ReportText.count(eventCount, "event")) (\(ReportText.bytes(recordsByteCount)) when "
      + "uncompressed): "
      + "\(ReportText.bytes(byteCount * 1000 / milliseconds))/s, "
      + "\(ReportText.grouped(eventCount * 1000 / milliseconds)) events/s."
      + (nodes.compactMap { $0.log?.spreadThreadCount }.max()
        .map { " Segments were replayed on \($0) threads." } ?? "")
  }

  package var json: JSONMembers {
    let remarks: JSONMembers = [
      "verdict": verdict.rawValue, "exit_status": status.rawValue, "sentence": sentence,
      "intact": !hasFault && !hasFailure, "signed_through": covering?.checkpoint.index,
      "remarks": lags + signatureNotes,
    ]
    let found: JSONMembers = [
      "nodes": nodes, "divergences": divergences, "policy": checkpoints.policyFoundAt,
      "members_events": (checkpoints.trust?.steps ?? []).map(\.members.sequence),
      "damaged_evidence": checkpoints.damaged, "equivocations": equivocations.map(\.sentence),
      "unreached_checkpoints": unreached.map(\.path),
      "unreadable_checkpoints": checkpoints.problems, "provenance": provenance,
    ]
    return remarks + (witnesses.isEmpty ? [:] : ["witness_clocks": witnesses]) + found
  }
}

extension Divergence {
  /// Which logs differ, where and how.
  package var sentence: String {
    "\(label) differs from \(reference) at index \(index.rawValue): \(reason)"
      + (isTail ? "; this is in the uncommitted tail, where logs may differ" : "")
  }
}

extension Divergence: JSONObject {
  package var json: JSONMembers {
    [
      "directory": label, "reference": reference, "index": index, "kind": kind.rawValue,
      "reason": reason,
    ]
  }
}

extension NodeVerification: JSONObject {
  package var json: JSONMembers {
    [
      "directory": label, "failures": failures, "backup_fault": backupFault,
      "results_fault": log?.resultsFault,
    ]
      + (log.map { ["log": $0] } ?? [:]) + (journal.map { ["journal": $0] } ?? [:])
      + (originals.map { ["originals": $0] } ?? [:])
  }
}

extension OriginalsCheck: JSONObject {
  var json: JSONMembers {
    ["fault": fault, "notes": notes]
  }
}

extension LogFault: JSONObject {
  package var json: JSONMembers {
    ["file": path, "offset": offset, "index": index, "reason": reason, "cut": isCut]
  }
}

extension LogVerification: JSONObject {
  package var json: JSONMembers {
    let newest = confirmed.last.map { newest -> JSONMembers in
      ["file": newest.path, "index": newest.checkpoint.index, "signers": newest.signers]
    }
    let read: JSONMembers = [
      "directory": directory, "segments": segmentCount, "sealed": sealedCount,
      "batches": batchCount, "events": eventCount, "bytes": byteCount,
      "records_bytes": recordsByteCount, "last_index": lastIndex, "committed_index": commit,
    ]
    return read
      + [
        "ledger_digest": ledgerDigest, "closed_through": closedThrough, "fault": fault,
        "invalid_end_bytes": invalidEnd?.byteCount ?? 0, "checkpoints": confirmed.count,
        "newest_checkpoint": newest, "notes": notes, "segment_threads": spreadThreadCount ?? 1,
      ]
  }
}
