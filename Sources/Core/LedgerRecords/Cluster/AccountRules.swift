/// The usual combinations of the rules `accounts.open` and `accounts.overdraft`.
package enum AccountRules: String, CaseIterable, Sendable {
  /// Accounts that were never opened trade only with each other. An opened account without a floor
  /// cannot go below 0.
  case safe
  /// No account is created by use, and one without a floor cannot go below 0.
  case strict
  /// Every account is created by use, and one without a floor may be overdrawn.
  case lenient

  /// The two rules.
  package static let keys: [PolicyKey] = [.accountsOpen, .overdraft]
  /// The value `safe` of the rule `accounts.open`.
  package static let safeValue: Int64 = 2

  /// The values of the rules. If they are set one by one in this order, nothing is rejected in
  /// between that both the earlier and the new combination allow.
  package var values: [(key: PolicyKey, value: Int64)] {
    switch self {
    case .safe: [(.accountsOpen, Self.safeValue), (.overdraft, 0)]
    case .strict: [(.accountsOpen, 0), (.overdraft, 0)]
    case .lenient: [(.overdraft, 1), (.accountsOpen, 1)]
    }
  }
}

extension AccountRules: FeatureGated {
  package var featureLevel: Int64 { self == .safe ? FeatureLevel.safeDefaults : FeatureLevel.base }
}

extension PolicyKey {
  /// Returns the lowest level of the log at which the rule may have this value.
  package func featureLevel(of value: Int64) -> Int64 {
    self == .accountsOpen && value == AccountRules.safeValue
      ? AccountRules.safe.featureLevel : featureLevel
  }
}
