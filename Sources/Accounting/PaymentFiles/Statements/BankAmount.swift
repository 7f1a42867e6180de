import PlainText

/// An exact amount of a bank's statement. Its currency may be one whose decimals are not known.
package struct BankAmount: Hashable, Sendable, AdditiveArithmetic {
  private static let decimals = 12
  private static let wholeDigitCountMax = 18

  /// The amount, scaled by 10^``decimals``. The limits leave room for the sum of 100 million
  /// amounts.
  package private(set) var units: Int128

  package static let zero = BankAmount(units: 0)

  package static func + (left: Self, right: Self) -> Self { Self(units: left.units + right.units) }
  package static func - (left: Self, right: Self) -> Self { Self(units: left.units - right.units) }
  static prefix func - (amount: Self) -> Self { Self(units: -amount.units) }

  package var isNegative: Bool { units < 0 }
  var magnitude: BankAmount { isNegative ? -self : self }

  /// Converts the amount to minor units. Returns nil if it has too many decimals, or more than 30
  /// digits.
  package func minorUnits(decimals: Int) -> Int128? {
    guard decimals > Self.decimals else {
      let (whole, rest) = units.quotientAndRemainder(
        dividingBy: Self.power(Self.decimals - decimals))
      return rest == 0 ? whole : nil
    }
    let scale = Self.power(decimals - Self.decimals)
    return abs(units) <= Self.power(30) / scale ? units * scale : nil
  }

  /// Formats the amount with at least a currency's number of decimals.
  package func text(in currency: String?) -> String {
    let least = AmountText.decimals(of: currency ?? "")
    let count = (least...Self.decimals).first { minorUnits(decimals: $0) != nil } ?? Self.decimals
    return ReportText.decimal(minorUnits(decimals: count) ?? 0, decimals: count)
  }

  private static let powers = Array(sequence(first: Int128(1)) { $0 &* 10 }.prefix(31))
  private static func power(_ exponent: Int) -> Int128 { powers[exponent] }
}

extension BankAmount {
  /// Reads an amount as a person types it, in the currency with this code.
  package init(typed text: [UInt8], in code: String, mark: DecimalMark?) throws(FileFault) {
    guard let amount = AmountText(AmountText.text(text, without: code)) else {
      throw FileFault("\(text.shown) is not an amount: write it like -1250.50.")
    }
    try self.init(amount.number(in: code, mark: mark), line: 0)
  }

  /// Reads digits with an optional sign, and a point or a comma before the decimals. With
  /// `impliedDecimals`, the text has no decimal mark, and that many digits are decimals.
  init(_ text: some Collection<UInt8>, impliedDecimals: Int? = nil, line: Int) throws(FileFault) {
    let isNegative = text.first == UInt8(ascii: "-")
    let number = text.dropFirst(isNegative || text.first == UInt8(ascii: "+") ? 1 : 0)
    let whole = number.prefix(while: \.isDigit)
    let rest = number[whole.endIndex...]
    var fraction = Array(rest.dropFirst())
    let hasMark = impliedDecimals == nil && rest.first.map(".,".utf8.contains) == true
    guard rest.isEmpty || hasMark, fraction.allSatisfy(\.isDigit),
      !whole.isEmpty || !fraction.isEmpty
    else { throw FileFault(line: line, "\(Array(text).shown) is not an amount.") }
    while fraction.last == 0x30 { fraction.removeLast() }
    guard whole.drop(while: { $0 == 0x30 }).count <= Self.wholeDigitCountMax,
      fraction.count <= Self.decimals
    else {
      throw FileFault(
        line: line,
        "the amount \(Array(text).shown) has more than \(Self.wholeDigitCountMax) digits "
          + "before its decimal mark, or \(Self.decimals) after it.")
    }
    func add(_ sum: Int128, _ digit: UInt8) -> Int128 { sum * 10 + Int128(digit - 0x30) }
    let digits = fraction.reduce(whole.reduce(0, add), add)
    units = digits * Self.power(Self.decimals - (impliedDecimals ?? fraction.count))
    if isNegative { units = -units }
  }
}
