import ArgumentParser
import CommandKit
import LedgerRecords
import PlainText

/// `syncpay balance`: the balances of accounts.
struct BalanceCommand: OperatorCommand {
  static let configuration = CommandConfiguration(
    commandName: "balance",
    abstract: "Show the balances of accounts.",
    discussion: """
      Without an argument: all accounts. Amounts are printed with the digits that the node sent.

      A balance includes everything that was acknowledged before the request, whichever node \
      answers. Without a majority no node can guarantee that; --consistency local then shows the \
      node's own state.

      With --format json: one object per balance, each on its own line.

      Example: syncpay balance alice bob
      """)

  @OptionGroup var nodes: NodeOptions

  @Option(help: "How recent the answer must be: linearizable or local.")
  var consistency: Consistency = .linearizable

  @Argument(help: "The accounts; default: all.")
  var accounts: [String] = []

  func perform() async throws {
    let rows = try await nodes.read { reader in
      guard !accounts.isEmpty else { return try await reader.ledger(account: nil, consistency) }
      var rows: [LedgerRow] = []
      for typed in accounts {
        let account = NameText.trimmed(typed)
        let found = try await reader.ledger(account: account, consistency).filter {
          $0.account == account
        }
        if found.isEmpty { Terminal.note("\(account.printable) has no entries.") }
        rows += found
      }
      return rows
    }
    switch nodes.format {
    case .table: Terminal.show(Self.table(rows))
    case .json: for row in rows { Terminal.data(row.json.description) }
    }
  }

  static func table(_ rows: [LedgerRow]) -> TextTable {
    var table = TextTable([.init("account"), .init("cur"), .init("balance", .right)])
    for row in rows { table.add([row.account, row.currency, row.balance]) }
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
    ]
  }
}
