import SyncpayClient
import ArgumentParser
import CommandKit
import TerminalKit
import PlainText

/// The command `syncpay hold`.
struct HoldCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "hold", abstract: "Reserve money for a later capture.",
    discussion: Help.text(
      example: "syncpay hold --from ann --to shop --amount 40 --id order-17",
      OperationOptions.discussion,
      page: "API"))

  @Option(name: .customLong("from"), help: "The account that will pay.")
  var sender: String

  @Option(name: .customLong("to"), help: "The account that will be paid.")
  var receiver: String

  @Option(help: "The amount to reserve. With --balancing, it is the maximum, and may be 'all'.")
  var amount: String

  @Option(help: "The currency; default: USD.", transform: { $0.uppercased() })
  var currency: String?

  @Option(help: "Seconds after which the hold expires; default: never.")
  var timeoutSeconds: UInt32?

  @Option(help: "Reduce the amount to fit the limits of 'sender', 'receiver' or 'both'.")
  var balancing: String?

  @OptionGroup var texts: StepTexts
  @OptionGroup var force: ForceOption
  @OptionGroup var amounts: AmountOptions
  @OptionGroup var operation: OperationOptions

  func perform() async throws {
    let names = [
      ("sender", sender), ("receiver", receiver), ("amount", amount), ("currency", currency),
      ("balancing", balancing),
    ]
    try await operation.make(
      "hold",
      names.map { ($0, $1.map(JSONDocument.string)) } + [
        force.field,
        ("timeout_seconds", timeoutSeconds.map { .number(String($0)) }),
      ] + texts.fields(), amounts: amounts)
  }
}

/// The hold or the payment that a command concerns.
struct OriginalName: ParsableArguments {
  @Argument(
    help: ArgumentHelp(
      "The transaction id of the hold or payment, or of the group that contains it.",
      valueName: "original"))
  var original: String

  @Option(help: "The position of that leg in its group, from 0.")
  var member: UInt8?

  func validate() throws {
    guard !original.isEmpty else { throw ValidationError("specify a transaction id.") }
  }

  /// Returns the fields that name it. `name` is `hold` or `payment`.
  func fields(_ name: String) -> [(String, JSONDocument?)] {
    [(name, .string(original)), ("member", member.map { .number(String($0)) })]
  }
}

/// The reference and the metadata of an operation.
struct StepTexts: ParsableArguments {
  @Option(help: "Free text.")
  var reference: String?

  @Option(
    help: ArgumentHelp(
      "A metadata pair. Repeatable. It can never be erased.", valueName: "key=value"))
  var metadata: [String] = []

  func fields() throws -> [(String, JSONDocument?)] {
    [
      ("reference", reference.map { .string($0) }),
      ("metadata", try JSONDocument(metadata: metadata)),
    ]
  }
}

/// The option that forces a posting.
struct ForceOption: ParsableArguments {
  @Flag(help: "Ignore the accounts' limits, and the states frozen and receive_only.")
  var force: Bool = false

  var field: (String, JSONDocument?) { ("force", force ? .bool(true) : nil) }
}

/// The command `syncpay adjust`.
struct AdjustCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "adjust", abstract: "Change the amount or the timeout of a hold.",
    discussion: Help.text(
      example: "syncpay adjust order-17 --amount 55",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var hold: OriginalName

  @Option(help: "The hold's new total, including what was captured.")
  var amount: String?

  @Option(help: "Seconds from now after which the hold expires.")
  var timeoutSeconds: UInt32?

  @Option(help: "Adjust the hold only if this is still its total.")
  var expectedAmount: String?

  @OptionGroup var texts: StepTexts
  @OptionGroup var force: ForceOption
  @OptionGroup var amounts: AmountOptions
  @OptionGroup var operation: OperationOptions

  func validate() throws {
    guard amount != nil || timeoutSeconds != nil else {
      throw ValidationError("pass --amount or --timeout-seconds.")
    }
  }

  func perform() async throws {
    let fields: [(String, JSONDocument?)] = [
      force.field, ("expected_amount", expectedAmount.map { .string($0) }),
      ("amount", amount.map { .string($0) }),
      ("timeout_seconds", timeoutSeconds.map { .number(String($0)) }),
    ]
    try await operation.make(
      "adjust_hold", hold.fields("hold") + fields + texts.fields(), amounts: amounts)
  }
}

/// The command `syncpay capture`.
struct CaptureCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "capture", abstract: "Move money that a hold has reserved.",
    discussion: Help.text(
      example: "syncpay capture order-17 --amount 35",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var hold: OriginalName

  @Option(help: "The amount to move; default: all that remains.")
  var amount: String?

  @Flag(help: "Keep the rest reserved for further captures, instead of releasing it.")
  var notFinal = false

  @OptionGroup var texts: StepTexts
  @OptionGroup var date: DateOption
  @OptionGroup var force: ForceOption
  @OptionGroup var amounts: AmountOptions
  @OptionGroup var operation: OperationOptions

  func perform() async throws {
    try await operation.make(
      "capture",
      [
        date.field, force.field, ("amount", amount.map { .string($0) }),
        ("final", .bool(!notFinal)),
      ]
        + hold.fields("hold") + texts.fields(), amounts: amounts)
  }
}

/// The command `syncpay void`.
struct VoidCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "void", abstract: "Release what a hold has reserved.",
    discussion: Help.text(
      example: "syncpay void order-17",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var hold: OriginalName
  @OptionGroup var texts: StepTexts
  @OptionGroup var operation: OperationOptions

  func perform() async throws {
    try await operation.make("void", hold.fields("hold") + texts.fields())
  }
}

/// The command `syncpay refund`.
struct RefundCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "refund", abstract: "Refund a payment, a capture or a group.",
    discussion: Help.text(
      example: "syncpay refund shipment-17 --amount 10",
      OperationOptions.discussion,
      page: "API"))

  @OptionGroup var payment: OriginalName

  @Option(help: "The amount to refund; default: all that remains.")
  var amount: String?

  @OptionGroup var texts: StepTexts
  @OptionGroup var date: DateOption
  @OptionGroup var force: ForceOption
  @OptionGroup var amounts: AmountOptions
  @OptionGroup var operation: OperationOptions

  func perform() async throws {
    try await operation.make(
      "refund",
      [date.field, force.field, ("amount", amount.map { .string($0) })] + payment.fields("payment")
        + texts.fields(), amounts: amounts)
  }
}

/// The command `syncpay holds`.
struct HoldsCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "holds", abstract: "List the open holds, or show one hold.",
    discussion: Help.text(
      example: "syncpay holds --account ann",
      "With --format json: one object per hold, each on its own line.",
      page: "API"))
  private static let columns = [
    "hold", "member", "state", "sender", "receiver", "amount", "captured", "remaining", "currency",
    "expires",
  ]

  @Argument(help: "Show the hold with this transaction id, also if it has ended.")
  var hold: String?

  @Option(help: "The position of that hold in its group, from 0.")
  var member: UInt8?

  @Option(help: "Only holds from or to this account.")
  var account: String?

  @Option(help: "The maximum number of holds to show.")
  var limit = 1000

  @OptionGroup var reading: ReadOptions

  func validate() throws {
    guard hold == nil ? member == nil : account == nil else {
      throw ValidationError("--member needs the id of a hold, and --account is for the list.")
    }
  }

  func perform() async throws {
    guard let hold else {
      try await reading.list(
        "holds", of: LedgerHold.self, "/v1/holds", [("account", account)], limit: limit,
        columns: Self.columns)
      return
    }
    let found: WithJSON<LedgerHold> = try await reading.get(
      "/v1/holds/" + hold.queryEncoded, [("member", member.map { String($0) })])
    reading.nodes.show([found.json], columns: Self.columns)
  }
}
