import TerminalKit
import SyncpayClient
import ArgumentParser
import LedgerRecords
import PlainText

/// `syncpay balance`: the balances of accounts.
struct BalanceCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "balance",
    abstract: "Show the balances of accounts.",
    discussion: Help.text(
      example: "syncpay balance alice bob",
      """
      Without an argument: all accounts. Amounts are printed with the digits that the node sent. \
      The available amount is the balance without the money that holds have reserved.

      A balance includes everything that was acknowledged before the request, whichever node \
      responds. Without a majority no node can guarantee that; --consistency local then shows the \
      node's own state.

      With --format json: one object per balance, each on its own line.
      """,
      page: "API"))

  @OptionGroup var reading: ReadOptions

  @Option(help: "Only balances in this currency.", transform: { $0.uppercased() })
  var currency: String?

  @Argument(help: "The accounts; default: all.")
  var accounts: [String] = []

  func perform() async throws {
    let rows: [LedgerAccount] = try await reading.withLedger { ledger in
      guard !accounts.isEmpty else {
        return try await ledger.accounts(currency: currency).reduce(into: []) { $0.append($1) }
          .sorted { $0.currency < $1.currency }
      }
      var rows: [LedgerAccount] = []
      for name in accounts.map(NameText.trimmed) {
        let found: [LedgerAccount] = try await ledger.accounts(named: [name], currency: currency)
        rows += found
        // The list omits a name that the client may not read, and the single read refuses it.
        if found.isEmpty, try await ledger.account(name, currency: currency) == nil {
          Terminal.note(
            "There is no account \(name)\(currency.map { " in \($0)" } ?? "").".printable)
        }
      }
      return rows
    }
    var table = TextTable([
      .init("account"), .init("cur"), .init("balance", .right), .init("available", .right),
    ])
    for row in rows {
      let cells: [String] = [
        row.name, row.currency, "\(row.sums.balance)", "\(row.sums.available)",
      ]
      guard reading.nodes.format == .json else {
        table.add(cells)
        continue
      }
      let fields = zip(["account", "currency", "balance", "available"], cells)
      Terminal.data(JSONDocument(present: fields.map { ($0, .string($1)) }).description)
    }
    if reading.nodes.format == .table { Terminal.show(table) }
  }
}
