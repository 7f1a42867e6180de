/// Reads some columns of a CSV file by their names.
struct NamedColumns {
  private var text: TextSource
  private let separator: UInt8
  private let places: [Int?]
  private let width: Int

  /// Reads up to the header, which must have the first `requiredCount` names; by default all.
  init(_ input: FileInput, _ names: [String], requiredCount: Int? = nil, encoding: String? = nil)
    throws(FileFault)
  {
    text = try TextSource(input, encoding: encoding)
    let required: [String] = Array(names.prefix(requiredCount ?? names.count))
    while text.line <= CSVHeader.lineCountMax, let line = try text.nextLine() {
      for candidate in CSVHeader.separators {
        let titles: [String] = CSVRecord(line, separator: candidate).cells.prefix(100).map {
          StatementColumns.word($0.bytes.text)
        }
        let found: [Int?] = names.map { titles.firstIndex(of: $0.filter(\.isLetter)) }
        guard !found.prefix(required.count).contains(nil) else { continue }
        (separator, places, width) = (candidate, found, titles.count)
        return
      }
    }
    throw FileFault(
      "no line names the columns \(required.dropLast().joined(separator: ", ")) and"
        + " \(required[required.count - 1]).")
  }

  /// Returns the next row that is not empty, with its cells in the order of the names. `isComplete`
  /// means that it has one field for each column.
  mutating func next() throws(FileFault) -> (line: Int, cells: [[UInt8]], isComplete: Bool)? {
    while case let line = text.line, var whole = try text.nextLine() {
      let record: CSVRecord = try CSVRecord(&whole, separator: separator, line: line, rest: &text)
      guard !record.cells.allSatisfy(\.isBlank) else { continue }
      let cells: [[UInt8]] = places.map { place in
        place.flatMap { record.cells.dropFirst($0).first?.bytes } ?? []
      }
      let isComplete: Bool =
        !record.isMalformed && record.cells.count >= width
        && record.cells[width...].allSatisfy(\.isBlank)
      return (line, cells, isComplete)
    }
    return nil
  }
}
