import CHost
import Glibc

extension String {
  /// Terminal columns that the text takes: 2 for East Asian wide characters and emoji, 0 for
  /// combining marks.
  ///
  /// The width of each scalar comes from the C library's `wcwidth` (Unicode Standard Annex #11). A
  /// grapheme cluster is as wide as its widest scalar, because terminals draw it in one group of
  /// cells.
  package var displayWidth: Int {
    if utf8.allSatisfy({ $0 < 0x80 }) { return utf8.count }
    return WidthTable.withLocale { reduce(0) { $0 + WidthTable.width(of: $1) } }
  }

  /// The text with control and format characters as `\u{…}`. Text from other sources must not be
  /// able to control the terminal.
  package var printable: String {
    guard unicodeScalars.contains(where: \.isInvisible) else { return self }
    var result = ""
    for scalar in unicodeScalars {
      if scalar.isInvisible {
        result += "\\u{" + String(scalar.value, radix: 16, uppercase: true) + "}"
      } else {
        result.unicodeScalars.append(scalar)
      }
    }
    return result
  }

  /// Lines with their control characters as in ``printable``; their ends and tabs stay. It is for
  /// whole outputs, which may repeat a path or another argument.
  package var withoutControls: String {
    guard utf8.contains(where: { ($0 < 0x20 && $0 != 0x0a) || $0 == 0x7f || $0 == 0xc2 }) else {
      return self
    }
    return unicodeScalars.map { scalar in
      let isControl = scalar.properties.generalCategory == .control
      return isControl && scalar != "\n" && scalar != "\t"
        ? String(scalar).printable : String(scalar)
    }.joined()
  }

  /// The text, padded with spaces to `width` columns.
  package func padded(to width: Int, _ alignment: TextTable.Alignment = .left) -> String {
    let fill = String(repeating: " ", count: max(0, width - displayWidth))
    return alignment == .left ? self + fill : fill + self
  }
}

extension Unicode.Scalar {
  fileprivate var isInvisible: Bool {
    guard !isASCII else { return value < 0x20 || value == 0x7f }
    switch properties.generalCategory {
    case .control, .format, .lineSeparator, .paragraphSeparator: return true
    default: return false
    }
  }
}

/// The C library's table of widths. It belongs to a locale.
private enum WidthTable {
  /// `nonisolated(unsafe)`: created once by a lazy global and never changed. Any thread may use a
  /// locale object. Nil if the system has no `C.UTF-8`: every character then counts as one column.
  private nonisolated(unsafe) static let locale = newlocale(1 << LC_CTYPE, "C.UTF-8", nil)

  /// Runs `body` with this locale on the current thread.
  static func withLocale<R>(_ body: () -> R) -> R {
    guard let locale else { return body() }
    let before = uselocale(locale)
    defer { uselocale(before) }
    return body()
  }

  static func width(of character: Character) -> Int {
    let scalars = character.unicodeScalars
    // A flag consists of two regional indicators, each of width 1.
    if scalars.count == 2, scalars.allSatisfy({ (0x1F1E6...0x1F1FF).contains($0.value) }) {
      return 2
    }
    // Variation selector 16 requests the emoji form.
    if scalars.count > 1, scalars.dropFirst().first?.value == 0xFE0F { return 2 }
    guard locale != nil else { return 1 }
    return scalars.reduce(0) { max($0, Int(wcwidth(wchar_t($1.value)))) }
  }
}
