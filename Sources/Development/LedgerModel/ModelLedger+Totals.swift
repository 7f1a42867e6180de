import LedgerRecords

/// The model's rules for the total of a group. Unlike the ledger, it adds up what the legs took.
extension ModelLedger {
  /// Returns an amount in minor units, or nil if it has too many decimals.
  static func units(of amount: DecimalAmount, in currency: Currency) -> Int128? {
    let text: String = amount.text
    guard text.drop(while: { $0 != "." }).count <= currency.exponent + 1 else { return nil }
    return min(
      Amount.units(of: text, decimals: currency.exponent) ?? .max, Amount.minorUnitsMax + 1)
  }

  /// Returns why a leg cannot share the total.
  func fault(of rest: RestAmount?, in currency: Currency) -> Fault? {
    guard let rest, let shared else { return nil }
    if shared.taken.contains(where: { $0.currency != currency }) { return (.currencyDiffers, nil) }
    if Self.units(of: shared.total, in: currency) == nil { return (.amountTooPrecise, .total) }
    guard case .atMost(let cap) = rest, Self.units(of: cap, in: currency) == nil else { return nil }
    return (.amountTooPrecise, .amountMax)
  }

  /// Returns what a leg without such a fault asks for, or nil if it has an amount of its own.
  func units(of rest: RestAmount?, in currency: Currency) -> Int128? {
    guard let rest, let shared, let total = Self.units(of: shared.total, in: currency) else {
      return nil
    }
    let left: Int128 = total - shared.taken.map(\.units).reduce(0, +)
    return switch rest {
    case .whole: left
    case .atMost(let cap): min(left, Self.units(of: cap, in: currency) ?? 0)
    case .nothing: 0
    }
  }

  mutating func take(_ units: Int128, in currency: Currency, for rest: RestAmount?) {
    if rest != nil { shared?.taken.append((currency, units)) }
  }

  var isTotalReached: Bool {
    guard let currency = shared?.taken.first?.currency else { return true }
    return units(of: .whole, in: currency) == 0
  }
}
