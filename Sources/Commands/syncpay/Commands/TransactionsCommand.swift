import TerminalKit
import SyncpayClient
import ArgumentParser
import CommandKit
import HybridTime
import PlainText

/// Which payments a command concerns.
struct TransactionFilter: ParsableArguments {
  @Option(help: "Only payments this account sent or received.")
  var account: String?

  @Option(help: "Only payments at this time or later.")
  var from: String?

  @OptionGroup var end: PeriodEnd

  @Option(help: "Only payments that this node received (its name).")
  var by: String?

  func validate() throws {
    for time in [from, end.text] {
      guard let time else { continue }
      do { _ = try TimeText.nanoseconds(time) } catch {
        throw ValidationError(error.sentence(time) + ".")
      }
    }
  }

  /// The parameters of `GET /transactions`.
  var query: [(String, String?)] {
    [("account", account), ("node", by), ("from", from), ("to", end.text)]
  }
}

/// `syncpay transactions`: lists recorded payments, page by page.
struct TransactionsCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "transactions",
    abstract: "List recorded payments.",
    discussion: Help.text(
      example: "syncpay transactions --account alice --from 2024-09-23 --all",
      """
      Lists at most --limit payments, or all with --all. If there are more, the cursor that \
      continues the list, with the same filters and order, is printed on standard error.

      Times are seconds since 1970 (1727123456.789) or ISO 8601 (2024-09-23, \
      2024-09-23T20:30:56.789Z, UTC when no offset is given).

      With --format json: one transaction per line, as the node sent it.
      """,
      page: "API"))

  @OptionGroup var nodes: NodeOptions

  @OptionGroup var filter: TransactionFilter

  @Option(help: "How recent the response must be: local or linearizable.")
  var consistency: Consistency = .linearizable

  @Option(help: "Maximum number of payments.")
  var limit: Int = 50

  @Flag(help: "All payments.")
  var all = false

  @Flag(help: "Newest payments first.")
  var newest = false

  @Option(help: "Continue an earlier list at this cursor.")
  var cursor: String?

  func validate() throws {
    guard limit > 0 else { throw ValidationError("--limit must be at least 1.") }
  }

  func perform() async throws {
    try await nodes.withClient { client in
      let view = try await nodes.reach(client)
      guard !view.nodes.isEmpty else { throw CommandFailure.silent(view) }
      let current: [NodeAddress] = await Self.current(among: view.nodes, client)
      var shown = 0
      let query: LedgerClient.Query = filter.query + [("order", newest ? "desc" : nil)]
      let next: String? = try await nodes.ledger(client, current, consistency).forEachPage(
        of: "transactions", at: "/transactions", query, after: cursor, limit: all ? .max : limit
      ) { (payments: [WithJSON<PaymentResponse>], page) in
        // A page may have fewer payments than its limit, or none, if few match the filters.
        if !payments.isEmpty || page["next_cursor"] == .null { show(payments, isFirst: shown == 0) }
        shown += payments.count
        return true
      }
      if nodes.format == .table {
        Terminal.note(
          "\(shown) payment\(shown == 1 ? "" : "s")\(next == nil ? "" : ", and there may be more")."
        )
      }
      if shown == 0 { Terminal.noteEmptyPeriod(filter.query) }
      if let next { Terminal.note("More: --cursor \(next.printable)") }
    }
  }

  /// Skips the first nodes if a restore has made them outdated, unless all are, and warns of them.
  private static func current(among nodes: [NodeAddress], _ client: NodeClient) async
    -> [NodeAddress]
  {
    for (place, node) in nodes.enumerated() {
      let readiness: Answer? = try? await client.send(
        .get("/readyz"), to: node, within: .seconds(1))
      guard readiness?.body?["code"]?.text == "outdated" else { return Array(nodes[place...]) }
      Terminal.complain(
        "warning: \(node.name) is outdated, and has payments that a restore has abandoned."
          + (place == nodes.count - 1
            ? " This list is not that of the live ledger." : " It is not used."))
    }
    return nodes
  }

  private func show(_ payments: [WithJSON<PaymentResponse>], isFirst: Bool) {
    guard nodes.format == .table else {
      for payment in payments { Terminal.data(payment.json.description) }
      return
    }
    // Only the first page has titles, so a date says what it is.
    let dates: [String] = payments.map { $0.value.valueDate.map { "dated \($0)" } ?? "" }
    let isDated: Bool = dates.contains { !$0.isEmpty }
    var table = TextTable(
      [
        .init("time", widthMin: 30), .init("transaction", widthMin: 30),
        .init("sender", widthMin: 12), .init("receiver", widthMin: 12),
        .init("amount", .right, widthMin: 12), .init("cur", widthMin: 3), .init("node"),
        .init("sequence", .right),
      ] + (isDated ? [.init("")] : []))
    for (payment, date) in zip(payments.map(\.value), dates) {
      let seconds: String = payment.timestamp.text
      let time: String? = (try? TimeText.nanoseconds(seconds)).map {
        TimeText.text(nanoseconds: $0)
      }
      table.add(
        [
          time ?? seconds, payment.transactionID, payment.sender, payment.receiver, payment.amount,
          payment.currency, payment.processedBy, "\(payment.event.sequence)",
        ] + (isDated ? [date] : []))
    }
    Terminal.show(table, withTitles: isFirst)
  }
}
