import Bytes
import Evidence
import Glibc
import HybridTime
import Ledger
import LedgerModel
import LedgerRecords
import Testing

@Suite struct SpendingLimitTests {
  private func day(_ text: String) throws -> Day { try #require(Day(text: text.utf8)) }

  private func pair(seed: UInt64, level: Int64 = 9) throws -> LedgerAndModel {
    var pair = LedgerAndModel(seed: seed)
    pair.log = LoggedRecords()
    try pair.apply(
      records([.policy(PolicyChange(stamp: stamp(), key: .featureLevel, value: level))]))
    try restart(&pair)
    return pair
  }

  private func restart(_ pair: inout LedgerAndModel) throws {
    pair.ledger = try LedgerState(pieces: pair.ledger.pieces())
    if let log = pair.log { pair.ledger.readOriginals(from: log) }
  }

  @Test(arguments: [
    ("2027-01-31", "2027-02-01 2027-02-01 2027-02-01 2028-01-01"),
    ("2027-02-01", "2027-02-02 2027-02-08 2027-03-01 2028-01-01"),
    ("2028-02-28", "2028-02-29 2028-03-06 2028-03-01 2029-01-01"),
    ("2026-12-31", "2027-01-01 2027-01-04 2027-01-01 2027-01-01"),
    ("1970-01-01", "1970-01-02 1970-01-05 1970-02-01 1971-01-01"),
    ("2261-12-31", "2262-01-01 2262-01-06 2262-01-01 2262-01-01"),
  ])
  func `periods begin at midnight, on Monday and on the first`(today: String, next: String) throws {
    let starts = try SpendingPeriod.allCases.map { $0.nextStart(after: try day(today)).description }
    #expect(starts.joined(separator: " ") == next)
  }

  @Test func `only a new era brings a period back, and it keeps what was spent`() throws {
    var pair = try pair(seed: 1)
    let pay = "'type':'payment','sender':'a','receiver':'b','amount':5"
    let open = "'type':'open_account','account':'a','spending_limit':{'amount':5,'per':'day'}"
    let midnight = try day("2027-03-02").start
    let future = try day("2030-01-01").start
    let story: [(Int64, era: UInt32, String, OutcomeCode)] = [
      (midnight - 2, 0, open, .applied), (midnight - 2, 0, pay, .applied),
      (midnight - 1, 0, pay, .aboveSpendingLimit), (midnight, 0, pay, .applied),
      (midnight - 1, 0, pay, .aboveSpendingLimit), (future, 0, pay, .applied),
      (midnight + Day.nanoseconds, 0, pay, .aboveSpendingLimit),
      (midnight + Day.nanoseconds, 1, pay, .aboveSpendingLimit),
      (midnight + 2 * Day.nanoseconds, 2, pay, .applied),
    ]
    for (number, (time, era, request, code)) in story.enumerated() {
      pair.now.reading.rawNanoseconds = time - pair.now.reading.correctionNanoseconds
      pair.now.hybrid.era = era
      var writer = ByteWriter()
      try operation(request, id: "\(number)").encode(stamp: stamp(), into: &writer)
      try pair.apply(writer.bytes)
      #expect(pair.model.events.last?.code == code, "request \(number)")
      try restart(&pair)
      try pair.compare()
    }
  }

  @Test(arguments: [9, 10] as [Int64])
  func `a clock step starts a discredited timeout again`(level: Int64) throws {
    var pair = try pair(seed: 1, level: level)
    let hold = "'type':'hold','sender':'a','receiver':'b','amount':5,'timeout_seconds':60"
    let now = try day("2027-03-02").start
    let second: Int64 = 1_000_000_000
    let story: [(Int64, era: UInt32)] = [(now - 9 * second, 0), (now + 999 * second, 0), (now, 1)]
    for (number, (time, era)) in story.enumerated() {
      pair.now.reading.rawNanoseconds = time - pair.now.reading.correctionNanoseconds
      pair.now.hybrid.era = era
      var writer = ByteWriter()
      try operation(hold, id: "\(number)").encode(stamp: stamp(), into: &writer)
      try pair.apply(writer.bytes)
      try restart(&pair)
      try pair.compare()
    }
    let holds = pair.ledger.openHolds(after: nil, limit: 9) { _, _ in true }.holds
    let seconds = holds.compactMap(\.facts.deadlineNanoseconds).map { ($0 - now) / second }
    #expect(seconds == [51, level == 10 ? 60 : 1059, 60])
  }

  /// Applies random operations across periods, restarts and wrong clocks.
  private func world(seed: UInt64, level: Int64 = 9) throws -> LedgerAndModel {
    var pair = try pair(seed: seed, level: level)
    var batches = RandomBatches(seed: seed)
    batches.hasWallets = level > 8
    batches.refers = true
    batches.widens = seed % 4 == 0
    batches.accountCount = 4
    for _ in 0..<80 {
      let roll = Int.random(in: 0..<20, using: &batches.random)
      let hours = Int64.random(in: roll < 3 ? -900...900 : -2...20, using: &batches.random)
      pair.now.reading.rawNanoseconds += hours * 3_600_000_000_000
      if roll == 0 { pair.now.hybrid.era += 1 }
      try pair.apply(try batches.next(countMax: 30) + pair.passTime(using: &batches.random))
      if roll % 10 == 0 { try restart(&pair) }
    }
    try pair.compare()
    return pair
  }

  /// `SYNCPAY_FRESH_WORLDS=500` runs so many new seeds instead of a few fixed ones.
  @Test func `the ledger agrees with the model across periods, restarts and wrong clocks`() throws {
    let fresh = getenv("SYNCPAY_FRESH_WORLDS").flatMap { UInt64(String(cString: $0)) }
    let first: UInt64 = fresh == nil ? 1 : .random(in: 1..<1 << 48)
    var rejectedCount = 0
    for seed in first..<first + (fresh ?? 8) {
      let level: Int64 = seed.isMultiple(of: 3) ? FeatureLevel.base : FeatureLevel.current
      rejectedCount += try world(seed: seed, level: level).model.events.count {
        $0.code == .aboveSpendingLimit
      }
    }
    #expect(rejectedCount > 20)
  }

  /// The rules of release ca59430c have computed this.
  @Test func `logs of feature level 8 keep their digests and outcomes`() throws {
    var all = Digest256Hasher()
    for seed in 1...8 as ClosedRange<UInt64> {
      let pair = try world(seed: seed, level: 8)
      all.update(pair.ledger.digest)
      all.update(pair.ledger.outcomeHead.root)
    }
    let found = all.finalize().hexadecimal
    #expect(found == "c703f4b068729e39895b89480c67b0027c0ddbf6516aca5a06298295b8137d70")
  }
}
