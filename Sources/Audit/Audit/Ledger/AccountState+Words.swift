package import Ledger
package import LedgerRecords

extension AccountState {
  /// The properties of an account that reports compare and explain. The raw value is its name.
  package enum Property: String, CaseIterable, Sendable {
    case balance, floor, ceiling, state, opened, spent
    case spendingLimits = "spending_limits"
  }

  /// Returns a property of the account for display. `today` chooses the periods of its limits.
  package func words(_ property: Property, of key: AccountKey, on today: Day) -> String {
    var current: Allowances? = allowances
    current?.update { $0.advance(to: today) }
    func each(_ words: (Allowance) -> String) -> String {
      current?.all.map(words).joined(separator: ", ") ?? "none"
    }
    return switch property {
    case .balance: key.words(sums.balance)
    case .floor:
      terms.floor.minorUnits.map(key.words) ?? (terms.isUnlimited ? "none" : "by the rule")
    case .ceiling: terms.ceiling.map(key.words) ?? "none"
    case .state: terms.status.name
    case .opened: terms.isUnopened ? "no" : "yes"
    case .spent: each { "\(key.words($0.spent)) this \($0.limit.period.name)" }
    case .spendingLimits:
      each {
        "\(key.words($0.limit.minorUnits)) per \($0.limit.period.name)"
          + ($0.limit.restoresReleased ? " that restores released holds" : "")
      }
    }
  }
}
