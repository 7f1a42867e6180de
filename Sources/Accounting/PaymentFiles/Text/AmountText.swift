import LedgerRecords

/// The decimal separator of amounts.
package enum DecimalMark: String, CaseIterable, Sendable {
  /// A decimal point, as in `1,250.50`.
  case point
  /// A decimal comma, as in `1.250,50`.
  case comma

  var byte: UInt8 { UInt8(ascii: self == .point ? "." : ",") }
}

/// An amount as people write it: with groups of thousands, either decimal mark, and a symbol.
package struct AmountText {
  private let written: [UInt8]
  /// The currency's symbol or code, or empty if there is none.
  let symbol: String
  /// The amount as a JSON number under each mark, or nil if it cannot be read so.
  private let readings: (point: [UInt8]?, comma: [UInt8]?)

  /// Parses an amount, or returns nil if it is invalid with either decimal mark.
  package init?(_ written: [UInt8]) {
    let text = written.allSatisfy { $0 < 0x80 } ? written : Self.withASCIIPunctuation(written)
    guard var first = text.firstIndex(where: \.isDigit), let last = text.lastIndex(where: \.isDigit)
    else { return nil }
    // The point in `.50` is a mark; that in `Fr.50` belongs to the symbol.
    if first > 0, text[first - 1] == 0x2e || text[first - 1] == 0x2c,
      !(first > 1 && (0x61...0x7a).contains(text[first - 2] | 0x20))
    {
      first -= 1
    }
    var around = (text[..<first] + text[(last + 1)...]).filter { !$0.isBlank }
    var isNegative = true
    if text[..<first].contains(UInt8(ascii: "(")), text[last...].contains(UInt8(ascii: ")")),
      let open = around.firstIndex(of: UInt8(ascii: "(")),
      let close = around.firstIndex(of: UInt8(ascii: ")")), open < close
    {
      // The symbol may stand inside or outside the parentheses.
      around.remove(at: close)
      around.remove(at: open)
    } else if let sign = around.firstIndex(of: UInt8(ascii: "-")) {
      around.remove(at: sign)
    } else {
      isNegative = false
      if let sign = around.firstIndex(of: UInt8(ascii: "+")) { around.remove(at: sign) }
    }
    let digits = text[first...last]
    readings = (
      Self.read(digits, .point, isNegative: isNegative),
      Self.read(digits, .comma, isNegative: isNegative)
    )
    guard readings.point != nil || readings.comma != nil else { return nil }
    self.written = written
    symbol = around.text
  }

  /// Removes the currency code from an amount if the code contains digits, as in `2.5 ERC20`.
  static func text(_ written: [UInt8], without code: String) -> [UInt8] {
    guard code.utf8.contains(where: \.isDigit) else { return written }
    let words = withASCIIPunctuation(written).split(separator: 0x20).filter {
      Array($0).text.uppercased() != code
    }
    return Array(words.joined(separator: [0x20]))
  }

  /// The first word, if it has letters and then digits: `USD1 250.75` may be in USD or in USD1.
  var possibleCode: String? {
    let words: [ArraySlice<UInt8>] = Self.withASCIIPunctuation(written).split(separator: 0x20)
    guard words.count > 1, symbol.count >= 3, words[0].last?.isDigit == true,
      words[0].contains(where: { ($0 | 0x20) &- 0x61 < 26 })
    else { return nil }
    return Array(words[0]).text
  }

  /// Returns the text with typographic spaces, apostrophes and minus signs as those of ASCII.
  private static func withASCIIPunctuation(_ text: [UInt8]) -> [UInt8] {
    text.text.unicodeScalars.flatMap { scalar -> [UInt8] in
      switch scalar {
      case _ where scalar.properties.isWhitespace: [0x20]
      case "\u{2019}", "\u{2bc}": [UInt8(ascii: "'")]
      case "\u{2212}", "\u{2013}": [UInt8(ascii: "-")]
      default: Array(scalar.utf8)
      }
    }
  }

  private static func read(
    _ text: ArraySlice<UInt8>, _ mark: DecimalMark, isNegative: Bool
  ) -> [UInt8]? {
    let exponent = text[(text.firstIndex { $0 | 0x20 == UInt8(ascii: "e") } ?? text.endIndex)...]
    let mantissa = text[..<exponent.startIndex]
    let whole = mantissa.prefix { $0 != mark.byte }
    let fraction = mantissa[whole.endIndex...].dropFirst()
    let power = exponent.dropFirst()
    let isSigned = power.first == UInt8(ascii: "+") || power.first == UInt8(ascii: "-")
    guard fraction.allSatisfy(\.isDigit), power.dropFirst(isSigned ? 1 : 0).allSatisfy(\.isDigit),
      whole.allSatisfy(\.isDigit) || (exponent.isEmpty && isGrouped(whole))
    else { return nil }
    var number: [UInt8] = isNegative ? [UInt8(ascii: "-")] : []
    let start = number.count
    for byte in whole where byte.isDigit && (byte != 0x30 || number.count > start) {
      number.append(byte)
    }
    if number.count == start { number.append(0x30) }
    if !fraction.isEmpty { number += [DecimalMark.point.byte] + fraction }
    return number + exponent
  }

  /// Returns whether digits are in groups of three with one separator, or as in India: `1,25,000`.
  private static func isGrouped(_ whole: ArraySlice<UInt8>) -> Bool {
    guard let separator = whole.first(where: { !$0.isDigit }), ".,' ".utf8.contains(separator),
      whole.first != 0x30, whole.allSatisfy({ $0.isDigit || $0 == separator })
    else { return false }
    let sizes = whole.split(separator: separator, omittingEmptySubsequences: false).map(\.count)
    return (separator == DecimalMark.comma.byte ? [3, 2] : [3]).contains { size in
      (1...size).contains(sizes[0]) && sizes.last == 3
        && sizes.dropFirst().dropLast().allSatisfy { $0 == size }
    }
  }

  /// Returns whether a text is a JSON number as it stands, and not ambiguous: `12`, or `12.50`.
  static func isPlain(_ text: [UInt8], mark: DecimalMark?) -> Bool {
    let whole = text.firstIndex { !$0.isDigit } ?? text.count
    guard whole > 0, whole == 1 || text[0] != 0x30 else { return false }
    return whole == text.count
      || mark == .point && text[whole] == DecimalMark.point.byte
        && (2...3).contains(text.count - whole) && text[(whole + 1)...].allSatisfy(\.isDigit)
  }

  var isNegative: Bool { (readings.point ?? readings.comma)?.first == UInt8(ascii: "-") }
  var isZero: Bool { !written.contains { $0.isDigit && $0 != 0x30 } }

  /// The only mark under which the amount can be read, or nil if it can be under both.
  var mark: DecimalMark? { readings.point == nil ? .comma : readings.comma == nil ? .point : nil }

  /// Returns the amount as an unambiguous JSON number.
  ///
  /// `code` is the payment's currency in capitals, and `decimals` its number of decimals if it is a
  /// custom one. `mark` is the decimal mark, if it is known.
  package func number(in code: String, decimals: Int? = nil, mark: DecimalMark?) throws(FileFault)
    -> [UInt8]
  {
    var hasThree: Bool { decimals == 3 || Self.decimals(of: code) >= 3 }
    if !symbol.isEmpty, let word = possibleCode {
      throw FileFault(
        "the amount \(written.shown) may be in the currency \(word). Name that with --currency, or"
          + " put a space after \(symbol).")
    }
    guard symbol.isEmpty || CurrencySymbols.isSymbol(symbol, of: code) else {
      throw FileFault(
        "the amount \(written.shown) has '\(symbol)', which is not a symbol of its "
          + "currency, \(code). Correct the amount, or name the currency (--currency).")
    }
    guard let point = readings.point, let comma = readings.comma else {
      if let mark, mark != self.mark {
        throw FileFault("the amount \(written.shown) has no decimal \(mark): correct it.")
      }
      return Self.unambiguous(readings.point ?? readings.comma ?? [], hasThree)
    }
    guard point != comma else { return point }
    let isUsual = point.contains(DecimalMark.point.byte) && hasThree
    guard let mark = mark ?? (isUsual ? .point : nil) else {
      throw FileFault(
        "the amount \(written.shown) is ambiguous: its separator may mark decimals or "
          + "thousands. --decimal-mark point reads \(point.text) \(code), and --decimal-mark "
          + "comma reads \(comma.text) \(code).")
    }
    return Self.unambiguous(mark == .point ? point : comma, hasThree)
  }

  static func decimals(of code: String) -> Int {
    let bytes = Array(code.utf8)
    return (try? Currency(iso4217: bytes.span.bytes))?.exponent ?? 2
  }

  /// Gives `1.250` a fourth decimal, so that no later reader takes it for thousands.
  private static func unambiguous(_ number: [UInt8], _ hasThreeDecimals: @autoclosure () -> Bool)
    -> [UInt8]
  {
    let digits = number.drop { $0 == UInt8(ascii: "-") }
    guard digits.contains(DecimalMark.point.byte), isGrouped(digits), !hasThreeDecimals() else {
      return number
    }
    return number + [0x30]
  }
}
