import HybridTime
import LedgerRecords

/// The model's rules for spending limits. Unlike the ledger, the model numbers the periods, visits
/// every account when an era begins, and lets each limit remember the holds that it has counted.
extension ModelLedger {
  struct Spending: Sendable {
    var limit: SpendingLimit
    /// The number of the period that ``spent`` belongs to.
    var period: Int
    var spent: Int128 = 0
    /// What each hold has added to ``spent``, and has not given back.
    var holds: [StepID: Int128] = [:]

    func agrees(with allowance: Allowance) -> Bool {
      let next: Int = allowance.limit.period.number(ofDay: allowance.resets.number)
      return (limit, period, spent) == (allowance.limit, next - 1, allowance.spent)
    }
  }

  mutating func takeDay(of stamp: Stamp) {
    today = Day(at: stamp.correctedNanoseconds).number
    guard stamp.hybrid.era > era else { return }
    era = stamp.hybrid.era
    if featureLevel >= 10 { restartTimeouts(after: stamp) }
    for (key, account) in accounts {
      for (place, old) in account.spending.enumerated() {
        accounts[key]?.spending[place].period = min(
          old.period, old.limit.period.number(ofDay: today))
      }
    }
  }

  /// Returns an account's spending as of today.
  func spending(of key: AccountKey) -> [Spending] {
    (accounts[key]?.spending ?? []).map { old in
      let period: Int = old.limit.period.number(ofDay: today)
      return period > old.period ? Spending(limit: old.limit, period: period) : old
    }
  }

  /// Returns an account's spending after a change of its limits.
  func spending(after change: SpendingChange?, for key: AccountKey) -> [Spending] {
    guard let change else { return accounts[key]?.spending ?? [] }
    let old: [Spending] = spending(of: key)
    var keepsOthers: Bool = false
    if case .one(.some) = change { keepsOthers = true }
    return SpendingPeriod.allCases.compactMap { period in
      var kept: Spending? = old.first { $0.limit.period == period }
      guard let limit = change.limits.first(where: { $0.period == period }) else {
        return keepsOthers && period != old.first?.limit.period ? kept : nil
      }
      kept?.limit = limit
      return kept ?? Spending(limit: limit, period: period.number(ofDay: today))
    }
  }

  private mutating func set(_ spending: [Spending], of key: AccountKey) {
    undo.append(.spending(key, accounts[key]?.spending ?? []))
    accounts[key]?.spending = spending
  }

  /// Counts an amount, and returns whether the account is still within its limits.
  mutating func spend(_ amount: Int128, from key: AccountKey, for hold: StepID?) -> Bool {
    var all: [Spending] = spending(of: key)
    for place in all.indices {
      all[place].spent += amount
      if let hold, featureLevel >= 9 { all[place].holds[hold, default: 0] += amount }
    }
    if !all.isEmpty { set(all, of: key) }
    return all.allSatisfy { $0.spent <= $0.limit.minorUnits }
  }

  mutating func restore(_ released: Int128, of hold: StepID, to key: AccountKey) {
    var all: [Spending] = spending(of: key)
    var isChanged: Bool = false
    for place in all.indices where all[place].limit.restoresReleased {
      let returned: Int128 = min(released, all[place].holds[hold] ?? 0)
      all[place].spent -= returned
      all[place].holds[hold]? -= returned
      isChanged = isChanged || returned > 0
    }
    if isChanged { set(all, of: key) }
  }
}

extension SpendingPeriod {
  fileprivate func number(ofDay day: Int) -> Int {
    let date = CivilDate(daysSince1970: day)
    return switch self {
    case .day: day
    case .week: (day + 3) / 7
    case .month: 12 * date.year + date.month
    case .year: date.year
    }
  }
}
