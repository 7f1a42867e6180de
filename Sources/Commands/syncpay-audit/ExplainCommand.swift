import ArgumentParser
import Audit
import ClockAudit
import LedgerRecords
import TerminalKit

/// `syncpay-audit explain`.
struct ExplainCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "explain",
    abstract: "Show what happened to one operation.",
    discussion: Help.text(
      example: "syncpay-audit explain data/node1 data/node2 data/node3 --id invoice-1",
      """
      The report says who sent it through which node, when, its outcome and its entries. It lists \
      its hold, captures, refunds, annotations and retries, the refusals in the nodes' journals, \
      and the elections and wrong clocks within a minute of it.
      """,
      page: "Audit"))

  @OptionGroup var shared: SharedOptions

  @Option(help: "The transaction id.", transform: transactionID)
  var id: TransactionID

  func run() throws {
    if let (report, log) = shared.log.skim({ log throws(AuditError) in try log.explain(id) }) {
      defer { printNotes(log) }
      return try shared.text.write(report, as: shared.format)
    }
    let log: AgreedLog<AuditFiles> = try shared.open()
    defer { printNotes(log) }
    let report: Explanation = try syncpay_audit.run { () throws(AuditError) in try log.explain(id) }
    Terminal.endProgress()
    try shared.text.write(report, as: shared.format)
  }
}
