import LedgerRecords
import PaymentFiles
import Reconciliation
import Testing

/// An entry is proposed only under a rule and with proof, and open items hide no fee.
@Suite struct WithholdingTests {
  @Test(arguments: [1, 10])
  func `a shop books nothing twice, and its fees within ten days`(dayCount: Int) throws {
    let rules = "fee\ncharges\ninterest\nterminal rent"
    var counts = (new: 0, proposed: 0)
    for seed in seeds("SYNCPAY_SHOP_SEEDS", count: 4) {
      let shop = SeededShop(seed: seed)
      var paid: [Movement] = []
      var new: [SeededShop.Entry] = []
      for today in stride(from: dayCount, through: SeededShop.lastDay, by: dayCount) {
        let days = today - dayCount + 1...today
        let added = shop.bank.filter { $0.isNew && days.contains($0.day) }
        new += added
        counts.new += added.count(where: \.party.isEmpty)
        // Every tenth day, the statement also has the days before. It shows that yesterday's fee
        // was not moved, which a busy account's opening balance cannot.
        let first = today % 10 == 0 ? max(today - 19, 1) : days.lowerBound
        let holds = shop.holds.filter { $0.days.contains(today) }.map(\.amount)
        let scene = try Scene(
          shop.statement(first...today, openedOn: first - Int(seed % 2)),
          ledger: shop.ledger.filter { $0.date <= day(today) } + paid)
        for one in try scene.proposed(rules, holds: holds) {
          let place = try #require(
            new.firstIndex { Int128($0.amount) == -one.amount && day($0.day) == one.date },
            "seed \(seed), day \(today): \(one)\n\(scene.text(.table))")
          if new.remove(at: place).party.isEmpty { counts.proposed += 1 }
          paid.append(one)
        }
      }
    }
    print("statements of \(dayCount) days: \(counts)")
    #expect(counts.proposed * 100 >= counts.new * 95)
  }

  private let fee = (20, -3, "Fee")
  private let cheque = booked("cheque", 2, -5003, other: "roofer")

  @Test(arguments: [
    ([100, -10], [90]), ([-100, 17, 24], [-59]), ([750], [300, 450]), ([750], [800, -30, -20]),
    ([41, 52, 63, 74, 85, 96], [411]), ([410, 320], [250, 480]),
    ([900], [150, 170, 190, 210, 180]),
    ([400, 500, 600, 700], [2150]),
  ])
  func `no grouping of the ledger's entries is proposed`(own: [Int], atBank: [Int]) throws {
    let ledger = own.enumerated().map { booked("e\($0)", 3 + $0, $1, other: "party\($0)") }
    let entries = atBank.enumerated().map { (12 + $0, $1, "x") }
    let scene = try Scene(statement(entries + [fee]), ledger: ledger + [cheque])
    #expect(try scene.proposed().map(\.amount) == [300])
  }

  @Test func `without a rule, only an entry that the user names is proposed`() throws {
    let scene = try Scene(statement([fee]), ledger: [])
    let withheld = try scene.proposal("").withheld
    #expect(try scene.proposed("").isEmpty && withheld.map(\.why) == ["no rule fits it"])
    #expect(try scene.proposed("", checked: [withheld[0].id]).map(\.amount) == [300])
  }

  @Test(arguments: [
    ("Date,Text,Amount\n2026-01-20,Fee,-3\n", "--opening-balance and --closing-balance"),
    (
      "<OFX><STMTRS><STMTTRN><DTPOSTED>20260120<TRNAMT>-3<NAME>Fee</BANKTRANLIST><LEDGERBAL>"
        + "<BALAMT>-3</LEDGERBAL></STMTRS></OFX>", "--opening-balance"
    ),
    ("Date,Text,Amount,Balance\n2026-01-20,Fee,-3,\n2026-01-21,x,0,-3\n", "--opening-balance"),
    ("Date,Text,Amount,Balance\n2026-01-19,x,0,0\n2026-01-20,Fee,-3,\n", "--closing-balance"),
  ])
  func `an entry needs balances on both sides that add up`(file: String, options: String) throws {
    func scene(_ opening: Int?, _ closing: Int?) throws -> Scene {
      try Scene(files: [file], ledger: [], balances: (opening, closing))
    }
    let withheld = try scene(nil, nil).proposal().withheld
    #expect(withheld.map { $0.why.hasSuffix("pass " + options) } == [true], "\(withheld)")
    #expect(try scene(0, -3).proposed().map(\.amount) == [300])
    #expect(try scene(0, -6).proposed().isEmpty && scene(3, -3).proposed().isEmpty)
  }

  @Test(arguments: [
    ("DEBIT", 3, false), ("FEE", 3, false), ("CREDIT", -3, false), ("DEP", -3, false),
    ("DEBIT", -3, true), ("CREDIT", 3, true), ("INT", -3, true), ("OTHER", 3, true),
  ])
  func `a type in OFX must not contradict its amount`(type: String, amount: Int, fits: Bool) throws
  {
    let file =
      "<OFX><STMTRS><STMTTRN><TRNTYPE>\(type)<DTPOSTED>20260120<TRNAMT>\(amount)<NAME>Fee"
      + "</STMTTRN></STMTRS></OFX>"
    let scene = try Scene(files: [file], ledger: [], balances: (0, amount))
    #expect(try scene.proposed().count == (fits ? 1 : 0))
  }

  @Test(arguments: [(1, 0), (3, 0), (1, -800), (3, -800)], [false, true])
  func `a second run does not propose an entry that was named`(
    statement given: (date: Int, opening: Int), isEdited: Bool
  ) throws {
    let (date, opening) = given
    let file = statement(opening: opening, [(date, -800, "Lease 4711")])
    var ledger = [booked("october", -28, -800, "Lease 4711"), booked("capital", -40, 800)]
    let id = try Scene(file, ledger: ledger).bankID("Lease 4711")
    for _ in 0..<3 {
      ledger += try Scene(file, ledger: ledger).proposed("lease", checked: [id])
      if isEdited { ledger[ledger.count - 1].reference = "Rent" }
    }
    #expect(ledger.count == 3)
  }

  @Test func `an old receipt and cheque of one amount may both be in transit`() throws {
    let ledger = [booked("rent", -8, 1200), booked("cheque", -8, -1200)]
    let scene = try Scene(statement([(3, 1200, "Deposit")]), ledger: ledger)
    #expect(try scene.proposal("deposit").withheld.map(\.why) == ["the ledger may have it as rent"])
  }

  @Test func `a rule books nothing whose amount is open in the ledger`() throws {
    let file = statement([fee])
    #expect(try Scene(file, ledger: []).proposed(holds: [300]).isEmpty)
    for date in [2, 60, 400] {
      #expect(try Scene(file, ledger: [booked("a", date, -3)]).proposed().isEmpty)
    }
    let earlier = [booked("a", -30, -3)]
    #expect(try Scene(statement(opening: -3, [fee]), ledger: earlier).proposed().count == 1)
    #expect(try Scene("Date,Text,Amount\n2026-01-20,Fee,-3\n", ledger: earlier).proposed().isEmpty)
  }

  @Test(arguments: [[-25], [-10, -15]], [2, 19])
  func `a fee is not matched with open cheques of its amount`(amounts: [Int], issued: Int) throws {
    let ledger = amounts.enumerated().map { booked("c\($0)", issued, $1, "Cheque 100\($0)") }
    let charged = try Scene(
      statement(days: 22...22, [(22, -25, "Monthly account fee")]), ledger: ledger)
    #expect(charged.items.map { $0.prefix(7) } == ["only_at"] + amounts.map { _ in "only_in" })
    let cleared = try Scene(statement(days: 22...22, [(22, -25, "CHECK PAID")]), ledger: ledger)
    #expect(cleared.result.isExplained || amounts.count > 1 && issued == 2)
  }

  @Test func `balances that agree are not moved apart`() throws {
    let scene = try Scene(statement([(3, 70, "a"), (9, 25, "b")]), ledger: [], opening: 95)
    #expect(try scene.proposed("a\nb").isEmpty)
    #expect(
      try Scene(statement([(3, 7, "a"), (9, -7, "b")]), ledger: []).proposed("a\nb").count == 2)
    let returned = try Scene(statement([fee, (21, 3, "Returned")]), ledger: [], opening: 0)
    #expect(try returned.proposed().isEmpty)
  }

  @Test func `open items are listed until they clear, and a cleared entry matches no new one`()
    throws
  {
    let sales = (1...30).map {
      booked("sale\($0)", $0 / 3, 1009 * $0 + $0 * $0, other: "orders/\($0)")
    }
    let others = [
      booked("a", 1, -7001), booked("b", 3, -3002), booked("c", 5, -50_003), booked("fee", 10, -15),
    ]
    let opening = sales[..<26].reduce(-3017) { $0 - Int($1.amount) / 100 }
    let scene = try Scene(
      statement(days: 11...11, opening: opening, [(11, -15, "Fee")]), ledger: sales + others)
    let open = scene.items.filter { $0.hasPrefix("only_in_ledger") }.map {
      $0.split(separator: " ").last!
    }
    #expect(open == ["a", "c", "sale27", "sale28", "sale29", "sale30"])
    #expect(scene.items.contains { $0.hasPrefix("only_at_bank") })
  }

  @Test func `a fee is not matched with that of the day of the opening balance`() throws {
    let paid = try Scene(statement(days: 4...4, [(4, -15, "Fee")]), ledger: [cheque]).proposed()
    let next = try Scene(
      statement(days: 4...5, opening: -15, [(5, -15, "Fee")]), ledger: [cheque] + paid)
    #expect(try next.proposed().map(\.date) == [day(5)])
  }

  @Test func `a doubt about the account's sign yields to the balances and to the user`() throws {
    let file = statement(days: 9...9, opening: 55, [(9, -5, "fee")])
    let sale = booked("a", 7, 5)
    #expect(try Scene(file, ledger: [sale], opening: 50).proposed().count == 1)
    let scene = try Scene(file, ledger: [sale], opening: 49)
    #expect(
      try scene.proposal().withheld.map(\.option) == ["--propose-anyway " + scene.bankID("fee")])
    #expect(try scene.proposal(checked: [scene.bankID("fee")]).payments.count == 1)
  }

  @Test func `entries in transit that cancel out are not known to have cleared`() throws {
    let ledger = [
      booked("a", 8, 300), booked("b", 8, 200), booked("c", 8, -500), booked("d", 9, -20),
    ]
    let file = statement(days: 9...9, [(9, -20, "paper"), (9, -500, "transfer"), (9, -3, "x")])
    #expect(try Scene(file, ledger: ledger).proposed("transfer\nx").map(\.amount) == [300])
  }

  @Test func `a CSV file is proposed only if an option states its signs`() throws {
    let rules = "shop\nairline\npaid\ndiner\nfee\npaper"
    let card =
      "Date,Text,Amount\n2026-01-13,Shop,45\n2026-01-15,Airline,320\n2026-01-20,Paid,-200\n"
    let owed = "Date,Text,Amount,Balance\n2026-01-13,Shop,45,45\n2026-01-15,Airline,320,365\n"
    let running =
      "Date,Text,Amount,Balance\n2026-01-17,Diner,-40,\n"
      + "2026-01-14,Fee,-15,-25\n2026-01-13,Paper,-10,-10\n"
    for file in [card, owed, running, "Date,Text,Debit,Credit\n2026-01-13,Shop,45,\n"] {
      #expect(try Scene(file, ledger: [], signs: nil).proposed(rules).isEmpty)
    }
    let sides = "Date,Text,Debit,Credit,Balance\n2026-01-13,Shop,45,,-45\n2026-01-14,Fee,,5,-40\n"
    for (file, amount) in [(owed, 45), (sides, -45)] {
      let matched = try Scene(file, ledger: [booked("a", 13, amount)], signs: nil)
      let withheld = try matched.proposal(rules).withheld
      #expect(withheld.map { $0.why.hasSuffix("--signs") && $0.option == nil } == [true])
    }
    #expect(try Scene(owed, ledger: [], signs: .reversed).proposed(rules).first?.amount == 4500)
    #expect(try Scene(running, ledger: []).proposed(rules).map(\.amount) == [1000, 1500])
    #expect(try Scene(sides, ledger: []).proposed(rules).count == 2)
  }
}
