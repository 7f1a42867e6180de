import ArgumentParser
import Audit
import Bytes
import LedgerRecords
import Reports

/// `syncpay-audit ledger`.
struct LedgerCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ledger",
    abstract: "Rebuild balances and postings from the segments alone.",
    discussion: """
      The balances of each currency must sum to zero; otherwise the exit status is 1. Payments \
      that the given directories do not prove to be committed are pending. The report states how \
      many there are and why, and leaves them out unless --include-uncommitted is given. Give the \
      directories of all voters, so that no acknowledged payment is pending. To copy the directory \
      of a running node, copy evidence/ first, then journal/, then log/, and hardstate last. If a \
      log is cut or damaged in every copy, the report shows only that (exit status 3 or 2); --at \
      event:N still shows the balances up to an event before the fault.

      A balance at a time is a range, because a stamp proves the time of a payment only within its \
      error bound. If the interval of a payment contains the requested time, the payment may have \
      been made before or after it. Such payments are listed and are not part of any balance; the \
      least and the greatest balance allow for each of them independently. If an unsynchronized \
      clock stamped a payment, the stamp of its batch is its latest possible time. If that stamp \
      proves nothing either, the time of the payment is unknown, and it is listed separately. A \
      time before the log's first event or after its last one is reported. An event after the last \
      one is refused (exit status 2).

      Examples:
        syncpay-audit ledger data/node1 data/node2 data/node3
        syncpay-audit ledger data/node1 --at 2026-01-02T03:04:05Z
        syncpay-audit ledger data/node1 --at event:1000 --format json
        syncpay-audit ledger data/node1 --account alice
      """)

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
