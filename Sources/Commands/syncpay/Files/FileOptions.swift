import ArgumentParser

/// The options of `syncpay pay` that concern a `--file` only.
struct FileOptions: ParsableArguments {
  @Option(
    name: .customLong("ids"),
    help: "Write a copy of the file with generated ids that have this prefix, and pay the copy.")
  var idPrefix: String?

  @Flag(help: "Pay nothing. Show how the file is read, or what one payment would do.")
  var dryRun = false

  @OptionGroup var file: PaymentFileOptions

  @Option(
    help: ArgumentHelp(
      "Number of requests at a time. With more than one the payments are not made in the order of"
        + " the file, which matters where accounts may not be overdrawn.",
      valueName: "requests"))
  var parallel = 1

  /// The name of an option that was given, and means nothing without a file.
  var given: String? { idPrefix != nil ? "--ids" : file.given }

  /// Whether the end of a pipe must be known before anything is done.
  var needsWholeFile: Bool {
    dryRun || file.expectCount != nil || !file.expectTotal.isEmpty || file.writeLayout != nil
  }

  func validate() throws {
    guard (1...64).contains(parallel) else { throw ValidationError("--parallel must be 1 to 64.") }
  }
}
