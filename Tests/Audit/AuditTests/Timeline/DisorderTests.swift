import Bytes
import Testing
import ClockAudit

/// A direct implementation of the definition that compares every pair.
private func bruteForce(_ times: [Int64], reference: [Int64]) -> (pairs: UInt64, affected: Set<Int>)
{
  var pairs: UInt64 = 0
  var affected: Set<Int> = []
  for first in times.indices {
    for second in times.indices where reference[first] < reference[second] {
      guard times[first] > times[second] else { continue }
      pairs += 1
      affected.formUnion([first, second])
    }
  }
  return (pairs, affected)
}

/// The disorder of `times`, and the affected positions. The reference defines the list's order;
/// entries with equal reference values are in order.
private func measure(
  _ times: [Int64], reference: [Int64]? = nil
) -> (disorder: Disorder, affected: [Int]) {
  let reference = reference ?? times.indices.map(Int64.init)
  let list = times.indices.sorted {
    (reference[$0], times[$0], $0) < (reference[$1], times[$1], $1)
  }
  var meter = DisorderMeter()
  for position in list { meter.read(times[position]) }
  var affected: [Int] = []
  for (place, position) in list.enumerated().sorted(by: {
    (times[$0.element], $0.offset) < (times[$1.element], $1.offset)
  }) where meter.place(place) { affected.append(position) }
  return (meter.disorder, affected.sorted())
}

@Test(arguments: 0..<80 as Range<UInt64>)
func `inversions and affected entries equal those of a comparison of every pair`(seed: UInt64) {
  var random = SeededGenerator(seed: seed)
  let count = Int.random(in: 0...150, using: &random)
  let spread = Int64.random(in: 0...300, using: &random)
  let times = (0..<count).map { Int64($0) + Int64.random(in: 0...spread, using: &random) }
  let expected = bruteForce(times, reference: times.indices.map(Int64.init))
  let (found, affected) = measure(times)
  #expect(found.invertedPairCount == expected.pairs, "seed \(seed)")
  #expect(affected == expected.affected.sorted(), "seed \(seed)")
  #expect(found.affectedCount == expected.affected.count, "seed \(seed)")
  let sorted = times.enumerated().sorted { ($0.element, $0.offset) < ($1.element, $1.offset) }
  let displacement = sorted.enumerated().map { abs($0.offset - $0.element.offset) }.max() ?? 0
  #expect(found.displacementMax == displacement, "seed \(seed)")
  let adjacent = zip(times, times.dropFirst()).count { $0 > $1 }
  #expect(found.adjacentCount == adjacent, "seed \(seed)")
}

@Test(arguments: 0..<80 as Range<UInt64>)
func `pairs with equal reference values do not count as inversions`(seed: UInt64) {
  var random = SeededGenerator(seed: seed)
  let count = Int.random(in: 0...120, using: &random)
  let reference = (0..<count).map { _ in Int64.random(in: 0...60, using: &random) }
  let times = (0..<count).map { _ in Int64.random(in: -30...30, using: &random) }
  let expected = bruteForce(times, reference: reference)
  let (found, affected) = measure(times, reference: reference)
  #expect(found.invertedPairCount == expected.pairs, "seed \(seed)")
  #expect(affected == expected.affected.sorted(), "seed \(seed)")
}

@Test func `a sorted list has no disorder`() {
  let found = measure([1, 1, 2, 3, 3]).disorder
  var expected = Disorder()
  expected.count = 5
  #expect(found == expected)
}

@Test func `a reversed list inverts every pair`() {
  let found = measure(Array(stride(from: 1000, to: 0, by: -1))).disorder
  #expect(found.invertedPairCount == 499_500)
  #expect(found.displacementMax == 999 && found.regressionMax == 999)
  #expect(found.affectedCount == 1000)
}
