import HybridTime
package import LedgerRecords
package import PlainText

/// A report as a value. It does not depend on an output format, and the renderers do not depend on
/// a particular report.
///
/// JSON output uses ``JSONObject/json``, which `data/schemas` documents. All other formats use
/// ``sections``.
package protocol Report: JSONObject {
  /// The heading of the HTML page, and the kind of report.
  var title: (heading: String, kind: String) { get }
  /// The parts of the report for people, in order.
  var sections: [ReportSection] { get }
}

extension Report {
  /// The report as one self-contained HTML page.
  package var page: String { HTMLRenderer.page(title, sections) }

  /// Writes the report.
  package func render(_ format: ReportFormat, to writer: BufferedOutput) throws(OutputError) {
    switch format {
    case .table: try TextRenderer(writer).write(sections)
    case .json: try writer.line(json)
    case .csv: try CSVRenderer(writer).write(sections)
    case .html: try writer.write(page)
    }
    try writer.flush()
  }
}

/// The output format of a report.
package enum ReportFormat: String, Sendable, CaseIterable {
  /// Text for people.
  case table
  /// JSON for programs.
  case json
  /// CSV for spreadsheets: the first table, with exact values.
  case csv
  /// HTML for people: one self-contained page.
  case html

  /// Whether rows can be written one by one, before the report is complete.
  package var takesRows: Bool { self != .html }
}

/// A part of a report for people.
package struct ReportSection: Sendable {
  /// The role of a section in the report.
  package enum Role: Sendable {
    case plain
    /// The result of the report. An HTML page begins with it.
    case verdict(Tone)
    /// The provenance of the report. An HTML page ends with it.
    case footer
    /// What the report found, in sentences. An HTML page shows it before the tables.
    case summary
    /// Only on an HTML page: an introductory sentence.
    case lead
    /// Only on an HTML page: plots. They are not created for other formats.
    case pictures(@Sendable () -> [LinePlot])
    /// Only in CSV: what the sentences of the report say, as a table.
    case facts
  }

  /// The appearance of a verdict. The raw value is its CSS class.
  package enum Tone: String, Sendable {
    case good = "verdict"
    case wrong = "verdict wrong"
    case unknown = "verdict unknown"
  }

  var role = Role.plain
  var heading: String?
  /// Sentences before the table.
  package var sentences: [String] = []
  var table: ReportTable?
  /// Sentences after the table.
  var closing: [String] = []
  /// Whether the section may be long. A terminal and an HTML page then show only its first
  /// sentences and rows.
  var isLong = false

  package init(
    role: Role = .plain, heading: String? = nil, sentences: [String] = [],
    table: ReportTable? = nil, closing: [String] = [], isLong: Bool = false
  ) {
    self.role = role
    self.heading = heading
    self.sentences = sentences
    self.table = table
    self.closing = closing
    self.isLong = isLong
  }
}

/// A table for people. Do not use it for data that grows with the log.
package struct ReportTable: Sendable {
  var columns: [(title: String, alignment: TextTable.Alignment)]
  /// Column names for programs, if the titles are not unique.
  var names: [String]?
  /// Each row has one cell for each column.
  var rows: [[ReportCell]] = []
  /// Columns with the same value in every row. Only CSV has them; for people a sentence says it.
  package var constants: [(name: String, value: ReportCell)] = []
  /// Number of existing rows that are not in ``rows``.
  package var omittedCount: UInt64 = 0
  /// Whether the last row adds the others up.
  var endsWithTotal: Bool = false
  /// Where to find the omitted rows.
  package var moreHint = "--format json has all"

  package init(
    _ columns: [(String, TextTable.Alignment)], names: [String]? = nil, _ rows: [[ReportCell]] = []
  ) {
    self.columns = columns.map { ($0.0, $0.1) }
    self.names = names
    self.rows = rows
  }
}

/// A value in a table: `1.250 ms` or `1,234` for people, 1250000 or 1234 for programs.
package enum ReportCell: Sendable, ExpressibleByStringInterpolation {
  case text(String)
  case wholeNumber(Int128, isGrouped: Bool)
  /// Nanoseconds.
  case duration(Int64, isSigned: Bool = false)
  /// Nanoseconds of an error bound. People see it rounded up.
  case bound(Int64)
  /// Nanoseconds since 1970. People see this many decimals of the second.
  case time(Int64, decimals: Int = 6)
  /// The latest possible time, nanoseconds since 1970. People see it rounded up to microseconds.
  case latestTime(Int64)
  case byteCount(UInt64)
  /// The number × 10^−`decimals`.
  case decimal(Int128, decimals: Int)
  /// An amount in minor units.
  case money(Int128, Currency)
  /// Unknown or not applicable.
  case absent

  package init(stringLiteral value: String) { self = .text(value) }

  /// A quantity. People see it with grouped thousands.
  package static func count(_ value: some BinaryInteger) -> ReportCell {
    .wholeNumber(Int128(value), isGrouped: true)
  }

  /// An identifying number, such as an index. It is not grouped.
  package static func number(_ value: some BinaryInteger) -> ReportCell {
    .wholeNumber(Int128(value), isGrouped: false)
  }

  /// The value for people.
  var text: String {
    switch self {
    case .text(let text): text
    case .wholeNumber(let value, let isGrouped):
      isGrouped ? ReportText.grouped(value) : String(value)
    case .duration(let nanoseconds, let isSigned):
      ReportText.duration(nanoseconds, signed: isSigned)
    case .bound(let nanoseconds): ReportText.bound(nanoseconds)
    case .latestTime(let nanoseconds):
      TimeText.text(nanoseconds: ReportText.rounded(nanoseconds, to: 1000))
    case .time(let nanoseconds, let decimals):
      TimeText.text(nanoseconds: nanoseconds, decimals: decimals)
    case .byteCount(let count): ReportText.bytes(count)
    case .decimal(let value, let decimals): ReportText.decimal(value, decimals: decimals)
    case .money(let minorUnits, let currency):
      Amount.text(minorUnits: minorUnits, currency: currency)
    case .absent: "–"
    }
  }

  /// The value for programs.
  var exact: String {
    switch self {
    case .wholeNumber(let value, _): String(value)
    case .duration(let nanoseconds, _), .bound(let nanoseconds): String(nanoseconds)
    case .time(let nanoseconds, _), .latestTime(let nanoseconds): TimeText.exact(nanoseconds)
    case .byteCount(let count): String(count)
    case .absent: ""
    case .text, .decimal, .money: text
    }
  }

  /// The unit of ``exact``, if people see a different one.
  var unit: String? {
    switch self {
    case .duration, .bound: "ns"
    case .byteCount: "bytes"
    case .text, .wholeNumber, .time, .latestTime, .decimal, .money, .absent: nil
    }
  }
}
