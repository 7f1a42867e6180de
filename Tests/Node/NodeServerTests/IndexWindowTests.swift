import LedgerRecords
import Books
import Bytes
import HybridTime
import Testing

@testable import SQLiteIndex

@Suite struct IndexWindowTests {
  @Test(arguments: [[], ["tier"], ["other"]])
  func `records read in place give the terms that a search checks`(keys: [String]) throws {
    let terms = IndexedTerms(metadataKeys: keys)
    let reading = ClockReading(
      rawNanoseconds: 1, correctionNanoseconds: 0, boundNanoseconds: 0, epoch: 0,
      status: .synchronized, reference: .cluster)
    var count = 0
    for kind in EventKind.allCases where kind.isFromClient {
      for sample in kind.type.samples(Stamp(reading, of: NodeID(1))) {
        var writer = ByteWriter()
        sample.encode(into: &writer)
        let bytes = writer.bytes
        let record = try ClientRecord(Record(firstOf: bytes.span.bytes), in: bytes.span.bytes)
        let operation = try #require(record).operation(in: bytes.span.bytes)
        var expected: Set<UInt64> = []
        DecidedOperation(operation, outcome: .applied).forEachTerm(Originals()) {
          if terms.has($0) { expected.insert($0.hash) }
        }
        var window = IndexWindow(after: .zero, limit: EventSequence(9), terms: terms)
        let takesMore = try window.add(bytes, from: EventSequence(1))
        #expect(Set(window.hashes) == expected, "\(sample.text)")
        #expect(takesMore == (kind != .closePeriod))
        count += 1
      }
    }
    #expect(count > 20)
  }

  @Test func `the accounts of a step must be named again after the slots are removed`() throws {
    let currency = try #require(Currency(code: Array("USD".utf8), exponent: 2))
    func step(_ sender: Int, _ receiver: Int) -> NamedEntry {
      let entry = Entry(
        sums: AccountSums(), sequence: EventSequence(1), minorUnits: 1, side: .credit,
        step: EntryStep(.capture, member: nil, sender: sender, receiver: receiver, heldChange: 0))
      let keys = [sender, receiver].map {
        AccountKey(name: Array("a\($0)".utf8), currency: currency)
      }
      return NamedEntry(entry, sender: keys[0], receiver: keys[1])
    }
    var slots = AccountSlots()
    slots.add(step(900, 3))
    #expect(try #require(slots.slots(of: step(3, 900).entry)) == (1, 0))
    #expect(slots.slots(of: step(3, 4).entry) == nil)
    #expect(slots.slots(of: step(3, 901).entry) == nil)
    slots.removeAll()
    #expect(slots.slots(of: step(3, 900).entry) == nil)
    slots.add(step(3, 4))
    #expect(try #require(slots.slots(of: step(3, 4).entry)) == (0, 1))
    #expect(slots.keys.map(\.name) == [Array("a3".utf8), Array("a4".utf8)])
  }
}
