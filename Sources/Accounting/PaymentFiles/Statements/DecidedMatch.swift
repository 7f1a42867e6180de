/// A row of the file in which a person decides matches.
package struct DecidedMatch: Sendable {
  package static let columns = ["bank_id", "ledger_id", "note"]

  package let line: Int
  /// The ids that a report gives the two entries. One may be empty.
  package let bankID: String
  package let ledgerID: String
  /// Why an item may stay open.
  package let note: String

  /// The rows of a CSV file that decide something: both ids, or one with a note.
  package static func all(in input: FileInput) throws(FileFault) -> [DecidedMatch] {
    var text = try TextSource(input, encoding: nil)
    var (all, header) = ([DecidedMatch](), (separator: UInt8, places: [Int?])?.none)
    while case let line = text.line, var whole = try text.nextLine() {
      guard let (separator, places) = header else {
        header = CSVHeader.separators.lazy.map { separator in
          let names = CSVRecord(whole, separator: separator).cells.prefix(100).map {
            StatementColumns.word($0.bytes.text)
          }
          return (separator, columns.map { names.firstIndex(of: $0.filter(\.isLetter)) })
        }.first { !$1.prefix(2).contains(nil) }
        if line > CSVHeader.lineCountMax { break }
        continue
      }
      let record = try CSVRecord(&whole, separator: separator, line: line, rest: &text)
      let row = StatementTable.Row(line: line, cells: record.cells.map(\.bytes))
      let cells = places.map { row[$0].bankText() }
      guard cells.count(where: \.isEmpty) < 2 else { continue }
      guard all.count < StatementFiles.countMax else {
        throw FileFault(line: line, "the file has too many rows.")
      }
      // A report guards an id that a spreadsheet would take for a formula.
      let id = String(cells[1].trimmingPrefix("'"))
      all.append(DecidedMatch(line: line, bankID: cells[0], ledgerID: id, note: cells[2]))
    }
    guard header != nil else { throw FileFault("no line names the columns bank_id and ledger_id.") }
    return all
  }
}
