import HybridTime
import LedgerRecords

/// The model's rules for spending limits. Unlike the ledger, the model numbers the periods, and
/// visits every account when an era begins.
extension ModelLedger {
  struct Spending: Equatable, Sendable {
    let limit: SpendingLimit
    /// The number of the period that ``spent`` belongs to.
    var period: Int
    var spent: Int128 = 0
  }

  mutating func takeDay(of stamp: Stamp) {
    today = Day(at: stamp.correctedNanoseconds).number
    guard stamp.hybrid.era > era else { return }
    era = stamp.hybrid.era
    for (key, account) in accounts {
      guard let old = account.spending else { continue }
      accounts[key]?.spending?.period = min(old.period, old.limit.period.number(ofDay: today))
    }
  }

  /// Returns an account's spending as of today.
  func spending(of key: AccountKey) -> Spending? {
    guard let old = accounts[key]?.spending else { return nil }
    let period: Int = old.limit.period.number(ofDay: today)
    return period > old.period ? Spending(limit: old.limit, period: period) : old
  }

  /// Returns an account's spending after it has been given a new limit.
  func spending(under limit: SpendingLimit?, for key: AccountKey) -> Spending? {
    guard let limit else { return nil }
    guard let old = spending(of: key), old.limit.period == limit.period else {
      return Spending(limit: limit, period: limit.period.number(ofDay: today))
    }
    return Spending(limit: limit, period: old.period, spent: old.spent)
  }

  /// Counts an amount, and returns whether the account is still within its limit.
  mutating func spend(_ amount: Int128, from key: AccountKey) -> Bool {
    guard var new = spending(of: key) else { return true }
    undo.append(.spending(key, accounts[key]?.spending))
    new.spent += amount
    accounts[key]?.spending = new
    return new.spent <= new.limit.minorUnits
  }
}

extension ModelLedger.Spending {
  init(_ allowance: Allowance) {
    let next: Int = allowance.limit.period.number(ofDay: allowance.resets.number)
    self.init(limit: allowance.limit, period: next - 1, spent: allowance.spent)
  }
}

extension SpendingPeriod {
  fileprivate func number(ofDay day: Int) -> Int {
    let date: CivilDate = CivilDate(daysSince1970: day)
    return switch self {
    case .day: day
    case .week: (day + 3) / 7
    case .month: 12 * date.year + date.month
    }
  }
}
