import BuildInfo
import PaymentFiles
import Testing

@Suite struct YearTests {
  /// Downloads overlap and repeat, and their proposals are paid late, twice and out of order.
  @Test(arguments: Array(seeds("SYNCPAY_YEAR_SEEDS", count: BuildMode.current == .release ? 3 : 1)))
  func `no entry is booked twice or reversed, and each fee by its month's end`(seed: UInt64) throws
  {
    var year = SeededYear(seed: seed)
    var waiting: [(day: Int, proposal: [UInt8])] = []
    for today in 1...370 {
      year.begin(today)
      for account in SeededYear.accounts where year.draw(0...3) == 0 {
        let days = today - year.draw(0...20)...today
        let proposal: [UInt8]?
        // A download without balances is refused if one of its rows may be a total.
        do {
          proposal = try year.propose(account, days, today: today, isFinal: false)
        } catch is FileFault { continue }
        guard let proposal else { continue }
        for _ in 0..<year.draw(0...2) { waiting.append((today + year.draw(0...12), proposal)) }
      }
      for (_, proposal) in waiting.filter({ $0.day == today }).shuffled(using: &year.chance) {
        try year.pay(proposal)
      }
      // The month's statement comes a few days after its end.
      let month = SeededYear.monthEnds.firstIndex(of: today - 4)
      for account in SeededYear.accounts {
        if let month {
          let days = (month == 0 ? 1 : SeededYear.monthEnds[month - 1] + 1)...today - 4
          if let proposal = try year.propose(account, days, today: today, isFinal: true) {
            try year.pay(proposal)
          }
          let missing = year.surplus(of: account, today: today, bookedThrough: today - 4)
            .first { $0.value < 0 }?.key
          let why = year.lastReasons
          try #require(
            missing == nil,
            "seed \(seed), \(day(today)): \(year.history(of: missing ?? 0, in: account))\n\(why)"
          )
        }
        let extra = year.surplus(of: account, today: today).first { $0.value > 0 }?.key
        try #require(
          extra == nil, "seed \(seed), \(day(today)): \(year.history(of: extra ?? 0, in: account))")
      }
    }
    #expect(seed > 2 || year.outdatedCount > 0, "the first years must have outdated proposals")
  }
}
