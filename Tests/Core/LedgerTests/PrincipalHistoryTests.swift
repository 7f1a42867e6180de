import Bytes
import Testing

@testable import LedgerRecords

@Suite struct PrincipalHistoryTests {
  private func bytes(_ facts: ClusterFacts, isCanonical: Bool) -> [UInt8] {
    var writer = ByteWriter()
    facts.encode(into: &writer, isCanonical: isCanonical)
    return writer.bytes
  }

  @Test func `a snapshot remembers a removed principal, and claims do not`() throws {
    var facts = ClusterFacts()
    facts.changeAccess(.setRules(principal: "shop", []))
    #expect(!facts.access.hasHadPrincipal)
    facts.changeAccess(.setRules(principal: "shop", [AccessRule(.pay)]))
    facts.changeAccess(.setRules(principal: "shop", []))
    let saved = bytes(facts, isCanonical: false)
    let loaded = try ClusterFacts(decoding: saved.span.bytes)
    #expect(loaded.access.isEmpty && loaded.access.hasHadPrincipal)
    #expect(bytes(loaded, isCanonical: true) == bytes(ClusterFacts(), isCanonical: false))
  }
}
