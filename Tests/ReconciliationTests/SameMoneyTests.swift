import Foundation
import LedgerRecords
import Reconciliation
import Testing

/// Money that the ledger has in any grouping is not proposed, and open items hide no new entry.
@Suite struct SameMoneyTests {
  /// `SYNCPAY_SHOP_SEEDS=1000-1199` tries others.
  private static let seeds = (ProcessInfo.processInfo.environment["SYNCPAY_SHOP_SEEDS"] ?? "0-3")
    .split(separator: "-").compactMap { UInt64($0) }

  @Test(arguments: [1, 10])
  func `a shop books nothing twice, and most new entries at once`(dayCount: Int) throws {
    var counts = (new: 0, proposed: 0)
    for seed in Self.seeds[0]...Self.seeds[1] {
      let shop = SeededShop(seed: seed)
      var paid: [Movement] = []
      for today in stride(from: dayCount, through: SeededShop.lastDay, by: dayCount) {
        let days = today - dayCount + 1...today
        var new = shop.bank.filter { $0.isNew && days.contains($0.day) }.map { Int128($0.amount) }
        counts.new += new.count
        let scene = try Scene(
          shop.statement(days, openedOn: days.lowerBound - Int(seed % 2)),
          ledger: shop.ledger.filter { $0.date <= day(today) } + paid)
        for one in try scene.proposed() {
          let place = try #require(
            new.firstIndex(of: -one.amount),
            "seed \(seed), day \(today): \(one)\n\(scene.text(.table))")
          new.remove(at: place)
          paid.append(one)
          counts.proposed += 1
        }
      }
    }
    print("statements of \(dayCount) days: \(counts)")
    #expect(counts.proposed * 100 >= counts.new * 90)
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

  @Test func `a first instalment is withheld before the second is known`() throws {
    let ledger = [booked("a", 3, 750, other: "customers/alder"), cheque]
    let scene = try Scene(statement([(19, 70, "Alder, first part"), fee]), ledger: ledger)
    #expect(try scene.proposed().map(\.amount) == [300])
  }

  @Test(arguments: [
    ([900], 500), ([900], 400), ([-1000], -1015), ([1000, 77], 985), ([45, 45, 45, 45], 150),
  ])
  func `an entry near the size of open ones is withheld`(own: [Int], atBank: Int) throws {
    let ledger = own.enumerated().map { booked("e\($0)", 10, $1, other: "party\($0)") }
    let scene = try Scene(statement([(12, atBank, "x"), fee]), ledger: ledger + [cheque])
    #expect(try scene.proposed().map(\.amount) == [300])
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
    #expect(try scene.proposed().isEmpty)
    #expect(try Scene(statement([(3, 7, "a"), (9, -7, "b")]), ledger: []).proposed().count == 2)
  }

  @Test func `a search that is cut off withholds`() throws {
    let ledger = (0..<6000).map { booked("e\($0)", 1 + $0 % 9, (10 + $0) * ($0 % 2 * 20 - 10)) }
    let withheld = Proposal(
      try Scene(statement([(20, -3, "Fee"), (20, 7, "Interest")]), ledger: ledger).result
    ).withheld
    #expect(withheld.count == 2 && withheld.allSatisfy { $0.why.contains("too many") })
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

  @Test func `a CSV file is proposed only if a balance or a match confirms its signs`() throws {
    let card =
      "Date,Text,Amount\n2026-01-13,Shop,45\n2026-01-15,Airline,320\n2026-01-20,Paid,-200\n"
    for file in [card, "Date,Text,Debit,Credit\n2026-01-13,Shop,45,\n"] {
      #expect(try Scene(file, ledger: [], signs: nil).proposed().isEmpty)
    }
    #expect(try Scene(card, ledger: [booked("a", 13, 45)], signs: nil).proposed().count == 2)
    let refunded = card + "2026-01-21,Shop,-45\n"
    #expect(try Scene(refunded, ledger: [booked("a", 18, -45)], signs: nil).proposed().isEmpty)
    let owed = "Date,Text,Amount,Balance\n2026-01-13,Shop,45,145\n2026-01-15,Airline,320,465\n"
    #expect(try Scene(owed, ledger: [], opening: -100, signs: nil).proposed().isEmpty)
    let running =
      "Date,Text,Amount,Balance\n2026-01-17,Diner,-40,\n"
      + "2026-01-14,Fee,-15,-25\n2026-01-13,Paper,-10,-10\n"
    #expect(try Scene(running, ledger: [], signs: nil).proposed().map(\.amount) == [1000, 1500])
  }
}
