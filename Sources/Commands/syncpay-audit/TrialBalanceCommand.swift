import TerminalKit
import ArgumentParser
import Audit
import Books
import CommandKit
import LedgerRecords

/// The command `syncpay-audit trial-balance`.
struct TrialBalanceCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "trial-balance",
    abstract: "Write the trial balance of a period, from the segments alone.",
    discussion: Help.text(
      example: "syncpay-audit trial-balance data/node1 --from 2026-11-01 --through 2026-11-30",
      """
      \(TrialBalanceOptions.discussion) Only the committed part of the log is used.
      """,
      page: "MonthEnd"))

  @OptionGroup var log: LogArguments
  @OptionGroup var options: TrialBalanceOptions

  @Option(help: "Output format.")
  var format: TrialBalance.Format = .table

  func run() throws {
    let log = try log.open()
    defer { printNotes(log) }
    let balance = try syncpay_audit.run { () throws(AuditError) in
      try log.trialBalance(
        from: options.from ?? .first, through: options.through,
        prefix: Array((options.selection.prefix ?? "").utf8),
        pattern: options.selection.pattern, depth: options.depth, currency: options.currency)
    }
    Terminal.endProgress()
    log.noteOmittedBatches()
    guard var balance else {
      throw ValidationError(
        "\(options.currency ?? "") is neither an ISO 4217 currency nor defined in this log.")
    }
    balance.isSandbox = log.isSandbox
    options.show(balance, as: format)
  }
}
