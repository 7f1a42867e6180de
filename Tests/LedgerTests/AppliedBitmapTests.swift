import Bytes
import Testing

@testable import Ledger

extension LedgerState {
  /// What an earlier version reads from a snapshot; nil if it cannot read that.
  func wasApplied(_ sequence: EventSequence) -> Bool? { bitmap?.contains(sequence) }
}

@Suite struct AppliedBitmapTests {
  /// Every 16th event is the most that a list holds.
  @Test(arguments: [1, 15, 16, 1000] as [UInt64])
  func `events that moved no money are known, also from a snapshot`(distance: UInt64) throws {
    var ledger = LedgerState(seed: 1)
    let emptyByteCount = ledger.pieces().joined().count
    let count: UInt64 = 140_000
    for event in 1...count { ledger.bitmap?.append(!event.isMultiple(of: distance)) }
    ledger.counts.events = count
    ledger.counts.noted = count
    ledger.lastSequence = EventSequence(count)
    let pieces = ledger.pieces()
    #expect(pieces.joined().count - emptyByteCount <= min(2 * count / distance, 3 * 8192) + 20)
    let loaded = try LedgerState(pieces: pieces)
    for event in 0...count + 1
    where loaded.wasApplied(EventSequence(event))
      != (event <= count && !event.isMultiple(of: distance))
    {
      Issue.record("event \(event)")
      return
    }
  }

  @Test func `a chunk that contradicts itself is refused`() {
    #expect(AppliedBitmap.Chunk(count: 2, words: [3, 9], eventCount: 10) != nil)
    #expect(AppliedBitmap.Chunk(count: 2, words: [3, 3], eventCount: 10) == nil)
    #expect(AppliedBitmap.Chunk(count: 2, words: [3, 10], eventCount: 10) == nil)
    let words = [UInt16](repeating: .max, count: 4096)
    #expect(AppliedBitmap.Chunk(count: 65_535, words: words, eventCount: 65_536) == nil)
    #expect(AppliedBitmap.Chunk(count: 65_536, words: words, eventCount: 65_535) == nil)
  }
}
