import LedgerRecords
import Bytes
import HybridTime
import Ledger
import LedgerModel
import Testing

@Suite struct LedgerModelTests {
  @Test func `100,000 random payments give the same results as the model`() throws {
    var generator = SeededGenerator(seed: 41)
    var rest = try randomDrafts(100_000, accounts: 500, using: &generator)[...]
    var pair = LedgerAndModel(seed: 41)
    while !rest.isEmpty {
      let batch = Array(rest.prefix(.random(in: 1...700, using: &generator)))
      rest = rest.dropFirst(batch.count)
      try pair.apply(records(batch))
    }
    #expect(pair.ledger.counts.events == 100_000)
    #expect(pair.ledger.counts.duplicates > 1_000 && pair.ledger.counts.rejected > 1_000)
    try pair.compare()
  }

  /// The digest after these batches.
  private func digest(_ batches: [[PaymentDraft]], seed: UInt64 = 0x5eed) throws -> Digest256 {
    var ledger = LedgerState(seed: seed)
    for batch in batches { _ = try ledger.apply(batch) }
    return ledger.digest
  }

  @Test func `the same batches give the same digest under any table seed`() throws {
    var generator = SeededGenerator(seed: 42)
    let drafts = try randomDrafts(12_000, accounts: 3_000, using: &generator)
    let batches = stride(from: 0, to: drafts.count, by: 97).map {
      Array(drafts[$0..<min($0 + 97, drafts.count)])
    }
    let expected = try digest(batches)
    for seed in [0, 1, .max, 0xdead_beef] as [UInt64] {
      #expect(try digest(batches, seed: seed) == expected)
    }
  }

  @Test func `any other amount, order, split or outcome gives another digest`() throws {
    let first = try draft("p1", "1", "alice", "bob")
    let second = try draft("p2", "1", "alice", "bob")
    let digests = try [
      digest([[first, second]]), digest([[second, first]]), digest([[first], [second]]),
      digest([[first]]), digest([[first, second, second]]), digest([]),
      digest([[first, try draft("p2", "1.01", "alice", "bob")]]),
      digest([[first, try draft("p2", "1", "alice", "carol")]]),
    ]
    #expect(Set(digests).count == digests.count)
  }

  @Test func `the digest covers the outcomes, even if the batch hash is the same`() throws {
    // Two ledgers apply different payments under the same batch hash.
    func lastDigest(_ amount: String) throws -> Digest256 {
      var ledger = LedgerState(seed: 1)
      let bytes = records([try draft("p1", amount, "alice", "bob")])
      var outcomes: [Outcome] = []
      try ledger.apply(
        firstSequence: EventSequence(1), count: 1, records: bytes.span.bytes, batchHash: .zero,
        outcomes: &outcomes)
      return ledger.digest
    }
    #expect(try lastDigest("1") != lastDigest("2"))
    #expect(try lastDigest("1") == lastDigest("1"))
  }
}
