/// A manual match, from a row of the file that `--matches` names.
package struct DecidedMatch: Sendable {
  package static let columns = ["bank_id", "ledger_id", "note"]

  package let line: Int
  /// The ids that a report gives the two entries. One may be empty.
  package let bankID: String
  package let ledgerID: String
  /// Why an item may stay open.
  package let note: String

  /// Returns the rows of a CSV file that decide something: both ids, or one with a note.
  package static func all(in input: FileInput) throws(FileFault) -> [DecidedMatch] {
    var rows = try NamedColumns(
      TextSource(input, isOwn: true), columns, required: [["bank_id"], ["ledger_id"]])
    var all: [DecidedMatch] = []
    while let (line, written, _) = try rows.next() {
      let cells = written.map { $0.bankText() }
      guard cells.count(where: \.isEmpty) < 2 else { continue }
      guard all.count < StatementFiles.countMax else {
        throw FileFault(line: line, "the file has too many rows.")
      }
      // A report puts an apostrophe before an id that a spreadsheet would treat as a formula.
      let id = String(cells[1].trimmingPrefix("'"))
      all.append(DecidedMatch(line: line, bankID: cells[0], ledgerID: id, note: cells[2]))
    }
    return all
  }
}
