import LedgerRecords
import Bytes
import HybridTime
import PlainText
package import Reports
package import SegmentLog

/// The result of a search in one log's segments, and what was read for it.
package struct SearchReport: Sendable {
  /// The events found, in the requested order.
  package let events: [FoundEvent]
  /// Whether the log has more matching events than were requested.
  package let hasMore: Bool
  /// Why nothing was found, as a sentence; nil if something was found.
  package let absence: String?
  /// Why a replay failed that the result needed; nil if there was none.
  private var replayError: AuditError?
  private let limit: Int
  /// Number of bytes read from the log's files.
  package let byteCount: UInt64
  /// Number of segments that were read.
  package let segmentCount: Int
  /// Number of these segments that are unsealed. They have no index, so they were read completely.
  package let unsealedCount: Int
  /// The software and files used. Only the parts of the log that the search needed were read, so
  /// the log's first and last batch are unknown.
  package let provenance: Provenance

  /// How far the log is committed, and what follows; nil if that could not be read.
  package let statement: CommittedStatement?

  /// Searches the log at `path`. `isInUse` says whether a node is running in a data directory.
  package init(
    _ path: String, for subject: SearchSubject, limit: Int, newestFirst: Bool,
    in files: some LogFileSystem, isInUse: @escaping (String) -> Bool = { _ in false }
  ) throws(AuditError) {
    var search = try SegmentSearch(path, in: files)
    // One more than requested, to know whether there are more.
    var found = try search.find(
      subject, limit: limit == .max ? limit : limit + 1, newestFirst: newestFirst)
    let counted = ByteCountingFiles(files)
    let expiring: [UInt8]? = search.accountWithExpiries(
      subject, found, lacksOlder: newestFirst && found.count > limit)
    // A look-up also works in a part of a log, which cannot be replayed and has no outcomes.
    if expiring != nil || found.prefix(limit).contains(where: \.needsReplay) {
      do throws(AuditError) {
        found = try AgreedLog([path], in: counted, isInUse: isInUse)
          .replayed(found, addingExpiriesOf: expiring, isCut: !newestFirst && found.count > limit)
          .sorted { newestFirst ? $0.sequence > $1.sequence : $0.sequence < $1.sequence }
      } catch { replayError = error }
    }
    let events = Array(found.prefix(limit))
    self.events = events
    self.limit = limit
    hasMore = found.count > limit
    var provenance = Provenance(inputs: [
      Provenance.Input(
        directory: path, clusterID: search.clusterID(), indexes: nil, chainHash: nil)
    ])
    provenance.lastIndex = search.lastBatch?.index
    provenance.chainHash = search.lastBatch?.hash
    self.provenance = provenance
    // If batches are missing at the log's end, the requested event may be among them.
    if !subject.isOne || events.isEmpty,
      let end = try? AgreedLog(
        [path], in: counted, isInUse: isInUse, fromLastSeal: true, canary: [])
    {
      try end.requireEnd()
    }
    statement = CommittedStatement(
      path, of: events.lazy.map(\.index).max() ?? .zero, in: counted, isInUse: isInUse)
    let isUnread = statement == nil || statement?.pending?.unreadFrom != nil
    absence = events.isEmpty ? subject.absence(isUnread: isUnread) : nil
    byteCount = search.byteCount + counted.byteCount
    segmentCount = search.segmentCount
    unsealedCount = search.unsealedCount
  }

  /// Searches the operations of a log by replaying it.
  package init(
    of log: AgreedLog<some LogFileSystem>, matching filter: EventFilter, limit: Int,
    newestFirst: Bool
  ) throws(AuditError) {
    let found = try log.operations(
      matching: filter, limit: limit == .max ? limit : limit + 1, newestFirst: newestFirst,
      through: log.committed)
    (events, self.limit, hasMore) = (Array(found.prefix(limit)), limit, found.count > limit)
    absence = found.isEmpty ? "No operation of the certainly committed log matches." : nil
    let last = hasMore && !newestFirst ? found[limit].index : log.committed
    (byteCount, unsealedCount) = (log.base.byteCount(through: last), 0)
    segmentCount = log.base.place(last).map { $0.segment + 1 } ?? 0
    (provenance, statement) = (log.provenance(through: last), log.statement())
  }

  /// Whether a missing result may be in a batch that cannot be read.
  package var isIncomplete: Bool {
    // A log without its first segments is a valid input. The warning says what it cannot show.
    if let replayError, replayError.status != .cut { return true }
    return events.isEmpty && (statement == nil || statement?.pending?.unreadFrom != nil)
  }

  private var warning: String? {
    replayError.map {
      "The log could not be replayed, so expiries may be missing, and a balancing operation "
        + "shows its limit instead of its amount. \($0)"
    }
  }

  /// Writes the report.
  package func write(_ format: ReportFormat, to writer: BufferedOutput) throws(AuditError) {
    if format == .csv { writer.text.append(contentsOf: CSVLine(Self.columns).bytes) }
    if format == .table, !events.isEmpty {
      var line = TextLine()
      line.cell(width: 27) { $0.append(contentsOf: "time (corrected)".utf8) }
      line.cell(width: 10, alignsRight: true) { $0.append(contentsOf: "sequence".utf8) }
      line.cell(width: 8, alignsRight: true) { $0.append(contentsOf: "index".utf8) }
      line.cell(width: 24) { $0.append(contentsOf: "segment".utf8) }
      line.append("event\n")
      writer.row(line)
    }
    for event in events {
      do throws(DecodeError) {
        switch format {
        case .json: try appendJSON(event, to: writer)
        case .csv: try appendCSV(event, to: writer)
        case .table, .html: try appendTable(event, to: writer)
        }
      } catch {
        throw .record(index: event.index, error)
      }
    }
    try writing { () throws(OutputError) in
      let writer = try writer.endRows(format)
      if format == .json {
        let found: JSONMembers = [
          "found": events.count, "more": hasMore, "absence": absence, "segments": segmentCount,
          "unsealed_segments": unsealedCount,
          "bytes_read": byteCount,
        ]
        let warned: JSONMembers = warning == nil ? found : found + ["warning": warning]
        try writer.line(warned + (statement?.json ?? [:]) + ["provenance": provenance])
      } else {
        if let warning { try writer.line(warning) }
        if let absence { try writer.line(absence) }
        if hasMore { try writer.line("Stopped at --limit \(limit): there are more events.") }
        let unsealed =
          unsealedCount == 0
          ? "" : ", \(ReportText.count(unsealedCount, "segment")) without an index read completely"
        try writer.line(
          "\(ReportText.count(events.count, "event")); searched "
            + "\(ReportText.count(segmentCount, "segment"))\(unsealed); "
            + "\(ReportText.grouped(byteCount)) bytes read.")
        for line in statement?.lines ?? [] { try writer.line(line) }
        try provenance.write(.table, to: writer)
      }
      try writer.flush()
    }
  }

  private func appendTable(_ event: FoundEvent, to writer: BufferedOutput) throws(DecodeError) {
    let records = event.record.span.bytes
    let record = try Record(firstOf: records)
    var line = TextLine()
    line.time(event.stamp.reading.correctedNanoseconds)
    line.cell(width: 10, alignsRight: true) {
      $0.append(contentsOf: "\(event.sequence.rawValue)".utf8)
    }
    line.cell(width: 8, alignsRight: true) {
      $0.append(contentsOf: "\(event.index.rawValue)".utf8)
    }
    line.cell(width: 24) { $0.append(contentsOf: event.segment.fileName.utf8) }
    try line.event(event.row, record, in: records, partiesWidth: 0)
    try line.remarks(on: event.row, record, in: records)
    if statement.map({ event.index > $0.finding.index }) ?? false { line.append(", pending") }
    if let times = event.discredited { line.append(", \(times.discreditedRemark)") }
    if let outcome = event.outcome {
      line.append(", outcome: " + outcome.name)
    } else if record.isFromClient {
      line.append(", outcome: see explain")
    }
    line.append("\n")
    writer.row(line)
  }

  /// The columns of CSV, named like the JSON fields.
  private static let columns =
    ["time", "sequence", "index", "segment"] + CSVLine.eventColumns + ["outcome"]
    + CSVLine.stampColumns + ["committed"] + CSVLine.detailColumns + ["discredited"]

  private func appendCSV(_ event: FoundEvent, to writer: BufferedOutput) throws(DecodeError) {
    let records = event.record.span.bytes
    let record = try Record(firstOf: records)
    var csv = CSVLine(for: writer)
    csv.field(time: event.stamp.correctedNanoseconds)
    csv.field(event.sequence.rawValue)
    csv.field(event.index.rawValue)
    csv.field(event.segment.fileName)
    try csv.event(event.row, record, in: records)
    csv.field(event.outcome?.name ?? "")
    csv.stamp(event.stamp)
    if let statement { csv.field(event.index <= statement.finding.index) } else { csv.field("") }
    try csv.details(event.row, record, in: records)
    csv.field(event.discredited == nil ? "" : "true")
    csv.end()
    writer.text.append(contentsOf: csv.bytes)
  }

  private func appendJSON(_ event: FoundEvent, to writer: BufferedOutput) throws(DecodeError) {
    let records = event.record.span.bytes
    let record = try Record(firstOf: records)
    var json = JSONWriter(capacity: 512)
    json.beginObject()
    json.key("sequence")
    json.integer(event.sequence.rawValue)
    json.key("index")
    json.integer(event.index.rawValue)
    if let statement {
      json.key("committed")
      json.boolean(event.index <= statement.finding.index)
    }
    json.key("segment")
    json.string(event.segment.fileName)
    try event.row.write(record, in: records, to: &json)
    // Only a replay of the whole log knows the outcome.
    json.key("outcome")
    if let outcome = event.outcome { json.string(outcome.name) } else { json.null() }
    json.key("stamp")
    event.stamp.write(to: &json)
    event.discredited?.writeDiscredited(to: &json)
    json.endObject()
    json.endLine()
    writer.text.append(contentsOf: json.bytes)
  }
}

extension SearchSubject {
  /// The sentence for a search that found nothing. `isUnread`: a part of the log cannot be read.
  fileprivate func absence(isUnread: Bool) -> String {
    let end = isUnread ? " that could be read." : "."
    return switch self {
    case .account(let name): (isUnread ? AccountAbsence.unread : .unknown).sentence(name)
    case .id(let id): "Transaction id '\(id.text)' is in no payment of this log\(end)"
    case .sequence(let sequence): "Event \(sequence.rawValue) is not in this log\(end)"
    case .expiry: "No expiry is in this log\(end)"
    case .time(let time): "No event at \(TimeText.exact(time)) or later is in this log\(end)"
    }
  }
}
