import TerminalKit
import ArgumentParser
import BuildInfo
import Glibc
import HostFiles

/// Measures syncpay, next to the limits of the machine measured in the same run.
@main
struct SyncpayBench: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "syncpay-bench",
    abstract: "Measure payments, reads, failover, restarts and audits.",
    discussion: Help.text(
      example: "syncpay-bench http --nodes 3",
      """
      Every report states the machine, the commit, the build mode, the settings and the seed, \
      because figures mean nothing without them. Only optimized builds give valid figures; a \
      quick or a debug build runs only with --toy.

      A real payment has a UUID as text, names like customers/8f14e45f/wallet and a reference. \
      Accounts have floors, and one is in half of all payments. Clients use an API key and TLS. A \
      compact one has an id of 16 bytes and short names. With --node, no key is used and no \
      account is opened.

      Examples:
        syncpay-bench checkouts --no-entries
        syncpay-bench http --connections 1,64,1000
        syncpay-bench http --node http://127.0.0.1:5001 --node http://127.0.0.1:5002
        syncpay-bench batches --replicas 3 --format json
        syncpay-bench history
        syncpay-bench reads --accounts 100000
        syncpay-bench failover --configs configs/fast-failover
        syncpay-bench redundancy --format markdown
        syncpay-bench restart --events 10000000
        syncpay-bench budget
        syncpay-bench replay --events 2000000 --format json
        syncpay-bench verify --events 2000000
        syncpay-bench audit --events 100000000
        syncpay-bench lookup --directory /var/lib/syncpay
      """,
      page: "Benchmarks"),
    version: CommandLineTool.version(of: "syncpay-bench"),
    subcommands: [
      CheckoutsCommand.self,
      HTTPCommand.self, BatchesCommand.self, OperationsCommand.self, HistoryCommand.self,
      StatementsCommand.self, DatesCommand.self, ReconcileCommand.self, SearchCommand.self,
      FeedCommand.self, SandboxCommand.self,
      ReadsCommand.self, FailoverCommand.self, RedundancyCommand.self, RestartCommand.self,
      BackupCommand.self,
      BudgetCommand.self, ReplayCommand.self,
      VerifyCommand.self, AuditCommand.self, LookupCommand.self,
      MergeCommand.self, CallersCommand.self,
    ])
}

extension SyncpayBench {
  /// Waits on the main thread: an asynchronous `main` ends that thread, and callgrind then crashes.
  static func main() {
    Task.detached {
      await CommandLineTool.main(Self.self)
      Glibc.exit(0)
    }
    while true { pause() }
  }
}

/// How a report is printed.
enum ReportForm: String, CaseIterable, ExpressibleByArgument {
  case table, markdown, json
}

/// Options that all commands share.
struct SharedOptions: ParsableArguments {
  @Option(help: "Output format: table, markdown or json.")
  var format = ReportForm.table

  @Option(help: "Seed of all random choices in the benchmarks.")
  var seed: UInt64 = 1

  @Flag(help: "Use tiny sizes: this tests that the benchmarks work, not how fast they are.")
  var toy = false

  /// Runs benchmarks and prints their report. The exit status is 1 if a benchmark reports a
  /// failure.
  func report(_ benchmarks: () async throws -> [BenchSection]) async throws {
    let report = try await MeasuredProgram.$mustBeOptimized.withValue(!toy) {
      try MeasuredProgram.check("syncpay-bench", .current)
      HostMemory.keepFreed()
      if BuildMode.current != .release {
        Terminal.note(
          "warning: this is a \(BuildMode.current) build; its figures say nothing about speed.")
      }
      let context = await RunContext.current(seed: seed, isToy: toy)
      return BenchReport(context: context, sections: try await benchmarks())
    }
    Terminal.endProgress()
    switch format {
    case .table: Terminal.line(report.table(width: Terminal.width))
    case .markdown: Terminal.line(report.markdown)
    case .json: Terminal.data(report.json)
    }
    let failures = report.sections.flatMap(\.failures)
    for failure in failures { Terminal.note("FAILED: \(failure)") }
    if !failures.isEmpty { throw ExitCode.failure }
  }
}
