import Bytes
import Evidence
import Testing

@Suite struct `Proofs of outcomes` {
  private let record: [UInt8] = [1, 2, 3]
  private let statement: [UInt8] = [21, 0, 0, 0]

  /// Every choice of up to two leaves, for trees with leaves for the events 2, 4, 6 and so on.
  @Test(arguments: 0...5)
  func `only its neighbours prove that an event has no leaf`(size: UInt64) throws {
    let leaves = (0..<size).map {
      OutcomeLeaf(sequence: 2 * $0 + 2, record: record.span.bytes, statement: statement.span.bytes)
    }
    var tree = MerkleFrontier.empty
    for leaf in leaves { tree.append(leaf.hash) }
    let head = try #require(try OutcomeTreeHead(among: ["batch", OutcomeTreeHead(tree).line]))
    let prover = MerkleProver<Never> { $0.count == 1 ? leaves[Int($0.lowerBound)].hash : nil }
    let singles = (0..<size).map { [$0] }
    for choice in [[]] + singles + singles.flatMap({ first in singles.map { first + $0 } }) {
      let branches = choice.map {
        OutcomeProof.Branch(
          index: $0, leaf: leaves[Int($0)], path: prover.inclusion(of: $0, size: size))
      }
      for sequence in 1...2 * size + 1 {
        func proves(_ statement: [UInt8]) throws -> Bool {
          let proof = try OutcomeProof(
            decoding: OutcomeProof(branches: branches, statement: statement).bytes)
          return (try? proof.verify(sequence: sequence, record: record.span.bytes, under: head))
            != nil
        }
        let neighbours = (0..<size).filter { [sequence - 1, sequence + 1].contains(2 * $0 + 2) }
        #expect(try proves([]) == (sequence % 2 == 1 && choice == neighbours))
        #expect(try proves(statement) == (choice.map { 2 * $0 + 2 } == [sequence]))
        #expect(try !proves([1, 0, 0, 0]))
      }
    }
  }
}
