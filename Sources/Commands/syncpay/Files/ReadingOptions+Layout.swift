import LedgerRecords
import PaymentFiles

extension ReadingOptions {
  /// The settings that have no value.
  private static var flags: KeyValuePairs<String, WritableKeyPath<Self, Bool>> {
    [
      "journal": \.isJournal, "signed": \.isSigned, "minor-units": \.hasMinorUnits,
      "compact-ibans": \.compactsIBANs, "allow-similar-names": \.allowsSimilarNames,
      "allow-spreadsheet-ids": \.allowsSpreadsheetIDs,
    ]
  }

  /// Reads the layout of a payment file or a journal.
  init(layout input: FileInput) throws(FileFault) {
    self.init()
    try set(
      Layout.settings(in: input) { setting throws(FileFault) in
        var trial = ReadingOptions()
        try trial.set([setting])
      })
  }

  /// Applies settings over the current ones. They must not contradict each other.
  mutating func set(_ settings: [Layout.Setting]) throws(FileFault) {
    var stated: [String: String] = [:]
    var pairs: [(column: String, value: String)] = []
    for (name, value) in settings {
      let parts: [String] = Layout.parts(of: value)
      if name == "only" {
        guard parts.count == 2, !parts[0].isEmpty else {
          throw FileFault("only '\(value)' must be COLUMN=VALUE, like state=posted.")
        }
        pairs.append((parts[0], parts[1]))
      } else if let subject = try set((name, value), parts),
        stated.updateValue(name + value, forKey: subject) ?? name + value != name + value
      {
        throw FileFault("\(name) '\(value)' conflicts with an earlier option.")
      }
    }
    let named: Set<String> = Set(pairs.map { PaymentField.simpleName($0.column) })
    selections.removeAll { named.contains(PaymentField.simpleName($0.column)) }
    selections += RowSelection.all(pairs)
  }

  /// Applies one setting. Returns what it decides, unless it only adds to a list.
  private mutating func set(_ setting: Layout.Setting, _ parts: [String]) throws(FileFault)
    -> String?
  {
    let (name, value) = setting
    let flag: WritableKeyPath<Self, Bool>? = Self.flags.first { $0.key == name }?.value
    let isFlag: Bool = flag != nil || name.hasSuffix("-text")
    switch name {
    case _ where isFlag && !value.isEmpty: throw FileFault("\(name) takes no value.")
    case "raw-text", "guarded-text":
      isTextGuarded = name == "guarded-text"
      return "text"
    case "encoding": encoding = value
    case "from": sender = value
    case "currency": currency = NameText.trimmed(value).uppercased()
    case "decimal-mark": decimalMark = try Layout.choice(in: setting) as DecimalMark
    case "date-order": dateOrder = try Layout.choice(in: setting) as DateOrder
    case "ignore-column": ignoredColumns.append(value)
    case "column": return try set(column: value, parts)
    case "word":
      let side: WordMeaning = try Layout.choice(
        in: setting, among: [.debit, .credit], form: "MEANING=TEXT")
      isDebit[parts[1].lowercased()] = side == .debit
      return "word " + parts[1].lowercased()
    default:
      guard let flag else { throw Layout.unknown(name) }
      self[keyPath: flag] = true
    }
    guard isFlag || !value.isEmpty else { throw FileFault("\(name) needs a value.") }
    return name == "ignore-column" ? nil : name
  }

  private mutating func set(column value: String, _ parts: [String]) throws(FileFault) -> String {
    let field: FileField? =
      FileField(loosely: parts[0], inJournal: false)
      ?? FileField(loosely: parts[0], inJournal: true)
    guard parts.count == 2, !parts[1].isEmpty, field != nil || parts[0] == PaymentFile.dateField
    else {
      let names: [String] = FileField.allCases.map(\.rawValue) + [PaymentFile.dateField]
      throw FileFault(
        "column '\(value)' must be FIELD=COLUMN, with one of: \(names.joined(separator: ", ")).")
    }
    if let field { columns[field] = parts[1] } else { dateColumn = parts[1] }
    return "column " + (field?.rawValue ?? PaymentFile.dateField)
  }

  /// The text of a layout file with these options.
  var layoutText: String {
    let single: [(name: String, value: String?)] = [
      ("encoding ", encoding), ("from ", sender), ("currency ", currency),
      ("decimal-mark ", decimalMark?.rawValue), ("date-order ", dateOrder?.rawValue),
      ("column \(PaymentFile.dateField)=", dateColumn),
      ("", isTextGuarded.map { $0 ? "guarded-text" : "raw-text" }),
    ]
    var lines: [String] = Self.flags.filter { self[keyPath: $0.value] }.map(\.key)
    lines += single.compactMap { name, value in value.map { name + $0 } }
    lines += columns.map { "column \($0.rawValue)=\($1)" }.sorted()
    lines += isDebit.map { "word \($1 ? "debit" : "credit")=\($0)" }.sorted()
    lines += selections.flatMap { one in one.values.sorted().map { "only \(one.column)=\($0)" } }
    lines += Set(ignoredColumns).sorted().map { "ignore-column " + $0 }
    return Layout.text(lines, for: isJournal ? "syncpay import" : "a payment file")
  }
}
