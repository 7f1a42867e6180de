import BuildInfo
import Bytes
import Testing
import ClockAudit

@Test(arguments: Array(stride(from: UInt64(0), to: 40, by: BuildMode.current == .release ? 1 : 3)))
func `a set of positions counts its members as a list does`(seed: UInt64) {
  var random = SeededGenerator(seed: seed)
  let capacity = Int.random(in: 1...(seed < 32 ? 3000 : 7000), using: &random)
  let reach = [0, 3, 700, 3000][Int(seed % 4)]
  // From ascending order to complete disorder.
  let order = (0..<capacity).map { ($0 + Int.random(in: 0...reach, using: &random), $0) }
    .sorted { $0 < $1 }.map(\.1)
  var set = PositionSet(capacity: capacity)
  var members = [Bool](repeating: false, count: capacity)
  for position in order.prefix(Int.random(in: 0...capacity, using: &random)) {
    set.insert(position)
    members[position] = true
    let asked = Int.random(in: 0...capacity, using: &random)
    #expect(set.count(before: asked) == members[..<asked].count { $0 }, "seed \(seed)")
  }
  #expect(set.count == members.count { $0 } && set.count(before: capacity) == set.count)
}
