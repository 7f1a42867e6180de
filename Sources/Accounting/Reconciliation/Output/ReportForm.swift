import PlainText

/// The forms in which statements and reconciliations are written.
package enum ReportForm: String, CaseIterable, Sendable {
  case table, csv, json, html
}

extension JSONWriter {
  /// Writes null for a text that is absent or empty.
  mutating func nullable(_ name: StaticString, _ text: String?) {
    key(name)
    if let text, !text.isEmpty { string(text) } else { null() }
  }
}

extension [UInt8] {
  /// Appends a CSV line. Cells other than `amounts` get an apostrophe if they look like a formula.
  mutating func appendCSV(_ cells: [String?], amounts: [Int]) {
    for (place, cell) in cells.enumerated() {
      if place > 0 { append(UInt8(ascii: ",")) }
      Escaping.appendCSV(cell ?? "", guardsFormula: !amounts.contains(place), to: &self)
    }
    self += [0x0d, 0x0a]
  }
}

extension String {
  func shortened(to count: Int) -> String {
    guard utf8.count > count, unicodeScalars.count > count else { return self }
    return String(unicodeScalars.prefix(count - 1)) + "…"
  }
}
