/// What spreadsheets do to ids that look like numbers or dates. A payment whose id has changed is
/// made again.
package enum SpreadsheetIDs {
  private static func isMonth(_ word: ArraySlice<UInt8>) -> Bool {
    (3...10).contains(word.count) && MonthNames.isBeginning(Array(word).text.lowercased())
  }

  private static func isNumber(_ word: ArraySlice<UInt8>, _ counts: ClosedRange<Int>) -> Bool {
    counts.contains(word.count) && word.allSatisfy(\.isDigit)
  }

  private static func parts(_ id: [UInt8]) -> [ArraySlice<UInt8>] {
    id.split(omittingEmptySubsequences: false) { $0 == 0x2d || $0 == 0x2e || $0 == 0x2f }
  }

  /// Returns whether a text is a long number that a spreadsheet has shortened: `1.23457E+17`.
  static func isScientific(_ text: [UInt8]) -> Bool {
    guard text.first?.isDigit == true,
      let mark = text.firstIndex(where: { $0 | 0x20 == UInt8(ascii: "e") })
    else { return false }
    let mantissa = text[..<mark].dropFirst()
    let power = text[(mark + 1)...]
    let hasDecimals =
      [0x2c, 0x2e].contains(mantissa.first) && isNumber(mantissa.dropFirst(), 1...30)
    let isSigned = power.first == UInt8(ascii: "+")
    return isNumber(power.dropFirst(isSigned ? 1 : 0), 1...3)
      && (hasDecimals || (mantissa.isEmpty && isSigned))
  }

  /// Returns whether a text is a whole number that was saved with decimals: `101.0`.
  static func isDecimal(_ text: [UInt8]) -> Bool {
    let rest = text.drop(while: \.isDigit)
    return rest.count < text.count && (2...3).contains(rest.count)
      && [0x2c, 0x2e].contains(rest.first) && rest.dropFirst().allSatisfy { $0 == 0x30 }
  }

  /// Describes how a spreadsheet has apparently converted an id, or returns nil if the id looks
  /// intact.
  static func damage(of id: [UInt8]) -> String? {
    guard id.first?.isDigit == true else { return nil }
    if isScientific(id) { return "a number in scientific notation" }
    if isDecimal(id) { return "a decimal number" }
    let parts = parts(id)
    guard (2...3).contains(parts.count), isNumber(parts[0], 1...2) else { return nil }
    let hasYear = parts.count == 3 && isNumber(parts[2], 2...4) && parts[2].count != 3
    let isDate =
      isMonth(parts[1])
      ? parts.count == 2 || hasYear
      : hasYear && isNumber(parts[1], 1...2) && !id.contains(UInt8(ascii: "-"))
    return isDate ? "a date" : nil
  }

  /// Returns whether a spreadsheet would save an id in another form: `000417`, 16 digits, `dec-2`.
  static func isFragile(_ id: [UInt8]) -> Bool {
    guard id.count > 1, id.last?.isDigit == true else { return false }
    if id.allSatisfy(\.isDigit) { return id.first == 0x30 || id.count > 15 }
    guard id.count <= 16, id[0].isDigit || isMonth(id.prefix { $0 >= 0x41 }) else { return false }
    let parts = parts(id)
    if parts.count == 2, parts[0].last.map({ $0 | 0x20 }) == UInt8(ascii: "e"),
      isNumber(parts[0].dropLast(), 1...15), isNumber(parts[1], 1...3)
    {
      return true
    }
    return (2...3).contains(parts.count) && isNumber(parts[parts.count - 1], 1...4)
      && parts.dropLast().allSatisfy { isNumber($0, 1...4) || isMonth($0) }
  }

  /// Returns whether the ids `PREFIX-2`, `PREFIX-3` and so on are dates or numbers to a
  /// spreadsheet.
  package static func isFragile(prefix: String) -> Bool { isFragile(Array("\(prefix)-2".utf8)) }
}
