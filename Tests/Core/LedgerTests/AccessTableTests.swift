import Bytes
import Testing

@testable import Ledger
@testable import LedgerRecords

@Suite struct AccessTableTests {
  private static func key(_ id: UInt64, for principal: String) -> AccessAction {
    .addKey(APIKey(id: id, principal: principal, secretHash: .zero))
  }

  private static func facts(_ actions: [AccessAction]) -> ClusterFacts {
    var facts = ClusterFacts()
    for action in actions { facts.changeAccess(action) }
    return facts
  }

  @Test func `a key needs a principal with rules, and goes with it`() {
    let pays = AccessAction.setRules(principal: "shop", [AccessRule(.pay)])
    #expect(Self.facts([Self.key(1, for: "shop")]).access.isEmpty)
    #expect(Self.facts([pays, Self.key(1, for: "shop")]).access.keys[1]?.principal == "shop")
    #expect(Self.facts([pays, Self.key(1, for: "shop"), .removeKey(1)]).access.keys.isEmpty)
    #expect(
      Self.facts([pays, Self.key(1, for: "shop"), .setRules(principal: "shop", [])]).access.isEmpty)
    // An id belongs to one key only.
    let both = Self.facts([
      pays, .setRules(principal: "bank", [AccessRule(.audit)]), Self.key(1, for: "shop"),
      Self.key(1, for: "bank"),
    ])
    #expect(both.access.keys[1]?.principal == "shop")
  }

  @Test func `the table is bounded, and a snapshot keeps it`() throws {
    var actions = (0..<AccessTable.countMax + 5).map {
      AccessAction.setRules(
        principal: "p\($0)", [AccessRule(.pay, prefix: Array("shop/\($0)".utf8))])
    }
    actions += (0..<AccessTable.countMax + 5).map { Self.key(UInt64($0), for: "p0") }
    let facts = Self.facts(actions)
    #expect(facts.access.rules.count == AccessTable.countMax)
    #expect(facts.access.keys.count == AccessTable.countMax)
    var writer = ByteWriter()
    facts.encode(into: &writer)
    #expect(try ClusterFacts(decoding: writer.bytes.span.bytes) == facts)
  }

  @Test func `a full table fits into a snapshot, and a larger one is refused`() {
    var facts = ClusterFacts()
    let rules = (0..<AccessAction.ruleCountMax).map {
      AccessRule(.pay, prefix: Array("\(100 + $0)".utf8) + [UInt8](repeating: 0x61, count: 93))
    }
    var count = 0
    while facts.access.allows(.setRules(principal: "p\(count)", rules)) {
      facts.changeAccess(.setRules(principal: "p\(count)", rules))
      count += 1
    }
    #expect((50..<AccessTable.countMax).contains(count))
    var ledger = LedgerState(seed: 1)
    ledger.cluster = facts
    var pieces: [[UInt8]] = []
    ledger.writeSnapshot { piece in pieces.append(piece.withUnsafeBytes { Array($0) }) }
    #expect(pieces.allSatisfy { $0.count <= LedgerSnapshot.pieceByteCountMax })
  }

  @Test(arguments: [
    "pay", "pay=shop/", "read:balance=Zoë", "read:events", "audit", "backup", "operate", "member",
    "policy", "access",
  ])
  func `a rule's text can be parsed`(text: String) throws {
    #expect(try #require(AccessRule(text: text)).text == text)
  }

  @Test(arguments: [
    "", "=", "pay=", "pay= x", "pay=\u{9b}31m", "Pay", "audit=shop/", "pay=\u{7}", "refund", " pay",
  ])
  func `other texts are no rules`(text: String) { #expect(AccessRule(text: text) == nil) }

  @Test func `an API key is accepted only with its secret`() throws {
    var random = SeededGenerator(seed: 5)
    let text = APIKeyText(using: &random)
    #expect(text.text.count == 8 + 16 + 1 + 64 && APIKeyText(text.text) == text)
    let facts = Self.facts([
      .setRules(principal: "shop", [AccessRule(.pay)]),
      .addKey(APIKey(id: text.id, principal: "shop", secretHash: text.hash)),
    ])
    #expect(text.key(in: facts.access)?.principal == "shop")
    for position in text.text.indices {
      var changed = text.text
      let character: Character = changed[position] == "0" ? "1" : "0"
      changed.replaceSubrange(position...position, with: String(character))
      #expect(APIKeyText(changed)?.key(in: facts.access) == nil, "\(changed)")
    }
  }
}
