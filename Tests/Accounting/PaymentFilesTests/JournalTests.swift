import Bytes
import HostFiles
import LedgerRecords
import PaymentFiles
import SegmentLog
import Testing

@Suite struct JournalTests {
  private static let header = "transaction_id,account,debit,credit,currency\n"
  private static let hledger = """
    "txnidx","date","date2","status","code","description","comment","account","amount",\
    "commodity","credit","debit","posting-status","posting-comment"

    """

  private func file(_ text: String, _ change: (inout ReadingOptions) -> Void = { _ in })
    throws(FileFault) -> PaymentFile
  {
    var options = ReadingOptions()
    options.isHistory = true
    options.isJournal = !text.hasPrefix("\"txnidx")
    change(&options)
    return try PaymentFile(FileInput(Array(text.utf8)), options, heldCountMax: 50) {
      PosixFileSystem().temporaryFileIfPossible()
    }
  }

  /// The legs of each entry, the code of its problem, or the refusal of the file.
  private func entries(_ text: String, _ change: (inout ReadingOptions) -> Void = { _ in })
    -> String
  {
    do {
      var file = try file(text, change)
      return try file.next(countMax: .max).map { entry in
        do throws(RowProblem) { _ = try entry.drafts() } catch { return error.code }
        let legs = entry.legs.map {
          "\($0[.sender])>\($0[.receiver]) \($0[.amount]) \($0[.currency])"
        }
        return "\(entry[.transactionID]): " + legs.joined(separator: ", ")
      }.joined(separator: "; ")
    } catch { return error.text(outcome: "") }
  }

  /// A second run must send the same group, so this expectation must never change.
  @Test func `lines are netted, and debits are paired with credits in the order of the file`() {
    let lines = """
      j,tax,,30,EUR
      j,cash,1,,USD
      j,wages,100,,EUR
      j,gone,7,,EUR
      j,bank,,95,EUR
      j,late,0,0,EUR
      j,bonus,20,,EUR
      j,gone,,7,EUR
      j,wages,,10,EUR
      j,fx,-1,-,USD
      j,late,15,,EUR
      k,a,5,,EUR
      k,b,,5,EUR
      """
    #expect(
      entries(Self.header + lines) == """
        j: wages>tax 30.00 EUR, wages>bank 60.00 EUR, late>bank 15.00 EUR, bonus>bank 20.00 EUR, \
        cash>fx 1.00 USD; k: a>b 5.00 EUR
        """)
  }

  @Test func `the first line gives the texts of a payment or a group`() throws {
    var file = try file(
      """
      Transaction ID;Account;Amount;Currency;Date;Reference;metadata.n
      1;a;1.250,5;EUR;3.1.2022;rent;7
      1;b;-1.250,50;EUR;2022-01-03;other;8
      2;a;2;EUR;4.1.2022;;
      2;b;(1);EUR;;;
      2;c;-1;EUR;;;
      """
    ) { $0.idPrefix = "old" }
    var found = try file.next(countMax: 9)
    found[1].isForced = true
    let leg = #"{"sender":"a","receiver":"b","amount":"1.00","currency":"EUR","type":"payment","#
    #expect(
      found.map { String(decoding: $0.operation(hasMetadata: true), as: UTF8.self) } == [
        #"{"transaction_id":"old-1","sender":"a","receiver":"b","amount":"1250.50","#
          + #""currency":"EUR","reference":"rent","value_date":"2022-01-03","type":"payment","#
          + #""metadata":{"n":"7"}}"#,
        #"{"transaction_id":"old-2","value_date":"2022-01-04","type":"group","operations":["#
          + leg + #""force":true},"# + leg.replacing(#""b""#, with: #""c""#) + #""force":true}]}"#,
      ])
  }

  @Test func `a journal may be JSON, or have numbered columns`() {
    let json = #"""
      [{"transaction_id":1,"account":"a","debit":5},{"transaction_id":1,"account":"b","credit":"5"}]
      """#
    #expect(entries(json) == "1: a>b 5.00 USD")
    let numbered = entries("j,b,,5\nj,a,5,\n") {
      $0.columns = [.transactionID: "1", .account: "2", .debit: "3", .credit: "4"]
    }
    #expect(numbered == "j: a>b 5.00 USD")
  }

  @Test(arguments: [
    ("j,a,5,,EUR\nj,b,,4,EUR", "entry_unbalanced"), ("j,a,5,,EUR\nj,b,,5,USD", "entry_unbalanced"),
    ("j,a,5,,EUR\nj,b,,-5,EUR", "entry_unbalanced"), ("j,a,5,,EUR", "entry_unbalanced"),
    ("j,a,0.001,,EUR\nj,b,,0.001,EUR", "amount_too_precise"),
    ("j,a,1e40,,EUR\nj,b,,1e40,EUR", "amount_invalid"),
    ("j,,5,,EUR\nj,b,,5,EUR", "account_invalid"),
    ("j,a,5,,XYZ\nj,b,,5,XYZ", "currency_unknown"),
    ("j,a,5,,EUR\nj,b,,5,EUR\nk,a,0,,EUR\nj,a,5,,EUR\nj,b,,5,EUR", "line 5: the entry 'j' already"),
    (",a,5,,EUR\nj,b,,5,EUR", "line 2: the line has no transaction_id"),
    (
      "j,a,5,,EUR\nk,a,1,,EUR\nj,b,,5,EUR\nk,b,,1,EUR\nj,a,5,,EUR\nk,c,0,,EUR\nj,b,,5,EUR",
      "be there twice"
    ),
    ("j,a,5,,EUR\nj,b,,5,EUR\nk,a,0,,EUR\nj,c,6,,EUR\nj,d,,6,EUR", "be there twice"),
    ("j,a,5,,EUR\nj,b,,5,EUR\nj,a,5,,EUR\nj,b,,5,EUR", "be there twice"),
    ("j,a,5,,EUR\n,a,5,,EUR\nj,b,,5,EUR\n,b,,5,EUR", "if it is a total"),
    (
      "j,a,1,,EUR\nk,a,2,,EUR\n,a,3,,EUR\nj,b,,1,EUR\nk,b,,2,EUR\n,b,,3,EUR",
      "line 4: the line has no"
    ),
    ("j,a,5,,EUR\nj,b,,5,", "line 3: the currency is empty"), ("j,a,1.250,,EUR", "is ambiguous"),
  ])
  func `a faulty entry is not sent`(lines: String, problem: String) {
    #expect(entries(Self.header + lines).contains(problem), "\(entries(Self.header + lines))")
  }

  @Test(arguments: [
    ("date", "2022-01-01", "2022-01-02", "must have one date"),
    ("date", "", "2022-01-02", "must have one date"),
    ("memo", "x", "y", "--ignore-column 'memo'"), ("amount", "5", "-5", "--ignore-column amount"),
    ("sender", "x", "y", "--ignore-column 'sender'"),
    ("state", "draft", "draft", "--only COLUMN=VALUE"),
    ("memo", "", "", "j: a>b"),
  ])
  func `a further column must be clear`(name: String, first: String, second: String, result: String)
  {
    let text = "\(Self.header.dropLast()),\(name)\nj,a,5,,EUR,\(first)\nj,b,,5,EUR,\(second)"
    #expect(entries(text).contains(result), "\(entries(text))")
  }

  @Test func `a line without an id and a date continues its entry`() {
    let head = "Date,transaction_id,Account,Debit,Credit,State\n"
    let text =
      head + "2025-01-15,1,debtor,115,,posted\n,,sales,,100,\n,,vat,,15,\n,,,115,115,\n"
      + "2025-01-16,2,bank,7,,draft\n,,debtor,,7,\n"
    #expect(
      entries(text) { $0.selections = RowSelection.all([("state", "posted")]) }
        == "1: debtor>sales 100.00 USD, debtor>vat 15.00 USD")
    #expect(
      entries(Self.header + "j,a,5,,EUR\n,b,,5,\nk,a,6,,JPY\n,b,,6,")
        == "j: a>b 5.00 EUR; k: a>b 6 JPY")
    #expect(
      entries(head + "2025-01-15,1,a,5,,\n,,b,,5,\n2025-01-15,,a,6,,\n,,b,,6,\n")
        .contains("line 4: the line has no transaction_id"))
  }

  /// The file has many more lines than are held in memory.
  @Test(arguments: 0..<3 as Range<UInt64>)
  func `a ledger that is sorted by account gives its entries by date`(seed: UInt64) throws {
    var chance = SeededGenerator(seed: seed)
    var lines: [(account: Int, text: String)] = []
    for number in 1...1200 {
      let accounts = (0..<9).shuffled(using: &chance).prefix(3).sorted()
      let part = Int.random(in: 1...999, using: &chance)
      let start = "\(number),2025-0\(1 + number / 200)-01,Note \(number),k\(number)"
      lines += zip(accounts, ["\(part + 5),", ",\(part)", ",5"]).map {
        ($0, "\(start),a\($0),\($1)\n")
      }
    }
    func operations(_ lines: [(account: Int, text: String)]) throws -> [[UInt8]] {
      let head = "transaction_id,date,reference,metadata.k,account,debit,credit\n"
      var file = try file(head + lines.map(\.text).joined())
      _ = try file.next(countMax: 7)
      try file.rewind()
      #expect(file.survey.rowCount == 1200 && file.survey.refusedCount == 0)
      return try file.next(countMax: .max).map { $0.operation(hasMetadata: true) }
    }
    #expect(try operations(lines.sorted { $0.account < $1.account }) == operations(lines))
  }

  @Test func `an id with two dates is not one entry`() {
    let text =
      "transaction_id,date,account,amount\n1,2024-01-02,a,5\n2,2024-01-02,a,0\n1,2025-01-02,b,-5"
    #expect(entries(text).contains("the entry '1' has another date in line 2"))
  }

  @Test(arguments: ["Way", "Sign"])
  func `words give the side of one amount`(title: String) throws {
    let text = "transaction_id,account,amount,\(title)\nj,a,5,Debet\nj,b,6,KREDIT\nj,b,-1,kredit\n"
    #expect(entries(text).contains("--word"))
    #expect(entries(text) { $0.isDebit = ["debet": true] }.contains("--word 'credit=kredit'"))
    #expect(entries(text) { $0.isDebit = ["debet": true, "kredit": false] } == "j: a>b 5.00 USD")
    let minor = entries(text) {
      $0.isDebit = ["debet": false, "kredit": true]
      $0.hasMinorUnits = true
    }
    #expect(minor == "j: b>a 0.05 USD")
  }

  @Test(arguments: [true, false])
  func `a second column of amounts needs the columns that belong together`(hasHome: Bool) throws {
    let text =
      "transaction_id,account,Amount in Currency,Currency,Debit,Credit\n"
      + "j,a,11.00,USD,10.00,\nj,b,-11.00,USD,,10.00\n"
      + (hasHome ? "k,a,5.00,EUR,5.00,\nk,b,-5.00,EUR,,5.00\n" : "")
    func result(_ columns: [FileField: String] = [:], in code: String? = nil, ignoring: String...)
      -> String
    {
      entries(text) {
        $0.columns = columns
        $0.currency = code
        $0.ignoredColumns = ignoring
      }
    }
    for refusal in [result(), result(ignoring: "3")] + (hasHome ? [result([.amount: "3"])] : []) {
      #expect(refusal.contains("--column 'currency=Currency'") && !refusal.contains("--ignore"))
    }
    #expect(result(in: "EUR").contains("pass --ignore-column 'Currency'"))
    #expect(result(in: "EUR", ignoring: "3", "4").hasPrefix("j: a>b 10.00 EUR"))
    #expect(
      result([.amount: "3", .currency: "4"], ignoring: "5", "6").hasPrefix("j: a>b 11.00 USD"))
  }

  @Test func `an entry has as many legs as a group, and names a bounded number of accounts`() {
    func split(_ count: Int) -> String {
      Self.header + "j,a,\(count),,EUR\n" + (0..<count).map { "j,b\($0),,1,EUR\n" }.joined()
    }
    #expect(entries(split(64)).hasSuffix("a>b63 1.00 EUR"))
    #expect(entries(split(65)) == "entry_too_large")
    func cancelling(_ count: Int) -> String {
      split(1) + (2..<count).map { "j,c\($0),1,1,EUR\n" }.joined()
    }
    #expect(entries(cancelling(10_000)) == "j: a>b0 1.00 EUR")
    #expect(entries(cancelling(10_001)) == "entry_too_large")
  }

  @Test func `an entry that changes no balance is reported and skipped`() throws {
    let survey = try file(Self.header + "j,a,5,,EUR\nj,a,,5,EUR\nk,a,1,,EUR\nk,b,,1,EUR").survey
    #expect(survey.rowCount == 1 && survey.skipped.map(\.line) == [2])
  }

  private func postings(_ all: (account: String, amount: String, commodity: String)...) -> String {
    Self.hledger
      + all.map { #"7,2022-01-03,,!,12,Rent,x,\#($0),"\#($1)",\#($2),1,2,*,y"# + "\n" }.joined()
  }

  @Test func `the export of hledger is recognized`() throws {
    let text = postings(
      ("expenses:rent", "1,500", "€"), ("assets:bank", "-1,50", "€"), ("x", "0", ""),
      ("a", "2.50", "$"), ("b", "-2.50", "$"))
    #expect(entries(text).contains("--ids NAME"))
    #expect(entries(text) { $0.idPrefix = "h" } == "currency_unknown")
    for isJournal in [false, true] {
      #expect(
        entries(text) {
          $0.idPrefix = "h"
          $0.currency = "CAD"
          $0.isJournal = isJournal
        }
          == "h-7: expenses/rent>assets/bank 1.50 EUR, a>b 2.50 CAD")
    }
    var plain = try file(postings(("a", "1", "EUR"), ("b", "-1", "EUR"))) { $0.idPrefix = "h" }
    #expect(plain.survey.warnings.isEmpty)
    let balances = "account,date,currency,balance\na,2022-01-31,€,\"1,50\"\na,2022-01-31,$,1.50\n"
    var options = plain.options
    options.currency = "CAD"
    let stated = try StatedBalance.all(in: FileInput(Array(balances.utf8)), options)
    #expect(
      stated.map(\.account.currency.code) == ["EUR", "CAD"] && stated.allSatisfy { $0.equals(150) })
    #expect(try plain.next(countMax: 1).map { $0[.reference] + $0.valueDate } == ["Rent2022-01-03"])
    let rent = postings(("a", "2,000", "EUR"), ("b", "-2,000", "EUR"), ("c", "0.00", "USD"))
    #expect(entries(rent) { $0.idPrefix = "h" }.contains("is ambiguous"))
    let shown = postings(("a", "2,000", "EUR"), ("b", "-2000.00", "EUR"))
    #expect(entries(shown) { $0.idPrefix = "h" } == "h-7: a>b 2000.00 EUR")
    for name in ["(budget)", "[budget]"] {
      #expect(entries(postings((name, "0", "EUR"))) { $0.idPrefix = "h" }.contains("virtual"))
    }
    #expect(entries(postings(("a", "1", ""))) { $0.idPrefix = "h" }.contains("--currency"))
  }
}
