import PaymentFiles
import Reconciliation
import Testing

@Suite struct RuleTests {
  /// The other accounts of what is proposed. Files without balances get those of a fee of 3.
  private func accounts(_ file: String, _ rules: String) throws -> [String] {
    let isBare = !file.contains(":60F:") && !file.contains("Balance")
    return try Scene(files: [file], ledger: [], balances: isBare ? (0, -3) : (nil, nil))
      .proposed(rules).map(\.other)
  }

  @Test(arguments: [
    ("fee", "Monthly FEE, June", true), ("fee", "Coffee", false), ("fee", "Fees", false),
    ("account fee", "ACCOUNT-FEE", true), ("account fee", "fee for the account", false),
    ("Gebühr", "GEBÜHR 3", true), ("abschluß", "ABSCHLUSS", true),
    ("Gebu\u{308}hr", "gebühr", true),
    ("手数料", "振込手数料", true), ("fee 3", "fee 31", false),
  ])
  func `a text fits as whole words in any letter case`(rule: String, text: String, fits: Bool)
    throws
  {
    #expect(try accounts(statement([(9, -3, text)]), rule).count == (fits ? 1 : 0))
  }

  @Test func `the name of the account is no text of its entries`() throws {
    let file =
      "Date,Account Name,Text,Amount,Balance\n2026-01-02,Interest Checking,Deposit,100,100\n"
      + "2026-01-03,Interest Checking,Interest,1,101\n"
    #expect(try accounts(file, "interest").count == 1)
  }

  @Test func `all filled cells must fit, and the first such row gives the account`() throws {
    let file = statement([(1, -25, "fee"), (2, -26, "fee"), (3, 4, "fee"), (4, 400, "fee")])
    let rules =
      "fee,,OUT,25.00,small\nfee,,out,999,\nfee,NTRF,in,\"100,00\",back\nfee,NCHG,in,999,no"
    #expect(throws: FileFault.self) { try accounts(file, rules) }
    #expect(try accounts(file, rules.replacing(",00", with: "")) == ["small", "fees", "back"])
  }

  @Test(arguments: [
    (
      "<BkToCstmrStmt><Stmt><Ntry><Amt Ccy='EUR'>3</Amt><CdtDbtInd>DBIT</CdtDbtInd><BookgDt><Dt>"
        + "2026-01-09</Dt></BookgDt><BkTxCd><Domn><Cd>ACMT</Cd><Fmly><Cd>MDOP</Cd><SubFmlyCd>CHRG"
        + "</SubFmlyCd></Fmly></Domn></BkTxCd><NtryDtls><TxDtls><BkTxCd><Prtry><Cd>NCHG+805</Cd>"
        + "<Issr>DK</Issr></Prtry></BkTxCd></TxDtls></NtryDtls></Ntry></Stmt></BkToCstmrStmt>",
      ["ACMT/MDOP/CHRG", "acmt-mdop-chrg", "CHRG", "805"]
    ),
    (statement([(9, -3, "005?00Entgelt")]), ["NTRF", "005", "5"]),
    (
      "01,a,b,260102,0200,1,,,2/\n02,b,a,1,260102,,EUR,/\n03,7,,,,,/\n16,698,300,,,,x\n49,300,3/\n"
        + "98,300,1,5/\n99,300,1,7/", ["698"]
    ),
    (
      "<OFX><STMTRS><STMTTRN><TRNTYPE>SRVCHG<DTPOSTED>20260109<TRNAMT>-3</STMTTRN></STMTRS></OFX>",
      ["SRVCHG"]
    ),
    ("Date,Amount,Type\n2026-01-09,-3,FEE_TRANSACTION\n", ["fee_transaction"]),
    ("Date,Amount,Transaction code\n2026-01-09,-3,808\n", ["808"]),
  ])
  func `each format has codes`(file: String, codes: [String]) throws {
    for code in codes { #expect(try accounts(file, "," + code) == ["fees"], "\(code)") }
    #expect(try accounts(file, ",DK\n,80\n,ACMT/CHRG").isEmpty)
  }

  @Test(arguments: [
    ("text,max_amount\nfee,5", "'max_amount' is repeated, or is none of"),
    ("text,text\nfee,x", "is repeated"), ("account\nfees", "no line names"),
    ("text,account\n,fees", "needs a text or a code"), ("text\n*", "has no word"),
    ("text,direction\nfee,out", "needs a direction, which is in or out, and an amount_max"),
    ("text,direction,amount_max\nfee,,5", "needs a direction"),
    ("text,direction,amount_max\nfee,debit,5", "neither in nor out"),
    ("text,direction,amount_max\nfee,out,1.000", "not a clear amount"),
    ("text,direction,amount_max\nfee,out,-5", "without a sign"),
    ("text,direction,amount_max\nfee,out,$5", "in EUR"),
    ("text,amount_max\nfee,4,50", "a field without a column"),
    ("text,,account\nfee,out,x", "a field without a column"),
    ("text\n" + String(repeating: "a\n", count: 1001), "more than 1,000 rules"),
  ])
  func `a file of rules that can be misread is refused`(text: String, message: String) {
    let fault = #expect(throws: FileFault.self) {
      try ProposalRule.all(in: FileInput(Array(text.utf8)), currency: "EUR")
    }
    #expect(fault?.message.contains(message) == true, "\(fault?.message ?? "")")
  }

  @Test func `an annotation matches like a reference`() throws {
    var ledger = [booked("a", 3, -50), booked("b", 3, -50)]
    ledger[0].annotations = ["run 2026", "B-5522"]
    ledger[1].annotations = ["B-5521", "run 2026"]
    let file = statement([(25, -50, "run 2026 B5521"), (26, -50, "run 2026 B-5522")])
    #expect(
      try Scene(file, ledger: ledger).items == [
        "matched (annotation) -50 = a", "matched (annotation) -50 = b",
      ])
  }
}
