import ArgumentParser
import Audit
import ClockAudit

/// The option of the commands that compare timestamps with the clocks of witnesses.
struct WitnessOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "How far the clock of an outside witness may be behind true time; default: 60s.",
      valueName: "duration"),
    transform: { text in
      guard let nanoseconds = DurationText.nanoseconds(text), nanoseconds >= 0 else {
        throw ValidationError("\"\(text)\" is not a duration: write 500ms or 60s.")
      }
      return nanoseconds
    })
  var witnessAllowance: Int64?

  var allowance: Int64 { witnessAllowance ?? WitnessClocks.allowanceDefault }
}
