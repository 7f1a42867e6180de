import LedgerRecords

/// What the name of a column, or a key of JSON, means.
final class ColumnName: Sendable {
  let name: String
  /// The column's position in a CSV file, from 1.
  let number: Int?
  /// The fields that are read from the column.
  let fields: [FileField]
  /// Whether every export has the column, although it is no field.
  let isAdded: Bool
  /// Whether an export may have the column, although it is no field.
  let isOfExport: Bool
  /// The currency or unit that the column's name states for its amounts.
  let unit: AmountUnit?
  /// Whether the column is the `sequence` of an export.
  let isSequence: Bool
  /// Whether the column has the value date.
  let isValueDate: Bool
  /// Whether the column has the value date only if no other column does.
  let isSecondDate: Bool
  /// The time zone that the name of a column of value dates states.
  let zone: ColumnZone?
  /// The key under which the column's cells are stored as metadata.
  let metadataKey: [UInt8]?
  /// Whether nothing is read from the column, and no option names it.
  let isUnread: Bool
  /// Whether ``UnreadColumns`` must see the column's cells.
  let isWatched: Bool
  /// The selections that the column's cells must pass.
  let selections: [RowSelection]

  static let metadataPrefix: String = "metadata."

  /// Interprets a column's name. `number` is its position in a CSV file, from 1.
  init(_ name: String, number: Int? = nil, _ options: ReadingOptions) {
    let simple = PaymentField.simpleName(name)
    func isMeant(_ given: String) -> Bool {
      if let number, Int(given) == number { return true }
      return !simple.isEmpty && PaymentField.simpleName(given) == simple
    }
    var own = FileField(loosely: name, inJournal: options.isJournal)
    // A journal has one column of amounts or two, and an option decides which.
    if own?.isAmount == true, options.columns[own == .amount ? .debit : .amount] != nil {
      own = nil
    }
    let isNamed = options.ignoredColumns.contains(where: isMeant)
    self.name = name
    self.number = number
    selections = options.selections.filter { isMeant($0.column) }
    fields = options.fields.filter { field in
      options.columns[field].map(isMeant) ?? (field == own && !isNamed)
    }
    isAdded = fields.isEmpty && PaymentFile.addedColumns.contains(where: isMeant)
    isOfExport = isAdded || simple == "force"
    let isFree: Bool = fields.isEmpty && !isNamed
    isSecondDate = options.isHistory && options.dateColumn == nil && simple == "date"
    isValueDate =
      options.dateColumn.map(isMeant) ?? (isFree && simple == "valuedate")
      || isFree && isSecondDate
    zone = isValueDate ? ColumnZone(ofName: name) : nil
    let key: [UInt8] = Array(name.utf8.dropFirst(Self.metadataPrefix.utf8.count))
    if options.isProposal, simple == PaymentFile.basisColumn {
      metadataKey = Array(simple.utf8)
    } else {
      let isMetadata: Bool = options.isHistory && name.lowercased().hasPrefix(Self.metadataPrefix)
      metadataKey = isFree && isMetadata && !key.isEmpty ? key : nil
    }
    let isIgnored: Bool = fields.isEmpty && isNamed && !isValueDate
    isUnread = isFree && !isValueDate && metadataKey == nil && selections.isEmpty
    isWatched = isUnread || isIgnored && options.isJournal && !options.pairsCurrency
    unit =
      fields.contains(where: \.isAmount) ? AmountUnit(name, currencies: options.currencies) : nil
    isSequence = isAdded && simple == "sequence"
  }

  var isSelecting: Bool { !selections.isEmpty }

  /// The name in quotation marks, or the number of a column without one.
  var title: String { name.isEmpty ? "column \(number ?? 0)" : Array(name.utf8).shown }

  /// How an option refers to the column.
  var optionName: String {
    let isUsable: Bool = name.first.map { $0 != "-" && !$0.isNumber } == true && !name.contains("=")
    return isUsable
      ? Array(name.utf8).bankText(byteCountMax: .max) : number.map(String.init) ?? name
  }

  /// Returns an option whose value has the column's name, quoted for a shell.
  func option(_ option: String, prefix: String = "") -> String {
    let value: [UInt8] = (prefix + optionName).utf8.flatMap {
      $0 == 0x27 ? Array(#"'\''"#.utf8) : [$0]
    }
    return "\(option) '\(value.text)'"
  }
}
