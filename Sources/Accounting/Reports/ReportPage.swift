import PlainText

/// A titled report that is rendered in memory, such as a statement.
package struct ReportPage {
  private let title: String
  private let sections: [ReportSection]

  package init(title: String, sections: [ReportSection]) {
    self.title = title
    self.sections = sections
  }

  /// The title and the sections as text.
  package var text: [UInt8] {
    let output = BufferedOutput { _ in }
    output.hold()
    try? TextRenderer(output).write([ReportSection(title)] + sections)
    return output.text
  }

  /// The same as an HTML page.
  package var html: [UInt8] { Array(HTMLRenderer.page((title, ""), sections).utf8) }
}

extension ReportSection {
  /// Creates a sentence with a table of texts below it. Either may be empty. A title that begins
  /// with `>` aligns its column to the right.
  package init(
    _ sentence: String = "", titles: [String] = [], rows: [[String]] = [],
    endsWithTotal: Bool = false
  ) {
    var table = ReportTable(
      titles.map { (String($0.trimmingPrefix(">")), $0.first == ">" ? .right : .left) },
      rows.map { $0.map { .text($0.printable) } })
    table.endsWithTotal = endsWithTotal
    self.init(
      role: .plain, sentences: sentence.isEmpty ? [] : [sentence.printable],
      table: rows.isEmpty ? nil : table)
  }
}
