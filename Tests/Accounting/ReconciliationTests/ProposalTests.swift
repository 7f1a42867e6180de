import Foundation
import LedgerRecords
import Reconciliation
import Testing

/// Paying the proposals brings the account to the bank's balance.
@Suite struct ProposalTests {
  /// The first ones have equal amounts that compete for one match, or batches that come apart.
  private static let bankSeeds =
    [1053, 1099, 1120, 1191, 15_476_214, 5001, 5237, 5273, 5343, 5448, 7035]
    + seeds("SYNCPAY_BANK_SEEDS", count: 20)

  @Test(arguments: [true, false])
  func `no series of downloads books an entry twice, even if all fit a rule`(isStable: Bool) throws
  {
    var counts = (proposed: 0, withheld: 0, atEnd: 0)
    let rules = feeRules + "\norder\ntransfer\nbatch"
    for seed in Self.bankSeeds {
      var bank = SeededBank(seed: seed, isStable: isStable)
      var paid = [Movement]()
      var files = [String]()
      var today = 0
      var isLast = false
      while !isLast {
        isLast = today == SeededBank.lastDay
        let from = isLast ? -20 : today + 1 - bank.draw((isStable ? 6 : 0)...10)
        today = min(today + bank.draw(1...10), SeededBank.lastDay)
        var format = SeededBank.Format.allCases[bank.draw(0...(isLast ? 2 : isStable ? 3 : 5))]
        // OFX has no opening balance, so nothing is proposed from it.
        if format == .ofx, isStable || isLast { format = .mt940 }
        guard let file = bank.download(format, from...today) else { continue }
        files.append(file)
        let own = bank.entries.filter { $0.issued ?? .max <= today }.map {
          booked("own-\($0.number)", $0.issued ?? 0, $0.amounts[0])
        }
        let given = files.suffix(isLast ? 1 : max(bank.draw(0...3), 1)).shuffled(
          using: &bank.chance)
        let scene = try Scene(files: given, ledger: own + paid)
        let new = try scene.proposed(rules)
        let withheld = try scene.proposal(rules).withheld
        paid += new
        var context: Comment { "seed \(seed), day \(today):\n\(scene.text(.table))" }
        let surplus = bank.known(on: today).surplus(in: own + paid)
        #expect(surplus == [], "\(context)\(bank.history(of: surplus, in: own + paid))")
        #expect(!isStable || withheld.isEmpty, "\(context): \(withheld.map(\.why))")
        if !surplus.isEmpty { break }
        counts.proposed += new.count
        counts.withheld += withheld.count
        counts.atEnd += isLast ? withheld.count : 0
        guard isStable || format.hasBalances && given.count == 1 else { continue }
        let report =
          try JSONSerialization.jsonObject(with: Data(scene.result.text(.json))) as! [String: Any]
        let end = Day(text: (report["through"] as! String).utf8)!
        let listed = (report["balances"] as! [String: Any]).mapValues {
          Int(($0 as? String ?? "0.00").dropLast(3))!
        }
        let inTransit =
          listed["only_in_ledger"]! + listed["booked_later"]! + listed["before_period"]!
        let balance = (own + paid).filter { $0.date <= end }.reduce(0) { $0 - Int($1.amount) / 100 }
        let difference = balance - bank.balance(through: today, asOf: today)
        #expect(difference == withheld.reduce(inTransit) { $0 - Int($1.amount) / 100 }, context)
        #expect(!isStable || difference == 0, context)
      }
    }
    print("stable: \(isStable), \(counts)")
    #expect(counts.atEnd * 10 < counts.proposed)
  }

  @Test(arguments: [true, false])
  func `no series of downloads books what the ledger has in another form`(isStable: Bool) throws {
    var proposedCount = 0
    for seed in Self.bankSeeds {
      var bank = SeededBank(seed: seed, isStable: isStable)
      bank.addOtherForms()
      var paid = [Movement]()
      var files = [String]()
      var today = 0
      while today < SeededBank.lastDay {
        let from = today + 1 - bank.draw(0...10)
        today = min(today + bank.draw(1...6), SeededBank.lastDay)
        let format = SeededBank.Format.allCases[bank.draw(0...(isStable ? 3 : 5))]
        guard let file = bank.download(format, from...today) else { continue }
        files.append(file)
        let own = bank.entries.filter { $0.issued ?? .max <= today }.map {
          booked("own-\($0.number)", $0.issued ?? 0, $0.amounts[0])
        }
        let scene = try Scene(
          files: files.suffix(bank.draw(1...3)),
          ledger: own + bank.otherForms.filter { $0.date <= day(today) } + paid)
        let holds = bank.holds.filter { $0.days.contains(today) }.map { 100 * $0.amount }
        paid += try scene.proposed(holds: holds)
        let surplus = bank.known(on: today).surplus(in: own + paid)
        try #require(
          surplus == [],
          "seed \(seed), day \(today):\n\(scene.text(.table))\(bank.history(of: surplus, in: own + paid))"
        )
      }
      proposedCount += paid.count
    }
    #expect(proposedCount >= Self.bankSeeds.count)
  }

  private func csv(_ rows: String...) -> String {
    "Date,Amount,Text\n" + rows.map { "2026-\($0)\n" }.joined()
  }

  @Test func `cheques in transit are matched if the balances show it, and else withheld`() throws {
    let ledger = [booked("a", -11, -340), booked("b", -9, -125), booked("c", -3, -60)]
    let entries = [(10, -340, "cheque"), (12, -125, "cheque"), (20, -4, "fee")]
    let both = try Scene(statement(opening: -60, entries), ledger: ledger)
    #expect(try both.proposed().map(\.amount) == [400] && both.proposal().withheld.isEmpty)
    for file in [statement(entries), csv("01-10,-340,fee", "01-12,-125,fee", "01-20,-4,fee")] {
      let scene = try Scene(files: [file], ledger: ledger, balances: (0, -469))
      let withheld = try scene.proposal().withheld
      #expect(try scene.proposed().map(\.amount) == [400] && withheld.count == 2)
      #expect(try scene.proposal(checked: [withheld[0].id]).payments.count == 2)
    }
  }

  @Test func `a slow batch is withheld`() throws {
    let ledger = [booked("a", 3, 10), booked("b", 4, 20)]
    #expect(try Scene(statement([(11, 30, "x")]), ledger: ledger).proposed("x").isEmpty)
  }

  @Test(arguments: [true, false], [true, false])
  func `a second fee of a day is new if the statements show both`(
    isBookedByHand: Bool, hasOpenCheque: Bool
  ) throws {
    var ledger = hasOpenCheque ? [booked("cheque", 2, -5003)] : []
    let first = statement(days: 9...9, [(9, -5, "fee")])
    ledger += isBookedByHand ? [booked("a", 9, -5)] : try Scene(first, ledger: ledger).proposed()
    #expect(try Scene(first, ledger: ledger).proposed().isEmpty)
    let second = statement(days: 9...9, opening: -5, [(9, -5, "fee")])
    #expect(try Scene(second, ledger: ledger).proposed().count == (isBookedByHand ? 1 : 0))
    let scene = try Scene(files: isBookedByHand ? [second] : [first, second], ledger: ledger)
    #expect(try scene.proposed().map(\.amount) == [500])
    ledger += try scene.proposed()
    for files in [[first], [second], [first, second]] {
      #expect(try Scene(files: files, ledger: ledger).proposed().isEmpty)
    }
  }

  @Test func `a late booking with an old date is not taken for its twin`() throws {
    let paid = try Scene(statement(days: 1...10, [(3, -5, "fee"), (9, -7, "x")]), ledger: [])
      .proposed("fee\nx")
    let later = statement(days: 11...20, opening: -12, [(3, -5, "fee")])
    let more = try Scene(later, ledger: paid).proposed()
    #expect(more.map(\.amount) == [500])
    #expect(try Scene(later, ledger: paid + more).proposed().isEmpty)
  }

  @Test func `an equal fee of an earlier statement is proposed if both are given`() throws {
    let files = [4, 5].map { statement(days: $0...$0, opening: 20 - 5 * $0, [($0, -5, "fee")]) }
    let paid = try Scene(files[1], ledger: []).proposed()
    #expect(try Scene(files[0], ledger: paid).proposed().isEmpty)
    #expect(try Scene(files: files, ledger: paid).proposed().count == 1)
  }

  @Test func `nothing is proposed from statements that contradict their balances`() throws {
    let first = statement(days: 1...10, [(2, 5, "x")])
    for files in [
      [statement(closing: 9, [(2, 5, "x")])], [first, statement(days: 11...20, opening: 7, [])],
    ] {
      let proposal = try Scene(files: files, ledger: []).proposal("x")
      #expect(proposal.payments.isEmpty && proposal.withheld.map(\.amount) == [500])
      let named = try Scene(files: files, ledger: []).proposal(checked: [proposal.withheld[0].id])
      #expect(named.payments.count == 1)
    }
  }

  @Test func `different entries of one amount are neither merged nor matched`() throws {
    let files = [csv("01-03,1,A", "01-15,25,Club B"), csv("01-15,25,Club C")]
    let paid = try Scene(files: [files[0]], ledger: [], balances: (0, 26)).proposed("a\nclub")
    for given in [files, [files[1]]] {
      let scene = try Scene(files: given, ledger: paid)
      #expect(
        try scene.proposal("club").withheld.map(\.amount) == [2500]
          || scene.items[0].hasPrefix("uncertain"))
      #expect(!scene.result.isExplained)
    }
    let next = try Scene("Date,Amount,Text,Balance\n2026-01-15,25,Club C,51\n", ledger: paid)
    #expect(next.items.contains("only_at_bank () 25 ="))
    let cheque = try Scene(csv("01-09,-9,CHECK 500177"), ledger: [booked("a", 9, -9, "No. 500104")])
    #expect(cheque.items[0].hasPrefix("uncertain"))
    let twice = try Scene(
      statement(opening: -9, [(2, -9, "INV-20417")]), ledger: [booked("a", -2, -9, "INV-20417")])
    #expect(
      twice.items == ["only_at_bank (may be paid twice: the opening balance includes a) -9 ="])
  }
}
