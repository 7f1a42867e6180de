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
    // Only the cluster knows the decimals of another currency.
    _ = try number(amount, decimals: isStandard ? nil : 3)
  }

  /// The amount that lets balancing decide.
  private static let all = "all"

  private var isStandard: Bool { currency.map { (try? Currency(iso4217: $0)) != nil } ?? true }

  /// A typed amount as a JSON number.
  private func number(_ typed: String, decimals: Int?) throws -> String {
    if balancing != nil, typed == Self.all { return typed }
    guard let amount = AmountText(Array(typed.utf8)) else {
      throw ValidationError("--amount must be digits such as 150.75; it is '\(typed)'.")
    }
    do {
      let number = try amount.number(
        in: currency ?? Currency.usd.code, decimals: decimals, mark: decimalMark)
      return String(decoding: number, as: UTF8.self)
    } catch {
      throw ValidationError(error.message)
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
    guard let sender, let receiver, let typed = amount else { return }
    var decimals: Int?
    // Mostly the decimals do not matter.
    if (try? number(typed, decimals: nil)) == nil {
      decimals = await nodes.currencies()[code: (currency ?? "").utf8]?.exponent
    }
    let amount = try number(typed, decimals: decimals)
    for name in [sender, receiver] { TypedFields.warn(ofName: name) }
    let order = PaymentOrder(
      id: id ?? TransactionID.random().text, sender: sender, receiver: receiver, amount: amount,
      currency: currency, reference: reference)
    guard balancing == nil, metadata.isEmpty, date.date == nil, !force.force, !fileOptions.dryRun
    else {
      var body = order.body
      if amount == Self.all { body = body.setting(["amount"], to: .string(amount)) }
      return try await nodes.operate(
        "POST", "/v1/payments",
        JSONDocument(
          present: (body.members ?? []).map { ($0.name, $0.value) } + [
            ("balancing", balancing.map { .string($0.name) }),
            ("metadata", try JSONDocument(metadata: metadata)), date.field, force.field,
          ]), id: id, isDry: fileOptions.dryRun)
    }
    await nodes.warnOfNewAccounts([order.body], at: "/v1/payments")
    let (answer, tries) = try await nodes.decide(
      .post("/payment", order.body), id: order.id, isNew: id == nil, noun: "payment")
    show(answer, order, tries: tries)
  }

  private func show(_ answer: Answer, _ order: PaymentOrder, tries: Int) {
    guard nodes.format == .table else { return Terminal.line(answer.text.printable) }
    let body = answer.body ?? .null
    let event = body["event"]
    let amount = body["amount"]?.text ?? order.amount
    let currency = body["currency"]?.text ?? order.currency ?? ""
    let (sender, receiver) = (order.sender, order.receiver)
    let node = body["processed_by"]?.text ?? "a node"
    let id = body["transaction_id"]?.text ?? order.id
    Terminal.line("\(id)  \(sender) → \(receiver)  \(amount) \(currency)  by \(node)".printable)
    var facts: [String] = []
    if let sequence = event?["sequence"]?.text { facts.append("sequence \(sequence)") }
    if let time = body["timestamp"]?.text { facts.append(TransactionsCommand.utc(time)) }
    if event?["duplicate"]?.bool == true {
      facts.append("it was recorded before; nothing was paid twice")
    }
    if tries > 1 { facts.append("\(tries) tries") }
    if !facts.isEmpty { Terminal.line("  " + facts.joined(separator: ", ").printable) }
  }
}

extension Balancing: ExpressibleByArgument {
  package init?(argument: String) {
    guard let found = Self.allCases.first(where: { $0.name == argument }) else { return nil }
    self = found
  }

  package static var allValueStrings: [String] { allCases.map(\.name) }
}
