import LedgerRecords
import Audit
import Bytes
import HybridTime
import Ledger
import PlainText
import Reports
import SegmentLog

/// Writes a timeline's events one by one, one line each.
struct TimelinePrinter {
  private let options: TimelineOptions
  private let writer: BufferedOutput
  private let steps: [EraStep]
  private var json = JSONWriter(capacity: 1024)
  private var csv: CSVLine
  private var line = TextLine()
  private var identifier: [UInt8] = []
  private var newest = EventSequence.zero
  private var reordered: ReorderedCount = ReorderedCount()
  /// Set if the events are numbered by their groups.
  private(set) var groups: CertainOrder?
  /// The number of events in the present group.
  private var groupEventCount: UInt64 = 0
  private(set) var summary = TimelineSummary()
  /// For each node number whether a payment that the node received was shown.
  private var isReceiver = [Bool](repeating: false, count: Int(NodeID.countMax) + 1)

  /// Why the pending batches are not proven committed; nil if there are none.
  private let pendingReason: String?

  init(
    _ options: TimelineOptions, _ writer: BufferedOutput, steps: [EraStep],
    pendingReason: String? = nil, groups: CertainOrder? = nil
  ) {
    self.steps = steps
    self.groups = groups
    self.pendingReason = pendingReason
    self.options = options
    self.writer = writer
    csv = CSVLine(for: writer)
  }

  /// Whether the maximum number of events has been shown, and there is at least one more.
  var isFull: Bool { summary.hasMore }

  mutating func widen(for currencies: CurrencyList) { line.widen(for: currencies) }

  mutating func begin() throws(AuditError) {
    if options.format == .csv {
      let columns = (options.groupsUncertain ? ["group"] : []) + Self.columns
      writer.text.append(contentsOf: CSVLine(columns).bytes)
    }
    guard options.format == .table else { return }
    let title =
      switch options.order {
      case .corrected, .log: "time (corrected)"
      case .hlc: "time (HLC)"
      case .raw: "time (raw clock)"
      case .earliest: "earliest time"
      }
    line.removeAll(keepingCapacity: true)
    if options.groupsUncertain {
      line.cell(width: 8, alignsRight: true) { $0.append(contentsOf: "group".utf8) }
    }
    line.cell(width: 27) { $0.append(contentsOf: title.utf8) }
    line.cell(width: 11, alignsRight: true) { $0.append(contentsOf: "± bound".utf8) }
    line.cell(width: 5, alignsRight: true) { $0.append(contentsOf: "node".utf8) }
    line.cell(width: 10, alignsRight: true) { $0.append(contentsOf: "sequence".utf8) }
    line.cell(width: 30) { $0.append(contentsOf: "transaction".utf8) }
    line.append("amount, sender → receiver, outcome and remarks\n")
    writer.row(line)
  }

  /// Counts an operation for the summary. Without a limit, the pass gives the times of the
  /// operations in the log's order, so that the count is also right for late rows. With a limit
  /// only the shown operations count, by their sequences in the order of time.
  mutating func countOrder(_ value: Int64, tie: UInt32 = 0) {
    reordered.take(value, tie: tie)
    summary.reorderedCount = reordered.count
  }

  /// Shows the rows of an event.
  mutating func show(
    _ entry: TimelineEntry<HeldEvent>, _ lateness: Lateness?, _ batch: RetainedBatches.Batch
  ) throws(AuditError) {
    let held = entry.payload
    if held.isOperation, options.isCut, summary.shownCount < UInt64(options.limit) {
      countOrder(Int64(clamping: entry.key.sequence.rawValue))
    }
    guard held.rowCount > 0 else { return try show(entry, EventRow(), lateness, batch) }
    for row in batch.rows.dropFirst(Int(held.firstRow)).prefix(Int(held.rowCount)) {
      try show(entry, row, lateness, batch)
    }
  }

  private mutating func show(
    _ entry: TimelineEntry<HeldEvent>, _ row: EventRow, _ lateness: Lateness?,
    _ batch: RetainedBatches.Batch
  ) throws(AuditError) {
    guard summary.shownCount < UInt64(options.limit) else {
      summary.hasMore = true
      return
    }
    let isBehind = !batch.isJournal && entry.key.sequence < newest
    if batch.isJournal {
      summary.journalCount += 1
    } else {
      newest = max(newest, entry.key.sequence)
    }
    summary.shownCount += 1
    if lateness != nil { summary.lateCount += 1 }
    if !batch.isCommitted { summary.uncommittedCount += 1 }
    let record = entry.payload.record
    let receiver = Int(entry.key.node.rawValue)
    if !batch.isJournal, record.isPayment || row.movement != nil, !isReceiver[receiver] {
      isReceiver[receiver] = true
      summary.nodeCount += 1
    }
    var line = EventLine(
      entry: entry, lateness: lateness, isBehind: isBehind, isCommitted: batch.isCommitted,
      isJournal: batch.isJournal, index: batch.index, row: row)
    do throws(DecodeError) {
      if !steps.isEmpty, !batch.isJournal {
        let stamp: Stamp = try record.stamp(in: batch.records.span.bytes)
        line.discredited = steps.interval(of: stamp, at: entry.key.sequence)
        if line.discredited != nil { summary.discreditedCount += 1 }
      }
      if groups != nil {
        countGroup(try record.stamp(in: batch.records.span.bytes), batch.stamp, entry.key)
      }
      switch options.format {
      case .json: try appendJSON(line, record, batch.records.span.bytes)
      case .csv: try appendCSV(line, record, batch.records.span.bytes)
      case .table, .html: try appendTable(line, record, batch.records.span.bytes)
      }
    } catch {
      throw .record(index: batch.index, error)
    }
    try writing { () throws(OutputError) in try writer.spill() }
  }

  /// The properties of an event that are not in its record.
  private struct EventLine {
    let entry: TimelineEntry<HeldEvent>
    let lateness: Lateness?
    let isBehind: Bool
    let isCommitted: Bool
    let isJournal: Bool
    let index: LogIndex
    let row: EventRow
    /// When the event was received, if a clock step has discredited its timestamp.
    var discredited: ClosedRange<Int64>?

    var outcome: String { OutcomeCode(rawValue: entry.payload.outcome)?.name ?? "unknown" }
  }

  // MARK: - Table

  private mutating func appendTable(
    _ remarks: EventLine, _ record: Record, _ records: borrowing RawSpan
  ) throws(DecodeError) {
    let stamp = try record.stamp(in: records)
    summary.references.add(stamp.reading.reference)
    line.removeAll(keepingCapacity: true)
    if options.groupsUncertain {
      line.cell(width: 8, alignsRight: true) {
        appendDecimal(Int128(summary.groupCount), decimals: 0, to: &$0)
      }
    }
    line.time(stamp.time(options.order))
    line.cell(width: 11, alignsRight: true) { cell in
      cell.append(contentsOf: "± ".utf8)
      ReportText.appendBound(stamp.reading.boundNanoseconds, to: &cell)
    }
    line.cell(width: 5, alignsRight: true) {
      appendDecimal(Int128(stamp.node.rawValue), decimals: 0, to: &$0)
    }
    line.cell(width: 10, alignsRight: true) { cell in
      guard !remarks.isJournal else { return cell.append(contentsOf: "–".utf8) }
      appendDecimal(Int128(remarks.entry.key.sequence.rawValue), decimals: 0, to: &cell)
    }
    try line.event(remarks.row, record, in: records, partiesWidth: 23)
    line.append(remarks.isJournal ? "journal" : remarks.outcome)
    try line.remarks(on: remarks.row, record, in: records)
    appendRemarks(remarks, stamp)
    writer.row(line)
  }

  private mutating func appendRemarks(_ remarks: EventLine, _ stamp: Stamp) {
    if stamp.reading.status != .synchronized {
      line.append(", clock ")
      line.append(stamp.reading.status.name)
    }
    if let times = remarks.discredited { line.append(", \(times.discreditedRemark)") }
    if remarks.isBehind { line.append(", out of log order") }
    if !remarks.isCommitted { line.append(", pending") }
    if let lateness = remarks.lateness { line.append(", \(lateness.sentence)") }
    line.append("\n")
  }

  /// Adds an event to the present group, or starts a new group with it.
  private mutating func countGroup(_ stamp: Stamp, _ batchStamp: Stamp?, _ key: TimelineKey) {
    if groups?.beginsGroup(stamp, batchStamp: batchStamp, at: key.timeNanoseconds) == true {
      summary.groupCount += 1
      groupEventCount = 0
    }
    groupEventCount += 1
    summary.groupEventCountMax = max(summary.groupEventCountMax, groupEventCount)
  }

  // MARK: - CSV

  /// The columns of CSV, named like the JSON fields. With groups, `group` precedes them.
  private static let columns =
    ["time", "sequence", "index", "journal"] + CSVLine.eventColumns + ["outcome"]
    + CSVLine.stampColumns + [
      "committed", "out_of_log_order", "late_by_ns", "operation_type", "member",
    ] + CSVLine.detailColumns + ["discredited"]

  private mutating func appendCSV(
    _ line: EventLine, _ record: Record, _ records: borrowing RawSpan
  ) throws(DecodeError) {
    let stamp = try record.stamp(in: records)
    csv.removeAll()
    if options.groupsUncertain {
      csv.field(summary.groupCount)
    }
    csv.field(time: stamp.time(options.order))
    csv.field(line.entry.key.sequence.rawValue)
    csv.field(line.index.rawValue)
    csv.field(line.isJournal)
    try csv.event(line.row, record, in: records)
    csv.field(line.isJournal ? "" : line.outcome)
    csv.stamp(stamp)
    csv.field(line.isJournal ? "" : String(line.isCommitted))
    csv.field(line.isJournal ? "" : String(line.isBehind))
    csv.field(line.lateness.map { String($0.nanoseconds) } ?? "")
    csv.field(line.row.movement?.entry.type.name ?? "")
    csv.field(line.row.member.map { String($0) } ?? "")
    try csv.details(line.row, record, in: records)
    csv.field(line.discredited == nil ? "" : "true")
    csv.end()
    writer.text.append(contentsOf: csv.bytes)
  }

  // MARK: - JSON

  private mutating func appendJSON(
    _ line: EventLine, _ record: Record, _ records: borrowing RawSpan
  ) throws(DecodeError) {
    let stamp = try record.stamp(in: records)
    json.removeAll()
    json.beginObject()
    if options.groupsUncertain {
      json.key("group")
      json.integer(summary.groupCount)
    }
    if line.isJournal {
      json.key("journal")
      json.boolean(true)
    }
    json.key("sequence")
    json.integer(line.entry.key.sequence.rawValue)
    json.key("index")
    json.integer(line.index.rawValue)
    json.key("time")
    identifier.removeAll(keepingCapacity: true)
    TimeText.append(nanoseconds: stamp.time(options.order), decimals: 9, to: &identifier)
    json.string(utf8: identifier)
    try line.row.write(record, in: records, to: &json)
    if !line.isJournal {
      json.key("outcome")
      json.string(line.outcome)
    }
    json.key("stamp")
    stamp.write(to: &json)
    line.discredited?.writeDiscredited(to: &json)
    if !line.isJournal {
      json.key("committed")
      json.boolean(line.isCommitted)
      if !line.isCommitted, let pendingReason {
        json.key("pending_reason")
        json.string(pendingReason)
      }
      json.key("out_of_log_order")
      json.boolean(line.isBehind)
    }
    if let lateness = line.lateness {
      json.key("late")
      json.beginObject()
      json.key("reason")
      json.string(lateness.name)
      json.key("by_ns")
      json.integer(lateness.nanoseconds)
      json.endObject()
    }
    json.endObject()
    json.endLine()
    writer.text.append(contentsOf: json.bytes)
  }

  // MARK: - End

  mutating func end(_ summary: TimelineSummary) throws(AuditError) {
    guard options.format != .json else { return }
    let parts =
      [
        ReportText.count(summary.shownCount, "event"),
        "payments received by \(summary.nodeCount) of "
          + ReportText.count(summary.knownNodeCount, "node"),
        "\(ReportText.grouped(summary.reorderedCount)) out of log order",
        "\(ReportText.grouped(summary.lateCount)) late",
        "\(ReportText.grouped(summary.uncommittedCount)) pending",
        "at most \(ReportText.count(summary.heldCountMax, "event")) in memory",
      ]
      + (summary.discreditedCount > 0
        ? ["\(ReportText.grouped(summary.discreditedCount)) with a discredited time"] : [])
      + (options.showsJournals
        ? ["\(ReportText.grouped(summary.journalCount)) from journals"] : [])
      + (options.groupsUncertain
        ? [
          "\(ReportText.count(summary.groupCount, "group")) that time orders",
          "at most \(ReportText.count(summary.groupEventCountMax, "event")) in one",
        ] : [])
    try writing { () throws(OutputError) in
      let output = try writer.endRows(options.format)
      try output.line(parts.joined(separator: ", "))
      if let sentence = summary.references.sentence { try output.line(sentence) }
      try output.flush()
    }
  }
}

extension Lateness {
  /// Stable name for JSON, in snake case.
  var name: String {
    switch self {
    case .behindWindow: "behind_window"
    case .behindWatermark: "behind_watermark"
    case .overflow: "overflow"
    }
  }

  /// The remark in the table.
  var sentence: String {
    let by = ReportText.duration(nanoseconds)
    return switch self {
    case .behindWindow: "late: \(by) behind the window"
    case .behindWatermark: "late: \(by) behind events already shown"
    case .overflow: "late: \(by) behind, the window was full"
    }
  }
}

/// A stamp as a member of a JSON report.
struct StampMembers: JSONRepresentable {
  private let stamp: Stamp

  init(_ stamp: Stamp) { self.stamp = stamp }

  func write(to json: inout JSONWriter) { stamp.write(to: &json) }
}
