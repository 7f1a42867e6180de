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
    discussion: """
      Each sealed segment has an index, so only the parts that may contain the event are read and \
      checked. Unsealed segments are read completely. The output states how many bytes were read.

      --id finds all payments with this id, starting with the one that decided the outcome. --time \
      finds the first event in the log with this corrected time or a later one. --account finds \
      the operations and expiries of this account.

      The indexes do not say whether the ledger applied or rejected a payment: timeline shows the \
      outcome. The log is replayed for expiries, and to give a balancing operation its \
      amount. A time without zone is UTC, and a date means its beginning in UTC.

      With any other filter it replays the certainly committed log, and finds the operations that \
      `syncpay find` finds, with their outcomes. \(SearchOptions.discussion)

      Exit status: 0 searched, whether or not anything was found, 2 a file could not be read, 3 \
      the log is cut.

      Examples:
        syncpay-audit find data/node1 --id txn_01M830WZYRGGB6WNT8GSBSMCP7
        syncpay-audit find data/node1 --sequence 1200000 --format json
        syncpay-audit find data/node1 --time 2026-01-02T03:04:05Z
        syncpay-audit find data/node1 --account alice --newest-first --limit 20
        syncpay-audit find data/node1 --metadata order=17
      """)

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
      throw ValidationError("Give one of --id, --sequence, --time and --account, or filters.")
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
