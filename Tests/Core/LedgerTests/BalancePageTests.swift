import Bytes
import Ledger
import Testing

@Suite struct BalancePageTests {
  @Test(arguments: [1, 2, 3] as [UInt64])
  func `pages list all accounts in the order of their names`(seed: UInt64) throws {
    var generator = SeededGenerator(seed: seed)
    var ledger = LedgerState(seed: seed)
    for round in 0..<12 {
      let drafts = try (0..<Int.random(in: 1...400, using: &generator)).map { number in
        // Long names differ only after 16 bytes.
        let prefix = Bool.random(using: &generator) ? "" : "the same beginning of "
        return try draft(
          "id-\(round)-\(number)", "1", prefix + randomName(&generator),
          "r" + randomName(&generator),
          ["USD", "JPY"].randomElement(using: &generator) ?? "USD")
      }
      _ = try ledger.apply(drafts)
      // Sometimes many accounts are arranged at once, sometimes few.
      _ = ledger.arrangeAccounts(atMost: Int.random(in: 0...500, using: &generator))
      let limit = Int.random(in: 1...200, using: &generator)
      var listed: [AccountBalance] = []
      var cursor: [UInt8]?
      var hasMore = true
      while hasMore {
        let page = ledger.balances(after: cursor, limit: limit)
        #expect(page.balances.count >= limit || !page.more, "seed \(seed)")
        listed += page.balances
        (cursor, hasMore) = (page.balances.last?.name, page.more)
      }
      try #require(listed == ledger.balances(), "seed \(seed), round \(round)")
      let names = listed.map(\.name)
      for (name, next) in zip(names, names.dropFirst()) where name != next {
        try #require(name.lexicographicallyPrecedes(next), "seed \(seed)")
      }
    }
    // Pages arrange what is missing.
    let isArranged = ledger.arrangeAccounts(atMost: 0)
    #expect(isArranged)
    #expect(ledger.accountCount > 1000)
  }
}
