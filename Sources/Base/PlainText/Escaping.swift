/// Writes text so that it stays text in CSV, HTML and SVG.
///
/// It never compares a `Character`. That is a whole grapheme, so a combining mark would hide the
/// quotation mark or the angle bracket beside it.
package enum Escaping {
  private static let quote = UInt8(ascii: "\"")
  private static let apostrophe = UInt8(ascii: "'")

  /// Appends a field of CSV (RFC 4180).
  ///
  /// `guardsFormula` is a text that ``isFormula(_:)`` gets an apostrophe before it, and is quoted.
  package static func appendCSV(_ text: String, guardsFormula: Bool, to bytes: inout [UInt8]) {
    let isGuarded = guardsFormula && beginsFormula(text.utf8.first { $0 != apostrophe })
    let isQuoted =
      isGuarded || text.utf8.contains { $0 == quote || $0 == 0x2c || $0 == 0x0a || $0 == 0x0d }
    guard isQuoted else { return bytes.append(contentsOf: text.utf8) }
    bytes.append(quote)
    if isGuarded { bytes.append(apostrophe) }
    for byte in text.utf8 {
      if byte == quote { bytes.append(quote) }
      bytes.append(byte)
    }
    bytes.append(quote)
  }

  /// Returns a line of CSV, without its end.
  package static func csv(_ fields: [String], guardsFormulas: Bool) -> String {
    var bytes: [UInt8] = []
    for (position, field) in fields.enumerated() {
      if position > 0 { bytes.append(UInt8(ascii: ",")) }
      appendCSV(field, guardsFormula: guardsFormulas, to: &bytes)
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// Returns whether a spreadsheet would compute a cell with this text (CWE-1236). Apostrophes at
  /// its start do not count, so that a guard can always be told from them, and removed again.
  package static func isFormula(_ text: [UInt8]) -> Bool {
    beginsFormula(text.first { $0 != apostrophe })
  }

  private static func beginsFormula(_ byte: UInt8?) -> Bool {
    switch byte.map(Unicode.Scalar.init) {
    case "=", "+", "-", "@", "\t", "\r": true
    default: false
    }
  }

  /// Text for HTML and SVG, between elements or as an attribute in double quotes. Characters that
  /// XML does not allow become U+FFFD.
  package static func markup(_ text: String) -> String {
    var result = ""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "&": result += "&amp;"
      case "<": result += "&lt;"
      case ">": result += "&gt;"
      case "\"": result += "&quot;"
      case "\t", "\n", "\r": result.unicodeScalars.append(scalar)
      case ..<" ", "\u{fffe}", "\u{ffff}": result += "\u{fffd}"
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result
  }
}
