import LedgerRecords
import Foundation
import PlainText
import Testing

@testable import Audit
@testable import Reports

/// A report for these tests only, with a value of every kind.
private struct Harvest: Report {
  var rowCount = 2

  var title: (heading: String, kind: String) { ("Apples & pears", "harvest report") }

  var sections: [ReportSection] {
    let rows = (0..<rowCount).map { number -> [ReportCell] in
      [
        number == 0 ? "a \"good\", red <apple>" : "pear \(number)", .count(1_234 + number),
        .duration(1_500_000), .money(-150, .usd), .absent,
      ]
    }
    let table = ReportTable(
      [("fruit", .left), ("count", .right), ("age", .right), ("worth", .right), ("", .left)], rows)
    return [
      ReportSection(role: .lead, sentences: ["Only on a page."]),
      ReportSection(heading: "Fruit", sentences: ["As found."], table: table, isLong: true),
      ReportSection(role: .verdict(.good), sentences: ["All is well."]),
      ReportSection(role: .footer, sentences: ["Made by hand."]),
    ]
  }

  var json: JSONMembers { ["rows": rowCount] }
}

@Suite struct ReportTests {
  private func text(_ format: ReportFormat, rowCount: Int = 2) throws -> String {
    let transcript = Transcript()
    try Harvest(rowCount: rowCount).write(format, to: transcript.writer)
    return transcript.text
  }

  @Test func `a table has aligned columns, and an empty line between sections`() throws {
    #expect(
      try text(.table) == """
        Fruit:
        As found.
        fruit                  count       age  worth
        a "good", red <apple>  1,234  1.500 ms  -1.50  –
        pear 1                 1,235  1.500 ms  -1.50  –

        All is well.

        Made by hand.

        """)
    let long = try text(.table, rowCount: 50).split(separator: "\n")
    #expect(long.count == 3 + 40 + 1 + 2)
    #expect(long[43] == "… and 10 more: --format json has all.")
  }

  @Test func `CSV has all rows of the first table, and exact values`() throws {
    #expect(
      try text(.csv).split(separator: "\r\n") == [
        "fruit,count,age (ns),worth,", #""a ""good"", red <apple>",1234,1500000,-1.50,"#,
        "pear 1,1235,1500000,-1.50,",
      ])
    #expect(try text(.csv, rowCount: 500).split(separator: "\r\n").count == 501)
  }

  @Test func `a page begins with the verdict, and escapes its text`() throws {
    let page = try text(.html)
    #expect(page.contains("<title>Apples &amp; pears: harvest report</title>"))
    #expect(page.contains("red &lt;apple&gt;") && !page.contains("<apple>"))
    let places = ["All is well.", "Only on a page.", "As found.", "Made by hand."].compactMap {
      page.firstRange(of: $0)?.lowerBound
    }
    #expect(places.count == 4 && places == places.sorted())
  }

  @Test func `a page has the title and legend of a plot as text, a file has them in the picture`()
    throws
  {
    let plot = LinePlot(
      "Apples", PlotAxis("day"), PlotAxis("count"), note: "Without pears.",
      [
        PlotSeries("ripe", .line, color: 0, [(0, 1), (1, 2)]),
        PlotSeries("expected", .dashed, color: 1, [(0, 2), (1, 3)]),
        PlotSeries("lost", .line, color: 2, [(0, .nan), (1, .nan)]),
      ])
    let figure = plot.figure
    let picture = try #require(figure.range(of: "<svg"))
    let (caption, rest) = (figure[..<picture.lowerBound], figure[picture.lowerBound...])
    #expect(caption.contains("<b>Apples</b> Without pears."))
    #expect(caption.contains("<i class=\"line s0\"></i>ripe"))
    #expect(caption.contains("<i class=\"dashed s1\"></i>expected"))
    #expect(rest.contains("<title>Apples</title>") && !rest.contains(">ripe<"))
    #expect(!rest.contains(">Apples</text>") && !rest.contains("<style>"))
    #expect(plot.svg.contains(">Apples</text>") && plot.svg.contains(">expected</text>"))
    #expect(!figure.contains("lost") && !plot.svg.contains("lost"), "it is not drawn")
  }

  @Test func `JSON is one line`() throws {
    #expect(try text(.json) == "{\"rows\":2}\n")
  }
}
