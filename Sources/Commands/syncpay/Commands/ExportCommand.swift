import TerminalKit
import SyncpayClient
import ArgumentParser
import Books
import Bytes
import CommandKit
import LedgerRecords
import PlainText
import Synchronization

/// The forms of a file with payments.
enum FileForm: String, ExpressibleByArgument, CaseIterable, Sendable {
  case csv, ndjson
}

/// `syncpay export`: writes applied payments to a file that `syncpay pay --file` can read.
struct ExportCommand: OperatorCommand, FormattedCommand {
  static let formatOption = "--output"
  static let configuration = CommandConfiguration(
    commandName: "export",
    abstract: "Write all payments as CSV or NDJSON.",
    discussion: Help.text(
      example: "syncpay export --account alice --from 2026-12-01 > december.csv",
      """
      Writes the applied payments to standard output, oldest first, with the columns that 'pay \
      --file' reads, and the time, sequence and node of each. Every row has the day on which it is \
      booked. It includes every payment that was acknowledged before the command started.

      If it ends early, it prints the cursor that continues it. --timeout is the limit for each \
      page.
      """,
      page: "PaymentFiles"))

  @OptionGroup var nodes: NodeOptions

  @OptionGroup var filter: TransactionFilter

  @Option(help: "Output format: csv or ndjson.")
  var output: FileForm = .csv

  @Option(help: "Continue an earlier export at this cursor.")
  var cursor: String?

  @Flag(help: "In CSV, do not escape cells that begin with = + - or @.")
  var rawText = false

  @Flag(help: ArgumentHelp("Write the column 'value_date', as without it.", visibility: .hidden))
  var dates = false

  @Flag(help: "In CSV, add a 'force' column.")
  var forceColumn: Bool = false

  func validate() throws {
    guard nodes.format == .table else {
      throw ValidationError("choose the format with --output csv or --output ndjson.")
    }
  }

  func perform() async throws {
    let reached = Mutex<String?>(nil)
    let interruption = Interruption.onEnd { Self.noteCursor(reached.withLock { $0 }) }
    defer { Interruption.forget(interruption) }
    do { try await export { next in reached.withLock { $0 = next } } } catch {
      Self.noteCursor(reached.withLock { $0 })
      throw error
    }
  }

  private static func noteCursor(_ cursor: String?) {
    if let cursor { Terminal.note("Continue with --cursor \(cursor.printable)") }
  }

  /// `reached` is called with the cursor after each page.
  private func export(_ reached: (String?) -> Void) async throws {
    var count = 0
    var forcedCount = 0
    var ids = ExportIDs()
    var calendar = BookCalendar()
    func write(_ rows: [ExportRow]) throws {
      var lines: [UInt8] = []
      // Balancing may have moved nothing, and no file can pay that.
      for var row in rows where row.movesMoney {
        row.distinguish(from: &ids)
        try row.setDate(by: calendar)
        row.append(
          as: output, guardsFormulas: !rawText, hasForce: forceColumn, to: &lines)
        if row.isForced { forcedCount += 1 }
        count += 1
      }
      Terminal.data(lines: lines)
      Terminal.progress("\(count) payments")
    }
    try await nodes.withLedger { ledger in
      calendar = try await BookCalendar.current(asking: ledger)
      if output == .csv, cursor == nil {
        Terminal.data(
          ExportRow.columns.joined(separator: ",")
            + (forceColumn ? ",force" : ""))
      }
      if try await exportFeed(ledger, write, reached) { return }
      try await ledger.forEachPage(
        of: "transactions", at: "/transactions", filter.query + [("order", "asc")], after: cursor
      ) { (payments: [PaymentResponse], page) in
        try write(payments.map(ExportRow.init))
        reached(try page.field("next_cursor"))
        return true
      }
    }
    Terminal.note("\(count) payment\(count == 1 ? "" : "s").")
    if count == 0 { Terminal.noteEmptyPeriod(filter.query) }
    if output == .csv, !forceColumn, forcedCount > 0 {
      Terminal.note("warning: \(forcedCount) of them were forced; --force-column shows which.")
    }
  }

  /// Exports all payments from the feed. Returns false, and writes nothing, if the list of payments
  /// must do it: that has the filters and their indexes.
  private func exportFeed(
    _ ledger: LedgerClient, _ write: ([ExportRow]) throws -> Void, _ reached: (String?) -> Void
  ) async throws -> Bool {
    guard filter.query.allSatisfy({ $0.1 == nil }),
      let after = cursor.map({ $0.hasPrefix("e") ? EventPosition(String($0.dropFirst())) : nil })
        ?? .start
    else { return false }
    var feed = ledger.events(types: ["payment", "capture", "refund", "group"])
    feed.query += [("entries", "false"), ("limit", "10000")]
    let end: EventPosition = try await feed.end()
    try await feed.read(after: after, through: end) { page in
      try write(page.events.flatMap { try ExportRow.all(ofEvent: $0) })
      reached(page.position.sequence < end.sequence ? "e\(page.position)" : nil)
    }
    return true
  }
}
