import ArgumentParser
import CommandKit
import Ledger
import PaymentFiles
import PlainText
import Synchronization

/// `syncpay pay`: one payment, or those of a file, sent until there is a definite answer.
struct PayCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "pay",
    abstract: "Make a payment, or those of a file.",
    discussion: """
      The amount is sent as typed, never converted to a binary floating-point number.

      The command creates the payment's transaction id unless --id gives one. Every try uses the \
      same id, so the payment is made only once however often it is sent. If a node does not \
      answer or has no majority, the payment is sent to the next node. After each round over the \
      nodes there is a growing pause (50 ms doubling to 1 s, half of it random; a node's \
      Retry-After is respected), until --timeout.

      With --file, the payments of a file are made, thousands in each request. It is CSV with a \
      header line (transaction_id, sender, receiver, amount, currency, reference; in any order), \
      or JSON. The whole file is read first: if something in it is ambiguous, nothing is paid. The \
      lines that were refused are printed, with the reason. Run the command again after an \
      interruption: no payment is made twice, because each has its id. If the file has no ids, \
      --ids NAME first writes a copy with ids, FILE.with-ids, and pays that; use the copy from \
      then on. --timeout is the limit for each request. PaymentFiles.md says how files are read.

      Exit codes: 0 the payment is on stable storage on a majority; 1 refused, with the node's \
      message; 2 no definite answer in time: run the command again with the printed --id; 64 the \
      command line is invalid, or the file is ambiguous or cannot be read; 74 made, but standard \
      output could not be written.

      Examples: syncpay pay --from alice --to bob --amount 150.75
        syncpay pay --file salaries.csv --ids salaries-2026-12
        syncpay pay --file payouts.csv --from shop --column receiver=Payee --dry-run
      """)

  @OptionGroup var nodes: NodeOptions

  @Option(
    name: .customLong("from"), help: "The account that pays; with --file, where it names none.")
  var sender: String?

  @Option(name: .customLong("to"), help: "The account that is paid.")
  var receiver: String?

  @Option(parsing: .unconditional, help: "The amount in digits: 150.75.")
  var amount: String?

  @Option(help: "The currency's ISO 4217 code; default: USD. With --file, where it names none.")
  var currency: String?

  @Option(help: "The transaction id, to send an earlier payment again.")
  var id: String?

  @Option(help: "A text stored with the payment.")
  var reference: String?

  @Option(help: "Make the payments of this file; - for standard input.")
  var file: String?

  @Option(help: "The decimal mark of amounts, if one like 1.250 is ambiguous.")
  var decimalMark: DecimalMark?

  @OptionGroup(title: "With --file") var fileOptions: FileOptions

  mutating func validate() throws {
    currency = currency.map { NameText.trimmed($0).uppercased() }
    guard file == nil else {
      guard [receiver, amount, id, reference].allSatisfy({ $0 == nil }) else {
        throw ValidationError("with --file, the file says what is paid.")
      }
      return
    }
    if let option = fileOptions.given {
      throw ValidationError("\(option) is for payments of a --file.")
    }
    guard sender != nil, receiver != nil, let amount else {
      throw ValidationError("name --from, --to and --amount, or a --file.")
    }
    guard !amount.hasPrefix("-") else {
      throw ValidationError("the amount must be positive; to pay back, swap --from and --to.")
    }
    _ = try number(amount)
  }

  /// A typed amount as a JSON number.
  private func number(_ typed: String) throws -> String {
    guard let amount = AmountText(Array(typed.utf8)) else {
      throw ValidationError("--amount must be digits such as 150.75; it is '\(typed)'.")
    }
    do {
      let number = try amount.number(in: currency ?? Currency.usd.code, mark: decimalMark)
      return String(decoding: number, as: UTF8.self)
    } catch {
      throw ValidationError(error.message)
    }
  }

  func perform() async throws {
    if let file {
      var reading = try fileOptions.reading()
      (reading.sender, reading.currency, reading.decimalMark) = (sender, currency, decimalMark)
      return try await PayFile(path: file, options: fileOptions, reading: reading, nodes: nodes)
        .run()
    }
    guard let sender, let receiver, let amount = try amount.map(number) else { return }
    let order = PaymentOrder(
      id: id ?? TransactionID.random().text, sender: sender, receiver: receiver, amount: amount,
      currency: currency, reference: reference)
    _ = try nodes.addresses()
    if id == nil {
      Terminal.note("Transaction id: \(order.id) (send it again with --id: it is paid once)")
    }
    let interruption = Interruption.onEnd { [id = order.id] in
      Terminal.complain(
        "interrupted; the payment may or may not have been made. Run the same command again"
          + " with --id \(id): it is made at most once.")
    }
    defer { Interruption.forget(interruption) }
    let (result, tries) = try await nodes.withClient { client in
      let start = ContinuousClock.now
      let view = try await nodes.reachOne(client)
      guard !view.nodes.isEmpty else {
        return (PaymentResult.undecided(reason: view.silence, mayBeMade: false), tries: 0)
      }
      let left = nodes.timeoutDuration - (ContinuousClock.now - start)
      var payer = Payer(client: client, nodes: view.nodes, policy: RetryPolicy(total: left))
      payer.refresh = { [nodes] left in
        let again = try? await nodes.reach(client, within: left)
        return again.flatMap { $0.isSameCluster(as: view) ? $0.nodes : nil } ?? []
      }
      return await payer.pay(order)
    }
    switch result {
    case .acknowledged(let answer):
      let id = order.id
      Terminal.cleanUp.withLock { $0 = { Terminal.complain("the payment \(id) was made.") } }
      show(answer, order, tries: tries)
    case .refused(let answer):
      if nodes.format == .json { Terminal.line(answer.text.printable) }
      throw CommandFailure(.refused, "\(order.id) was refused: \(answer.sentence)")
    case .undecided(let reason, mayBeMade: false):
      let why =
        tries == 0 ? "no node answers (\(reason))" : "no node took it in \(tries) tries (\(reason))"
      throw CommandFailure(
        .unreachable,
        id == nil
          ? "the payment was not made: \(why)."
          : "this command did not make the payment: \(why). An earlier one with the id \(order.id) "
            + "may have: run it again for a definite answer; it is made at most once.")
    case .undecided(let reason, mayBeMade: true):
      throw CommandFailure(
        .unreachable,
        """
        no definite answer after \(tries) tries (\(reason)). The payment may or may not have been \
        made. Run the same command again with --id \(order.id): it is made at most once.
        """)
    }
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
