import LedgerRecords
import Bytes
import HybridTime
import Testing

@Suite struct StampRunTests {
  private func stamped(era: UInt32, logical: UInt32, like base: Stamp = stamp()) -> Stamp {
    let wall = base.hybrid.wallNanoseconds
    return Stamp(
      reading: base.reading,
      hybrid: HybridTimestamp(era: era, wallNanoseconds: wall, logical: logical), node: base.node)
  }

  @Test(arguments: [0, 1, 300] as [UInt32], [0, 2, 127, 128, 1 << 28] as [UInt32])
  func `payments that were stamped together are one run`(era: UInt32, logical: UInt32) throws {
    var random = SeededGenerator(seed: 1)
    let first = stamped(era: era, logical: logical)
    let bytes = SubmittedRecords(try randomDrafts(200, accounts: 9, using: &random)).stamped(first)
    let runs = try StampRun.all(in: bytes.span.bytes)
    #expect(runs.map(\.first) == [first] && runs.map(\.places) == [0..<200])
  }

  @Test func `runs have the stamp of each payment, whatever interrupts them`() throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededGenerator(seed: seed)
    let payment = try draft("p", "1.00", "a", "b")
    var writer = ByteWriter()
    var expected: [Stamp?] = []
    var next = stamp()
    for _ in 0..<3000 {
      var (era, logical, base) = (next.hybrid.era, next.hybrid.advanced(by: 1).logical, next)
      switch Int.random(in: 0..<20, using: &random) {
      case 0: era = .random(in: 0...2, using: &random)
      case 1: logical = .max - 600
      case 2: logical &+= 1
      case 3: base = stamp(node: .random(in: 1...3, using: &random))
      case 4: base = stamp(next.reading.rawNanoseconds + 1)
      case 5:
        Beacon(stamp: next).encode(into: &writer)
        expected.append(nil)
      default: break
      }
      next = stamped(era: era, logical: logical, like: base)
      payment.encode(stamp: next, into: &writer)
      expected.append(next)
    }
    var found = [Stamp?](repeating: nil, count: expected.count)
    let bytes = writer.bytes
    for run in try StampRun.all(in: bytes.span.bytes) {
      for (number, place) in run.places.enumerated() {
        let hybrid = run.first.hybrid.advanced(by: number)
        #expect(hybrid >= run.first.hybrid, "seed \(seed)")
        found[place] = Stamp(reading: run.first.reading, hybrid: hybrid, node: run.first.node)
      }
    }
    #expect(found == expected, "seed \(seed)")
  }
}
