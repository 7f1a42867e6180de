import LedgerRecords
import PaymentFiles
import Testing

/// A reading of a bank's CSV file is checked, stated, or refused.
@Suite struct LayoutTests {
  /// Rows are separated by `;`, and `@` is the next day.
  private func read(_ rows: String, _ layout: String = "") throws(FileFault) -> StatementFiles {
    let lines = rows.split(separator: ";").enumerated().map {
      $1.replacing("@", with: "2026-01-1\($0)") + "\n"
    }
    let settings = FileInput(Array(layout.replacing(";", with: "\n").utf8))
    var files = StatementFiles(try BankFileOptions(layout: settings))
    try files.read(FileInput(Array(lines.joined().utf8)), named: "f")
    return files
  }

  private func amounts(_ files: StatementFiles) -> String {
    files.statements.map { one in
      one.entries.filter(\.isBooked).map { $0.amount.text(in: nil).dropLast(3) }.joined(
        separator: " ")
    }.joined(separator: " | ")
  }

  /// Also checks that every row is counted, and that the written layout reads the same.
  private func expect(_ rows: String, _ layout: String = "", toBe expected: String) throws {
    let files = try read(rows, layout)
    #expect(amounts(files) == expected)
    let count = files.statements.reduce(0) {
      $0 + $1.entries.count + $1.omitted.values.joined().count
    }
    #expect(count == rows.count { $0 == ";" } && files.statements.allSatisfy(\.faults.isEmpty))
    let text = files.layouts[0].layoutText.split(separator: "\n").filter { $0.first != "#" }
    #expect(amounts(try read(rows, text.joined(separator: ";"))) == expected)
  }

  @Test(arguments: [
    ("Date,No,Amount;@,-,7;@,-,9;@,-,-5", "7 9 -5"), ("Date,No,Amount;@,-,7;@,-,9", "7 9"),
    ("Date,Size,Amount;@,S,7;@,S,9;@,S,-5", "7 9 -5"),
    ("Date,Text,Amount;@,Summit,7;@,Summit,7", "7 7"),
    ("Date,Text,Amount;@,Total Oil,7;@,Total Oil,7", "7 7"),
    ("Date,Text,Amount;@,a,9;@,New Balance,-7;@,b,1", "9 -7 1"),
    ("Date,Text,Amount;@,a,9;@,b,-2;Yhteensä,,7", "9 -2"),
    ("Date,Text,Amount;@,Previous balance,50;@,a,9;@,b,-2;@,New balance,57", "9 -2"),
    ("Date,Text,Amount;@,a,9;@,Saldo do dia,59;@,b,-2;@,Saldo do dia,57", "9 -2"),
    ("Date,Amount,Type,Balance;@,9,X,9;@,2,Y,7;@,4,X,11", "9 -2 4"),
    ("Date,Amount,Status,Balance;@,9,X,9;@,2,Y,9;@,4,X,13", "9 4"),
    ("Date,Amount,Fee,Balance;@,9,-1,8;@,-9,1,0", "8 -8"),
    ("Date,Amount,Fee,Net;@,9,1,8", "8"), ("Date,Amount,State;@,9,NY", "9"),
    ("Date,Amount (EUR),Currency;@,9,EUR;@,2,USD", "9 2"),
    ("Date,Amount,Currency;@,9,EUR;@,2,USD", "9 | 2"),
    ("Date,Text,Amount;@,Interest on balance,9;@,Low balance fee,-2", "9 -2"),
    ("Date,Amount;13/11/25,9;14/11/25,2", "9 2"), ("Date,Amount;@,$9;@,$(2);@,(1) $", "9 -2 -1"),
    ("Date,Amount,Balance;@,+9,9;@,2,7;@,+1,8", "9 -2 1"),
  ])
  func `a file with one reading, or with balances that confirm one, is read`(
    rows: String, amounts: String
  ) throws {
    try expect(rows, toBe: amounts)
  }

  @Test(arguments: [
    ("Date,Amount,Direction;@,9,Sisään;@,2,Ulos", "word credit=sisään;word debit=Ulos", "9 -2"),
    (
      "Date,Text,Amount,Suunta;@,a,9,Tulo;@,b,2,Meno;@,c,1,Meno",
      "word credit=tulo;word debit=meno", "9 -2 -1"
    ),
    ("Date,Amount,Type;@,9,Sale;@,2,Interest", "signs amount", "9 2"),
    ("Date,Amount,Type,Balance;@,9,X,1;@,2,Y,3;@,4,Y,7", "word debit=x", "-9 2 4"),
    ("Date,Amount;@,+9;@,2", "word debit=", "9 -2"),
    ("Date,Text,Amount;@,a,9;@,b,-2;@,Net change,7", "word skip=net change", "9 -2"),
    ("Date,Text,Amount,Outcome;@,a,9,X;@,b,-2,Y", "word booked=x;word unbooked=y", "9"),
    ("Date,Amount,No;@,9,-;@,2,", "column sign=3", "-9 2"),
    ("Date,Amount,Type;@,9,Debit;@,-2,Credit", "written credit=negative", "-9 2"),
    ("Date,Debit,Credit;@,9,;@,-2,", "written debit=positive", "-9 2"),
    ("Date,Amount,Fee;@,9,-1;@,-9,1", "written fee=negative", "8 -8"),
    ("Date,Amount,Status;@,9,Booked;@,2,Not booked", "word unbooked=not booked", "9"),
    ("Date,Text,Amount,Result;@,a,9,Completed;@,b,2,Refused", "word unbooked=refused", "9"),
    ("Date,Text,Amount;@,Previous balance,50;@,a,9", "word balance=previous balance", "9"),
    (
      "Date,Text,Amount;@,Oude stand,50;@,a,9;@,Nieuwe stand,59",
      "word balance=nieuwe stand;word balance=Oude stand", "9"
    ),
    ("Date,Text,Amount;@,a,9;@,Total,9", "word entry=total", "9 9"),
    ("Date,Text,Amount;@,a,9;,Total Oil,-4", "word skip=total oil", "9"),
    ("Date,Amount,Original amount,Currency;@,9,9,EUR;@,2,3,USD", "ignore-column 4", "9 2"),
    ("Date,Amount,Receipt status;@,9,Complete;@,-2,Pending", "word booked=pending", "9 -2"),
    ("Date,Amount,Type;@,9,Sale;@,-2,Pending", "word unbooked=pending", "9"),
    ("Date,Amount,Type;@,9,Sent", "word debit=sent", "-9"),
    ("Date,Payee,Memo,Amount;@,Visa,Closing balance,-2", "word entry=closing balance", "-2"),
    ("Date,Amount;25/11/03,9;25/11/14,2", "date-order ymd", "9 2"),
  ])
  func `any other is refused with the option that decides`(
    rows: String, layout: String, amounts: String
  ) throws {
    let fault = #expect(throws: FileFault.self) { try read(rows) }
    #expect(
      fault?.message.replacing("'", with: "").contains("--" + layout.prefix { $0 != ";" }) == true)
    try expect(rows, layout, toBe: amounts)
  }

  @Test func `a layout reads the next file, and does not decide a word that it lacks`() throws {
    let first = try read(
      "Date,Amount,Type,Balance;13/01/2026,9,X,9;14/01/2026,2,Y,7;15/01/2026,4,X,11")
    let layout = first.layouts[0].layoutText.replacing(";", with: "")
    let next = try read("Date,Amount,Type,Balance;01/02/2026,3,Y,8", layout)
    #expect(amounts(next) == "-3" && next.statements[0].from?.description == "2026-02-01")
    #expect(throws: FileFault.self) { try read("Date,Amount,Type,Balance;@,3,Z,8", layout) }
    try expect("Date,Amount,Balance;@,9,9;@,-2,7", "signs reversed", toBe: "-9 2")
  }

  @Test(arguments: [
    "colum date=1", "word debt=x", "word debit", "signs", "word debit=x;word credit=X",
    "date-order dmy;date-order mdy", String(repeating: "#;", count: 1001),
  ])
  func `a wrong layout is refused`(layout: String) {
    #expect(throws: FileFault.self) { try read("Date,Amount;@,1", layout) }
  }

  @Test func `a card's debits stay debits, whatever its balances say`() throws {
    #expect(amounts(try read("Date,Debit,Credit,Balance;@,9,,9;@,,2,7;@,1,,8")) == "-9 2 -1")
    #expect(amounts(try read("Date,Amount,Type,Balance;@,9,Debit,9;@,2,Debit,11")) == "-9 -2")
    let layout = try read("Date,Amount;@,9 CR;@,2").layouts[0].layoutText
    #expect(amounts(try read("Date,Amount;@,3", layout)) == "-3")
  }

  @Test func `nothing with money in it is passed over`() throws {
    #expect(throws: FileFault.self) { try read("@,4;Date,Amount;@,1") }
    #expect(throws: FileFault.self) { try read("Date,Amount (cents);@,1", "column amount=2") }
    #expect(try read("Date,Amount (ETH);@,1", "column amount=2").statements[0].currency == "ETH")
    #expect(try read("Date,Amount;@,1;Total,5").statements[0].faults.count == 1)
  }
}
