import TerminalKit
import Books
import ArgumentParser
import Audit
import Bytes
import CommandKit
import HostFiles
import LedgerRecords

/// `syncpay-audit find`.
struct FindCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "find",
    abstract: "Find events by id, sequence, time or account, or search operations.",
    discussion: Help.text(
      example: "syncpay-audit find data/node1 --account alice --newest-first --limit 20",
      """
      Searches by --id, --sequence, --time or --account use the segments' indexes, and do not show \
      outcomes. --id lists the deciding request first, then its retries. --time finds the first \
      event at or after that time.

      Any other filter replays the committed log, and finds what `syncpay find` would find. \
      \(SearchOptions.discussion)
      """,
      page: "Audit"))

  @Argument(help: ArgumentHelp("A node's data directory.", valueName: "dir"))
  var directory: String

  @Option(help: "A transaction id.")
  var id: String?

  @Option(help: "An event's sequence number.")
  var sequence: UInt64?

  @Option(
    name: .customLong("time"), help: "A time: RFC 3339, or seconds since 1970.", transform: time)
  var moment: Int64?

  @OptionGroup var search: SearchOptions

  private var account: String? { search.account }

  /// Whether it has a filter that the indexes of segments do not serve.
  private var isReplayed: Bool { get throws { try search.query().contains { $0.0 != "account" } } }

  @Option(help: "Maximum number of events shown.")
  var limit = 100

  @Flag(help: "Start at the end of the log.")
  var newestFirst = false

  @Option(help: "Output format: table, json or csv.")
  var format = RowFormat.table

  @OptionGroup var text: TextOptions

  func validate() throws {
    let hasFilter = try !search.query().isEmpty
    guard [id != nil, sequence != nil, moment != nil, hasFilter].count(where: { $0 }) == 1
    else {
      throw ValidationError("Pass one of --id, --sequence, --time and --account, or filters.")
    }
    guard limit > 0 else { throw ValidationError("--limit must be positive.") }
  }

  private func subject() throws -> SearchSubject {
    if let id {
      guard let subject = SearchSubject(id: id) else {
        throw ValidationError("--id is not a transaction id: 1 to 100 visible ASCII characters.")
      }
      return subject
    }
    if let sequence { return .sequence(EventSequence(sequence)) }
    if let moment { return .time(moment) }
    return .account(Array(NameText.trimmed(account ?? "").utf8))
  }

  func run() throws {
    let (subject, filter) = (try subject(), try isReplayed ? search.filter() : nil)
    try attach(directory)
    let report = try syncpay_audit.run { () throws(AuditError) in
      guard let filter else {
        return try SearchReport(
          directory, for: subject, limit: limit, newestFirst: newestFirst, in: hostFiles,
          isInUse: DirectoryLock.isHeld)
      }
      let log = try AgreedLog([directory], in: hostFiles, isInUse: DirectoryLock.isHeld)
      log.meter = Terminal.meter()
      defer { Terminal.endProgress() }
      return try SearchReport(of: log, matching: filter, limit: limit, newestFirst: newestFirst)
    }
    try syncpay_audit.run { () throws(AuditError) in
      try report.write(format.report, to: text.writer())
    }
    if report.provenance.isSandbox { noteSandbox() }
    if report.isIncomplete { throw ExitCode(AuditStatus.unreadable) }
  }
}
