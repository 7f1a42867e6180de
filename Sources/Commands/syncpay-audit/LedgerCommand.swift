import ArgumentParser
import TerminalKit
import Audit
import Bytes
import LedgerRecords
import Reports

/// `syncpay-audit ledger`.
struct LedgerCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ledger",
    abstract: "Rebuild balances and postings from the segments alone.",
    discussion: Help.text(
      example: "syncpay-audit ledger data/node1 data/node2 data/node3",
      """
      Specify the directories of all voters, so that no acknowledged payment counts as pending. A \
      balance at a time is a range, because timestamps have error bounds. If the log is truncated \
      or corrupted, --at event:N still shows the balances before that point.

      The exit status is 1 unless the balances of each currency sum to zero.
      """,
      page: "Outputs"))

  @OptionGroup var shared: SharedOptions

  @Option(
    help: """
      As of a time (RFC 3339 or seconds since 1970), or of an event (event:1000). A date means its \
      beginning in UTC; a time without zone is UTC.
      """,
    transform: moment)
  var at: LedgerMoment = .end

  @Option(help: "Only this account, with its postings. Not with --format html.")
  var account: String?

  @Flag(help: "Include payments that are not certainly committed.")
  var includeUncommitted = false

  func validate() throws {
    guard account == nil || shared.format.takesRows else {
      throw ValidationError("ledger --account supports only --format table, json or csv.")
    }
  }

  func run() throws {
    var options = LedgerOptions()
    options.moment = at
    options.account = account.map { Array(NameText.trimmed($0).utf8) }
    options.format = shared.format
    options.includesUncommitted = includeUncommitted
    let log = try shared.open()
    defer { printNotes(log) }
    let isBalanced = try syncpay_audit.run { () throws(AuditError) in
      try log.writeLedger(options, to: shared.text.writer())
    }
    if !isBalanced { throw ExitCode(AuditStatus.fault) }
  }
}

private func moment(_ text: String) throws -> LedgerMoment {
  guard text.hasPrefix("event:") else { return .time(try time(text)) }
  guard let sequence = UInt64(text.dropFirst("event:".count)) else {
    throw ValidationError("\"\(text)\" is not an event: write event:1000.")
  }
  return .sequence(EventSequence(sequence))
}
