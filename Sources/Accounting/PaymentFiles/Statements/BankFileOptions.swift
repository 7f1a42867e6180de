/// The user's options for reading bank statements. They come from the command line, or from a
/// layout file with the same names and values.
package struct BankFileOptions: Sendable, Equatable {
  /// How a file with one amount column distinguishes debits from credits.
  package enum Signs: String, CaseIterable, Sendable {
    /// Debits are negative.
    case amount
    /// Credits are negative, as on the statements of many cards.
    case reversed
    /// Another column says whether each amount is a debit or a credit.
    case column
  }

  package enum Fees: String, CaseIterable, Sendable { case separate, included }

  /// The encoding, by a name that iconv(3) knows; nil: what the file declares, or UTF-8.
  package var encoding: String?
  /// The currency of a CSV file that names none, in capitals.
  package var currency: String?
  package var decimalMark: DecimalMark?
  package var dateOrder: DateOrder?
  /// The column of CSV that has a field: its name, or its number from 1.
  package var columns: [StatementField: String] = [:]
  package var ignoredColumns: [String] = []
  package var signs: Signs?
  package var fees: Fees?
  /// Whether an ordinary debit, credit or fee is written with a minus sign.
  var areNegative: [StatementField: Bool] = [:]
  private(set) var words: [WordMeaning: Set<String>] = [:]

  package init() {}

  /// Reads a layout file.
  package init(layout input: FileInput) throws(FileFault) {
    try set(
      Layout.settings(in: input) { setting throws(FileFault) in
        var trial = BankFileOptions()
        try trial.set([setting])
      })
  }

  /// Whether the options say which amounts of a CSV file are debits.
  var statesSigns: Bool {
    signs != nil || words[.debit] ?? words[.credit] != nil
      || columns[.debit] != nil && columns[.credit] != nil
  }

  /// Applies settings over the current ones. They must not contradict each other.
  package mutating func set(_ settings: [Layout.Setting]) throws(FileFault) {
    for (name, value) in settings { try set(name, to: value) }
    for (name, value) in settings {
      var again: BankFileOptions = self
      try again.set(name, to: value)
      guard again == self else {
        throw FileFault("\(name) '\(value)' conflicts with a later option.")
      }
    }
  }

  private mutating func set(_ name: String, to value: String) throws(FileFault) {
    let setting: Layout.Setting = (name, value)
    let parts: [String] = Layout.parts(of: value)
    switch name {
    case "encoding": encoding = value
    case "currency": currency = value.uppercased()
    case "decimal-mark": decimalMark = try Layout.choice(in: setting) as DecimalMark
    case "date-order": dateOrder = try Layout.choice(in: setting) as DateOrder
    case "signs": signs = try Layout.choice(in: setting) as Signs
    case "fees": fees = try Layout.choice(in: setting) as Fees
    case "ignore-column": if !ignoredColumns.contains(value) { ignoredColumns.append(value) }
    case "column":
      let field: StatementField = try Layout.choice(in: setting, form: "FIELD=COLUMN")
      columns[field] = parts[1]
    case "word":
      let meaning: WordMeaning = try Layout.choice(in: setting, form: "MEANING=TEXT")
      state(parts[1].lowercased(), as: meaning)
    case "written":
      let field: StatementField = try Layout.choice(
        in: setting, among: [.debit, .credit, .fee], form: "KIND=SIGN")
      guard ["negative", "positive"].contains(parts[1]) else {
        throw FileFault("\(name) '\(value)' must end with =negative or =positive.")
      }
      areNegative[field] = parts[1] == "negative"
    default: throw Layout.unknown(name)
    }
    if value.isEmpty { throw FileFault("\(name) needs a value.") }
  }

  mutating func state(_ word: String, as meaning: WordMeaning) {
    for other in meaning.alternatives { words[other]?.remove(word) }
    words[meaning, default: []].insert(word)
  }

  /// The text of a layout file.
  package var layoutText: String {
    var lines: [String?] = [
      encoding.map { "encoding \($0)" }, currency.map { "currency \($0)" },
      dateOrder.map { "date-order \($0)" }, decimalMark.map { "decimal-mark \($0)" },
      signs.map { "signs \($0)" }, fees.map { "fees \($0)" },
    ]
    lines += columns.map { "column \($0.rawValue)=\($1)" }.sorted()
    lines += areNegative.map { "written \($0.rawValue)=\($1 ? "negative" : "positive")" }.sorted()
    lines += words.flatMap { meaning, all in all.map { "word \(meaning)=\($0)" } }.sorted()
    lines += ignoredColumns.map { "ignore-column " + $0 }
    return Layout.text(lines.compactMap(\.self), for: "syncpay reconcile")
  }
}
