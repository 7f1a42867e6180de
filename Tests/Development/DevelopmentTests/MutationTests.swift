import BuildInfo
import Bytes
import Fuzzing
import Testing

@Suite struct MutationTests {
  @Test(arguments: [FuzzTarget.paymentFile, .httpBody, .results, .statement])
  func `seeds whose parts are moved, removed or replaced satisfy all properties`(
    target: FuzzTarget
  ) {
    let seeds = target.seeds
    let signs = Array("\"',;\t\r\n {}[]:.-+=e019\\\0".utf8) + [1, 2, 0xc3, 0xef, 0xff]
    var random = SeededGenerator(seed: 52)
    #expect(seeds.count > 2)
    let roundCount = [.results: 300, .statement: 1000][target] ?? 3000
    for round in 0..<(BuildMode.current == .release ? roundCount : max(64, roundCount / 10)) {
      var bytes = seeds[round % seeds.count]
      for _ in 0...round % 3 where !bytes.isEmpty {
        let start = Int.random(in: 0..<bytes.count, using: &random)
        let end = min(bytes.count, start + Int.random(in: 0...3, using: &random))
        let other = bytes.dropFirst(Int.random(in: 0..<bytes.count, using: &random)).prefix(12)
        let sign = signs[Int.random(in: signs.indices, using: &random)]
        bytes.replaceSubrange(start..<end, with: [[], [sign], [sign], other][round / 16 % 4])
      }
      bytes.withUnsafeBytes { target.run($0) }
    }
  }

  @Test func `no false value in any byte of a claim makes the rules trap`() throws {
    let seed = try #require(FuzzTarget.claims.seeds.last)
    #expect(seed.count > 500)
    for place in seed.indices {
      for value in [0, 1, 2, 3, 0x7f, 0x80, 0xff, seed[place] &+ 1, seed[place] &- 1] {
        var bytes = seed
        bytes[place] = value
        bytes.withUnsafeBytes { FuzzTarget.claims.run($0) }
      }
    }
  }
}
