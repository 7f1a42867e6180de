import Bytes
package import HybridTime
import PlainText

/// Builds one line of CSV (RFC 4180).
package struct CSVLine {
  package private(set) var bytes: [UInt8] = []
  private var isEmpty = true
  /// Whether texts are written as they are, also those that a spreadsheet takes for formulas.
  private let isTextRaw: Bool

  /// An empty line for an output.
  package init(for writer: BufferedOutput) { isTextRaw = writer.isTextRaw }

  /// A line of titles, with its end.
  package init(_ titles: [String]) {
    isTextRaw = true
    for title in titles { field(title) }
    end()
  }

  package mutating func removeAll() {
    bytes.removeAll(keepingCapacity: true)
    isEmpty = true
  }

  /// Appends a number, or a word of ours.
  package mutating func field(_ text: String) { field(text, guardsFormula: false) }

  /// Appends a text that a client or an operator may have chosen.
  package mutating func field(text: String) { field(text, guardsFormula: !isTextRaw) }

  private mutating func field(_ text: String, guardsFormula: Bool) {
    if !isEmpty { bytes.append(UInt8(ascii: ",")) }
    isEmpty = false
    Escaping.appendCSV(text, guardsFormula: guardsFormula, to: &bytes)
  }

  package mutating func field(_ value: some BinaryInteger) { field(String(value)) }

  package mutating func field(_ value: Bool) { field(value ? "true" : "false") }

  /// Appends a name from the log.
  package mutating func field(name: [UInt8]) { field(text: ReportText.safe(name)) }

  /// Appends a time with nine decimals; an empty field if it is unknown.
  package mutating func field(time nanoseconds: Int64?) {
    field(nanoseconds.map(TimeText.exact) ?? "")
  }

  package mutating func end() { bytes.append(contentsOf: [0x0d, 0x0a]) }
}

// MARK: - Stamps

extension CSVLine {
  /// The columns of ``stamp(_:)``.
  package static let stampColumns = ["node", "bound_ns", "clock_status", "clock_reference"]

  /// Appends the node and the state of its clock.
  package mutating func stamp(_ stamp: Stamp) {
    field(stamp.node.rawValue)
    field(stamp.reading.boundNanoseconds)
    field(stamp.reading.status.name)
    field(stamp.reading.reference.name)
  }
}
