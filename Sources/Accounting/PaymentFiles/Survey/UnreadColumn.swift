import LedgerRecords

/// A column of a payment file that is neither read nor ignored by an option, with its values.
package struct UnreadColumn: Sendable {
  /// The cells that differ only in letter case and spacing.
  struct Value {
    let key: String
    let written: [UInt8]
    /// The line of the first such cell.
    let line: Int
    var count: Int = 0
  }

  /// A column with more distinct values is treated as free text.
  private static let valueCountMax: Int = 64

  let column: ColumnName
  /// The first distinct values, including the blank one, in the order of the file.
  private(set) var values: [Value] = []
  /// Whether the column has more distinct values than ``values``.
  private(set) var hasMore: Bool = false
  private var places: [[UInt8]: Int] = [:]

  init(_ column: ColumnName) { self.column = column }

  mutating func take(_ cell: [UInt8], line: Int) {
    // Only the name can make the cells of free text matter.
    guard !hasMore || ![.unknown, .card].contains(column.purpose) else { return }
    if let place = places[cell] { return values[place].count += 1 }
    let key: String = Vocabulary.key(cell)
    var place: Int? = values.firstIndex { $0.key == key }
    if place == nil, values.count >= Self.valueCountMax { hasMore = true }
    if place == nil, !hasMore || values.count < 2 * Self.valueCountMax && Self.isTelling(key) {
      place = values.count
      values.append(Value(key: key, written: Array(cell.prefix(200)), line: line))
    }
    guard let place else { return }
    values[place].count += 1
    if places.count < 4 * Self.valueCountMax, cell.count <= 200 { places[cell] = place }
  }

  /// Returns whether a value can decide about a column that has too many others.
  private static func isTelling(_ key: String) -> Bool {
    ColumnCheck.isFalse(key)
      || Vocabulary.words(Array(key.utf8)).contains {
        Vocabulary.status($0) != nil
      }
  }

  /// The values that are not blank.
  var filled: [Value] { values.filter { !$0.key.isEmpty } }

  /// The column's name in quotation marks, or its number.
  package var title: String { column.title }

  /// The option that ignores the column.
  package var ignoringOption: String { column.ignoringOption }

  /// The option that selects the rows with the column's first value.
  package var selectingOption: String { column.option(selecting: filled.first?.written ?? []) }

  /// Up to five of the column's values, separated by commas.
  package var samples: String {
    let shown: [String] = values.prefix(5).map { Array($0.written.prefix(40)).shown }
    return (shown + (values.count > shown.count ? ["…"] : [])).joined(separator: ", ")
  }
}

/// Collects the unread columns of a file.
struct UnreadColumns {
  private struct Key: Hashable {
    let number: Int?
    let name: String
  }

  /// The maximum number of unread columns, or of unread keys in all objects together.
  private static let countMax: Int = 5000

  private var columns: [UnreadColumn] = []
  private var places: [Key: Int] = [:]

  /// The columns that have a value.
  var all: [UnreadColumn] { columns.filter { !$0.filled.isEmpty } }

  mutating func take(_ row: FileRow) throws(FileFault) {
    for (position, (column, cell)) in row.unread.enumerated() {
      try column.requireNoEffect(of: cell, line: row.line)
      if row.date == nil { try column.requireNoDate(in: cell, of: row) }
      guard !column.isSelecting, !column.isAdded || !row.isExported else { continue }
      // Most rows have the same columns as the first.
      let isInPlace: Bool = position < columns.count && columns[position].column === column
      let place: Int = isInPlace ? position : try place(of: column, line: row.line)
      columns[place].take(cell.bytes, line: row.line)
    }
  }

  private mutating func place(of column: ColumnName, line: Int) throws(FileFault) -> Int {
    let key = Key(number: column.number, name: column.number == nil ? column.name : "")
    if let place = places[key] { return place }
    guard columns.count < Self.countMax else {
      throw FileFault(line: line, "the file has more than \(Self.countMax) unread columns.")
    }
    places[key] = columns.count
    columns.append(UnreadColumn(column))
    return columns.count - 1
  }
}
