import Bytes
import Ledger
import LedgerModel
import LedgerRecords
import Testing

@Suite struct UnopenedAccountsTests {
  private func pay(_ sender: String, _ receiver: String, _ more: String = "") -> String {
    "'type':'payment','sender':'\(sender)','receiver':'\(receiver)','amount':5\(more)"
  }

  private func open(_ name: String, _ more: String = "") -> String {
    "'type':'open_account','account':'\(name)'\(more)"
  }

  private func set(_ rules: AccountRules, in ledger: inout Wallets) throws {
    try ledger.pair.apply(
      records(rules.values.map { .policy(PolicyChange(stamp: stamp(), key: $0, value: $1)) }))
  }

  /// The bank and the shop are opened, and Alice has paid 5 to Bob.
  private func books() throws -> Wallets {
    var ledger = try Wallets(level: 10)
    try set(.safe, in: &ledger)
    try ledger.send(open("bank", ",'floor':'unlimited'"))
    try ledger.send(open("shop"))
    #expect(try ledger.send(pay("alice", "bob"), id: "first") == "5")
    return ledger
  }

  @Test(arguments: ["", ",'force':true"])
  func `an opened account trades only with opened ones`(force: String) throws {
    var ledger = try books()
    for other in ["bob", "nobody"] {
      #expect(try ledger.send(pay(other, "shop", force)) == "unknown_account of sender")
      #expect(try ledger.send(pay("bank", other, force)) == "unknown_account of receiver")
    }
    #expect(try ledger.send(pay("shop", "bank")) == "insufficient_funds")
    #expect(try ledger.send(pay("alice", "bob", force)) == "5")
  }

  @Test func `an opened name is not created in another currency`() throws {
    var ledger = try books()
    let euros = ",'currency':'EUR'"
    #expect(try ledger.send(pay("bob", "shop", euros)) == "unknown_account of receiver")
    let group = "'type':'group','operations':[{\(open("bob"))},{\(pay("bob", "eve", euros))}]"
    #expect(try ledger.send(group) == "unknown_account of sender at 1")
    #expect(try ledger.send(pay("bob", "eve", euros)) == "5")
  }

  @Test(arguments: ["open_account", "change_account"])
  func `an adoption lets earlier operations end, but brings in no new money`(type: String) throws {
    var ledger = try books()
    for id in ["one", "two", "three"] {
      try ledger.send("'type':'hold','sender':'alice','receiver':'bob','amount':2", id: id)
    }
    #expect(try ledger.send("'type':'\(type)','account':'bob','floor':0") == "")
    #expect(try ledger.send(open("bob")) == "account_exists")
    #expect(try ledger.send(pay("alice", "bob")) == "unknown_account of sender")
    for more in ["'type':'adjust_hold'", "'type':'capture','force':true"] {
      #expect(try ledger.send(more + ",'hold':'one','amount':3") == "unknown_account of sender")
    }
    #expect(try ledger.send("'type':'capture','hold':'two'") == "2")
    #expect(try ledger.send("'type':'void','hold':'three'") == "2")
    #expect(try ledger.send("'type':'refund','payment':'first','amount':2") == "2")
    #expect(try ledger.send(pay("bob", "shop")) == "5")
  }

  @Test func `an adoption keeps a freeze, and a freeze adopts nothing`() throws {
    var ledger = try books()
    try ledger.send("'type':'change_account','account':'bob','state':'frozen','floor':null")
    #expect(try ledger.send(pay("bob", "shop")) == "unknown_account of sender")
    try ledger.send(open("bob"))
    #expect(try ledger.send(pay("bob", "shop")) == "account_frozen of sender")
  }

  @Test func `the accounts from before level 10 count as opened`() throws {
    var ledger = try Wallets(level: 9)
    try ledger.send(pay("alice", "bob"))
    #expect(try ledger.send(open("bob")) == "account_exists")
    try ledger.raise(to: 10)
    try ledger.send(pay("alice", "eve"))
    try set(.safe, in: &ledger)
    #expect(try ledger.send(pay("alice", "bob")) == "insufficient_funds")
    #expect(try ledger.send(pay("bob", "eve")) == "unknown_account of receiver")
    #expect(try ledger.send(pay("bob", "alice")) == "5")
  }

  @Test(arguments: 1...6 as ClosedRange<UInt64>)
  func `the ledger agrees with the model, with credentials and across restarts`(seed: UInt64) throws
  {
    var pair = LedgerAndModel(seed: seed)
    var batches = RandomBatches(seed: seed)
    let log = LoggedRecords()
    pair.log = log
    batches.hasSafeRules = true
    batches.refers = true
    batches.widens = seed % 3 == 0
    batches.accountCount = 5
    for round in 0..<150 {
      if round % 6 == 0 { pair.ledger = try LedgerState(pieces: pair.ledger.pieces()) }
      pair.ledger.readOriginals(from: log)
      try pair.apply(try batches.next(countMax: 30) + pair.passTime(using: &batches.random))
    }
    try pair.compare()
    let codes = Set(pair.model.events.map(\.code))
    #expect(codes.isSuperset(of: [.applied, .unknownAccount, .accountExists]))
  }
}
