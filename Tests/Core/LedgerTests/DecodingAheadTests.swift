import LedgerRecords
import Bytes
import HybridTime
import LedgerModel
import Testing

@testable import Ledger

/// A batch that is decoded before its turn changes no result.
@Suite struct DecodingAheadTests {
  private func decodeAhead(_ bytes: [UInt8], count: Int, in ledger: inout LedgerState) {
    ledger.decodeAhead(
      count: UInt64(count), records: bytes.span.bytes,
      batchHash: Digest256Hasher.digest(bytes.span.bytes))
  }

  @Test(arguments: [1, 2, 3] as [UInt64])
  func `outcomes are the same whichever batches were decoded ahead`(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let drafts = try randomDrafts(1_200, accounts: 60, using: &random)
    let batches = stride(from: 0, to: 1_200, by: 40).map { records(Array(drafts[$0..<$0 + 40])) }
    var plain = LedgerState(seed: 1)
    var early = LedgerState(seed: 1)
    for batch in batches {
      for _ in 0..<Int.random(in: 0...2, using: &random) {
        let other = batches[.random(in: batches.indices, using: &random)]
        let choices = [batch, batch, other, Array(other.dropLast(3))]
        decodeAhead(choices[.random(in: choices.indices, using: &random)], count: 40, in: &early)
      }
      let expected = try plain.apply(bytes: batch, count: 40)
      #expect(try early.apply(bytes: batch, count: 40) == expected)
    }
    #expect(early.digest == plain.digest)
  }

  /// With 3,000 accounts, the ledger also prefetches their memory.
  @Test(arguments: [(1, 12), (2, 12), (3, 3_000)] as [(UInt64, Int)])
  func `small batches give the same results in runs, also if others were expected`(
    seed: UInt64, accountCount: Int
  ) throws {
    func pair() -> LedgerAndModel {
      var pair = LedgerAndModel(seed: seed)
      let log = LoggedRecords()
      pair.log = log
      pair.ledger.readOriginals(from: log)
      _ = pair.ledger.keepResults(in: IDFilesInMemory(), isReadable: false)
      return pair
    }
    var plain = pair()
    var early = pair()
    var source = RandomBatches(seed: seed)
    source.refers = true
    source.widens = true
    source.accountCount = accountCount
    for start in stride(from: 0, to: accountCount, by: 1_000) {
      let opening = try stride(from: start, to: min(start + 1_000, accountCount), by: 2).map {
        try draft("opening-\($0)", "1", "a\($0)", "a\($0 + 1)")
      }
      try plain.apply(records(opening))
      try early.apply(records(opening))
    }
    #expect(early.ledger.accounts.isLarge == (accountCount > 12))
    var expectedCount = 0
    var takenCount = 0
    for _ in 0..<25 {
      var batches: [(bytes: [UInt8], now: Stamp)] = []
      early.ledger.beginRun()
      for _ in 0..<Int.random(in: 1...70, using: &source.random) {
        let first = plain.model.events.count
        let expiries = source.random.next() % 8 == 0 ? plain.passTime(using: &source.random) : []
        let bytes = try source.next(countMax: 3) + expiries
        try plain.apply(bytes)
        batches.append((bytes, plain.now))
        let others = try [bytes, bytes, bytes, bytes, source.next(countMax: 3), bytes.dropLast(2)]
        let expected = others[.random(in: others.indices, using: &source.random)]
        early.ledger.addToRun(
          first: EventSequence(UInt64(first + 1)), count: plain.model.events.count - first,
          records: expected.span.bytes, batchHash: Digest256Hasher.digest(expected.span.bytes))
      }
      for batch in batches {
        early.now = batch.now
        try early.apply(batch.bytes)
      }
      expectedCount += batches.count
      takenCount += early.ledger.run.prefetchedCount
      try #require(early.ledger.digest == plain.ledger.digest)
    }
    try early.compare()
    #expect(takenCount > expectedCount / 3)
  }

  @Test func `a change of policy counts only if its batch is applied`() throws {
    let change = records([.policy(PolicyChange(stamp: stamp(), key: .overdraft, value: 0))])
    var ledger = LedgerState(seed: 1)
    decodeAhead(change, count: 1, in: &ledger)
    #expect(try ledger.apply([draft("p1", "1", "a", "b")]).map(\.code) == [.applied])
    #expect(try ledger.apply([draft("p2", "1", "a", "b")]).map(\.code) == [.applied])
    decodeAhead(change, count: 1, in: &ledger)
    _ = try ledger.apply(bytes: change, count: 1)
    #expect(try ledger.apply([draft("p3", "1", "a", "b")]).map(\.code) == [.insufficientFunds])
  }

  @Test func `a damaged batch fails when it is applied`() throws {
    let damaged = Array(records([try draft("p1", "1", "a", "b")]).dropLast())
    var ledger = LedgerState(seed: 1)
    decodeAhead(damaged, count: 1, in: &ledger)
    #expect(throws: LedgerError.self) { try ledger.apply(bytes: damaged, count: 1) }
  }
}
