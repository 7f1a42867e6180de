import ArgumentParser
import LedgerRecords

/// The options `--to` and `--through`, either of which ends a period.
package struct PeriodEnd: ParsableArguments {
  @Option(help: ArgumentHelp("The end of the period, which is exclusive.", valueName: "time"))
  private var to: String?

  @Option(
    help: ArgumentHelp("The last day of the period, instead of --to.", valueName: "day"),
    transform: Day.typed)
  private var through: Day?

  package init() {}

  package func validate() throws {
    guard to == nil || through == nil else {
      throw ValidationError("pass --to or --through, not both.")
    }
  }

  /// The exclusive end, as `--to` takes it, or nil if the period has none.
  package var text: String? { to ?? through.map { ($0 + 1).description } }
}
