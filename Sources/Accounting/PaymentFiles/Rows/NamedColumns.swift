/// Reads some columns of a CSV file by their names.
struct NamedColumns {
  private var text: TextSource
  private let separator: UInt8
  private let names: [String]
  private let header: (line: Int, cells: [Cell])
  private let places: [Int?]

  /// Reads up to the header. Of each list in `required`, it must have one name.
  init(_ source: TextSource, _ names: [String], required: [[String]]) throws(FileFault) {
    func has(_ cells: [Cell], _ name: String) -> Int? {
      cells.prefix(100).firstIndex { Self.word($0) == name.filter(\.isLetter) }
    }
    text = source
    let search = try HeaderSearch(in: &text) { place in
      place.splits.sorted { $0.cells.count > $1.cells.count }.first { split in
        required.allSatisfy { $0.contains { has(split.cells, $0) != nil } }
      }
    }
    guard let (split, place) = search.found else {
      let listed: [String] = required.map { $0.joined(separator: " or ") }
      throw FileFault("no line names the columns \(listed.joined(separator: ", ")).")
    }
    self.names = names
    separator = split.separator
    header = (place.line, split.cells)
    places = names.map { has(split.cells, $0) }
  }

  private static func word(_ title: Cell) -> String { StatementColumns.word(title.bytes.text) }

  /// Throws if a column with a title is neither read nor among the `ignored`.
  func requireKnownColumns(ignoring ignored: [String]) throws(FileFault) {
    for (place, cell) in header.cells.enumerated()
    where !cell.isBlank && !places.contains(place) && !ignored.contains(Self.word(cell)) {
      throw FileFault(
        line: header.line,
        "the column \(cell.bytes.shown) is repeated, or is none of "
          + "\((names + ignored.prefix(1)).joined(separator: ", ")).")
    }
  }

  /// Like ``next()``, but a row may leave out its last cells, and must have none without a title.
  mutating func nextWhole() throws(FileFault) -> (line: Int, cells: [[UInt8]])? {
    guard let (line, _, record) = try text.nextRecord(separator: separator) else { return nil }
    let stray: Bool = record.cells.indices.contains {
      header.cells.dropFirst($0).first?.isBlank ?? true && !record.cells[$0].isBlank
    }
    guard !record.isMalformed, !stray else {
      throw FileFault(
        line: line, "the row has a field without a column. A separator needs quotation marks.")
    }
    return (line, cells(of: record))
  }

  /// Returns the next row that is not empty, with its cells in the order of the names. `isComplete`
  /// means that it has one field for each column.
  mutating func next() throws(FileFault) -> (line: Int, cells: [[UInt8]], isComplete: Bool)? {
    guard let (line, _, record) = try text.nextRecord(separator: separator) else { return nil }
    let isComplete: Bool =
      !record.isMalformed && record.cells.count >= header.cells.count
      && record.cells[header.cells.count...].allSatisfy(\.isBlank)
    return (line, cells(of: record), isComplete)
  }

  private func cells(of record: CSVRecord) -> [[UInt8]] {
    places.map { place in place.flatMap { record.cells.dropFirst($0).first?.bytes } ?? [] }
  }
}
