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

      Any other filter, and any combination, replays the committed log, and finds what \
      `syncpay find` would find. \
      \(SearchOptions.discussion)
      """,
      page: "Audit"))

  @OptionGroup var logs: LogArguments

  @Option(help: "An event's sequence number.")
  var sequence: UInt64?

  @Option(
    name: .customLong("time"), help: "A time: RFC 3339, or seconds since 1970.", transform: time)
  var moment: Int64?

  @OptionGroup var filters: FilterOptions

  @Option(help: "Maximum number of events shown.")
  var limit = 100

  @Flag(help: "Start at the end of the log.")
  var newestFirst = false

  @Option(help: "Output format: table, json or csv.")
  var format = RowFormat.table

  @OptionGroup var text: TextOptions

  func validate() throws {
    let hasFilter = try !filters.names.isEmpty
    guard [sequence != nil, moment != nil, hasFilter].count(where: { $0 }) == 1 else {
      throw ValidationError("Pass one of --id, --sequence, --time and --account, or filters.")
    }
    guard limit > 0 else { throw ValidationError("--limit must be positive.") }
  }

  /// What the indexes of the segments can find; nil if the log must be replayed.
  private func subject() throws -> SearchSubject? {
    if let sequence { return .sequence(EventSequence(sequence)) }
    if let moment { return .time(moment) }
    guard try filters.names.count == 1 else { return nil }
    return filters.id.map { .id($0) }
      ?? filters.search.account.map { .account(Array(NameText.trimmed($0).utf8)) }
  }

  private func search() throws -> SearchReport {
    guard let subject = try subject() else {
      let log: AgreedLog<AuditFiles> = try logs.open()
      let filter: EventFilter = try filters.filter
      defer { Terminal.endProgress() }
      return try syncpay_audit.run { () throws(AuditError) in
        try SearchReport(of: log, matching: filter, limit: limit, newestFirst: newestFirst)
      }
    }
    // Of several logs, the most recent one is searched.
    let directory: String =
      logs.directories.count == 1 ? logs.directories[0] : try logs.open().base.source.label
    try attach(directory)
    return try syncpay_audit.run { () throws(AuditError) in
      try SearchReport(
        directory, for: subject, limit: limit, newestFirst: newestFirst, in: hostFiles,
        isInUse: DirectoryLock.isHeld)
    }
  }

  func run() throws {
    let report: SearchReport = try search()
    try syncpay_audit.run { () throws(AuditError) in
      try report.write(format.report, to: text.writer())
    }
    if report.provenance.isSandbox { noteSandbox() }
    if report.isIncomplete { throw ExitCode(AuditStatus.unreadable) }
  }
}
