import LedgerRecords
import Reconciliation
import Testing

@Suite struct MatchTests {
  @Test func `each kind of evidence decides among equal amounts, and is named`() throws {
    let scene = try Scene(
      statement([
        (9, -5, "EREF+E-1"), (9, -5, "for pay-0002."), (9, -5, "inv 2026 17 thanks"),
        (9, -5, "SEPA Subscription Janu"), (9, -5, "ADA LOVELACE"), (9, -5, "?"),
      ]),
      ledger: [
        booked("f", 8, -5), booked("e", 8, -5, other: "people/ada-lovelace"),
        booked("d", 8, -5, "Subscription January"), booked("c", 8, -5, "INV-2026-17"),
        booked("pay-0002", 8, -5), booked("a", 8, -5, endToEndID: "E-1"),
      ])
    #expect(
      scene.items == [
        "matched (amount and date) -5 = f", "matched (end-to-end id) -5 = a",
        "matched (name amount and date) -5 = e", "matched (reference) -5 = c",
        "matched (shortened reference) -5 = d", "matched (transaction id) -5 = pay-0002",
      ])
    #expect(scene.result.isExplained)
  }

  @Test func `two equally good candidates are uncertain, and nothing is proposed for them`() throws
  {
    let scene = try Scene(
      statement([(9, -5, "x")]), ledger: [booked("a", 8, -5), booked("b", 9, -5)])
    #expect(scene.items == ["uncertain (several entries fit) -5 = a b"])
    #expect(try scene.proposed().isEmpty && !scene.result.isExplained)
    let daily = try Scene(
      statement([(8, -5, "x"), (9, -5, "x")]), ledger: [booked("a", 8, -5), booked("b", 9, -5)])
    #expect(daily.result.isExplained)
  }

  @Test func `an amount does not match beyond the window, or against a reference`() throws {
    let scene = try Scene(
      statement([(9, 1, "x"), (9, 2, "x"), (9, 3, "INV-12"), (9, 4, "EREF+E-2")]),
      ledger: [
        booked("a", 4, 1), booked("b", 3, 2), booked("c", 9, 3, "INV-1"),
        booked("d", 9, 4, endToEndID: "E-1"),
      ])
    #expect(
      scene.items == [
        "matched (amount and date) 1 = a", "only_at_bank () 2 =", "only_at_bank () 4 =",
        "only_in_ledger () = b", "only_in_ledger () = d",
        "uncertain (amount and date fit but the references differ) 3 = c",
      ])
  }

  @Test func `a reference links different amounts, parts of a payment, and not a return`() throws {
    let scene = try Scene(
      statement([
        (9, 98, "INV-1"), (9, 3, "INV-2"), (10, 4, "INV-2"), (9, -6, "INV-3"),
        (11, 6, "return INV-3"),
      ]),
      ledger: [
        booked("a", 9, 100, "INV-1"), booked("b", 9, 7, "INV-2"), booked("c", 9, -6, "INV-3"),
      ])
    #expect(
      scene.items == [
        "different (reference) 98 = a", "matched (reference) -6 = c", "matched (reference) 3 4 = b",
        "only_at_bank () 6 =",
      ])
  }

  @Test func `a batch is found by its id, by its invoices, by its day, or among few entries`()
    throws
  {
    let scene = try Scene(
      statement([
        (3, -30, "KREF+RUN-1"), (10, 12, "INV-1 INV-2"), (17, -300, "x"), (27, -1100, "Bulk"),
      ]),
      ledger: [
        booked("a", 2, -10, batch: "RUN-1"), booked("b", 2, -20, batch: "RUN-1"),
        booked("lost", 2, -7, batch: "RUN-1"),
        booked("c", 8, 5, "INV-1"), booked("d", 9, 7, "INV-2"), booked("e", 16, -100),
        booked("f", 16, -200),
        booked("g", 25, -500), booked("late", 25, -77), booked("h", 26, -600),
      ])
    #expect(
      scene.items == [
        "matched (id of the batch) -30 = a b", "matched (reference) 12 = c d",
        "matched (sum of a batch) -1100 = g h",
        "matched (sum of a batch) -300 = e f", "only_in_ledger () = late",
        "only_in_ledger () = lost",
      ])
    let two = try Scene(
      statement([(3, 5, "x")]), ledger: [1, 2, 3, 4].map { booked("p\($0)", 2, $0) })
    #expect(two.items == ["uncertain (may be the sum of a batch) 5 = p1 p2 p3 p4"])
  }

  @Test func `what was in transit is found in the next period, in both directions`() throws {
    let ledger = [
      booked("cleared", -1, -9), booked("sent", 0, -5), booked("late", 2, 40),
      booked("next", 32, 3),
    ]
    let scene = try Scene(
      statement(opening: 31, [(2, -5, "x"), (31, 3, "x")]),
      ledger: ledger.filter { $0.id != "late" }, opening: 40)
    #expect(
      scene.items == ["matched (amount and date) -5 = sent", "matched (amount and date) 3 = next"])
    #expect(scene.result.isExplained && scene.text(.json).contains(#""booked_later":"-3.00""#))
    let late = try Scene(statement(opening: 26, []), ledger: ledger)
    #expect(
      late.items == [
        "matched (at the bank before the period: the opening balances differ by its amount) = late"
      ])
  }

  @Test func `an earlier entry that the bank has booked is not matched again, and a lost one ages`()
    throws
  {
    let scene = try Scene(
      statement(opening: -5, [(2, -5, "Fee")]), ledger: [booked("december", 0, -5, "Fee")])
    #expect(scene.items == ["only_at_bank () -5 ="])
    let lost = try Scene(
      statement(opening: -5, []), ledger: [booked("lost", -9, -8), booked("b", 0, -5)])
    #expect(lost.text(.json).contains(#""age_days":40,"difference":"-8.00""#))
    let unknown = try Scene(statement(opening: 70, []), ledger: [])
    #expect(
      !unknown.result.isExplained
        && unknown.remarks.contains("differed by -70.00 before the period"))
  }

  @Test func `the other sign is named if it would match far better`() throws {
    let scene = try Scene(
      statement([(2, 5, "x"), (3, -7, "x")]), ledger: [booked("a", 2, -5), booked("b", 3, 7)])
    #expect(scene.result.isSignDoubtful && scene.remarks.contains("--sign same"))
    #expect(try !Scene(statement([(2, 5, "x")]), ledger: [booked("a", 2, 6)]).result.isSignDoubtful)
  }

  @Test func `a person decides a match, and explains an open item`() throws {
    let file = statement([(9, -5, "x"), (9, -1, "fee")])
    let ledger = [booked("a", 8, -5), booked("b", 9, -5)]
    let first = try Scene(file, ledger: ledger)
    let rows = "\(first.bankID("x")),b,\n,a,stopped\n20251130-0000000000,old,\n"
    let scene = try Scene(file, ledger: ledger, decided: rows + "\(first.bankID("fee")),,disputed")
    #expect(
      scene.items == [
        "matched (decided by a person) -5 = b", "only_at_bank () -1 =", "only_in_ledger () = a",
      ])
    #expect(try scene.result.isExplained && scene.proposed().isEmpty)
    #expect(
      try Scene(file, ledger: ledger, decided: "20260109-0,a,").remarks.contains(
        "names no entry at the bank"))
  }

  @Test func `faults of statements are reported, and no entry counts twice or is dropped`() throws {
    let first = statement(days: 1...10, [(2, 5, "x"), (9, -1, "fee"), (9, -1, "fee")])
    let twice = try Scene(first, first, ledger: [])
    #expect(twice.items.count == 3 && twice.remarks.contains("specified twice"))
    let overlap = try Scene(
      statement(days: 9...20, opening: 5, [(9, -1, "other"), (9, -1, "words"), (12, 2, "x")]),
      first,
      ledger: [])
    #expect(overlap.items.count == 4 && !overlap.remarks.contains("gap"))
    let page = try Scene(
      statement(days: 9...9, opening: 4, [(9, -1, "fee")]),
      statement(days: 9...9, opening: 5, [(9, -1, "fee")]), ledger: [], opening: 5)
    #expect(page.items.count == 2 && !page.remarks.contains("gap"))
    let gap = try Scene(first, statement(days: 21...31, opening: 8, []), ledger: [])
    #expect(
      gap.remarks.contains("from 3.00 to 8.00")
        && gap.text(.json).contains(#""in_statements":"-5.00""#))
    let wrong = try Scene(statement(closing: 6, [(2, 5, "x")]), ledger: [booked("a", 2, 5)])
    #expect(wrong.remarks.contains("does not add up") && !wrong.result.isExplained)
  }

  @Test func `a proposal is booked once, from any statement of its day, and after a closing`()
    throws
  {
    let file = statement([(9, -1, "fee"), (9, -1, "=fee"), (31, 2, "interest")])
    let paid = try Scene(file, ledger: [], closed: 31).proposed()
    #expect(paid.map(\.date) == [day(32), day(32), day(32)] && Set(paid.map(\.id)).count == 3)
    #expect(try Scene(file, ledger: paid).result.isExplained)
    let other =
      "Date,Amount,Text\n2026-01-09,-1,charge\n2026-01-09,-1,charge\n2026-01-09,-1,charge\n"
    let more = try Scene(files: [other], ledger: paid, balances: (0, -3)).proposed()
    #expect(more.count == 1 && !paid.contains { $0.id == more[0].id })
    #expect(try Scene(statement(days: 32...59, opening: 0, []), ledger: paid).result.isExplained)
  }

  @Test func `weak evidence makes no match`() throws {
    let word = try Scene(
      statement([(9, -5, "Jones card payment")]),
      ledger: [booked("a", 9, -5, "Payment to Miller"), booked("b", 9, -5, other: "s/jones")])
    #expect(word.items == ["matched (name amount and date) -5 = b", "only_in_ledger () = a"])
    let sum = try Scene(
      statement([(9, -3, "EREF+VAT-1")]),
      ledger: [booked("a", 8, -1), booked("b", 8, -2, other: "bob")])
    #expect(sum.items == ["uncertain (may be the sum of a batch) -3 = a b"])
    let fee = try Scene(
      statement([(9, -15, "Charges for INV-1")]),
      ledger: [booked("a", 8, -1000, "INV-1"), booked("b", 9, -15)])
    #expect(fee.items == ["matched (amount and date) -15 = b", "only_in_ledger () = a"])
    let monthly = try Scene(
      statement([(5, -9, "Contract 4711")]), ledger: [booked("a", 36, -9, "Contract 4711")])
    #expect(monthly.items.map { $0.prefix(9) } == ["uncertain"])
  }

  @Test func `items with notes stay open in later periods`() throws {
    let ledger = [booked("a", -20, -100), booked("b", -15, -7), booked("c", -10, -40)]
    let scene = try Scene(
      statement(opening: -7, []), ledger: ledger, decided: ",a,cheque\n,b,cheque\n,c,cheque")
    #expect(
      scene.items.map { $0.suffix(3) } == ["= a", "= c"] && scene.result.isExplained)
  }

  @Test func `interim reports and pages add to their statement`() throws {
    let interim =
      ":20:A\n:25:1\n:34F:EUR0,\n:61:260107C10,NTRFINV-1\n:61:260107C20,NTRFINV-2\n"
      + ":61:251229D5,NTRF\n"
    let whole = statement([(7, 30, "x")]).replacing(
      ":62F:C260131EUR30", with: ":61:2512290102D5,NTRF\n:62F:C260131EUR25")
    let scene = try Scene(
      interim, whole, ledger: [booked("a", 1, 10, "INV-1"), booked("b", 5, 20, "INV-2")])
    #expect(scene.items == ["matched (reference) 30 = a b", "only_at_bank () -5 ="])
    #expect(
      try Scene(whole.replacing(":62F:", with: ":62M:"), ledger: []).remarks.contains(
        "next page is missing"))
    let pages = [("OPBD", 0, 1, false), ("CLBD", 10, 2, true)].map { code, balance, page, isLast in
      let sum = { "<Amt Ccy='EUR'>\($0)</Amt><CdtDbtInd>CRDT</CdtDbtInd>" } as (Int) -> String
      return """
        <BkToCstmrStmt><GrpHdr><MsgPgntn><PgNb>\(page)</PgNb>\
        <LastPgInd>\(isLast)</LastPgInd></MsgPgntn>\
        </GrpHdr><Stmt><Id>S</Id><Bal><Tp><Cd>\(code)</Cd></Tp>\(sum(balance))</Bal><Ntry>\(sum(5))\
        <BookgDt><Dt>2026-01-02</Dt></BookgDt></Ntry></Stmt></BkToCstmrStmt>
        """
    }
    #expect(
      try Scene(pages[1], pages[0], ledger: [booked("a", 2, 5), booked("a", 2, 5)]).result
        .isExplained)
  }

  @Test func `nothing is proposed that the ledger may have already`() throws {
    var paid = try Scene(statement([(7, -12, "fee")]), ledger: []).proposed()
    #expect(try Scene(statement([(10, -12, "fee")]), ledger: paid).result.isExplained)
    paid[0].amount = 1000
    #expect(
      try Scene(statement([(7, -12, "fee")]), ledger: paid).items.map { $0.prefix(9) } == [
        "different"
      ])
    #expect(
      try Scene(statement([(20, -12, "cheque")]), ledger: [booked("a", 2, -12)]).proposed().isEmpty)
    let downloads = ["fee", "monthly fee"].map {
      "Date,Amount,Text,Balance\n2026-01-09,-7,\($0),-7\n"
    }
    #expect(try Scene(downloads[0], downloads[1], ledger: []).proposed().count == 1)
  }

  @Test func `many equal amounts are one uncertain item, of which a page shows the first`() throws {
    let scene = try Scene(
      statement((0..<3000).map { ($0 % 28 + 1, 5, "x") }),
      ledger: (0..<3000).map { booked("p\($0)", $0 % 28 + 1, 5) })
    #expect(scene.items.count == 1 && scene.text(.table).contains("and 4,000 more entries"))
  }
}
