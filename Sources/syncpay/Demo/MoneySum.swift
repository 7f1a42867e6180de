import LedgerRecords

/// An exact sum of amounts in one currency. Digits are read as the ledger reads them, never as
/// binary floating-point numbers.
struct MoneySum: Hashable, Sendable {
  /// In units of 10^−18. No currency has more decimals.
  private let units: Int128

  static let zero = MoneySum(units: 0)

  private init(units: Int128) { self.units = units }

  /// A sum of hundredths.
  init(cents: Int) { self.init(units: Int128(cents) * 10_000_000_000_000_000) }

  /// Reads `-150.75`; nil for other text.
  init?(_ text: String) {
    guard let units = Amount.units(of: text, decimals: Currency.exponentMax) else { return nil }
    self.init(units: units)
  }

  static func + (left: MoneySum, right: MoneySum) -> MoneySum {
    MoneySum(units: left.units + right.units)
  }

  static prefix func - (value: MoneySum) -> MoneySum { MoneySum(units: -value.units) }
}

extension MoneySum: CustomStringConvertible {
  /// The sum with two decimals, or with more if it needs them.
  var description: String {
    var (units, exponent) = (units, Currency.exponentMax)
    while exponent > 2, units % 10 == 0 { (units, exponent) = (units / 10, exponent - 1) }
    return String(
      decoding: Amount.formatted(minorUnits: units, exponent: exponent), as: UTF8.self)
  }
}
