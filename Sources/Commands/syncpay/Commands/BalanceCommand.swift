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

  @OptionGroup var nodes: NodeOptions

  @Option(help: "How recent the response must be: linearizable or local.")
  var consistency: Consistency = .linearizable

  @Option(help: "Only balances in this currency.", transform: { $0.uppercased() })
  var currency: String?

  @Argument(help: "The accounts; default: all.")
  var accounts: [String] = []

  func perform() async throws {
    let rows = try await nodes.read { reader in
      guard !accounts.isEmpty else { return try await all(reader) }
      var rows: [LedgerRow] = []
      for typed in accounts {
        let account = NameText.trimmed(typed)
        let found = try await balances(of: account, reader)
        if found.isEmpty {
          let place = currency.map { " in \($0)" } ?? ""
          Terminal.note("There is no account \(account)\(place).".printable)
        }
        rows += found
      }
      return rows
    }
    switch nodes.format {
    case .table: Terminal.show(Self.table(rows))
    case .json: for row in rows { Terminal.data(row.json.description) }
    }
  }

  private func isWanted(_ row: LedgerRow) -> Bool { currency ?? row.currency == row.currency }

  private func all(_ reader: Reader) async throws -> [LedgerRow] {
    var (rows, cursor) = ([LedgerRow](), String?.none)
    repeat {
      let page = try await reader.get(
        "/v1/accounts",
        [
          ("currency", currency), ("cursor", cursor), ("limit", "\(TransactionPage.limitMax)"),
          ("consistency", consistency.rawValue),
        ])
      rows += LedgerRow.all(in: page)
      cursor = try TransactionPage(page).cursor(after: cursor)
    } while cursor != nil
    return rows.sorted { $0.currency < $1.currency }
  }

  private func balances(of account: String, _ reader: Reader) async throws -> [LedgerRow] {
    var rows: [LedgerRow] = []
    for row in try await reader.ledger(account: account, consistency)
    where row.account == account && isWanted(row) {
      let answer = try await reader.answer(
        "/v1/accounts/" + account.queryEncoded,
        [("currency", row.currency), ("consistency", consistency.rawValue)], or: [404])
      rows.append(answer.isSuccess ? answer.body.map(LedgerRow.init) ?? row : row)
    }
    return rows
  }

  static func table(_ rows: [LedgerRow]) -> TextTable {
    var table = TextTable([
      .init("account"), .init("cur"), .init("balance", .right), .init("available", .right),
    ])
    for row in rows { table.add([row.account, row.currency, row.balance, row.available ?? "-"]) }
    return table
  }
}

extension Reader {
  /// The balances of one account, or of all accounts; reads all pages if the node sends pages.
  func ledger(
    account: String?, _ consistency: Consistency = .linearizable
  ) async throws -> [LedgerRow] {
    var rows: [LedgerRow] = []
    var cursor: String?
    repeat {
      let body = try await get(
        "/get_ledger",
        [("account", account), ("cursor", cursor), ("consistency", consistency.rawValue)])
      rows += LedgerRow.all(in: body)
      let next = body["next_cursor"]?.text
      guard next != cursor else { break }
      cursor = next
    } while cursor != nil
    return rows
  }
}

extension LedgerRow {
  fileprivate var json: JSONDocument {
    [
      "account": .string(account),
      "currency": .string(currency),
      "balance": .string(balance),
      "available": available.map { .string($0) } ?? .null,
    ]
  }
}
