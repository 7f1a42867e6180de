import TerminalKit
import Books
import Bytes
import Glibc
import HostFiles
import PlainText
import LedgerRecords
import SQLite

/// Why an export cannot be written.
struct BookExportError: Error {
  let sentence: String
}

/// A file that entries are exported to.
protocol BookFile: AnyObject {
  /// Adds an entry. `isNew` says that no earlier export contains it.
  func take(_ entry: BookEntry, isNew: Bool) throws(BookExportError)
  /// Writes what is left.
  func finish() throws(BookExportError)
}

/// An export as text.
final class TextBook: BookFile {
  private let format: ExportCommand.Format
  private let guardsFormulas: Bool
  private let csv: EntryLayout
  private let descriptor: Int32
  private var bytes: [UInt8] = []
  private var journal: PlainJournal
  private var json = JSONWriter(capacity: 512)

  init(
    _ format: ExportCommand.Format, to descriptor: Int32, guardsFormulas: Bool,
    csv: EntryLayout, _ journal: PlainJournal
  ) {
    self.journal = journal
    self.csv = csv
    self.format = format
    self.descriptor = descriptor
    self.guardsFormulas = guardsFormulas
    if format == .csv { bytes += csv.csvHeader }
    if format == .hledger { bytes += PlainJournal.header.utf8 }
  }

  func take(_ entry: BookEntry, isNew: Bool) throws(BookExportError) {
    guard isNew else { return journal.pass(entry) }
    switch format {
    case .hledger: bytes += journal.text(entry).utf8
    case .csv: bytes += csv.csvLine(entry, guardsFormulas: guardsFormulas)
    case .ndjson, .sqlite:
      json.removeAll()
      json.write(entry, as: .exportJSON)
      bytes += json.bytes + [0x0a]
    }
    if bytes.count >= 256 << 10 { try finish() }
  }

  func finish() throws(BookExportError) {
    let error = HostOutput.write(bytes, to: descriptor)
    guard error == 0 else { throw BookExportError(sentence: String(cString: strerror(error))) }
    bytes.removeAll(keepingCapacity: true)
  }
}

/// An export as a database of SQLite, with the table `entries`.
final class SQLiteBook: BookFile {
  private static let fields: [EntryField] = EntryLayout.exportTable.fields
  /// The position of the column `amount_minor`, which only this output has.
  private static let minorPlace: Int = fields.prefix { $0 != .metadata }.count
  private static let insertion: String =
    "INSERT INTO entries VALUES (?" + String(repeating: ", ?", count: fields.count) + ")"

  private let database: Database
  /// The codes of the currencies with an amount beyond 64 bits.
  private var wideCurrencies: Set<String> = []

  init(_ path: String) throws(BookExportError) {
    do { database = try Database(path) } catch { throw BookExportError(sentence: "\(error)") }
    var columns: [String] = Self.fields.map {
      $0.name + ($0.definition.type == .integer ? " INTEGER" : " TEXT")
    }
    columns.insert("amount_minor INTEGER", at: Self.minorPlace)
    // The file gets its name only when it is complete, so it needs no journal.
    try run("PRAGMA journal_mode = OFF")
    try run("BEGIN")
    try run("CREATE TABLE entries (\(columns.joined(separator: ", ")))")
  }

  private func run(_ text: String, _ values: [Database.Value] = []) throws(BookExportError) {
    do { try database.run(text, values) } catch { throw BookExportError(sentence: "\(error)") }
  }

  func take(_ entry: BookEntry, isNew: Bool) throws(BookExportError) {
    guard isNew else { return }
    // SQLite would turn a longer integer into a float.
    let minorUnits = Int64(exactly: entry.change).map { "\($0)" } ?? ""
    if minorUnits.isEmpty { wideCurrencies.insert(entry.account.currency.code) }
    var cells: [String] = Self.fields.map(entry.text)
    cells.insert(minorUnits, at: Self.minorPlace)
    try run(Self.insertion, cells.map { $0.isEmpty ? .null : .text($0) })
  }

  func finish() throws(BookExportError) {
    try run("COMMIT")
    guard !wideCurrencies.isEmpty else { return }
    Terminal.complain(
      "warning: SQLite's integers cannot hold some amounts in "
        + "\(wideCurrencies.sorted().joined(separator: ", ")). Their amount_minor is NULL; "
        + "amount is exact."
    )
  }
}
