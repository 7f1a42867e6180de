import LedgerRecords
import PaymentFiles
import Reconciliation

/// Fuzzing of the readers of `syncpay reconcile`, and of what it does with their statements.
enum StatementFuzzing {
  static func run(_ bytes: [UInt8]) {
    _ = ProposalStamp(text: String(decoding: bytes.prefix(200), as: UTF8.self))
    _ = try? DecidedMatch.all(in: FileInput(bytes))
    _ = try? ProposalRule.all(in: FileInput(bytes), currency: "USD")
    let header: [UInt8] = Array((StatedBalance.columns.joined(separator: ",") + "\n").utf8)
    _ = try? StatedBalance.all(in: FileInput(header + bytes), ReadingOptions()).map { $0.equals(1) }
    if let layout = try? BankFileOptions(layout: FileInput(bytes)) {
      _ = read(FileInput(seeds[5]), layout)
      _ = layout.layoutText
    }
    var numbered = BankFileOptions()
    numbered.columns = [.date: "1", .amount: "2"]
    numbered.dateOrder = .mdy
    for options in [BankFileOptions(), numbered] {
      guard let statements = read(FileInput(bytes), options) else { continue }
      let text = StatementListing(statements).text(.json)
      if !bytes.contains(where: { $0 >= 0x80 }) {
        let pieces = read(FileInput(bytes, pieceByteCount: 7), options)
        precondition(
          pieces.map { StatementListing($0).text(.json) } == text,
          "the length of the pieces does not matter")
      }
      checkProposal(statements)
    }
  }

  private static func read(_ input: FileInput, _ options: BankFileOptions) -> [ReadStatement]? {
    var files = StatementFiles(options)
    return (try? files.read(input, named: "file")).map { files.statements }
  }

  /// Checks that a proposal is a payment file, and that nothing is proposed twice.
  private static func checkProposal(_ statements: [ReadStatement]) {
    guard let bank = try? BankAccount(statements, in: .usd, from: nil, through: nil) else { return }
    var mirror = Mirror(name: "bank", sign: .mirror)
    let first = Reconciliation(bank, mirror, window: 5)
    for form in ReportForm.allCases { _ = first.text(form) }
    var basis = ProposalBasis()
    basis.rules = rules
    let proposal = Proposal(first, basis)
    var file = try? PaymentFile(FileInput(proposal.csv(against: "fees")), ReadingOptions())
    guard let payments = try? file?.next(countMax: .max), payments.count == proposal.payments.count
    else { preconditionFailure("a proposal is read as a payment file") }
    for (number, payment) in payments.enumerated() {
      // Nodes refuse an amount above their limit.
      guard let draft = try? payment.draft(), let date = Day(text: payment.valueDate.utf8) else {
        return
      }
      let amount = Int128(draft.amountMinorUnits) * (payment[.sender] == "bank" ? -1 : 1)
      mirror.movements.append(
        Movement(number: UInt64(number), id: draft.id.text, date: date, amount: amount))
      mirror.movements[number].reference = payment[.reference]
    }
    let next = Proposal(Reconciliation(bank, mirror, window: 5), basis)
    precondition(next.bankIDs.isDisjoint(with: proposal.bankIDs), "nothing is proposed twice")
  }

  private static let rules: [ProposalRule] =
    (try? ProposalRule.all(in: FileInput(seeds[seeds.count - 1]), currency: "USD")) ?? []

  /// A small file in each format. The rules come last.
  static let seeds = [
    """
    <Document><BkToCstmrStmt><Stmt><Id>1</Id><Acct><Id><IBAN>X1</IBAN></Id><Ccy>EUR</Ccy></Acct>\
    <Bal><Tp><Cd>OPBD</Cd></Tp><Amt Ccy="EUR">9</Amt><CdtDbtInd>DBIT</CdtDbtInd><Dt><Dt>2026-01-02\
    </Dt></Dt></Bal><Ntry><Amt Ccy="USD">3.50</Amt><CdtDbtInd>CRDT</CdtDbtInd>\
    <Sts>BOOK</Sts><ValDt>\
    <Dt>2026-01-03</Dt></ValDt><AmtDtls><TxAmt><Amt Ccy="EUR">3</Amt></TxAmt></AmtDtls><NtryDtls>\
    <Btch><NbOfTxs>2</NbOfTxs></Btch><TxDtls><Refs><EndToEndId>a1</EndToEndId></Refs></TxDtls>\
    <TxDtls><RltdPties><Dbtr><Nm>N</Nm></Dbtr></RltdPties><RmtInf>\
    <Ustrd>b</Ustrd></RmtInf></TxDtls>\
    </NtryDtls></Ntry></Stmt></BkToCstmrStmt></Document>
    """,
    """
    {1:F}{4:\n:20:A\n:25:1/2\n:28C:1/1\n:60F:C260101EUR1,\n:61:2602300301RDR6,00N024X//Y
    :86:105?00Fee?20EREF+a1?21SVWZ+b?32N\n:61:260102D1,NTRF\
    \n:86:/EREF/a/1/NAME/N\n:62M:C260301EUR6,\n-}
    :20:B\n:25:1/2\n:60M:C260301EUR6,\n:62F:D260302EUR2,\n-
    """,
    """
    01,a,b,260102,0200,1,,,2/\n02,b,a,1,260102,,EUR,/\
    \n03,7,,010,+500,,,015,400,,D,1,0,4/\n88,040,1,,/
    16,475,200,V,260103,,r,c,text, more\n88,again\n16,115,100,S,1,2,3,,/\n49,1201,6/\n98,1201,1,8/
    99,1201,1,10/
    """,
    """
    OFXHEADER:100\n<OFX><STMTRS><CURDEF>USD<ACCTID>1 2<DTSTART>20260101<DTEND>20260105<STMTTRN>\
    <TRNTYPE>DEBIT<DTPOSTED>20260102<TRNAMT>-1,5<FITID>1<NAME>A&amp;B&#65;<MEMO><![CDATA[a>b]]>\
    </STMTTRN><!-- > --><LEDGERBAL><BALAMT>1,000.25<DTASOF>20260104</LEDGERBAL></STMTRS></OFX>
    """,
    """
    Title\nKonto;Buchungstag;Valuta;Text;Soll;Haben;Saldo (EUR)\
    \n1;03.01.26;03.01.26;"a;b";1,50;;1.000,00
    1;02.01.26;;b;;2;1.001,50\n;;;Anfangssaldo;;;999,50\n
    """,
    "Date,Amount,Type,Status\n01/13/2026,$5,debit,Posted\n01/14/2026,(2.50) CR,credit,Pending\n",
    "#\ncolumn sign=Type\nsigns column\nword debit=x\nwritten fee=negative\ndate-order mdy\n",
    "sequence 7 window 5 from 2026-01-01 through 2026-01-31 rows 0a1b2c3d",
    "bank_id;ledger_id;note\n20260102-0123456789;'-a#1;\n;b;why\n",
    "text,code,direction,amount_max,account\n"
      + "b,,in,99,x\nfee,105,out,\"1,000.50\",\n,debit,out,$5,\n",
  ].map { Array($0.utf8) }
}
