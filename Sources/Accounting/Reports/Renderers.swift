import PlainText

/// Writes sections as text for a terminal, separated by empty lines.
package struct TextRenderer {
  /// Maximum number of rows and sentences shown of a long section.
  private static let shownMax = 40
  private let writer: BufferedOutput

  package init(_ writer: BufferedOutput) { self.writer = writer }

  func write(_ sections: [ReportSection]) throws(OutputError) {
    var isFirst = true
    for section in sections where !section.isHiddenInText {
      if !isFirst { try writer.line() }
      isFirst = false
      try write(section)
    }
  }

  package func write(_ section: ReportSection) throws(OutputError) {
    if let heading = section.heading { try writer.line(heading + ":") }
    let limit = section.isLong ? Self.shownMax : .max
    for sentence in section.sentences.prefix(limit) { try writer.line(sentence) }
    if let table = section.table {
      for line in lines(table, limit: limit) { try writer.line(line) }
      if let rest = table.rest(limit: limit) {
        try writer.line("… and \(rest) more: \(table.moreHint).")
      }
    }
    for sentence in section.closing { try writer.line(sentence) }
  }

  private func lines(_ table: ReportTable, limit: Int) -> [String] {
    var text = TextTable(table.columns.map { TextTable.Column($0.title, $0.alignment) })
    for row in table.rows.prefix(limit) { text.add(row.map(\.text)) }
    return text.lines(width: writer.width)
  }
}

/// Writes the first table of a report as CSV (RFC 4180).
struct CSVRenderer {
  private let writer: BufferedOutput

  init(_ writer: BufferedOutput) { self.writer = writer }

  func write(_ sections: [ReportSection]) throws(OutputError) {
    guard let table = sections.lazy.compactMap(\.table).first else { return }
    let names = table.names ?? table.columns.map(\.title)
    let titles = names.enumerated().map { column, name in
      let unit = table.rows.lazy.compactMap { $0[column].unit }.first
      return name + (unit.map { $0 == name || name.hasSuffix("(\($0))") ? "" : " (\($0))" } ?? "")
    }
    try write((titles + table.constants.map(\.name)).map(ReportCell.text))
    let constants = table.constants.map(\.value)
    for row in table.rows { try write(row + constants) }
  }

  private func write(_ cells: [ReportCell]) throws(OutputError) {
    var csv = CSVLine(for: writer)
    for cell in cells {
      if case .text(let text) = cell { csv.field(text: text) } else { csv.field(cell.exact) }
    }
    csv.end()
    writer.text.append(contentsOf: csv.bytes)
    try writer.spill()
  }
}

/// Writes a self-contained HTML page: no scripts, no external fonts, no external images.
enum HTMLRenderer {
  /// Maximum number of rows and sentences shown of a long section.
  private static let shownMax = 200

  static func page(_ title: (heading: String, kind: String), _ sections: [ReportSection]) -> String
  {
    let heading: String = Escaping.markup(title.heading)
    let kind: String = title.kind.isEmpty ? "" : ": " + Escaping.markup(title.kind)
    let verdicts = sections.filter(\.isVerdict)
    let leads = sections.filter(\.isLead) + sections.filter(\.isSummary)
    let footers = sections.filter(\.isFooter)
    let others = sections.filter {
      !$0.isVerdict && !$0.isLead && !$0.isSummary && !$0.isFooter
    }
    return """
      <!doctype html>
      <html lang="en"><head><meta charset="utf-8"><title>\(heading)\(kind)</title>
      <meta name="viewport" content="width=device-width">
      <style>
      \(style)
      \(LinePlot.rules)
      </style></head><body>
      <h1>\(heading)</h1>
      \((verdicts + leads + others).map(html).joined())
      <footer>
      \(footers.flatMap(\.sentences).map(paragraph).joined(separator: "\n"))
      </footer>
      </body></html>

      """
  }

  private static func paragraph(_ sentence: String) -> String {
    "<p>\(Escaping.markup(sentence))</p>"
  }

  private static func html(_ section: ReportSection) -> String {
    let sentences = section.sentences.prefix(section.isLong ? shownMax : .max)
    switch section.role {
    case .verdict(let tone):
      return
        "<div class=\"\(tone.rawValue)\">\n"
        + "\(sentences.map(paragraph).joined(separator: "\n"))\n</div>\n"
    case .lead:
      return "<p class=\"lead\">\(sentences.map(Escaping.markup).joined(separator: " "))</p>\n"
    case .facts: return ""
    case .pictures(let draw):
      return draw().map(\.figure).joined()
    case .plain, .summary, .footer: break
    }
    let heading = section.heading.map { "<h2>\(Escaping.markup($0))</h2>\n" } ?? ""
    let table = section.table.map { html($0, limit: section.isLong ? shownMax : .max) } ?? ""
    return heading + sentences.map { paragraph($0) + "\n" }.joined() + table
      + section.closing.map { paragraph($0) + "\n" }.joined()
  }

  private static func html(_ table: ReportTable, limit: Int) -> String {
    func cells(_ tag: String, _ row: [String]) -> String {
      zip(table.columns, row).map { column, cell in
        let style = column.alignment == .right ? " class=\"n\"" : ""
        return "<\(tag)\(style)>\(Escaping.markup(cell))</\(tag)>"
      }.joined()
    }
    let rows = table.rows.prefix(limit).map { "<tr>\(cells("td", $0.map(\.text)))</tr>" }
    let rest = table.rest(limit: limit).map { "<p>… and \($0) more.</p>\n" } ?? ""
    return "<div class=\"scroll\"><table\(table.endsWithTotal ? " class=\"sum\"" : "")>"
      + "<thead><tr>\(cells("th", table.columns.map(\.title)))</tr></thead>\n"
      + "\(rows.joined(separator: "\n"))</table></div>\n" + rest
  }

  private static let style = """
    body { font: 15px/1.5 system-ui, sans-serif; margin: 2em auto; max-width: 60em; \
    padding: 0 1em; color: #222 }
    h1 { font-size: 1.6em } h2 { font-size: 1.2em; margin-top: 2em; border-bottom: 1px solid #ccc }
    table { border-collapse: collapse; margin: 1em 0; font-size: 13px } \
    td, th { padding: .25em .8em .25em 0;
    text-align: left; border-bottom: 1px solid #eee; font-variant-numeric: tabular-nums }
    td.n, th.n { text-align: right; white-space: nowrap } \
    figure { margin: 2em 0 }
    figcaption { max-width: 880px } .key { display: inline-block; margin: .3em 1.2em 0 0 }
    .key i { display: inline-block; box-sizing: border-box; width: 1.4em; margin-right: .4em; \
    vertical-align: middle }
    i.line { border-top-width: 2px; border-top-style: solid } \
    i.dashed { border-top-width: 2px; border-top-style: dashed }
    i.band { height: .8em; opacity: .35 } i.dot { width: .6em; height: .6em; border-radius: 50% }
    svg { display: block; width: 100%; min-width: 640px; max-width: 880px; height: auto }
    p.lead { font-size: 1.1em } .scroll { overflow-x: auto } p { overflow-wrap: anywhere }
    footer { font-size: 12px; margin-top: 3em } footer p:first-child { border-top: 1px solid #ccc }
    td { vertical-align: top; unicode-bidi: isolate } tr { break-inside: avoid }
    .sum tbody tr:last-child td { font-weight: bold; border-top: 1px solid }
    @page { margin: 15mm; @bottom-right { content: counter(page) " / " counter(pages) } }
    @media print { body, table { font-size: 9pt } body { margin: 0 } table { width: 100% } \
    td { overflow-wrap: anywhere } .scroll { overflow: visible } }
    .verdict { border-left: .4em solid #009e73; background: #eef7f3; padding: .5em 1em; \
    margin: 1.5em 0 }
    .verdict.wrong { border-color: #d55e00; background: #fdf1ea } \
    .verdict.unknown { border-color: #888;
    background: #f2f2f2 } .verdict p { margin: .5em 0 }
    @media (prefers-color-scheme: dark) { body { background: #16181c; color: #ddd } \
    h2 { border-color: #444 }
    td, th { border-color: #333 } .verdict { background: #14251f } \
    .verdict.wrong { background: #2f1c12 }
    .verdict.unknown { background: #24262a } }
    """
}

extension ReportTable {
  /// The number of rows omitted if at most `limit` rows are shown; nil if none are omitted.
  fileprivate func rest(limit: Int) -> String? {
    let count = UInt64(max(0, rows.count - limit)) + omittedCount
    return count > 0 ? ReportText.grouped(count) : nil
  }
}

extension ReportSection {
  fileprivate var isHiddenInText: Bool {
    switch role {
    case .lead, .pictures, .facts: true
    case .plain, .summary, .verdict, .footer: false
    }
  }

  fileprivate var isVerdict: Bool { if case .verdict = role { true } else { false } }
  fileprivate var isLead: Bool { if case .lead = role { true } else { false } }
  fileprivate var isSummary: Bool { if case .summary = role { true } else { false } }
  fileprivate var isFooter: Bool { if case .footer = role { true } else { false } }
}
