import LedgerRecords
import PaymentFiles
import Testing

private func statements(
  _ bytes: [UInt8], countMax: Int = StatementFiles.countMax,
  _ change: (inout BankFileOptions) -> Void = { _ in }
) throws(FileFault) -> [ReadStatement] {
  var options = BankFileOptions()
  change(&options)
  var files = StatementFiles(options, countMax: countMax)
  try files.read(FileInput(bytes), named: "file")
  return files.statements
}

/// Each statement as `account currency opening [date amount, …] closing`, or why the file is
/// refused.
private func shown(_ text: String, _ change: (inout BankFileOptions) -> Void = { _ in }) -> String {
  do {
    return try statements(Array(text.utf8), change).map { one in
      let entries = one.entries.map {
        "\($0.date) \($0.amount.text(in: one.currency))\($0.isBooked ? "" : "?")"
      }
      let ends = [one.opening, one.closing].map { $0?.text(in: one.currency) ?? "-" }
      return
        "\(one.account ?? "-") \(one.currency ?? "-") \(ends[0])"
        + " [\(entries.joined(separator: ", "))] \(ends[1])"
        + one.faults.map { " ! " + $0 }.joined()
    }.joined(separator: "\n")
  } catch { return error.message }
}

private func entries(_ text: String) throws -> [BankEntry] {
  try statements(Array(text.utf8)).flatMap(\.entries)
}

private func camt(_ body: String, message: String = "BkToCstmrStmt", child: String = "Stmt")
  -> String
{
  """
  <?xml version="1.0" encoding="UTF-8"?><e:Box xmlns:e="box">\
  <Document xmlns="camt"><\(message)><\(child)>\
  <Acct><Id><IBAN>X1</IBAN></Id><Ownr><Id>no</Id></Ownr>\
  </Acct>\(body)</\(child)></\(message)></Document></e:Box>
  """
}

private func sum(_ amount: String, _ side: String = "CRDT", in currency: String = "EUR") -> String {
  "<Amt Ccy='\(currency)'>\(amount)</Amt><CdtDbtInd>\(side)</CdtDbtInd>"
}

private func balance(_ code: String, _ sum: String) -> String {
  "<Bal><Tp><CdOrPrtry><Cd>\(code)</Cd></CdOrPrtry></Tp>\(sum)<Dt><Dt>2026-01-02</Dt></Dt></Bal>"
}

private func entry(_ inner: String) -> String {
  "<Ntry>\(inner)<BookgDt><DtTm>2026-01-02T23:30:00-05:00</DtTm></BookgDt></Ntry>"
}

private func mt940(_ lines: String) -> String {
  ":20:A\n:25:1/2\n:28C:7/1\n:60F:C251230EUR10,\n\(lines)\n:62F:D260301EUR1,5\n-\n"
}

private func bai2(_ records: String, status: Int = 1) -> String {
  "01,a,b,260102,0200,1,,,2/\n02,b,a,\(status),260102,,JPY,/\n\(records)\n98,0,1,8/\n99,0,1,10/\n"
}

private func ofx(_ entries: String) -> String {
  """
  OFXHEADER:100\n\n<OFX><STMTRS><CURDEF>USD<BANKACCTFROM><ACCTID>12 34</BANKACCTFROM><BANKTRANLIST>\
  \(entries)</BANKTRANLIST><LEDGERBAL><BALAMT>-7</LEDGERBAL><AVAILBAL>\
  <BALAMT>9</AVAILBAL></STMTRS></OFX>
  """
}

private func cut(_ text: String, _ count: Int) -> String { String(text.dropLast(count)) }

@Suite struct StatementTests {
  @Test func `camt has its booked balances, and each entry once with the direction that it states`()
  {
    let body =
      balance("OPAV", sum("1")) + balance("PRCD", sum("8.850", "DBIT")) + balance("CLBD", sum(".5"))
      + entry(sum("2.125") + "<RvslInd>true</RvslInd><Sts>BOOK</Sts>")
      + entry(
        sum("3", "DBIT")
          + "<Sts><Cd>PDNG</Cd></Sts><NtryDtls><TxDtls>\(sum("4"))</TxDtls></NtryDtls>")
    let expected = "X1 EUR -8.85 [2026-01-02 2.125, 2026-01-02 -3.00?] 0.50"
    #expect(shown(camt(body)) == expected)
    #expect(shown(camt(body, message: "BkToCstmrAcctRptV01", child: "Rpt")) == expected)
    #expect(shown(camt(body, message: "BkToCstmrDbtCdtNtfctn", child: "Ntfctn")) == expected)
  }

  @Test
  func
    `camt gives the parts of a batch, the other party, and the amount in the account's currency`()
    throws
  {
    let parties =
      "<RltdPties><Dbtr><Pty><Nm>Us</Nm></Pty></Dbtr><Cdtr><Nm>They</Nm></Cdtr></RltdPties>"
    let parts = ["a-1", "NOTPROVIDED"].map {
      "<TxDtls><Refs><EndToEndId>\($0)</EndToEndId></Refs><Amt Ccy='EUR'>2</Amt>\(parties)</TxDtls>"
    }
    let found = try entries(
      camt(
        balance("OPBD", sum("0"))
          + entry(sum("4", "DBIT") + "<NtryDtls>\(parts.joined())</NtryDtls>")
          + entry(
            sum("5", in: "USD")
              + "<AmtDtls><CntrValAmt><Amt Ccy='EUR'>4</Amt></CntrValAmt></AmtDtls>")))
    #expect(
      found[0].parts.map { "\($0.endToEndID) \($0.party) \($0.amount?.text(in: nil) ?? "")" }
        == [#"a-1 ["They"] -2.00"#, #" ["They"] -2.00"#])
    #expect(found[1].currency == "USD" && found[1].accountAmount?.text(in: nil) == "4.00")
  }

  @Test func `MT940 reverses with R, finds the year of an entry, and takes 30 February`() {
    let lines = """
      :61:2601021231RC1,NTRF\n:61:2512310102RDR2,5NTRF\n:NS:01own\n:61:260230    DR0,NMSC
      :86:paid at 12\n:20:33 today\n:61:251101C4NTRF
      """
    #expect(
      shown(mt940(lines))
        == "1/2 EUR 10.00 [2025-12-31 -1.00, 2026-01-02 2.50, 2026-02-28 0.00,"
        + " 2025-12-30 4.00] -1.50"
    )
    #expect(
      shown("{1:F01}{2:I940}{4:" + mt940(":61:260102D1,NTRF").dropLast() + "}{5:x}").contains(
        "[2026-01-02 -1.00]"))
  }

  @Test(arguments: [
    "166?00Transfer?20EREF+2026/INV-1234567890123?2145?22SVWZ+Rent\n?32Jo",
    "/TRTP/SEPA/EREF/2026/INV-1234567\n89012345/NAME/Jo/REMI/Rent",
  ])
  func `MT940 joins an end-to-end id that the bank has wrapped`(narrative: String) throws {
    let found = try entries(mt940(":61:260102C1,NTRFNONREF//B7\n:86:" + narrative))[0]
    #expect(found.details.endToEndID == "2026/INV-123456789012345")
    #expect(found.details.references.isEmpty && found.bankReference == "B7")
  }

  @Test func `BAI2 has implied decimals, signs by type, and fields that follow the funds type`()
    throws
  {
    let account = "03,7,,010,-500,,,100,3,1,D,1,0,3,015/\n88,-697,,/\n"
    let records =
      account
      + "16,475,200,V,260105,,b,c,text, more\n88,again\n16,115,3,S,1,1,1,,/\n16,890,,,,,hello\n"
    let expected = "7 JPY -500 [2026-01-02 -200, 2026-01-02 3] -697"
    #expect(shown(bai2(records + "49,-991,7/")) == expected)
    #expect(shown(bai2(records + "49,5,7/")).hasPrefix(expected + " ! its control total"))
    #expect(shown(bai2(records + "49,-991,7/", status: 4)).hasPrefix("7 JPY - [2026-01-02 -200?"))
    let first = try entries(bai2(records + "49,-991,7/"))[0]
    #expect(first.details.references == ["c"] && first.details.texts == ["text, more again"])
  }

  @Test func `OFX needs no closing tags, and has the ledger balance`() throws {
    let text = ofx(
      """
      <STMTTRN>\
      <DTPOSTED>20260102120000[-5:EST]<TRNAMT>-1,5<NAME>A&amp;B &#65; & C<MEMO><![CDATA[a>b&lt;]]>\
      <BANKACCTTO><ACCTID>9</BANKACCTTO><stmttrn><dtposted>20260103</dtposted>\
      <trnamt>+1,000.25</trnamt></stmttrn>\
      <STMTTRNP><DTTRAN>20260104<TRNAMT>.5</STMTTRNP>
      """)
    #expect(
      shown(text) == "12 34 USD - [2026-01-02 -1.50, 2026-01-03 1000.25, 2026-01-04 0.50?] -7.00")
    let details = try entries(text)[0].details
    #expect(details.party == ["A&B A & C", "9"] && details.texts == ["a>b&lt;"])
    let marked = try entries(ofx("<STMTTRN><DTPOSTED>20260102<TRNAMT>1<MEMO>&lt;\u{338}"))
    #expect(marked.map(\.details.texts) == [["<\u{338}"]])
  }

  @Test(arguments: [
    "Date,Out,Deposit,Balance\n01/14/2026,,\"€1,000.00\",\"€1,008.50\"\n01/13/2026,€1.50,,€8.50\n",
    "Konto 5;\n\nBuchungstag;Valuta;Soll;Haben;Saldo"
      + " (EUR)\n13.01.26;;-1,50;;8,50\n14.01.26;;;1.000;1.008,50\nSumme;;1,50;1.000;\n",
    "Datum\tAf Bij\tBedrag (EUR)\tSaldo\n20260113\tAf\t1,50\t8,50\n20260114\tBij\t1000\t1008,50\n",
    "Date;Text;Amount;Valuta\n;Opening balance;10.00;\n13 Jan 2026;a;1.50 DR;EUR\n14 Jan"
      + " 2026;b;1'000.00 CR;EUR\n2026-01-14;Closing balance;1008.50;EUR\n",
    "booking_date|amount|currency|balance\r2026-01-13"
      + " 09:00:00|(1.50)|eur|\r2026-01-14T09:00:00Z|+1000|EUR|1008.5",
  ])
  func `CSV is read in the dialects of banks`(text: String) {
    #expect(shown(text) == "- EUR 10.00 [2026-01-13 -1.50, 2026-01-14 1000.00] 1008.50")
  }

  @Test func `CSV that is sorted otherwise keeps its balances, and one that lacks a row says so`() {
    let rows = ["2026-01-02,1,11", "2026-01-02,5,16", "2026-01-03,-2,14"]
    #expect(
      shown("Date,Amount,Balance\n\(rows[1])\n\(rows[0])\n\(rows[2])").hasPrefix("- - 10.00 ["))
    #expect(
      shown("Date,Amount,Balance\n\(rows[0])\n\(rows[2])").hasSuffix(
        "does not follow from the one before."))
    #expect(
      shown("Date,Amount,Status\n2026-01-02,1,Pending\nPending,2,\n2026-01-03,3,Posted")
        == "- - - [2026-01-02 1.00?, 2026-01-03 2.00?, 2026-01-03 3.00] -")
  }

  @Test(arguments: [
    "Date,Debit,Credit\nD,2,\nD,,-5\n", "Date,Amount,D/H\nD,2,D\nD,5,H\n",
    "Date,Amount\nD,2\nD,5 CR\n",
    "Date;Amount;\" \"\nD;2;S\nD;5;H\n", "Date,Amount,Mark\nD,2,\nD,5,CR\n",
    "Date (UTC),Net,VAT,Amount\nD,1,1,-2\nD,5,0,5\n",
    "Date,Amount,Debit,Credit\nD,-2,,\nD,5,,\n", "Date,Amount,Fee\nD,-1,1\nD,5,0\n",
    "Date,Amount,Fee,Net\nD,-1,1,-2\nD,5,0,5\n",
    "Date,Amount,Info\nD,-2,Offenbach\nD,5,failed debit\n",
    "Date,Amount,Text\nD,-2,Total\nD,5,x\nD,3,Total\n",
    "Date,Amount,Type\nD,2,debit\nD,-5,debit\nD,0,debit\n",
  ])
  func `CSV has its signs and amounts in many places`(text: String) throws {
    let found = try entries(text.replacing(#/\nD/#, with: "\n2026-01-02"))
    #expect(
      found.filter(\.isBooked).map { $0.amount.text(in: nil) }.filter { $0 != "0.00" } == [
        "-2.00", "5.00",
      ])
  }

  @Test func `BAI2 may have a comma before the slash`() {
    #expect(shown(bai2("03,7,,010,5,,,/\n88,015,5,,,/\n49,10,3/")) == "7 JPY 5 [] 5")
  }

  @Test func `OFX says what it cannot compare`() throws {
    #expect(shown(ofx("<INCOME><TOTAL>12.30</INCOME>")).contains("investment transactions"))
    let entry = "<STMTTRN><TRNTYPE>DEBIT<DTPOSTED>20260102<TRNAMT>1"
    #expect(shown(ofx(entry)).contains("--signs amount"))
    let early = ofx(entry).replacing("-7", with: "-7<DTASOF>20260101")
    #expect(try statements(Array(early.utf8))[0].isClosingOfOtherDay)
  }

  @Test func `stated counts are checked`() {
    let summary = "<TxsSummry><TtlNtries><NbOfNtries>2</NbOfNtries></TtlNtries></TxsSummry>"
    #expect(shown(camt(summary + entry(sum("1")))).hasSuffix("declares 2 entries, but contains 1."))
    #expect(
      shown(":20:A\n:25:1\n:34F:EUR0,\n:61:260102D1,NTRF\n:90D:2EUR2,\n").hasSuffix(
        "2 debits, but contains 1."))
  }

  @Test func `what is ambiguous is refused with the option that decides`() {
    let dates = "Date,Amount\n01/02/2026,1\n"
    let marks = "Date;Amount\n2026-01-02;1.250\n"
    #expect(
      shown(dates).contains(
        "--date-order dmy reads 2026-02-01, and --date-order mdy reads 2026-01-02"))
    #expect(shown(dates) { $0.dateOrder = .mdy }.contains("2026-01-02 1.00"))
    #expect(shown(marks).contains("--decimal-mark"))
    #expect(shown(marks) { $0.decimalMark = .comma }.contains(" 1250.00"))
    #expect(
      shown("Date,Amount,Type\n2026-01-02,1,debit\n2026-01-02,1,fee\n").contains("--column sign="))
    #expect(shown("2026-01-02,x,-4\n").contains("--column date="))
    #expect(
      shown("2026-01-02,x,-4\n") { $0.columns = [.date: "1", .amount: "3"] }
        == "- - - [2026-01-02 -4.00] -")
    #expect(shown("Date,Amount\n2026-01-02,$1\n") { $0.currency = "CAD" }.hasPrefix("- CAD"))
  }

  static let damaged: [(String, String)] = [
    (camt(entry(sum("1,5"))), "like 1250.50"),
    (camt(entry("<Amt Ccy='EUR'>1</Amt>")), "lacks Amt or CdtDbtInd"),
    (cut(camt(""), 9), "truncated"), ("<Document xmlns='pain.001'/>", "not a camt"),
    ("<!DOCTYPE a><a/>", "DOCTYPE"), (cut(mt940(":61:260102C1,NTRF"), 22), "truncated"),
    (mt940(":61:260132C1,NTRF"), "not a valid date"),
    (":20:A\n:25:1\n:34F:EUR0,\n:61:260102D12,5", "truncated"),
    (cut(mt940(":61:260102C1,NTRF"), 5), "truncated"),
    (mt940(":61:260102X1,NTRF"), "neither a debit nor a credit"),
    (mt940(":61:260102C1234567890123456789,NTRF"), "more than 18 digits"),
    (cut(bai2("03,7,,/\n49,0,2/"), 11), "truncated"),
    (bai2("16,115,1,,,/"), "not allowed at this position"),
    (bai2("03,7,,/\n16,115,1.5,,,/\n49,0,2/"), "is not an amount"),
    (cut(ofx(""), 6), "truncated"),
    (ofx("<STMTTRN><TRNAMT>1"), "lacks TRNAMT or DTPOSTED"),
    ("Date,Amount\n2026-01-02,1,50\n", "quotation marks"),
    ("Date,Amount,Text\n2026-01-02,15", "truncated"), ("Date,Amount\n,15\n", "no date"),
    ("Date,Amount\n13/01/2026,1\n01/13/2026,1\n", "in the same format as the others"),
    ("Date,Amount\n2026-01-02,1.2E+11\n", "is not an amount"), ("", "no statement"),
    ("Date,Amount\n2026-01-02,n/a\n", "is not an amount"),
    ("Date,Amount,Currency\n2026-01-02,1,EUR.\n", "not a currency"),
    ("Date,Amount\n2026-01-02,1\nDate,Debit,Credit\n", "columns"),
    (ofx("<STMTTRN><DTPOSTED>20260102<TRNAMT>1,250"), "ambiguous"),
  ]

  @Test(arguments: damaged)
  func `a damaged file is refused`(text: String, reason: String) {
    #expect(shown(text).contains(reason))
  }

  @Test(arguments: [
    camt(entry(sum("1") + "<AddtlNtryInf>Müller €</AddtlNtryInf>")),
    mt940(":61:260102C1,NTRF\n:86:Müller €"),
    bai2("03,7,,/\n16,115,1,,,,Müller €\n49,1,3/"),
    ofx("<STMTTRN><DTPOSTED>20260102<TRNAMT>1<MEMO>Müller €"),
    "Datum;Betrag;Text\n02.01.2026;1;Müller €\n",
  ])
  func `every format is read as editors save it`(text: String) throws {
    let windows = text.unicodeScalars.map { $0 == "€" ? 0x80 : UInt8($0.value) }
    let wide = ("\u{feff}" + text).utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
    let fault = #expect(throws: FileFault.self) { try statements(windows) }
    #expect(fault?.message.contains("--encoding, such as windows-1252") == true)
    var options = BankFileOptions()
    options.encoding = "windows-1252"
    var files = StatementFiles(options)
    try files.read(FileInput(windows), named: "f")
    #expect(files.statements.flatMap(\.entries).map(\.details.texts) == [["Müller €"]])
    for bytes in [
      wide, Array(("\u{feff}\n" + text.replacing("\n", with: "\r\n") + "\r\n\r\n").utf8),
    ] {
      #expect(try statements(bytes).flatMap(\.entries).map(\.details.texts) == [["Müller €"]])
    }
  }

  @Test(arguments: ["1252", "ISO-8859-1", "8859-1"])
  func `the header of OFX declares its encoding`(name: String) throws {
    let text = ofx("<STMTTRN><DTPOSTED>20260102<TRNAMT>1<MEMO>Müller")
      .replacing(":100\n", with: ":100\r\nENCODING:USASCII\r\nCHARSET:\(name)\r\n")
    let read = try statements(text.unicodeScalars.map { UInt8($0.value) })
    #expect(read.flatMap(\.entries).map(\.details.texts) == [["Müller"]])
  }

  @Test func `entries are taken up to the limit, and no further`() throws {
    let text = Array(
      mt940(Array(repeating: ":61:260102C1,NTRF", count: 9).joined(separator: "\n")).utf8)
    #expect(try statements(text, countMax: 10)[0].entries.count == 9)
    #expect(throws: FileFault.self) { try statements(text, countMax: 9) }
  }
}
