package import Audit
package import PlainText
package import Reports
package import SegmentLog
import Trust

/// The result of archiving the sealed segments of a log.
package struct ArchiveReport: Sendable {
  /// The directory of segments that was read.
  package let source: String
  /// The archive's directory.
  package let target: String
  /// The sealed segments, in order.
  package private(set) var segments: [ArchivedSegment] = []
  /// Number of segments that are not sealed yet and therefore not in the archive.
  package private(set) var liveCount = 0
  /// Number of files with signed checkpoints or membership changes that were copied into the
  /// archive.
  package private(set) var evidenceCount = 0
  /// The log that was read.
  private let provenance: Provenance
  /// An unsealed segment that precedes a sealed one; nil if there is none.
  private var gap: SegmentID?

  /// Recompresses the sealed segments of the log at `path` into the directory `target`, then reads
  /// each one back to check it. `level`: LZ4 compression level, 1 to 12.
  package init(
    _ path: String, into target: String, level: Int, in files: some LogFileSystem,
    meter: ProgressMeter
  ) throws(AuditError) {
    let log = try LogSource(path, in: files)
    source = log.log
    self.target = target
    provenance = try Provenance(reading: [path], in: files)
    try Self.requireNoLog(target, in: files)
    for name in (try? files.list(target)) ?? [] where SegmentID(fileName: name) != nil {
      if let version = OtherVersion(segment: "\(target)/\(name)", of: target, files) {
        throw .otherVersion(version)
      }
    }
    do throws(ArchiveProblem) {
      try archive(level: level, in: files, meter)
    } catch {
      try? files.removeUnfinished(target)
      switch error {
      case .source(let problem): throw AuditError(problem, directory: source)
      case .archive(let problem): throw AuditError(problem, directory: target)
      case .differs(let id): throw .archiveDiffers("\(target)/\(id.fileName)")
      }
    }
    if let gap { throw .notSealed("\(source)/\(gap.fileName)") }
    if let last = segments.last {
      evidenceCount = try filing { () throws(FileError) in
        try EvidenceArchive(files, from: log.data, to: target).copy(through: last.lastIndex)
      }
      let claims = "\(target)/\(SegmentClaims.directoryName)"
      let names = (try? files.list(claims)) ?? []
      if !names.contains(where: { $0.contains(NumberedFileName.text(last.lastIndex, suffix: ".")) })
      {
        _ = LogVerification(
          directory: target, isLedger: true, in: files, meter: meter, claims: claims)
      }
    }
  }

  /// Removes the unfinished segment of a run that is being interrupted.
  package static func abandon(_ target: String, in files: some LogFileSystem) {
    guard (try? requireNoLog(target, in: files)) != nil else { return }
    try? files.removeUnfinished(target)
  }

  /// Refuses a node's own data directory as the target, because the node creates, repairs and locks
  /// the files there.
  private static func requireNoLog<Files: LogFileSystem>(
    _ target: String, in files: Files
  ) throws(AuditError) {
    for directory in [target, target + "/.."] {
      let names = (try? files.list(directory)) ?? []
      if names.contains("lock") && names.contains(HardStateFile<Files>.fileName) {
        throw .archiveIsNode(target)
      }
    }
  }

  private mutating func archive<Files: LogFileSystem>(
    level: Int, in files: Files, _ meter: ProgressMeter
  ) throws(ArchiveProblem) {
    let scanner = SegmentScanner(files, directory: source)
    let ids: [SegmentID]
    var archiver: SegmentRecompressor<Files>
    do throws(LogError) {
      ids = try scanner.segments()
      archiver = try SegmentRecompressor(files, directory: source, target: target, level: level)
    } catch {
      throw .source(error)
    }
    meter.begin(total: scanner.byteCount(of: ids))
    var firstLive: SegmentID?
    for (place, id) in ids.enumerated() {
      let successor = place + 1 < ids.count ? ids[place + 1] : nil
      guard let segment = try archiver.archive(id, successor: successor) else {
        liveCount += 1
        firstLive = firstLive ?? id
        continue
      }
      gap = gap ?? firstLive
      segments.append(segment)
      meter.advance(by: segment.byteCountBefore)
    }
  }

  private func sum(_ part: (ArchivedSegment) -> UInt64) -> UInt64 {
    segments.reduce(0) { $0 + part($1) }
  }

  /// Bytes per event, with one decimal.
  private func perEvent(_ part: (ArchivedSegment) -> UInt64) -> String {
    ReportText.decimal(sum(part) * 10 / max(1, sum(\.eventCount)), decimals: 1)
  }
}

extension ArchiveReport: Report {
  package var title: (heading: String, kind: String) { ("Archive", "archive report") }

  package var sections: [ReportSection] {
    let table = ReportTable(
      [
        ("segment", .left), ("events", .right), ("records", .right), ("log", .right),
        ("archive", .right), ("", .left),
      ], names: ["segment", "events", "records", "log", "archive", "was there"],
      segments.map { segment in
        [
          .text(segment.id.fileName), .count(segment.eventCount),
          .byteCount(segment.recordsByteCount), .byteCount(segment.byteCountBefore),
          .byteCount(segment.byteCountAfter), segment.wasThere ? "was there" : "",
        ]
      })
    var sentences = [
      "\(ReportText.count(segments.count, "segment")) in \(target), each read back and checked; "
        + "\(ReportText.count(liveCount, "segment")) not sealed yet. "
        + "\(ReportText.count(evidenceCount, "file")) of signed evidence copied."
    ]
    if sum(\.eventCount) > 0 {
      sentences.append(
        "Bytes per event: \(perEvent(\.recordsByteCount)) of records, "
          + "\(perEvent(\.byteCountBefore)) in the log, \(perEvent(\.byteCountAfter)) in the "
          + "archive."
      )
    }
    return [
      ReportSection(table: table), ReportSection(role: .summary, sentences: sentences),
      provenance.section,
    ]
  }

  package var json: JSONMembers {
    [
      "source": source, "archive": target, "live_segments": liveCount,
      "evidence_files": evidenceCount, "segments": segments, "provenance": provenance,
    ]
  }
}

extension ArchivedSegment: JSONObject {
  package var json: JSONMembers {
    [
      "segment": id.fileName, "events": eventCount, "records_bytes": recordsByteCount,
      "log_bytes": byteCountBefore, "archive_bytes": byteCountAfter, "was_there": wasThere,
    ]
  }
}
