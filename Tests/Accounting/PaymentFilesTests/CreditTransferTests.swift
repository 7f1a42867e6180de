import LedgerRecords
import PaymentFiles
import Testing

@Suite struct CreditTransferTests {
  private static func transfer(_ amount: String, _ more: String = "", id: String = "e 1") -> String
  {
    """
    <CdtTrfTxInf><PmtId><EndToEndId>\(id)</EndToEndId></PmtId>
    <Amt><InstdAmt Ccy="EUR">\(amount)</InstdAmt></Amt>
    <CdtrAcct><Id><Othr><Id>Jörg</Id></Othr></Id></CdtrAcct>\(more)</CdtTrfTxInf>
    """
  }

  private static let text =
    "<RmtInf><Ustrd>a &amp;\n  b</Ustrd><Ustrd><![CDATA[<c>]]></Ustrd></RmtInf>"
  private static let file = """
    <?xml version="1.0" encoding="UTF-8"?>
    <Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.09"><CstmrCdtTrfInitn>
    <GrpHdr><MsgId>m</MsgId><NbOfTxs>2</NbOfTxs><CtrlSum>1.750</CtrlSum></GrpHdr>
    <PmtInf><PmtMtd>TRF</PmtMtd><NbOfTxs>02</NbOfTxs><ReqdExctnDt><Dt>2026-01-02</Dt></ReqdExctnDt>
    <DbtrAcct><Id><IBAN>DE1</IBAN></Id></DbtrAcct>
    \(transfer("01.250", text))\(transfer(" .5 "))</PmtInf></CstmrCdtTrfInitn></Document>
    """

  @Test func `a file gives the same payments in every form`() throws {
    let payments = try read(Self.file)
    #expect(
      payments.map { $0.dropFirst(37) } == [
        "-1 DE1>Jörg 1.25 EUR a & b <c>", "-2 DE1>Jörg 0.50 EUR e 1",
      ])
    let latin = Self.file.replacing("UTF-8", with: "ISO-8859-1").unicodeScalars.map {
      UInt8($0.value)
    }
    let wide = ("\u{feff}" + Self.file).utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
    let prefixed = Self.file.replacing(#/<(/?)(?=[A-Z])/#) { "<\($0.1)p:" }
      .replacing("xmlns", with: "xmlns:p")
    let others = ["\u{feff}\n" + Self.file.replacing("\n", with: "\r\n"), prefixed]
    for bytes in [latin, wide] + others.map({ Array($0.utf8) }) {
      #expect(try read(bytes, pieces: 7) == payments)
      #expect(try read(bytes, isPipe: true) == payments)
    }
  }

  @Test func `the mark or the declaration decides the encoding, and an envelope does not matter`()
    throws
  {
    let payments = try read(Self.file)
    func declared(_ name: String) -> String { Self.file.replacing("UTF-8", with: name) }
    let windows = declared("windows-1252").unicodeScalars.map { UInt8($0.value) }
    let body = Self.file.drop { $0 != "\n" }
    let enveloped = "<Envelope><AppHdr><Fr>x</Fr></AppHdr>\(body)</Envelope>"
    let others = [
      "\u{feff}" + declared("ISO-8859-1"), declared("UTF-16"), enveloped,
    ]
    for bytes in [windows] + others.map({ Array($0.utf8) }) {
      for pieces in [1, 7, 999] { #expect(try read(bytes, pieces: pieces) == payments) }
    }
    #expect(try read("<a>\(body)\(body.replacing(">m<", with: ">n<"))</a>").count == 4)
    #expect(
      refusal("<a>\(body)\(body.replacing("pain.001", with: "pain.008"))</a>").contains(
        "not a pain.001"))
    #expect(refusal("<a><b/></a>").contains("not a pain.001"))
  }

  @Test(arguments: [
    (
      "<Othr><Id>Jörg</Id></Othr>", "<IBAN>de89 3704 0044 0532 0130 00</IBAN>",
      ">DE89370400440532013000 "
    ),
    ("<Othr><Id>Jörg</Id></Othr>", "<PrtryAcct><Id>77</Id></PrtryAcct>", ">77 "),
    ("<Othr><Id>Jörg</Id></Othr>", "<BBAN>78</BBAN>", ">78 "),
    ("<Ustrd>a", "<Strd><RfrdDocInf><Nb>INV-1</Nb></RfrdDocInf></Strd><Ustrd>a", "EUR INV-1 a & b"),
    ("a &amp;", String(repeating: "é", count: 300), "EUR " + String(repeating: "é", count: 200)),
    ("a &amp;", "👨‍👩‍👧 ❤️", "EUR 👨‍👩‍👧 ❤️ b"),
  ])
  func `accounts and texts are read in their other forms`(old: String, new: String, part: String)
    throws
  {
    #expect(try read(Self.file.replacing(old, with: new))[0].contains(part))
  }

  @Test func `options have their effect, or are refused`() throws {
    #expect(
      try read(Self.file) { $0.ignoredColumns = ["Reference"] }.allSatisfy { $0.hasSuffix("EUR ") })
    #expect(refusal(Self.file) { $0.ignoredColumns = ["Ustrd"] }.contains("no columns"))
    #expect(refusal(Self.file) { $0.columns = [.reference: "x"] }.contains("no columns"))
    let timed = Self.file.replacing("<Dt>2026-01-02</Dt>", with: "<DtTm>1970-01-01T02:00:00</DtTm>")
    let hour: Int64 = 3_600_000_000_000
    #expect(refusal(timed) { $0.now = (hour, 0) }.contains("is in the future"))
    #expect(try read(timed) { $0.now = (hour, hour) }.count == 2)
  }

  @Test func `one number at two banks is refused`() throws {
    func file(_ other: String) -> String {
      func bank(_ code: String) -> String {
        "<CdtrAgt><FinInstnId><BIC>\(code)</BIC></FinInstnId></CdtrAgt>"
      }
      return Self.file.replacing("<RmtInf>", with: bank("COBADEFF") + "<RmtInf>")
        .replacing("</CdtTrfTxInf></PmtInf>", with: bank(other) + "</CdtTrfTxInf></PmtInf>")
    }
    #expect(refusal(file("DEUTDEFF")).contains("the same account"))
    #expect(
      try read(file("COBADEFFXXX")) == read(file("DEUTDEFF")) { $0.allowsSimilarNames = true })
  }

  @Test func `ids stay when a payment is added, and change with the message`() throws {
    let longer = Self.file.replacing(
      "</DbtrAcct>", with: "</DbtrAcct>" + Self.transfer("1", id: "n")
    )
    .replacing("2</Nb", with: "3</Nb").replacing("1.750", with: "2.75")
    #expect(Array(try read(longer).dropFirst()) == (try read(Self.file)))
    #expect(
      Set(try read(Self.file.replacing(">m<", with: ">n<"))).isDisjoint(with: try read(longer)))
  }

  @Test(
    arguments: [
      (">2</Nb", ">3</Nb", "line 3: NbOfTxs is '3', but the file has 2 payments"),
      (">02<", ">1<", "line 4: NbOfTxs is '1', but this PmtInf has 2"),
      ("1.750", "1.76", "CtrlSum is '1.76', but the payments of the file add up to 1.75."),
      ("01.250", "1,25", "not an amount"), ("01.250", "-1.25", "not an amount"),
      ("<MsgId>m</MsgId>", "", "no MsgId"), ("<NbOfTxs>2</NbOfTxs>", "", "no NbOfTxs"),
      (">TRF<", ">CHK<", "which is not a transfer"),
      ("2026-01-02", "2026-01-04", "is in the future"),
      ("2026-01-02", "YYYY-MM-DD", "is not a date"), (#" Ccy="EUR""#, "", "no currency"),
      ("</Amt>", "</Amt>x", "'x' is text outside"), ("pain.001", "pain.008", "not a pain.001"),
      ("</Amt>", "<InstdAmt>1</InstdAmt></Amt>", "specified twice"),
      ("</Document>", "", "truncated"),
      ("</Amt>", "<EqvtAmt><CcyOfTrf>USD</CcyOfTrf></EqvtAmt></Amt>", "from 'EUR' to 'USD'"),
      ("</PmtInf>", "</PmtInf><CdtTrfTxInf/>", "not allowed at this position"),
      ("</Amt>", String(repeating: "<a>", count: 40), "too deeply"),
      ("?>", #"?><!DOCTYPE d [<!ENTITY e SYSTEM "e.txt">]>"#, "DOCTYPE"),
      ("&amp;", "&e;", "undefined entity"),
    ])
  func `a fault refuses the whole file, also in a pipe`(old: String, new: String, why: String) {
    let bytes = Array(Self.file.replacing(old, with: new).utf8)
    for isPipe in [false, true] {
      let fault = #expect(throws: FileFault.self) {
        var options = ReadingOptions()
        options.today = "2026-01-03"
        var file = try PaymentFile(FileInput(bytes, pieceByteCount: 50, isPipe: isPipe), options)
        _ = try file.next(countMax: 1)
      }
      #expect(fault?.message.contains(why) == true, "\(String(describing: fault))")
    }
  }
}
