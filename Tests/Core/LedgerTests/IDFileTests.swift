import LedgerRecords
import Bytes
import Testing

@testable import Ledger

@Suite struct IDFileTests {
  @Test(arguments: [1 << 10, 1 << 21, 1 << 54] as [UInt64], [1, 2 << 20, 1 << 36] as [UInt64])
  func `an entry keeps its event and every outcome code`(eventCount: UInt64, idCount: UInt64) {
    let shape = IDFileShape(
      seed: 1, events: EventSequence(7)...EventSequence(6 + eventCount), count: idCount)
    let prefix: UInt64 = 0xa5_5aa5_5aa5
    for code in UInt8.min...UInt8.max {
      let entry = IDEntry(
        prefix: prefix, packed: (6 + eventCount) << IDFileShape.outcomeBitCount | UInt64(code))
      let stored = shape.word(entry) & (1 << UInt128(shape.entryByteCount * 8) - 1)
      let read = shape.entry(stored, prefix: prefix)
      #expect(read.sequence == shape.events.upperBound)
      #expect(read.code == OutcomeCode(rawValue: code))
      #expect(shape.low(stored) == prefix & (1 << shape.lowBitCount - 1))
    }
  }
}
