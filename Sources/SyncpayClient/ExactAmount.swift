import JSONText

/// An amount of money, exactly: `units` × 10^−`decimals`. Write it as a string literal: `"19.99"`.
///
/// Amounts are equal if their values are: 5 and 5.00 are.
public struct ExactAmount: Sendable, Comparable, Hashable, AdditiveArithmetic {
  /// The amount without its decimal point. In an answer: the minor units.
  public let units: Int128
  /// The number of decimals, 0 to 4. In an answer: those of the currency.
  public let decimals: Int

  /// An amount from its parts. Precondition: `decimals` is 0 to 4.
  public init(units: Int128, decimals: Int) {
    precondition((0...4).contains(decimals), "a currency has 0 to 4 decimals")
    (self.units, self.decimals) = (units, decimals)
  }

  /// Zero.
  public static var zero: ExactAmount { 0 }

  /// In units of the fourth decimal.
  private var scaled: Int128 { (decimals..<4).reduce(units) { value, _ in value * 10 } }

  /// Compares the values.
  public static func == (left: Self, right: Self) -> Bool { left.scaled == right.scaled }
  /// Compares the values.
  public static func < (left: Self, right: Self) -> Bool { left.scaled < right.scaled }
  /// Hashes the value.
  public func hash(into hasher: inout Hasher) { hasher.combine(scaled) }

  /// The sum, with the decimals of the one that has more.
  public static func + (left: Self, right: Self) -> Self {
    let decimals = max(left.decimals, right.decimals)
    let sum = (decimals..<4).reduce(left.scaled + right.scaled) { value, _ in value / 10 }
    return ExactAmount(units: sum, decimals: decimals)
  }

  /// The difference, with the decimals of the one that has more.
  public static func - (left: Self, right: Self) -> Self {
    left + ExactAmount(units: -right.units, decimals: right.decimals)
  }
}

extension ExactAmount: LosslessStringConvertible, ExpressibleByStringLiteral,
  ExpressibleByIntegerLiteral
{
  /// Reads `-12.50`: at most 33 digits before the point, and 4 after it. Nil for any other text.
  public init?(_ text: String) {
    let isNegative = text.utf8.first == UInt8(ascii: "-")
    let parts = text.utf8.dropFirst(isNegative ? 1 : 0)
      .split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    let decimals = parts.count == 2 ? parts[1].count : 0
    guard parts.count <= 2, parts[0].count <= 33, decimals <= 4,
      parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0 &- 48 < 10 } })
    else { return nil }
    let magnitude = parts.joined().reduce(Int128(0)) { $0 * 10 + Int128($1 - 48) }
    self.init(units: isNegative ? -magnitude : magnitude, decimals: decimals)
  }

  /// Precondition: the text is an amount.
  public init(stringLiteral text: StaticString) {
    guard let amount = ExactAmount(text.description) else {
      preconditionFailure("\(text) is not an amount")
    }
    self = amount
  }

  /// A whole amount.
  public init(integerLiteral value: Int64) { self.init(units: Int128(value), decimals: 0) }

  /// The amount with all its decimals.
  public var description: String {
    var text: [UInt8] = []
    appendDecimal(units, decimals: decimals, to: &text)
    return String(decoding: text, as: UTF8.self)
  }
}
