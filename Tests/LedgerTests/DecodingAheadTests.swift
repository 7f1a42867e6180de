import LedgerRecords
import Bytes
import Ledger
import Testing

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
