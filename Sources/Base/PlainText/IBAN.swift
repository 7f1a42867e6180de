/// An international bank account number (ISO 13616), as people write it: also in groups, or in
/// small letters.
package struct IBAN {
  /// The IBAN in capitals, without spaces.
  package let compact: [UInt8]

  /// Parses an IBAN, or returns nil unless the text has two letters, two digits, and 11 to 30 more
  /// of either.
  package init?(_ text: [UInt8]) {
    guard (15...80).contains(text.count), (text[0] | 0x20) &- 0x61 < 26, text[2] &- 0x30 < 10 else {
      return nil
    }
    let scalars = String(decoding: text, as: UTF8.self).unicodeScalars
    compact = scalars.filter { $0.isASCII ? $0 != " " : !$0.properties.isWhitespace }
      .map { UInt8(clamping: (0x61...0x7a).contains($0.value) ? $0.value - 0x20 : $0.value) }
    guard (15...34).contains(compact.count), compact.allSatisfy({ Self.value($0) != nil }),
      compact.prefix(4).map({ $0 >= 0x41 }) == [true, true, false, false]
    else { return nil }
  }

  private static func value(_ byte: UInt8) -> Int? {
    byte &- 0x30 < 10 ? Int(byte) - 0x30 : byte &- 0x41 < 26 ? Int(byte) - 55 : nil
  }

  /// Whether the IBAN's check digits are right.
  package var isValid: Bool {
    let values = (compact.dropFirst(4) + compact.prefix(4)).compactMap(Self.value)
    return values.reduce(0) { ($0 * ($1 > 9 ? 100 : 10) + $1) % 97 } == 1
  }

  /// Whether the IBAN has the length that its country's numbers have. Other texts of this form are
  /// rather codes of something else.
  package var hasItsLength: Bool {
    Self.countries[compact.count]?.split(separator: " ").contains {
      $0.utf8.elementsEqual(compact.prefix(2))
    } ?? false
  }

  private static let countries = [
    15: "NO", 16: "BE", 18: "DK FI FO GL NL", 19: "MK SI", 20: "AT BA EE KZ LT LU XK",
    21: "CH HR LI LV", 22: "BG BH CR DE GB GE IE ME RS VA", 23: "AE GI IL",
    24: "AD CZ ES MD PK RO SA SE SK TN", 25: "PT", 26: "IS TR", 27: "FR GR IT MC SM",
    28: "AL AZ BY CY DO HU LB PL", 29: "BR EG QA UA", 30: "JO KW MU", 31: "MT",
  ]
}
