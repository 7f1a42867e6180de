import Books
import Bytes
import CommandKit
import Glibc
import HostFiles
import JSONText
import LedgerRecords
import SharedLibrary

/// Why an export cannot be written.
struct BookProblem: Error {
  let sentence: String
}

/// A file that entries are exported to.
protocol BookFile: AnyObject {
  /// `isNew`: no earlier export has it.
  func take(_ entry: BookEntry, isNew: Bool) throws(BookProblem)
  /// Writes what is left.
  func finish() throws(BookProblem)
}

/// An export as text.
final class TextBook: BookFile {
  private let format: ExportCommand.Format
  private let guardsFormulas: Bool
  private let descriptor: Int32
  private var bytes: [UInt8] = []
  private var journal = PlainJournal(offset: ZoneOption.offset)
  private var json = JSONWriter(capacity: 512)

  init(_ format: ExportCommand.Format, to descriptor: Int32, guardsFormulas: Bool) {
    (self.format, self.descriptor, self.guardsFormulas) = (format, descriptor, guardsFormulas)
    if format == .csv { bytes += (BookEntry.columns.joined(separator: ",") + ",metadata\r\n").utf8 }
    if format == .hledger { bytes += PlainJournal.header.utf8 }
  }

  func take(_ entry: BookEntry, isNew: Bool) throws(BookProblem) {
    guard isNew else { return journal.pass(entry) }
    switch format {
    case .hledger: bytes += journal.text(entry).utf8
    case .csv:
      bytes += entry.csv(guardsFormulas: guardsFormulas, more: [entry.metadataText]) + [0x0d, 0x0a]
    case .ndjson, .sqlite:
      json.removeAll()
      entry.export(to: &json)
      bytes += json.bytes + [0x0a]
    }
    if bytes.count >= 256 << 10 { try finish() }
  }

  func finish() throws(BookProblem) {
    let error = HostOutput.write(bytes, to: descriptor)
    guard error == 0 else { throw BookProblem(sentence: String(cString: strerror(error))) }
    bytes.removeAll(keepingCapacity: true)
  }
}

/// An export as a database of SQLite, with the table `entries`.
final class SQLiteBook: BookFile {
  private typealias Handle = OpaquePointer
  private typealias Text = UnsafePointer<CChar>
  private typealias Made = UnsafeMutablePointer<Handle?>

  private var database: Handle?
  private var insertion: Handle?
  /// The codes of the currencies with an amount beyond 64 bits.
  private var wideCurrencies: Set<String> = []
  private let prepare: @convention(c) (Handle?, Text, Int32, Made, UnsafeRawPointer?) -> Int32
  private let bind: @convention(c) (Handle?, Int32, Text?, Int32, Int) -> Int32
  private let message: @convention(c) (Handle?) -> Text
  private let step, reset, finalize, close: @convention(c) (Handle?) -> Int32

  init(_ path: String) throws(BookProblem) {
    typealias Simple = @convention(c) (Handle?) -> Int32
    guard let sqlite = SharedLibrary("libsqlite3.so.0"),
      let open: @convention(c) (Text, Made) -> Int32 = sqlite["sqlite3_open"],
      let prepare: @convention(c) (Handle?, Text, Int32, Made, UnsafeRawPointer?) -> Int32 = sqlite[
        "sqlite3_prepare_v2"],
      let bind: @convention(c) (Handle?, Int32, Text?, Int32, Int) -> Int32 = sqlite[
        "sqlite3_bind_text"],
      let message: @convention(c) (Handle?) -> Text = sqlite["sqlite3_errmsg"],
      let step: Simple = sqlite["sqlite3_step"], let reset: Simple = sqlite["sqlite3_reset"],
      let finalize: Simple = sqlite["sqlite3_finalize"], let close: Simple = sqlite["sqlite3_close"]
    else { throw BookProblem(sentence: "it needs the library SQLite: install libsqlite3-0") }
    (self.prepare, self.bind, self.message) = (prepare, bind, message)
    (self.step, self.reset, self.finalize, self.close) = (step, reset, finalize, close)
    try require(open(path, &database) == 0)
    let names = BookEntry.columns + ["amount_minor", "metadata"]
    let columns = names.enumerated().map { place, name in
      let isInteger = BookEntry.integerColumns.contains(place) || name == "amount_minor"
      return name + (isInteger ? " INTEGER" : " TEXT")
    }
    // The file gets its name only when it is complete, so it needs no journal.
    try run("PRAGMA journal_mode = OFF")
    try run("BEGIN")
    try run("CREATE TABLE entries (\(columns.joined(separator: ", ")))")
    let marks = names.map { _ in "?" }.joined(separator: ", ")
    try require(
      prepare(database, "INSERT INTO entries VALUES (\(marks))", -1, &insertion, nil) == 0)
  }

  deinit { _ = (finalize(insertion), close(database)) }

  private func require(_ holds: Bool) throws(BookProblem) {
    guard holds else { throw BookProblem(sentence: String(cString: message(database))) }
  }

  /// 100 and 101 are SQLITE_ROW and SQLITE_DONE.
  private func run(_ text: String) throws(BookProblem) {
    var statement: Handle?
    defer { _ = finalize(statement) }
    try require(prepare(database, text, -1, &statement, nil) == 0 && step(statement) >= 100)
  }

  func take(_ entry: BookEntry, isNew: Bool) throws(BookProblem) {
    guard isNew else { return }
    // SQLite would turn a longer integer into a float.
    let minorUnits = Int64(exactly: entry.change).map { "\($0)" } ?? ""
    if minorUnits.isEmpty { wideCurrencies.insert(entry.account.currency.code) }
    for (place, cell) in (entry.cells + [minorUnits, entry.metadataText]).enumerated() {
      // The last -1 is SQLITE_TRANSIENT: it copies the text.
      let status = cell.withCString {
        bind(insertion, Int32(place + 1), cell.isEmpty ? nil : $0, Int32(cell.utf8.count), -1)
      }
      try require(status == 0)
    }
    try require(step(insertion) == 101 && reset(insertion) == 0)
  }

  func finish() throws(BookProblem) {
    try run("COMMIT")
    guard !wideCurrencies.isEmpty else { return }
    Terminal.complain(
      "warning: SQLite's integers cannot hold some amounts in "
        + "\(wideCurrencies.sorted().joined(separator: ", ")). Their amount_minor is NULL; "
        + "amount is exact."
    )
  }
}
