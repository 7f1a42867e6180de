import LedgerRecords
import PaymentFiles
import Testing

@Suite struct UnreadColumnTests {
  /// A file with one further column, as CSV and as JSON. `values` are separated by `|`.
  private func files(_ name: String, _ values: String) -> [String] {
    let cells = values.split(separator: "|", omittingEmptySubsequences: false).enumerated()
    return [
      "transaction_id,sender,receiver,amount,currency,date,\(name)\n"
        + cells.map { "t\($0),a,b,5,EUR,2026-01-02,\($1)\n" }.joined(),
      cells.map {
        #"{"transaction_id":"t\#($0)","sender":"a","receiver":"b","amount":5,"#
          + #""currency":"EUR","date":"2026-01-02","\#(name)":"\#($1)"}"#
      }.joined(separator: "\n"),
    ]
  }

  private func message(_ text: String, isPipe: Bool = false, ignoring: [String] = [])
    -> String
  {
    do {
      var options = ReadingOptions()
      options.dateColumn = "date"
      options.ignoredColumns = ignoring
      return "paid \(try read(Array(text.utf8), isPipe: isPipe) { $0 = options }.count)"
    } catch { return error.text(outcome: "Nothing was paid.") }
  }

  @Test(
    arguments: [
      ("Debet/Kredit", "Debet|Kredit"), ("tila", "luonnos"), ("status", "completed|completed"),
      ("note", "||thanks"), ("voided", "false|0"), ("timestamp", "1"), ("force", "true"),
      ("type", "payment"), ("Amount2", "5"), ("metadata.x", "1"),
    ], [false, true])
  func `every column with a value is refused until an option names it`(
    column: (name: String, values: String), isPipe: Bool
  ) {
    let count = column.values.split(separator: "|", omittingEmptySubsequences: false).count
    for text in files(column.name, column.values) {
      #expect(message(text, isPipe: isPipe).hasSuffix("\n  --ignore-column '\(column.name)'"))
      #expect(message(text, isPipe: isPipe, ignoring: [column.name]) == "paid \(count)")
    }
    for text in files(column.name, " |") { #expect(message(text, isPipe: isPipe) == "paid 2") }
  }

  @Test func `one message has all columns, also those of the last row`() {
    let rows = (0..<3000).map { ",a,b,oops,EUR,2026-01-02,,n\($0),\n" }.joined()
    let text = "transaction_id,sender,receiver,amount,currency,date,it's,Note,empty\n" + rows
    #expect(
      message(text + "z,a,b,5,EUR,2026-01-02,draft,,") == """
        Nothing was paid. These columns have values, but are not read:
          'it's': 'draft'
          'Note': 'n0', 'n1', 'n2', 'n3', …
        Read a column with --column FIELD=COLUMN, select rows by it with --only COLUMN=VALUE, or \
        ignore it. This line ignores them all:
          --ignore-column 'it'\\''s' --ignore-column 'Note'
        """)
  }

  @Test func `cells after the named columns of a file without a header are refused`() {
    var options = ReadingOptions()
    options.columns = [.transactionID: "1", .sender: "2", .receiver: "3", .amount: "5"]
    for text in ["t,a,b,,12,50\nu,a,b,,7,25\n", "t;a;b;;12\nu;a;b;;7;draft\n"] {
      #expect(refusal(text) { $0 = options }.contains("column 6: '"))
    }
  }

  @Test func `ignoring a column does not make its currency dollars`() {
    let text = "transaction_id,sender,receiver,amount,Währung,date\nt,a,b,5,EUR,2026-01-02"
    #expect(message(text, ignoring: ["Währung"]).contains("Pass --currency CODE."))
  }

  @Test func `an export needs no option`() throws {
    let head = header.dropLast() + ",timestamp,sequence,processed_by,value_date,force\n"
    #expect(try read(head + "t,a,b,5,EUR,,1.5,7,node1,2026-01-02,true").count == 1)
  }

  @Test func `rows are selected after they have been numbered`() throws {
    let rows = [("1", "Posted"), ("oops", "draft"), ("3", "paid"), ("4", " posted")]
    let csv =
      "sender,receiver,currency,amount,state\n" + rows.map { "a,b,EUR,\($0),\($1)\n" }.joined()
    let json = rows.map {
      #"{"sender":"a","receiver":"b","currency":"EUR","amount":"\#($0)","state":"\#($1)"}"#
    }.joined()
    func ids(_ text: String, isHistory: Bool, _ values: String...) throws -> [Substring] {
      try read(text) {
        $0.isHistory = isHistory
        $0.idPrefix = "x"
        $0.selections = RowSelection.all(values.map { ("State", $0) })
      }.map { $0.prefix(3) }
    }
    #expect(try ids(csv, isHistory: true, "posted") == ["x-1", "x-4"])
    #expect(try ids(csv, isHistory: false, "posted", "paid") == ["x-2", "x-4", "x-5"])
    #expect(try ids(json, isHistory: true, "paid") == ["x-3"])
    #expect(try ids(json, isHistory: false, "posted") == ["x-1", "x-4"])
    #expect(throws: FileFault("no row has the values that --only names.")) {
      try ids(csv, isHistory: true, "postd")
    }
    #expect(
      refusal(csv) { $0.selections = RowSelection.all([("stat", "x")]) }.contains("--only names"))
  }

  @Test func `a part of a pipe whose rows are all left out is not its end`() throws {
    var options = ReadingOptions()
    options.selections = RowSelection.all([("x", "yes")])
    options.dateColumn = "date"
    let text = files("x", "no|no|no|no|no|yes")[0]
    var file = try PaymentFile(FileInput(Array(text.utf8), isPipe: true), options)
    #expect(try file.next(countMax: 2).map(\.line) == [7])
    #expect(file.survey.leftOutCount == 5)
  }
}
