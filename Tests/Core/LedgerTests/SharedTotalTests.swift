import Bytes
import HybridTime
import Ledger
import LedgerModel
import LedgerRecords
import Testing

/// A ledger of feature level 9 and its model, which take one request at a time.
struct Wallets: ~Copyable {
  var pair = LedgerAndModel(seed: 1)
  /// Whether the ledger is loaded from a snapshot before each request.
  var restarts = true
  private var count = 0

  init(level: Int64 = 9) throws {
    pair.log = LoggedRecords()
    try raise(to: level)
  }

  mutating func raise(to level: Int64) throws {
    try pair.apply(
      records([.policy(PolicyChange(stamp: stamp(), key: .featureLevel, value: level))]))
  }

  /// Applies a request. Returns what each posting moved or held, or the code.
  @discardableResult
  mutating func send(_ request: String, id: String? = nil) throws -> String {
    if restarts { pair.ledger = try LedgerState(pieces: pair.ledger.pieces()) }
    if let log = pair.log { pair.ledger.readOriginals(from: log) }
    count += 1
    var writer = ByteWriter()
    try operation(request, id: id ?? "\(count)").encode(stamp: stamp(), into: &writer)
    try pair.apply(writer.bytes)
    try pair.compare()
    let event = try #require(pair.model.events.last)
    guard event.code == .applied else {
      return event.code.name + (event.faulty.map { " of \($0.name)" } ?? "")
        + (event.member.map { " at \($0)" } ?? "")
    }
    return pair.ledger.entries.filter { $0.entry.side == .credit }
      .map { "\($0.entry.statedUnits / 100)" }.joined(separator: " ")
  }

  func sums(_ name: String) -> AccountSums? {
    pair.ledger.state(of: AccountKey(name: Array(name.utf8), currency: .usd))?.sums
  }
}

@Suite struct SharedTotalTests {
  private func group(_ total: String, _ legs: String...) -> String {
    "'type':'group','total':'\(total)','operations':[\(legs.map { "{\($0)}" }.joined(separator: ","))]"
  }

  private func leg(_ type: String, _ sender: String, to: String = "shop", _ more: String = "")
    -> String
  {
    "'type':'\(type)','sender':'\(sender)','receiver':'\(to)','amount':'rest'\(more)"
  }

  private func capture(_ member: Int, _ more: String = ",'final':false") -> String {
    "'type':'capture','hold':'order','member':\(member),'amount':'rest'\(more)"
  }

  private func refund(_ id: String, _ member: Int) -> String {
    "'type':'refund','payment':'\(id)','member':\(member),'amount':'rest'"
  }

  private let balancing = ",'balancing':'sender'"

  /// Ann has 30 of credit and 100 in cash.
  private func ann() throws -> Wallets {
    var wallets = try Wallets()
    for (name, amount) in [("promo", 30), ("cash", 100)] {
      try wallets.send("'type':'open_account','account':'\(name)','floor':0")
      try wallets.send("'type':'payment','sender':'bank','receiver':'\(name)','amount':\(amount)")
    }
    return wallets
  }

  private func order(_ total: String) -> String {
    group(total, leg("hold", "promo", balancing), leg("hold", "cash"))
  }

  @Test func `sources are spent in order, and other legs do not count`() throws {
    var ann = try ann()
    let fee = "'type':'payment','sender':'cash','receiver':'fees','amount':1"
    func pay(_ total: String, _ first: String = "", _ last: String = "") -> String {
      group(total, leg("payment", "promo", balancing + first), fee, leg("payment", "cash", last))
    }
    #expect(try ann.send(pay("130")) == "insufficient_funds at 2")
    #expect(try ann.send(pay("130", "", balancing)) == "total_not_reached")
    #expect(try ann.send(pay("5")) == "5 1 0")
    #expect(try ann.send(pay("5", ",'amount_max':0")) == "0 1 5")
    #expect(try ann.send(pay("15", ",'amount_max':'10'")) == "10 1 5")
    #expect(try ann.send(pay("50", "", ",'amount_max':1")) == "total_not_reached")
    #expect(try ann.send(pay("50")) == "15 1 35")
    #expect(try ann.send(pay("1.001")) == "amount_too_precise of total at 0")
    #expect(
      try ann.send(pay("1", ",'amount_max':0.001")) == "amount_too_precise of amount_max at 0")
    #expect(try ann.send(pay("1", "", ",'currency':'EUR'")) == "currency_differs at 2")
  }

  @Test func `one repayment fills fees, then interest, then principal`() throws {
    var ann = try ann()
    for (name, amount) in [("fees", 2), ("interest", 5), ("principal", 90)] {
      try ann.send("'type':'payment','sender':'\(name)','receiver':'bank','amount':\(amount)")
    }
    let legs = ["fees", "interest", "principal"].map {
      leg("payment", "cash", to: $0, ",'balancing':'receiver'")
    }
    #expect(try ann.send(group("20", legs[0], legs[1], legs[2])) == "2 5 13")
    #expect(try ann.send(group("78", legs[0], legs[1], legs[2])) == "total_not_reached")
  }

  @Test func `every cent returns to its source`() throws {
    var ann = try ann()
    #expect(try ann.send(order("80"), id: "order") == "30 50")
    #expect(try ann.send(group("35", capture(0), capture(1)), id: "first") == "30 5")
    #expect(try ann.send(group("46", capture(0), capture(1))) == "total_not_reached")
    #expect(try ann.send(group("20", capture(0), capture(1)), id: "second") == "0 20")
    #expect(try ann.send("'type':'void','hold':'order','member':1") == "25")
    #expect(try ann.send(group("1", capture(0), capture(1))) == "hold_voided at 1")
    let all = [refund("second", 1), refund("second", 0), refund("first", 1), refund("first", 0)]
    #expect(try ann.send(group("22", all[0], all[1], all[2], all[3])) == "20 0 2 0")
    #expect(try ann.send(group("34", all[0], all[1], all[2], all[3])) == "total_not_reached")
    #expect(try ann.send(group("33", all[0], all[1], all[2], all[3])) == "0 0 3 30")
    #expect(ann.sums("promo")?.available == 3000 && ann.sums("cash")?.available == 10_000)
  }

  @Test func `a final capture of nothing releases its hold, and a forced one takes all`() throws {
    var ann = try ann()
    try ann.send(order("80"), id: "order")
    #expect(try ann.send(group("10", capture(0, ""), capture(1, ""))) == "10 0")
    #expect(ann.sums("promo")?.available == 2000 && ann.sums("cash")?.available == 10_000)
    #expect(try ann.send(group("200", capture(0), capture(1, ",'force':true"))) == "0 200")
  }

  @Test func `a retry has the same total and the same caps, as numbers`() throws {
    var ann = try ann()
    func pay(_ total: String, _ cap: String) -> String {
      group(total, leg("payment", "cash", ",'amount_max':\(cap)"))
    }
    #expect(try ann.send(pay("8.00", "9"), id: "x") == "8")
    #expect(try ann.send(pay("8", "'9.0'"), id: "x") == "duplicate")
    for other in [pay("8.01", "9"), pay("8", "10"), pay("8", "null")] {
      #expect(try ann.send(other, id: "x") == "transaction_id_reused")
    }
  }

  @Test func `a request needs both a total and a leg that shares it`() throws {
    let rest = leg("hold", "a")
    let plain = "'type':'payment','sender':'a','receiver':'b','amount':1"
    let invalid = [
      rest, capture(0), refund("x", 0), "'type':'group','operations':[{\(rest)}]",
      group("1", plain),
      group("0", rest), group("-1", rest), group("1", rest, plain + ",'amount_max':1"),
      group("1", rest + ",'amount_max':-1"), group("1000000.01", capture(0), rest),
      group("1", "'type':'adjust_hold','hold':'h','amount':'rest'"),
    ]
    for request in invalid {
      #expect(throws: OperationError.self, "\(request)") { try operation(request) }
    }
    for request in [group("1000000", rest), group("1e20", capture(0), refund("x", 0))] {
      #expect(throws: Never.self) { try operation(request) }
    }
  }
}
