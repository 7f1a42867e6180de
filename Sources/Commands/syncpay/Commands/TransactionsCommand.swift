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
      let reader = Reader(client: client, nodes: current, timeout: nodes.timeoutDuration)
      var next = cursor
      var shown = 0
      // A page may have fewer payments than its limit, or none, if few match the filters.
      repeat {
        let room = all ? TransactionPage.limitMax : min(limit - shown, TransactionPage.limitMax)
        let page = TransactionPage(
          try await reader.get("/transactions", query(cursor: next, limit: room)))
        if !page.transactions.isEmpty || page.nextCursor == nil {
          show(page, isFirst: shown == 0)
        }
        shown += page.transactions.count
        next = try page.cursor(after: next)
      } while next != nil && (all || shown < limit)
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

  private func query(cursor: String?, limit: Int) -> [(String, String?)] {
    filter.query + [
      ("limit", String(limit)), ("cursor", cursor), ("order", newest ? "desc" : nil),
      ("consistency", consistency.rawValue),
    ]
  }

  private func show(_ page: TransactionPage, isFirst: Bool) {
    guard nodes.format == .table else {
      for transaction in page.transactions { Terminal.data(transaction.description) }
      return
    }
    // Only the first page has titles, so a date says what it is.
    let dates: [String] = page.transactions.map {
      $0["value_date"]?.text.map { "dated \($0)" } ?? ""
    }
    let isDated: Bool = dates.contains { !$0.isEmpty }
    var table = TextTable(
      [
        .init("time", widthMin: 30), .init("transaction", widthMin: 30),
        .init("sender", widthMin: 12), .init("receiver", widthMin: 12),
        .init("amount", .right, widthMin: 12), .init("cur", widthMin: 3), .init("node"),
        .init("sequence", .right),
      ] + (isDated ? [.init("")] : []))
    for (transaction, date) in zip(page.transactions, dates) {
      table.add(Self.row(transaction) + (isDated ? [date] : []))
    }
    Terminal.show(table, withTitles: isFirst)
  }

  private static func row(_ transaction: JSONDocument) -> [String] {
    let time = transaction["timestamp"]?.text ?? "-"
    let event = transaction["event"]
    return [
      Self.utc(time),
      transaction["transaction_id"]?.text ?? transaction["id"]?.text ?? "-",
      transaction["sender"]?.text ?? "-", transaction["receiver"]?.text ?? "-",
      transaction["amount"]?.text ?? "-", transaction["currency"]?.text ?? "-",
      transaction["processed_by"]?.text ?? "-",
      event?["sequence"]?.text ?? transaction["sequence"]?.text ?? "-",
    ]
  }

  /// Converts seconds since 1970, as nodes write times, to RFC 3339.
  static func utc(_ seconds: String) -> String {
    (try? TimeText.nanoseconds(seconds)).map { TimeText.text(nanoseconds: $0) } ?? seconds
  }
}
