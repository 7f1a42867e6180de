import LedgerRecords

/// The values that a row must have in one column, or else it is left out (`--only`).
package struct RowSelection: Sendable {
  /// The column's name or number, or a key of JSON.
  package let column: String
  package private(set) var values: Set<String> = []

  /// Returns a selection for each column. Several values for one column are alternatives.
  package static func all(_ pairs: [(column: String, value: String)]) -> [RowSelection] {
    var all: [RowSelection] = []
    for (column, value) in pairs {
      let name: String = PaymentField.simpleName(column)
      let place: Int = all.firstIndex { PaymentField.simpleName($0.column) == name } ?? all.count
      if place == all.count { all.append(RowSelection(column: column)) }
      all[place].values.insert(key(Array(value.utf8)))
    }
    return all
  }

  /// Returns whether a cell has one of the values, apart from letter case and spacing.
  func accepts(_ cell: [UInt8]) -> Bool { values.contains(Self.key(cell)) }

  private static func key(_ cell: [UInt8]) -> String {
    cell.bankText(byteCountMax: TextSource.rowByteCountMax).lowercased()
  }
}
