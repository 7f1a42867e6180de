import PlainText
import Testing

@Suite struct TextTableTests {
  @Test func `a table aligns its columns and ends lines without spaces`() {
    var table = TextTable([.init("account"), .init("balance", .right), .init("note")])
    table.add(["alice", "-150.75", ""])
    table.add(["bo", "1.00", "x"])
    #expect(
      table.lines() == [
        "account  balance  note", "alice    -150.75", "bo          1.00  x",
      ])
    #expect(table.lines(withTitles: false).count == 2)
  }

  @Test func `text from a node cannot control the terminal`() {
    var table = TextTable([.init("a")])
    table.add(["x\u{1B}[2J\n\u{202E}y"])
    #expect(table.lines(withTitles: false) == ["x\\u{1B}[2J\\u{A}\\u{202E}y"])
  }

  @Test(arguments: [
    ("alice", 5), ("é", 1), ("e\u{301}", 1), ("漢字", 4), ("ｱ", 1), ("한", 2), ("🎉", 2), ("👩‍👩‍👧", 2),
    ("🇩🇪", 2), ("✔️", 2), ("±µ…→", 4), ("", 0),
  ])
  func `widths are those of a terminal`(_ text: String, _ width: Int) {  // UAX #11
    #expect(text.displayWidth == width)
  }

  @Test func `wide and combining characters keep the columns aligned`() {
    var table = TextTable([.init("name"), .init("n", .right)])
    for name in ["漢字", "e\u{301}a", "🎉", "alice"] { table.add([name, "1"]) }
    #expect(Set(table.lines().map(\.displayWidth)) == [8])
  }

  @Test func `in a narrow terminal few rows stand side by side, and more have two lines`() {
    var table = TextTable(
      [.init("node"), .init("role"), .init("commit", .right), .init("clock")])
    table.add(["node1", "leader", "1234567", "synchronized"])
    table.add(["node2", "follower", "1234567", "synchronized"])
    #expect(
      table.lines(width: 36) == [
        "node    node1         node2", "role    leader        follower",
        "commit  1234567       1234567", "clock   synchronized  synchronized",
      ])
    #expect(
      table.lines(width: 24) == [
        "node   role       commit", "    clock", "node1  leader    1234567", "    synchronized",
        "node2  follower  1234567", "    synchronized",
      ])
    #expect(table.lines(width: 12).count == 9)
    #expect(table.lines().count == 3)
  }

  @Test func `text is wrapped where the table is wider than the terminal`() {
    var table = TextTable([.init("id", .right), .init("why")])
    table.add(["1", "the quick brown fox jumps over the lazy dog"])
    table.add(["22", "short"])
    #expect(
      table.lines(width: 30) == [
        "id  why", " 1  the quick brown fox jumps", "    over the lazy dog", "22  short",
      ])
    #expect(table.lines(width: 80).count == 3)
  }

  @Test func `rows become blocks where wrapping does not suffice`() {
    var table = TextTable([.init("node"), .init("applied", .right), .init("commit", .right)])
    table.add(["node1", "123456789", "123456789"])
    table.add(["node2", "5", ""])
    #expect(
      table.lines(width: 12) == [
        "node     node1", "applied  123456789", "commit   123456789", "", "node     node2",
        "applied  5",
      ])
  }

  @Test func `decimals are rounded and keep their zeros`() {
    #expect(ReportText.fixed(0.0005, decimals: 3) == "0.001")
    #expect(
      ReportText.fixed(-1.05, decimals: 1) == "-1.1"
        || ReportText.fixed(-1.05, decimals: 1) == "-1.0")
    #expect(ReportText.fixed(12, decimals: 2) == "12.00")
    #expect(ReportText.fixed(-0.0001, decimals: 2) == "0.00")
    #expect(ReportText.fixed(.nan, decimals: 2) == "-")
    #expect(ReportText.grouped(-1_234_567, decimals: 2) == "-12,345.67")
  }

  @Test func `a row that does not fit continues on indented lines`() {
    let row = "12:58  ± 5 µs      2  order-1              38.00 EUR  zoë → 合同会社    applied"
    #expect(row.folded(to: 200) == row)
    #expect(
      row.folded(to: 30) == """
        12:58  ± 5 µs      2  order-1
            38.00 EUR  zoë → 合同会社
            applied
        """)
    #expect(row.folded(to: 42).hasSuffix("\n    38.00 EUR  zoë → 合同会社  applied"))
    #expect(String(repeating: "x", count: 50).folded(to: 30).count == 50)
    #expect("hash \(String(repeating: "x", count: 50))".folded(to: 30).contains("\n    xxx"))
    for width in 1...100 {
      let words = row.folded(to: width).split(whereSeparator: \.isWhitespace)
      #expect(words == row.split(separator: " "))
    }
  }
}
