import Bytes
import Testing

@testable import LedgerRecords

@Suite struct RestoreLineageTests {
  private func lineage(_ ids: some Sequence<UInt64>) -> RestoreLineage {
    ids.reduce(RestoreLineage()) { before, id in
      let mark = RestoreMark(stamp: stamp(), id: id, previous: before.ids.first)
      return before.adding(mark, at: EventSequence(100 * UInt64(before.count + 1)))
    }
  }

  @Test func `a later restore supersedes only the histories that it continues`() {
    #expect(lineage([1]).supersedes(lineage([])))
    #expect(lineage([1, 2, 3]).supersedes(lineage([1])))
    #expect(!lineage([1]).supersedes(lineage([1])))
    #expect(!lineage([1]).supersedes(lineage([1, 2])))
    // Two restores from one backup, however often either is restored again.
    #expect(!lineage([2]).supersedes(lineage([1])))
    #expect(!lineage([2, 3]).supersedes(lineage([1])))
  }

  @Test func `a mark beyond the kept ids decides nothing`() {
    #expect(lineage(1...8).contains(lineage([1])) == true)
    #expect(lineage(1...9).contains(lineage([1])) == nil)
    #expect(!lineage(1...9).supersedes(lineage([1])))
    #expect(lineage(1...9).supersedes(lineage([])))
  }

  @Test(arguments: [0, 1, 8, 20]) func `the stored forms read back`(count: UInt64) throws {
    let marks = lineage((0..<count).map { .max - $0 })
    #expect(RestoreLineage(among: ["outcomes 1 x"] + [marks.line].compactMap(\.self)) == marks)
    var facts = ClusterFacts()
    facts.restores = marks
    var writer = ByteWriter()
    facts.encode(into: &writer)
    let bytes = writer.bytes
    let again = try ClusterFacts(decoding: bytes.span.bytes)
    #expect(again == facts)
  }

  @Test(arguments: [
    "restore 1 5", "restore 0 5 0000000000000001", "restore 1 5 1", "restore 1 5 0000000000000000",
    "restore 1 5 0000000000000001 0000000000000002", "restore +1 5 0000000000000001",
  ]) func `a malformed line is refused`(line: String) {
    #expect(RestoreLineage(among: [line]) == nil)
  }
}
