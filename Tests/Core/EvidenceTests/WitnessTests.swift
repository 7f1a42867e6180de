import Bytes
import Evidence
import Testing

@Suite struct `What a witness cosigns` {
  /// A log whose leaves from `fork` on are others.
  private func log(fork: UInt64 = .max) -> MerkleProver<Never> {
    MerkleProver { range in
      guard range.count == 1 else { return nil }
      let leaf = [UInt8(range.lowerBound), range.lowerBound < fork ? 0 : 1]
      return MerkleHash.leaf(leaf.span.bytes)
    }
  }

  private func checkpoint(_ size: UInt64, fork: UInt64 = .max) -> Checkpoint {
    Checkpoint(origin: "log", size: size, root: log(fork: fork).root(size: size))
  }

  private func verdict(
    known: UInt64, from old: UInt64, to new: Checkpoint, path: [Digest256]
  ) -> WitnessVerdict {
    WitnessVerdict(
      ConsistencyFile(oldSize: old, path: path, checkpoint: SignedNote(text: new.text)), for: new,
      known: known == 0 ? nil : checkpoint(known))
  }

  @Test(arguments: 1...12)
  func `it refuses every other history, and a false proof is no fork`(size: UInt64) {
    for old in 0...size {
      let path = log().consistency(from: old, to: size)
      #expect(verdict(known: old, from: old, to: checkpoint(size), path: path) == .consistent)
      #expect(
        verdict(known: 20, from: old, to: checkpoint(size), path: path) == .otherSize(known: 20))
      for wrong in [path + [.zero], [.zero] + path.dropFirst()] {
        #expect(verdict(known: old, from: old, to: checkpoint(size), path: wrong) == .unproven)
      }
      for fork in 0..<old {
        let found = verdict(
          known: old, from: old, to: checkpoint(size, fork: fork),
          path: log(fork: fork).consistency(from: old, to: size))
        // The proof omits the root of a perfect old tree.
        #expect(found == (old < size && old.nonzeroBitCount == 1 ? .unproven : .fork))
      }
    }
  }

  @Test func `a node keeps the newest checkpoint for each set of witnesses`() throws {
    let signers = ["a", "b"].compactMap {
      NoteSigner(name: $0, kind: .cosignature, seed: [UInt8](repeating: $0.utf8.first!, count: 32))
    }
    var kept = WitnessedCheckpoints()
    for (size, signer) in [(1, 0), (2, 0), (2, 1), (3, 0), (4, 0), (1, 1)] {
      let text = checkpoint(UInt64(size)).text
      var note = SignedNote(text: text + "extension\n")
      if signer == 0 { note.add(try signers[0].sign(note.text)) }
      if signer == 1 { note.add(plain: try signers[1].sign(text)) }
      kept.add(note, cosignedBy: signers[signer].key)
    }
    let read = WitnessedCheckpoints(parsing: kept.description, witnesses: signers.map(\.key)) {
      _ in true
    }
    for one in [kept, read] {
      #expect(one.entries.map(\.checkpoint.size) == [2, 4])
      #expect([1, 3, 5].map { one.best(covering: $0)?.witnesses.count } == [2, 1, nil])
    }
  }
}
