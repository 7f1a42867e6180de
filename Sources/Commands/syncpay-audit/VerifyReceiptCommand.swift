import Receipts
import TerminalKit
import ArgumentParser
import Audit
import HostFiles
import Reports

/// `syncpay-audit verify-receipt`.
struct VerifyReceiptCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify-receipt",
    abstract: "Check a payment's receipt, without a node or a log.",
    discussion: Help.text(
      example: "syncpay-audit verify-receipt receipt.txt --policy trusted.txt",
      """
      A receipt (GET /v1/payments/ID/receipt; C2SP tlog-proof) contains the event, the proof that \
      it is in the log, and a checkpoint of the log with the nodes' signatures. The trust policy \
      (C2SP tlog-policy) states whose signatures count and how many are needed. Use your own copy, \
      saved from GET /v1/trust-policy at a time when you trusted the nodes.

      The receipt proves that the event is in the log, unchanged, at its position, and what the \
      ledger did with it: applied with these amounts, or rejected with this code. A receipt from \
      before feature level 5 does not prove the outcome, and the verdict says so.

      If members have changed since the policy was saved, --succession gives the signed changes \
      that lead to the current members.

      Exit status: 0 proved, 1 not proved, 2 a file could not be read, 4 fewer signatures than the \
      policy requires, 5 the policy is out of date and no signed membership changes connect it to \
      the members who signed, 7 the receipt belongs to another log than the policy, 9 a newer \
      version wrote it, 10 proved, but the request was not applied.

      To get its input files:
        curl -s http://127.0.0.1:5001/v1/payments/invoice-1/receipt > receipt.txt
      """,
      page: "Audit"))

  @Argument(help: "The receipt.")
  var file: String

  @OptionGroup var trust: ProofOptions

  func run() throws {
    let report = try trust.show { () throws(AuditError) in
      try ReceiptReport(
        file, policyPath: trust.policy, successionPaths: trust.succession, in: GivenFiles())
    }
    if report.proven.isNotApplied { throw ExitCode(AuditStatus.notApplied.rawValue) }
  }
}

/// Options of the commands that check a proof.
struct ProofOptions: ParsableArguments {
  @Option(help: ArgumentHelp("The trust policy with the keys to accept.", valueName: "file"))
  var policy: String

  @Option(
    help: ArgumentHelp(
      "Signed membership changes since the policy: a file (GET /v1/succession), a node's data"
        + " directory or a backup. Repeatable.", valueName: "file"))
  var succession: [String] = []

  @Option(help: "Output format: table, json, csv or html.")
  var format = ReportFormat.table

  @OptionGroup var text: TextOptions

  /// Checks the proof, and prints the report.
  func show<Checked: Report>(_ check: () throws(AuditError) -> Checked) throws -> Checked {
    let report: Checked
    do { report = try check() } catch {
      Terminal.complain(error.description)
      throw ExitCode(error.proofStatus.rawValue)
    }
    try text.write(report, as: format)
    return report
  }
}
