import ArgumentParser
import TerminalKit
import Audit
import Books
import Buckets
import Bytes
import ClockAudit
import CommandKit
import Glibc
import HostFiles
import HybridTime
import LedgerRecords
import Reports
import Synchronization

/// `syncpay-audit timeline`.
struct TimelineCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "timeline",
    abstract: "List the payments of all nodes in order of time.",
    discussion: Help.text(
      example:
        "syncpay-audit timeline data/node1 --from 2026-01-02T03:00:00Z --to 2026-01-02T04:00:00Z",
      """
      Events are sorted by corrected time, and the bound is the largest possible error of that \
      time. An event that is out of order by more than --window is marked as late, and is never \
      omitted. Times are RFC 3339, dates or seconds since 1970, and are in UTC unless they have an \
      offset.
      """,
      page: "Outputs"))

  @OptionGroup var logs: LogArguments

  @Option(help: "Output format: table, json or csv.")
  var format = RowFormat.table

  @OptionGroup var text: TextOptions

  @Option(help: "Order by corrected, hlc, raw, earliest or log.")
  var order = TimelineOrder.corrected

  @OptionGroup var filters: FilterOptions

  @Option(
    help: "Only events of this time before the log's end: 15m, 1h, 7d.", transform: pastArgument)
  var past: Int64?

  @Option(help: "Maximum number of events shown.")
  var limit: Int?

  @Option(help: ArgumentHelp("Only the last so many events.", valueName: "count"))
  var last: Int?

  @Option(help: "How far from the log's order an event may be placed, in seconds.")
  var window = 10.0

  @Flag(
    help: """
      Include operations that move no money, such as successful holds and voids, and clock \
      reports, beacons and changes of members, leader and rules.
      """)
  var all = false

  @Flag(
    help: """
      Include the nodes' journals: refused payments, elections, health, clock states; with --all \
      also clock sources' responses and log progress.
      """)
  var journals = false

  @Flag(
    help: """
      Number the sets of events whose error bounds overlap. Only the order between sets is \
      certain. Implies --order earliest.
      """)
  var certain = false

  @Flag(help: "Continue with the committed events of running nodes, until you interrupt it.")
  var follow: Bool = false

  @Flag(help: "Omit events that are not certainly committed.")
  var committedOnly = false

  @Flag(
    help: "JSON: add a last line with version, inputs and digests. Tables always have it.")
  var provenance = false

  func validate() throws {
    guard try past == nil || !filters.names.contains("from") else {
      throw ValidationError("Pass either --from or --past.")
    }
    guard limit == nil || last == nil else {
      throw ValidationError("Pass either --limit or --last.")
    }
    guard window >= 0, window <= 1e9 else {
      throw ValidationError("--window must be between 0 and 1000000000 seconds.")
    }
    guard !journals || order != .log else {
      throw ValidationError(
        "--journals cannot be used with --order log: journal entries are not in the log.")
    }
    guard try !follow || !certain && !journals && options().filter.operations.clauses.isEmpty else {
      throw ValidationError(
        "--follow cannot be used with --certain, --journals or a filter that needs a search. It "
          + "takes --id, --principal, --node, --account and the times.")
    }
    guard !follow || !logs.directories.contains(where: BucketURL.isMeant) else {
      throw ValidationError("--follow needs the data directories of nodes.")
    }
    guard (limit ?? 0) >= 0 else { throw ValidationError("--limit must not be negative.") }
    guard (0...1_000_000).contains(last ?? 0) else {
      throw ValidationError("--last must be between 0 and 1000000.")
    }
  }

  private func options() throws -> TimelineOptions {
    var options = TimelineOptions()
    options.order = certain ? .earliest : order
    options.groupsUncertain = certain
    options.format = format.report
    options.filter = try filters.filter
    // The timeline compares the time of its order, and also shows an account's retries.
    options.from = options.filter.operations.from.take() ?? .min
    options.to = options.filter.operations.to.take() ?? .max
    options.filter.operations.clauses.removeAll { $0[0].kind == .account }
    options.account = filters.search.account.map { Array(NameText.trimmed($0).utf8) }
    options.last = last
    options.limit = limit ?? .max
    options.windowNanoseconds = Int64(window * 1e9)
    options.showsAll = all
    options.showsJournals = journals
    options.showsUncommitted = !committedOnly
    options.showsProvenance = provenance || format == .table
    return options
  }

  func run() throws {
    let options: TimelineOptions = try options()
    if options.isSmall || past != nil && options.needsNoEarlierEvents, !follow {
      let writer: BufferedOutput = text.writer()
      writer.hold()
      let skimmed = logs.skim(showsProgress: false) { log throws(AuditError) -> Bool in
        let dated: TimelineOptions = try dated(options, in: log)
        guard dated.isSmall || log.hasSmallPeriod(dated) else { return false }
        try write(log, dated, to: writer)
        return true
      }
      if let (isAnswered, log) = skimmed, isAnswered {
        defer { printNotes(log) }
        return try syncpay_audit.run { () throws(AuditError) in
          do throws(OutputError) { try writer.release() } catch { throw .output(error) }
        }
      }
    }
    let log = try logs.open(showsProgress: false)
    defer { printNotes(log) }
    try syncpay_audit.run { () throws(AuditError) in
      try write(log, try dated(options, in: log), to: text.writer())
    }
  }

  /// Returns the options with the period of `--past`.
  private func dated(
    _ given: TimelineOptions, in log: AgreedLog<AuditFiles>
  ) throws(AuditError) -> TimelineOptions {
    guard let past else { return given }
    var options: TimelineOptions = given
    options.from = try log.time(beforeEnd: past)
    return options
  }

  private func write(
    _ log: AgreedLog<AuditFiles>, _ options: TimelineOptions, to writer: BufferedOutput
  ) throws(AuditError) {
    guard !follow else { return try follow(log, options) }
    let summary = try log.writeTimeline(options, to: writer)
    do { try log.requireEnd() } catch {
      // If the timeline stopped at its limit, it does not need the rest of the log.
      guard summary.hasMore else { throw error }
      log.note(error.description)
    }
  }

  /// Follows the logs. A signal ends that with the rows that still wait for their window.
  private func follow(_ log: AgreedLog<AuditFiles>, _ options: TimelineOptions) throws(AuditError) {
    _ = Interruption.onEnd {
      isInterrupted.store(true, ordering: .relaxed)
      // The process ends by itself meanwhile, unless nobody reads its output. A container is
      // killed after ten seconds.
      sleep(8)
    }
    try log.followTimeline(options, to: text.writer()) {
      isInterrupted.load(ordering: .relaxed)
    } wait: {
      usleep(100_000)
    } reopen: { () throws(AuditError) in
      try AgreedLog(logs.directories, in: hostFiles, isInUse: DirectoryLock.isHeld)
    } warn: {
      Terminal.complain("warning: \($0)")
    }
  }
}

private let isInterrupted = Atomic(false)

/// Reads a time argument.
func time(_ text: String) throws -> Int64 {
  do {
    return try TimeText.nanoseconds(text)
  } catch {
    throw ValidationError(error.sentence(text) + ".")
  }
}
