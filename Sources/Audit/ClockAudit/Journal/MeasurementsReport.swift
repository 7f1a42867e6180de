import LedgerRecords
package import Audit
import Bytes
import HybridTime
import PlainText
package import Reports
import SegmentLog

extension AgreedLog {
  /// Writes a journal's clock measurements in the journal's order, one line each, in constant
  /// memory.
  ///
  /// `showsProvenance`: adds the provenance (version and input files) at the end. In JSON it is the
  /// last line, with the single member `provenance`.
  package func writeMeasurements(
    _ format: ReportFormat, to writer: BufferedOutput, showsProvenance: Bool = false
  ) throws(AuditError) {
    var line = TextLine()
    var json = JSONWriter(capacity: 512)
    var csv = CSVLine(for: writer)
    if format == .csv { writer.text.append(contentsOf: CSVLine(ClockMeasurement.columns).bytes) }
    if format == .table {
      try writing { () throws(OutputError) in
        try writer.line(
          "time (raw clock)             node  source     source − raw  ± delay + source        "
            + "delay  stratum"
        )
      }
    }
    try forEachBatch(through: lastIndex) { header, records throws(AuditError) in
      var cursor = RecordCursor(records)
      while let record = try decoding(
        header.index, { () throws(DecodeError) in try cursor.next(in: records) })
      {
        guard record.kind == .clockMeasurement else { continue }
        let measurement = try decoding(header.index) { () throws(DecodeError) in
          try ClockMeasurement(record.body, in: records)
        }
        switch format {
        case .json:
          json.removeAll()
          measurement.write(to: &json)
          writer.text.append(contentsOf: json.bytes)
        case .csv:
          measurement.write(to: &csv)
          writer.text.append(contentsOf: csv.bytes)
        case .table, .html:
          measurement.write(to: &line)
          writer.row(line)
        }
        try writing { () throws(OutputError) in try writer.spill() }
      }
      return .proceed
    }
    let provenance = provenance(through: lastIndex)
    try writing { () throws(OutputError) in
      let summary = try writer.endRows(format)
      if showsProvenance { try provenance.write(format, to: summary) }
      try summary.flush()
    }
  }
}

extension ClockMeasurement {
  fileprivate func write(to line: inout TextLine) {
    func cell(_ text: String, _ width: Int, right: Bool = true) {
      line.cell(width: width, alignsRight: right) { $0.append(contentsOf: text.utf8) }
    }
    line.removeAll(keepingCapacity: true)
    line.time(stamp.reading.rawNanoseconds)
    cell(String(stamp.node.rawValue), 4)
    cell(sourceName, 9, right: false)
    cell(ReportText.duration(offsetNanoseconds, signed: true), 14)
    cell("± " + ReportText.bound(bound), 15)
    cell(ReportText.duration(delayNanoseconds), 12)
    cell(stratum == 0 ? "–" : String(stratum), 7)
    line.append("\n")
  }

  /// The columns of CSV, named like the JSON fields.
  fileprivate static let columns = [
    "time", "node", "source", "offset_ns", "delay_ns", "monotonic_ns", "error_ns", "bound_ns",
    "stratum",
  ]

  fileprivate func write(to csv: inout CSVLine) {
    csv.removeAll()
    csv.field(time: stamp.reading.rawNanoseconds)
    csv.field(stamp.node.rawValue)
    csv.field(text: sourceName)
    for value in [
      offsetNanoseconds, delayNanoseconds, monotonicNanoseconds, errorNanoseconds, bound,
      Int64(stratum),
    ] {
      csv.field(value)
    }
    csv.end()
  }

  fileprivate func write(to json: inout JSONWriter) {
    json.beginObject()
    json.key("source")
    json.string(sourceName)
    for (name, value) in [
      ("offset_ns", offsetNanoseconds), ("delay_ns", delayNanoseconds),
      ("monotonic_ns", monotonicNanoseconds), ("error_ns", errorNanoseconds),
      ("bound_ns", bound), ("stratum", Int64(stratum)),
    ] as [(StaticString, Int64)] {
      json.key(name)
      json.integer(value)
    }
    json.key("stamp")
    stamp.write(to: &json)
    json.endObject()
    json.endLine()
  }
}
