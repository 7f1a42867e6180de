import ArgumentParser
import Audit
import CommandKit
import FoundationEssentials
import LedgerRecords
import PlainText
import Reports
import TerminalKit

/// `syncpay-audit diff`.
struct DiffCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "diff",
    abstract: "List what an old history of a ledger has, and a restored one lacks.",
    discussion: Help.text(
      example: "syncpay-audit diff old/node1 data/node1",
      """
      It lists the applied operations that are lost, and compares the accounts, holds, figures of \
      each day, closings, rules and permissions to which both histories lead. What only the new \
      history has is omitted. The old history's pending batches count too. What was sent again \
      counts only once it is committed. The exit status is 0 if nothing is lost and the states are \
      equal, and otherwise 12.
      """,
      page: "Recovery"))

  @Argument(help: "A data directory or a backup with the old history.")
  var old: String

  @Argument(help: "The same with the new history.")
  var new: String

  @Option(help: ArgumentHelp("Another node with the old history; repeatable.", valueName: "dir"))
  var alsoOld: [String] = []

  @Option(help: ArgumentHelp("Another node with the new history; repeatable.", valueName: "dir"))
  var alsoNew: [String] = []

  @Option(
    help: ArgumentHelp(
      "Write the requests of the lost operations to this file, for 'syncpay resend'.",
      valueName: "file"))
  var resend: String?

  @Option(help: "Output format: table, json, csv or html.")
  var format = ReportFormat.table

  @OptionGroup var text: TextOptions

  func run() throws {
    let before: AgreedLog<AuditFiles> = try openLogs([old] + alsoOld)
    let after: AgreedLog<AuditFiles> = try openLogs([new] + alsoNew)
    defer { for log in [before, after] { printNotes(log) } }
    let now = Int64(Date.now.timeIntervalSince1970 * 1e9)
    let difference: LogDifference = try syncpay_audit.run { () throws(AuditError) in
      try LogDifference(old: before, new: after, now: now)
    }
    Terminal.endProgress()
    if let resend { try write(difference.requests, to: resend) }
    try text.write(difference, as: format)
    if !difference.isEmpty { throw ExitCode(AuditStatus.lost) }
  }

  private func write(_ requests: [OperationRequest], to path: String) throws {
    var json = JSONWriter()
    for request in requests {
      request.write(to: &json)
      json.endLine()
    }
    try writeFile(json.bytes, to: path)
    Terminal.complain("note: \(path) has \(ReportText.count(requests.count, "request")).")
  }
}
