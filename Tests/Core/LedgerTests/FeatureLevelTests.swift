import LedgerRecords
import Testing

/// The levels that kinds and rules state.
@Suite struct FeatureLevelTests {
  /// Everything that nodes of a level know, by its number in the log. A released row never changes.
  private static let known: [(level: Int64, kinds: [UInt8], rules: [UInt16])] = [
    (9, Array(1...26), Array(1...13)),
    (10, Array(1...26), Array(1...13)),
  ]

  @Test func `a level allows exactly the kinds, rules and roles that its nodes know`() {
    #expect(Self.known.map(\.level) == Array(FeatureLevel.base...FeatureLevel.current))
    for (level, kinds, rules) in Self.known {
      #expect(EventKind.allCases.filter { $0.featureLevel <= level }.map(\.rawValue) == kinds)
      #expect(PolicyKey.allCases.filter { $0.featureLevel <= level }.map(\.rawValue) == rules)
    }
    let roles = AccessRole.allCases.map { AccessAction.setRules(principal: "a", [AccessRule($0)]) }
    #expect(roles.map(\.featureLevel) == Array(repeating: 9, count: 14) + [10])
  }
}
