import Books
import Bytes
import CommandKit
import Glibc
import HostFiles
import PlainText
import LedgerRecords
import HostLibraries

/// Why an export cannot be written.
struct BookExportError: Error {
  let sentence: String
}

/// A file that entries are exported to.
protocol BookFile: AnyObject {
  /// `isNew`: no earlier export has it.
  func take(_ entry: BookEntry, isNew: Bool) throws(BookExportError)
  /// Writes what is left.
  func finish() throws(BookExportError)
}

/// An export as text.
final class TextBook: BookFile {
  private let format: ExportCommand.Format
  private let guardsFormulas: Bool
  private let hasForce: Bool
  private let descriptor: Int32
  private var bytes: [UInt8] = []
  private var journal: PlainJournal
  private var json = JSONWriter(capacity: 512)

  init(
    _ format: ExportCommand.Format, to descriptor: Int32, guardsFormulas: Bool,
    hasForce: Bool, _ journal: PlainJournal
  ) {
    (self.journal, self.hasForce) = (journal, hasForce)
    (self.format, self.descriptor, self.guardsFormulas) = (format, descriptor, guardsFormulas)
    if format == .csv {
      let names: [String] = BookEntry.columns + ["metadata"] + BookEntry.dateColumns
      bytes += (names.joined(separator: ",") + (hasForce ? ",force\r\n" : "\r\n")).utf8
    }
    if format == .hledger { bytes += PlainJournal.header.utf8 }
  }

  func take(_ entry: BookEntry, isNew: Bool) throws(BookExportError) {
    guard isNew else { return journal.pass(entry) }
    switch format {
    case .hledger: bytes += journal.text(entry).utf8
    case .csv:
      var more: [String] = [entry.metadataText] + entry.dateCells
      if hasForce { more.append(entry.isForced ? "true" : "") }
      bytes += entry.csv(guardsFormulas: guardsFormulas, more: more) + [0x0d, 0x0a]
    case .ndjson, .sqlite:
      json.removeAll()
      entry.export(to: &json)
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
  private static let names =
    BookEntry.columns + ["amount_minor", "metadata"] + BookEntry.dateColumns + ["force"]
  private static let insertion =
    "INSERT INTO entries VALUES (\(names.map { _ in "?" }.joined(separator: ", ")))"

  private let database: Database
  /// The codes of the currencies with an amount beyond 64 bits.
  private var wideCurrencies: Set<String> = []

  init(_ path: String) throws(BookExportError) {
    do { database = try Database(path) } catch { throw BookExportError(sentence: "\(error)") }
    let columns = Self.names.enumerated().map { place, name in
      let isInteger = BookEntry.integerColumns.contains(place) || name == "amount_minor"
      return name + (isInteger ? " INTEGER" : " TEXT")
    }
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
    var cells = entry.cells + [minorUnits, entry.metadataText] + entry.dateCells
    cells.append(entry.isForced ? "true" : "")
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
