import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import PlainText

/// The path of `syncpay-audit`.
struct AuditOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Path of syncpay-audit; default: next to this command.",
      valueName: "path"))
  var audit: String?

  var tool: AuditTool { AuditTool(program: audit ?? Files.sibling("syncpay-audit")) }
}

/// Runs `syncpay-audit`, the only program that reads segments, and collects its output.
struct AuditTool: Sendable {
  let program: String
  /// Whether `check` shows a report even if the audit has succeeded.
  var showsReports: Bool = true

  func run(_ arguments: [String]) async throws(CommandFailure) -> ChildProcess.Result {
    try await ChildProcess.run(program, arguments, within: .seconds(60))
  }

  /// Runs a subcommand on data directories, shows its last or first lines and checks that it
  /// succeeded.
  func check(
    _ subcommand: String, _ directories: [String], options: [String] = [], showsLast last: Int = 0,
    first: Int = 0,
    _ sentence: String, _ narrator: Narrator
  ) async throws {
    let run = try await run([subcommand] + directories + options)
    let isIntact = run.exitCode == 0
    for line in run.lines.prefix(first) + run.lines.suffix(last) where showsReports || !isIntact {
      narrator.say("  " + line)
    }
    let code = run.exitCode.map(String.init) ?? "none, it did not end in time"
    narrator.check(isIntact, isIntact ? sentence : "\(sentence): exit code \(code)")
  }

  /// The balances computed from the segments alone.
  func ledger(_ directories: [String]) async throws -> LedgerTotals? {
    let run = try await run(["ledger"] + directories + ["--format", "json"])
    guard run.exitCode == 0 else { return nil }
    let rows: [JSONDocument] = try JSONDocument(parsing: run.output).field("accounts")
    return LedgerTotals(
      try rows.map { (try $0.field("account"), try $0.field("currency"), try $0.field("balance")) })
  }
}

extension ChildProcess.Result {
  /// The lines of the output, without those that say what was read.
  fileprivate var lines: [String] {
    output.split(separator: "\n").map(String.init).filter { line in
      !["syncpay-audit ", "Input ", "Read "].contains { line.hasPrefix($0) }
    }
  }
}
