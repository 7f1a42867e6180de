import TerminalKit
package import ArgumentParser
package import Books
package import LedgerRecords

/// The options that `syncpay trial-balance` and `syncpay-audit trial-balance` share.
package struct TrialBalanceOptions: ParsableArguments {
  package static let discussion = """
    The report sums each account by booking date. Debit is what an account sent, and credit is \
    what it received. The figures of closed days never change.
    """

  @Option(
    help: ArgumentHelp("The first day; default: the earliest.", valueName: "day"),
    transform: Day.typed)
  package var from: Day?

  @Option(
    help: ArgumentHelp("The last day; default: today.", valueName: "day"), transform: Day.typed)
  package var through: Day?

  @OptionGroup package var selection: AccountSelectionOptions

  @Option(help: "Group accounts by this many leading parts of their names, separated by slashes.")
  package var depth: Int?

  @Option(help: "Only this currency.", transform: { $0.uppercased() })
  package var currency: String?

  @Flag(help: "In CSV, do not escape names that begin with = + - or @.")
  private var rawText = false

  package init() {}

  package func validate() throws {
    guard from ?? .first <= through ?? .last else {
      throw ValidationError("--from must not be after --through.")
    }
    guard depth ?? 1 > 0 else { throw ValidationError("--depth must be at least 1.") }
  }

  /// Writes a trial balance to standard output.
  package func show(_ balance: TrialBalance, as format: TrialBalance.Format) {
    Terminal.data(lines: balance.text(format, guardsFormulas: !rawText))
  }
}

extension TrialBalance.Format: ExpressibleByArgument {}

extension Day {
  /// Reads a day of a command line.
  @Sendable package static func typed(_ text: String) throws -> Day {
    guard let day = Day(text: NameText.trimmed(text).utf8) else {
      throw ValidationError("write a date like 2026-11-30, in 1970 or later.")
    }
    return day
  }
}
