import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import LedgerRecords
import PaymentFiles
import PlainText

/// `syncpay pay`: one payment, or those of a file, sent until there is a definite answer.
struct PayCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "pay",
    abstract: "Make a payment, or all payments of a file.",
    discussion: Help.text(
      example: "syncpay pay --from alice --to bob --amount 150.75",
      """
      The request is retried at all nodes with the same transaction id until --timeout, so the \
      payment is made only once. The amount is sent exactly as typed.

      --file takes CSV, JSON or ISO 20022 pain.001. The whole file is checked first, and nothing \
      is paid if anything is ambiguous, or if a column with values is not read. --date is then \
      the value date of rows without one. After an interruption, run the same command again: no \
      payment is made twice. --timeout then applies to each request. For the history of another \
      ledger, use 'syncpay import'.

      Exit codes: 0 the payment is on stable storage on a majority; 1 refused or rejected, with \
      the reason; 2 no definite response in time: run the command again with the printed --id; 64 \
      the command line is invalid, or the file is ambiguous or cannot be read; 74 paid, but \
      standard output could not be written.

      More examples:
        syncpay pay --file salaries.csv --ids salaries-2026-12
        syncpay pay --file payouts.csv --from shop --column receiver=Payee --dry-run
      """,
      page: "PaymentFiles"))

  @OptionGroup var nodes: NodeOptions

  @Option(
    name: .customLong("from"),
    help: "The account that pays. With --file, it is the default for rows without a sender.")
  var sender: String?

  @Option(name: .customLong("to"), help: "The account that is paid.")
  var receiver: String?

  @Option(parsing: .unconditional, help: "The amount in digits: 150.75.")
  var amount: String?

  @Option(
    help: "The currency's code; default: USD. With --file, it is the default for rows without one.")
  var currency: String?

  @Option(help: "The transaction id. Pass the same id to retry safely.")
  var id: String?

  @Option(help: "A text stored with the payment.")
  var reference: String?

  @Option(
    help: """
      Reduce the amount to fit the limits of 'sender', 'receiver' or 'both'. --amount \
      may then be 'all'.
      """)
  var balancing: Balancing?

  @Option(
    help: ArgumentHelp(
      "A metadata pair stored with the payment. Repeatable.", valueName: "key=value"))
  var metadata: [String] = []

  @Option(help: "Make the payments of this file; - for standard input.")
  var file: String?

  @Option(help: "The decimal mark of amounts, if one like 1.250 is ambiguous.")
  var decimalMark: DecimalMark?

  @OptionGroup(title: "With --file") var fileOptions: FileOptions

  @OptionGroup var date: DateOption
  @OptionGroup var force: ForceOption

  mutating func validate() throws {
    currency = currency.map { NameText.trimmed($0).uppercased() }
    guard file == nil else {
      guard [receiver, amount, id, reference].allSatisfy({ $0 == nil }), balancing == nil,
        metadata.isEmpty, !force.force
      else {
        throw ValidationError("--file cannot be combined with the options of a single payment.")
      }
      return
    }
    if let option = fileOptions.given {
      throw ValidationError("\(option) can only be used with --file.")
    }
    guard sender != nil, receiver != nil, let amount else {
      throw ValidationError("pass --from, --to and --amount, or --file.")
    }
    guard !amount.hasPrefix("-") else {
      throw ValidationError("the amount must be positive; to pay back, swap --from and --to.")
    }
    guard AmountText(Array(amount.utf8)) != nil || balancing != nil && amount == "all" else {
      throw ValidationError("--amount must be digits such as 150.75; it is '\(amount)'.")
    }
  }

  func perform() async throws {
    if let file {
      if let sender { TypedFields.warn(ofName: sender) }
      var reading: ReadingOptions = try fileOptions.file.reading(
        file, idPrefix: fileOptions.idPrefix,
        Layout.settings([
          "from": [sender], "currency": [currency], "decimal-mark": [decimalMark?.rawValue],
        ]))
      reading.date = date.date
      await reading.useTime(of: nodes)
      return try await PayFile(path: file, options: fileOptions, reading: reading, nodes: nodes)
        .run()
    }
    let texts: [(String, String?)] = [
      ("type", "payment"), ("sender", sender), ("receiver", receiver), ("amount", amount),
      ("currency", currency), ("reference", reference), ("balancing", balancing?.name),
    ]
    let body = JSONDocument(
      present: texts.map { ($0, $1.map(JSONDocument.string)) } + [
        ("metadata", try JSONDocument(metadata: metadata)), date.field, force.field,
      ])
    let typed = TypedFields(nodes: nodes, mark: decimalMark)
    try await nodes.make(typed.checked(body), id: id, isDry: fileOptions.dryRun)
  }
}

extension Balancing: ExpressibleByArgument {
  package init?(argument: String) {
    guard let found = Self.allCases.first(where: { $0.name == argument }) else { return nil }
    self = found
  }

  package static var allValueStrings: [String] { allCases.map(\.name) }
}
