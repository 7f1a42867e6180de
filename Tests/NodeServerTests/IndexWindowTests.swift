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
        var window = IndexWindow(after: .zero, terms: terms)
        let takesMore = try window.add(bytes, from: EventSequence(1))
        #expect(Set(window.hashes) == expected, "\(sample.text)")
        #expect(takesMore == (kind != .closePeriod))
        count += 1
      }
    }
    #expect(count > 20)
  }

  /// Stored indexes have these bytes.
  @Test func `a word has seven bits of the hash in each byte, and a space`() {
    let word = SearchTerm.word(1 | 2 << 7 | 127 << 42 | 1 << 49, at: 1)
    #expect(withUnsafeBytes(of: word) { Array($0) } == [129, 130, 128, 128, 128, 128, 255, 32])
  }
}
