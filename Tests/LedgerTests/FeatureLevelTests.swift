import LedgerRecords
import Bytes
import Testing

@testable import Ledger

/// The levels that kinds, roles, rules and texts state.
@Suite struct FeatureLevelTests {
  /// Everything that nodes of a level know, by its number in the log. A row never changes.
  private static let known: [(level: Int64, kinds: [UInt8], rules: [UInt16], roles: [UInt8])] = [
    (1, [1, 2, 3, 5, 6, 7, 8, 9, 10], Array(1...11), []),
    (2, [1, 2, 3, 5, 6, 7, 8, 9, 10, 11], Array(1...11), Array(1...9)),
    (3, [1, 2, 3, 5, 6, 7, 8, 9, 10, 11], Array(1...11), Array(1...9)),
    (4, Array(1...20), Array(1...12), Array(1...11)),
    (5, Array(1...20), Array(1...12), Array(1...11)),
    (6, Array(1...23), Array(1...12), Array(1...11)),
    (7, Array(1...24), Array(1...13), Array(1...12)),
    (8, Array(1...26), Array(1...13), Array(1...14)),
    (9, Array(1...26), Array(1...13), Array(1...14)),
  ]

  @Test func `a level allows exactly the kinds, rules and roles that its nodes know`() {
    #expect(Self.known.map(\.level) == Array(1...FeatureLevel.current))
    for (level, kinds, rules, roles) in Self.known {
      #expect(EventKind.allCases.filter { $0.featureLevel <= level }.map(\.rawValue) == kinds)
      #expect(PolicyKey.allCases.filter { $0.featureLevel <= level }.map(\.rawValue) == rules)
      #expect(AccessRole.allCases.filter { $0.featureLevel <= level }.map(\.rawValue) == roles)
    }
  }

  @Test func `every valid text has a level, and no longer one has`() {
    let longest = ClusterMember.addressByteCountMax
    #expect(FeatureLevel.ofText(byteCount: 64) == 1)
    #expect(FeatureLevel.ofText(byteCount: longest) <= FeatureLevel.current)
    #expect(FeatureLevel.ofText(byteCount: longest + 1) > FeatureLevel.current)
  }

  @Test func `an event needs the highest level of its parts`() {
    let long = String(repeating: "a", count: 65)
    let members = [ClusterMember(id: NodeID(1)), ClusterMember(id: NodeID(2), peerAddress: long)]
    let change = MembershipChange(
      stamp: stamp(), voters: members.map(\.id), outgoing: [], learners: [], members: members)
    let rule = AccessAction.setRules(principal: "shop", [AccessRule(.pay)])
    let events: [any EventContent] = [
      change, AccessChange(stamp: stamp(), requester: long, action: rule),
      AccessChange(stamp: stamp(), requester: "", action: .setRules(principal: long, [])),
    ]
    for event in events { #expect(event.featureLevel == FeatureLevel.ofText(byteCount: 65)) }
    #expect(AccessChange(stamp: stamp(), requester: "", action: rule).featureLevel == 2)
  }

  @Test func `a payment needs the same level as a value and in place`() throws {
    for payment in Payment.samples(stamp()) {
      var writer = ByteWriter()
      payment.encode(into: &writer)
      let bytes = writer.bytes
      var cursor = RecordCursor(bytes.span.bytes)
      let next = try cursor.next(in: bytes.span.bytes)
      let view = try TransferView(#require(next), in: bytes.span.bytes)
      let level = view.featureLevel(in: bytes.span.bytes)
      let isUsual = UsualPayment(at: 0, in: bytes.span.bytes) != nil
      #expect(level == payment.featureLevel)
      #expect(level == 1 || !isUsual)
    }
  }
}
