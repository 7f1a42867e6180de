import SyncpayClient

/// An exact sum of amounts in one currency, for the demos' comparisons.
struct MoneySum: Hashable, Sendable, CustomStringConvertible {
  private var amount: ExactAmount

  static let zero = MoneySum(cents: 0)

  init(cents: Int) { amount = ExactAmount(units: Int128(cents), decimals: 2) }

  /// Reads `-150.75`; nil for other text.
  init?(_ text: String) {
    guard let amount = ExactAmount(text) else { return nil }
    self.amount = amount
  }

  private init(amount: ExactAmount) { self.amount = amount }

  static func + (left: Self, right: Self) -> Self { Self(amount: left.amount + right.amount) }
  static prefix func - (sum: Self) -> Self { Self(amount: .zero - sum.amount) }

  /// With two decimals, or with more if it needs them.
  var description: String {
    let forms = (2...18).lazy.compactMap { decimals in
      amount.units(withDecimals: decimals).map { ExactAmount(units: $0, decimals: decimals) }
    }
    return (forms.first ?? amount).description
  }
}
