import Bytes
import Ledger
import LedgerModel
import LedgerRecords
import Testing

@Suite struct UndoTests {
  private func transfer(_ type: String, _ sender: String, _ receiver: String, _ amount: Int = 1)
    -> String
  { "'type':'\(type)','sender':'\(sender)','receiver':'\(receiver)','amount':\(amount)" }

  private func group(_ legs: [String]) -> String {
    "'type':'group','operations':[\(legs.map { "{\($0)}" }.joined(separator: ","))]"
  }

  private func states(_ books: borrowing Wallets) -> [AccountKey: AccountState?] {
    var all: [AccountKey: AccountState?] = [:]
    for account in books.pair.ledger.balances() {
      let key = AccountKey(name: account.name, currency: account.currency)
      all[key] = books.pair.ledger.state(of: key)
    }
    return all
  }

  @Test func `a rejected group leaves no trace in any account`() throws {
    var books = try Wallets(level: 10)
    // A snapshot would hide what an undo has left behind.
    books.restarts = false
    let limit = "'spending_limits':[{'amount':500,'per':'day','restore_released':true}]"
    try books.send("'type':'open_account','account':'card',\(limit)")
    try books.send(transfer("hold", "card", "shop", 7), id: "order")
    // There are more accounts than a linear search takes, and each kind of change.
    let legs =
      [
        "'type':'capture','hold':'order','amount':3", transfer("hold", "card", "shop"),
        "'type':'open_account','account':'shop','ceiling':90",
        "'type':'open_account','account':'new',\(limit)",
      ] + (0..<12).map { transfer($0 % 2 == 0 ? "payment" : "hold", "new", "wallet/\($0)") } + [
        transfer("payment", "wallet/10", "shop"),
        "'type':'change_account','account':'card','state':'frozen','spending_limits':[]",
      ]
    let before = states(books)

    let rejected = group(legs + [transfer("payment", "card", "shop")])
    #expect(try books.send(rejected) == "account_frozen of sender at 18")
    #expect(states(books) == before)

    // Other accounts get the numbers of the removed ones, and inherit nothing from them.
    #expect(try books.send(transfer("payment", "x", "y", 900)) == "900")
    try books.send(group(legs), id: "again")
    #expect(states(books).count == before.count + 15)
    try books.pair.compare()
  }

  @Test func `an adoption that is undone does not reserve the name`() throws {
    var books = try Wallets(level: 10)
    books.restarts = false
    try books.pair.apply(
      records(
        AccountRules.safe.values.map { .policy(PolicyChange(stamp: stamp(), key: $0, value: $1)) }))
    try books.send(transfer("payment", "alice", "bob"))
    let legs = ["bob", "carol"].map { "'type':'open_account','account':'\($0)'" }
    #expect(try books.send(group(legs + [legs[0]])) == "account_exists at 2")
    #expect(try books.send(transfer("payment", "bob", "carol") + ",'currency':'EUR'") == "1")
  }
}
