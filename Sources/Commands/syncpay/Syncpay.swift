import CommandKit
import TerminalKit
import SyncpayClient
import Buckets
import ArgumentParser
import Glibc

/// The command for operators and clients, a thin layer over the nodes' HTTP API.
@main
struct Syncpay: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "syncpay",
    abstract: "Make payments, and inspect and operate a syncpay cluster.",
    discussion: Help.text(
      example: "syncpay pay --from alice --to bob --amount 150.75",
      """
      Talks to the nodes over HTTP and never reads their files. `syncpay-audit` reads them, \
      'restore' creates new ones, and 'upgrade' converts old ones.

      The nodes come from the first of these sources that is given: --node URL (repeatable), \
      --cluster DIRECTORY (its node*.json files), the environment variable SYNCPAY_NODES (URLs \
      separated by commas), and then http://127.0.0.1:5001, :5002 and :5003.

      Exit codes: 0 done, 1 a node refused the request or a check failed, 2 no node could be \
      reached or none responded in time, 9 a newer version wrote the files, 64 invalid command \
      line, 74 the output could not be written.
      """,
      page: "Commands"),
    version: CommandLineTool.version(of: "syncpay"),
    groupedSubcommands: [
      CommandGroup(
        name: "Getting started",
        subcommands: [
          DemoCommand.self, SandboxCommand.self, ClusterCommand.self, ManualCommand.self,
        ]),
      CommandGroup(
        name: "Application",
        subcommands: [
          AccountsCommand.self, CurrenciesCommand.self, PayCommand.self, HoldCommand.self,
          AdjustCommand.self, CaptureCommand.self, VoidCommand.self, RefundCommand.self,
          AnnotateCommand.self,
          GroupCommand.self,
          BalanceCommand.self, HoldsCommand.self, ShowCommand.self, FindCommand.self,
          TransactionsCommand.self, EventsCommand.self, RelayCommand.self,
        ]),
      CommandGroup(
        name: "Accounting",
        subcommands: [
          StatementCommand.self, TrialBalanceCommand.self, ReconcileCommand.self,
          PeriodCommand.self, ImportCommand.self, ExportCommand.self,
        ]),
      CommandGroup(
        name: "Operator",
        subcommands: [
          StatusCommand.self, DoctorCommand.self, MembersCommand.self, LeaderCommand.self,
          PolicyCommand.self, ClockCommand.self, BackupCommand.self, RestoreCommand.self,
          ResendCommand.self, UpgradeCommand.self,
        ]),
      CommandGroup(
        name: "Security",
        subcommands: [PKICommand.self, AccessCommand.self, KeysCommand.self, WitnessCommand.self]),
    ])
}

extension Syncpay {
  static func main() async {
    await CommandLineTool.main(Self.self, sharedOptions: NodeOptions.names)
  }
}

extension CommandFailure {
  /// The failure if none of the given nodes answers.
  static func silent(_ view: ClusterView) -> CommandFailure {
    CommandFailure(.unreachable, "no node responded: \(view.silence).")
  }
}

/// A subcommand. Its failures are printed on standard error and set the exit code.
protocol OperatorCommand: AsyncParsableCommand {
  func perform() async throws
}

extension OperatorCommand {
  mutating func run() async throws {
    do {
      try await perform()
    } catch let failure as CommandFailure {
      Terminal.complain(failure.message)
      throw ExitCode(failure.reason.rawValue)
    } catch let error as BucketError {
      Terminal.complain(error.failure.message)
      throw ExitCode(error.failure.reason.rawValue)
    } catch let error where error is ClientError || error is FieldError {
      Terminal.complain(CommandFailure(any: error).message)
      throw ExitCode(CommandFailure(any: error).reason.rawValue)
    }
  }
}
