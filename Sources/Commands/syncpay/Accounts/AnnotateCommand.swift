import ArgumentParser
import TerminalKit
import PlainText
import SyncpayClient

/// The command `syncpay annotate`.
struct AnnotateCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "annotate", abstract: "Add metadata to an applied operation.",
    discussion: Help.text(
      example: "syncpay annotate order-17 --metadata dispute=D-204",
      OperationOptions.discussion,
      page: "API"))

  @Argument(help: ArgumentHelp("The id of the operation to annotate.", valueName: "operation"))
  var target: String

  @Option(
    help: ArgumentHelp(
      "A metadata pair to add. Repeatable. It can be replaced, but never erased from the log.",
      valueName: "key=value"))
  var metadata: [String]

  @OptionGroup var operation: OperationOptions

  func validate() throws {
    guard !target.isEmpty else { throw ValidationError("specify a transaction id.") }
  }

  func perform() async throws {
    try await operation.make(
      "annotate",
      [("operation", .string(target)), ("metadata", try JSONDocument(metadata: metadata))])
  }
}
