import Bytes
import Evidence
import Testing

@Suite struct `Witnesses outside the cluster` {
  private let signers = ["node-old", "node-new", "one", "two"].enumerated().compactMap {
    NoteSigner(name: $1, kind: .cosignature, seed: [UInt8](repeating: UInt8($0), count: 32))
  }

  private func policy(_ rules: String) throws -> TrustPolicy {
    let lattice = "lattice+0000abcd+" + ([6] + [UInt8](repeating: 7, count: 1312)).base64
    let lines = signers.map { "witness \($0.key.name) \($0.key.description)\n" }
    return try TrustPolicy(parsing: lines.joined() + "witness lattice \(lattice)\n\(rules)\n")
  }

  private func refusal(_ policy: TrustPolicy, signedBy names: [String]) throws -> EvidenceError? {
    let text = Checkpoint(origin: "log", size: 1, root: .zero).text
    let signatures = try signers.filter { names.contains($0.key.name) }.map { try $0.sign(text) }
    do { _ = try policy.verify(SignedNote(text: text, signatures: signatures)) } catch {
      return error
    }
    return nil
  }

  @Test(arguments: [
    ("group both all node-old one\nquorum both", ["one"]),
    ("group some 2 node-old one two\nquorum some", ["two"]),
    ("group members all one two\ngroup all all node-old members\nquorum all", ["one", "two"]),
    ("quorum one", ["one"]), ("group either any node-old one\nquorum either", []),
  ])
  func `they stay in the quorum when the nodes are replaced`(rules: String, needed: [String]) throws
  {
    let later = TrustPolicy(logs: [], witnesses: [("node-new", signers[1].key)], threshold: 1)
      .keepingQuorum(of: try policy(rules)) { $0.name.hasPrefix("node") }
    let all = ["node-new"] + needed
    #expect(try refusal(later, signedBy: all) == nil)
    for absent in all {
      let others = all.filter { $0 != absent } + ["node-old"]
      #expect(try refusal(later, signedBy: others) == .tooFewSignatures)
    }
  }

  // C2SP tlog-cosignature: type 6 is ML-DSA-44.
  @Test func `one with another type of key never counts, and is named if the quorum needs it`()
    throws
  {
    let spare = try policy("group some any one lattice\nquorum some")
    #expect(try TrustPolicy(parsing: spare.description) == spare)
    #expect(try refusal(spare, signedBy: ["one"]) == nil)
    #expect(try refusal(policy("quorum lattice"), signedBy: ["one"]) == .unverifiableWitness)
  }
}
