import PlainText

extension BenchReport {
  /// The report as text: machine and run first, then one table for each benchmark. `width`: columns
  /// of the terminal; nil if there is no limit.
  func table(width: Int? = nil) -> String {
    var lines = ["syncpay-bench on " + context.machine.map(\.plain).joined(separator: ", ")]
    lines.append(context.run.map(\.plain).joined(separator: ", "))
    for section in sections { lines += section.lines(width: width) }
    return lines.joined(separator: "\n")
  }
}

extension BenchReport {
  /// The report with Markdown tables.
  var markdown: String {
    var lines = [(context.machine + context.run).map(\.plain).joined(separator: ", ")]
    for section in sections {
      lines += ["", "## " + section.name, ""]
      lines += [section.settings.map(\.plain).joined(separator: ", "), ""]
      lines += MarkdownTable(rows: section.results).lines
      lines += (section.summary + section.notes + section.failures.map { "**Failed:** \($0)" })
        .flatMap { ["", $0] }
    }
    return lines.joined(separator: "\n")
  }
}

extension BenchSection {
  func lines(width: Int? = nil) -> [String] {
    var lines = ["", "\(name): " + settings.map(\.plain).joined(separator: ", ")]
    lines += Self.table(results, width: width.map { $0 - 2 }).map { "  " + $0 }
    lines += summary + notes
    return lines + failures.map { "FAILED: \($0)" }
  }

  /// The totals and the limits, one line each.
  fileprivate var summary: [String] {
    [("Totals", totals), ("Limits", limits)].filter { !$1.isEmpty }.map { name, fields in
      "\(name): " + fields.map(\.plain).joined(separator: ", ")
    }
  }

  private static func table(_ rows: [[Field]], width: Int?) -> [String] {
    guard let first = rows.first else { return [] }
    var table = TextTable(first.map { .init($0.title, $0.isText ? .left : .right) })
    for row in rows { table.add(row.map(\.shown)) }
    return table.lines(width: width)
  }
}

extension Field {
  /// The name for people.
  var title: String { name.replacing("_per_second", with: "/s").replacing("_", with: " ") }

  /// Name and value in one phrase.
  fileprivate var plain: String { "\(title) \(shown)" }

  /// The value for people.
  var shown: String {
    switch value {
    case .text(let text): text
    case .count(let count): ReportText.grouped(count)
    case .real(let value, let decimals):
      ReportText.grouped(scaled(value, decimals: decimals), decimals: decimals)
    case .flag(let flag): flag ? "yes" : "no"
    }
  }

  var isText: Bool { if case .text = value { true } else { false } }
}

/// Rows of fields as a Markdown table (GitHub Flavored Markdown §4.10).
struct MarkdownTable {
  let rows: [[Field]]

  var lines: [String] {
    guard let first = rows.first else { return [] }
    func line(_ cells: [String]) -> String {
      "| " + cells.map { $0.replacing("|", with: "\\|") }.joined(separator: " | ") + " |"
    }
    return [line(first.map(\.title)), line(first.map { $0.isText ? "---" : "---:" })]
      + rows.map { line($0.map(\.shown)) }
  }
}
