import LedgerRecords

/// An exact sum of amounts in one currency. Digits are read as the ledger reads them, never as
/// binary floating-point numbers.
struct MoneySum: Hashable, Sendable {
  /// In units of 10^−`decimals`. Invariant: no multiple of 10 unless `decimals` is 0.
  private var units: Int128
  private var decimals: Int

  static let zero = MoneySum(cents: 0)

  private init(units: Int128, decimals: Int) {
    (self.units, self.decimals) = (units, decimals)
    while self.decimals > 0, self.units % 10 == 0 {
      (self.units, self.decimals) = (self.units / 10, self.decimals - 1)
    }
  }

  /// A sum of hundredths.
  init(cents: Int) { self.init(units: Int128(cents), decimals: 2) }

  /// Reads `-150.75`, with up to 38 digits as in a balance; nil for other text.
  init?(_ text: String) {
    let parts = text.trimmingPrefix("-").split(separator: ".", omittingEmptySubsequences: false)
    let decimals = parts.dropFirst().first?.count ?? 0
    guard parts.count <= 2, decimals <= Currency.exponentMax, parts.joined().count <= 38,
      parts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { (0x30...0x39).contains($0) } }),
      let units = Int128(String(parts.joined()))
    else { return nil }
    self.init(units: text.hasPrefix("-") ? -units : units, decimals: decimals)
  }

  /// Sums of one currency stay in range. Others wrap, and then fail the demo's comparisons.
  static func + (left: MoneySum, right: MoneySum) -> MoneySum {
    let decimals = max(left.decimals, right.decimals)
    func scaled(_ sum: MoneySum) -> Int128 {
      (sum.decimals..<decimals).reduce(sum.units) { units, _ in units &* 10 }
    }
    return MoneySum(units: scaled(left) &+ scaled(right), decimals: decimals)
  }

  static prefix func - (value: MoneySum) -> MoneySum {
    MoneySum(units: 0 &- value.units, decimals: value.decimals)
  }
}

extension MoneySum: CustomStringConvertible {
  /// The sum with two decimals, or with more if it needs them.
  var description: String {
    let text = Amount.formatted(minorUnits: units, exponent: decimals)
    return String(decoding: text, as: UTF8.self)
      + (decimals == 0 ? ".00" : decimals == 1 ? "0" : "")
  }
}
