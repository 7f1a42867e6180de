import Bytes
import HybridTime
import Ledger
import LedgerModel
import LedgerRecords
import Testing

extension Wallets {
  /// The periods of the account `a`, each with what it has spent.
  fileprivate var spent: String {
    let state = pair.ledger.state(of: AccountKey(name: Array("a".utf8), currency: .usd))
    return (state?.allowances?.all ?? []).map { "\($0.limit.period.name) \($0.spent / 100)" }
      .joined(separator: ", ")
  }

  fileprivate mutating func move(to day: String, era: UInt32 = 0) throws {
    let start = try #require(Day(text: day.utf8)).start
    pair.now.reading.rawNanoseconds = start + 1 - pair.now.reading.correctionNanoseconds
    pair.now.hybrid.era = era
  }

  fileprivate mutating func limit(_ fields: String) throws {
    try send("'type':'change_account','account':'a',\(fields)")
  }

  @discardableResult
  fileprivate mutating func hold(_ amount: Int, _ id: String, _ more: String = "") throws -> String
  {
    try send("'type':'hold','sender':'a','receiver':'b','amount':\(amount)\(more)", id: id)
  }

  fileprivate mutating func adjust(_ id: String, to amount: Int) throws {
    try send("'type':'adjust_hold','hold':'\(id)','amount':\(amount)")
  }

  fileprivate mutating func void(_ id: String) throws { try send("'type':'void','hold':'\(id)'") }
}

@Suite struct SeveralLimitsTests {
  private func list(_ periods: String..., restores: Bool = true) -> String {
    let all = periods.map { "{'amount':500,'per':'\($0)','restore_released':\(restores)}" }
    return "'spending_limits':[\(all.joined(separator: ","))]"
  }

  private func card(_ limits: String, level: Int64 = 9) throws -> Wallets {
    var card = try Wallets(level: level)
    try card.move(to: "2027-03-02")
    try card.send("'type':'open_account','account':'a',\(limits)")
    return card
  }

  @Test func `an operation must fit all limits, and its rejection names the periods`() throws {
    var card = try card("'spending_limits':[{'amount':70,'per':'year'},{'amount':50,'per':'day'}]")
    try card.hold(40, "first")
    try card.move(to: "2027-12-31")
    for (amount, periods) in [(31, "per year"), (51, "per day and per year")] {
      var writer = ByteWriter()
      try operation(
        "'type':'payment','sender':'a','receiver':'b','amount':\(amount)",
        id: periods.filter(\.isLetter)
      )
      .encode(stamp: stamp(), into: &writer)
      var copy = try LedgerState(pieces: card.pair.ledger.pieces())
      var outcomes: [Outcome] = []
      let batch = BatchContext(
        firstSequence: copy.lastSequence.next, count: 1, hash: .zero, stamp: card.pair.now,
        startsSegment: false)
      try copy.apply(batch, records: writer.bytes.span.bytes, outcomes: &outcomes)
      let stored = outcomes[0].rejection.flatMap { Rejection(storedWord: $0.storedWord) }
      #expect(stored?.cause(naming: nil).hasSuffix("its spending limit " + periods) == true)
    }
    try card.send("'type':'payment','sender':'b','receiver':'a','amount':900")
    #expect(try card.hold(99, "rest", ",'balancing':'sender'") == "30")
    try card.move(to: "2028-01-01")
    #expect(try card.hold(50, "new") == "50")
  }

  @Test func `a period that stays keeps what was spent`() throws {
    var card = try card(list("day", "month", "year"))
    try card.hold(10, "h")
    try card.limit(list("week", "month", "year"))
    #expect(card.spent == "week 0, month 10, year 10")
    try card.limit("'spending_limit':{'amount':1,'per':'day'}")
    #expect(card.spent == "day 0, month 10, year 10")
    try card.limit("'spending_limit':{'amount':1,'per':'year'}")
    #expect(card.spent == "month 10, year 10")
    try card.limit("'spending_limit':null")
    #expect(card.spent == "")
  }

  @Test func `a limit gives back what a hold releases, and only once`() throws {
    var card = try card(
      "'spending_limits':[{'amount':500,'per':'day','restore_released':true},{'amount':500,'per':'week'}]"
    )
    try card.hold(100, "h")
    try card.adjust("h", to: 80)
    #expect(card.spent == "day 80, week 100")
    try card.send("'type':'capture','hold':'h','amount':30,'final':false")
    try card.send("'type':'capture','hold':'h','amount':20")
    #expect(card.spent == "day 50, week 100")
    try card.send("'type':'capture','hold':'h','amount':5,'force':true")
    try card.hold(7, "v")
    try card.void("v")
    #expect(card.spent == "day 55, week 112")
  }

  @Test func `it gives back no more than the hold has added to the present period`() throws {
    var card = try card(list("day", "month"))
    try card.hold(100, "h")
    try card.move(to: "2027-03-03")
    try card.hold(40, "other")
    try card.adjust("h", to: 110)
    try card.adjust("h", to: 104)
    #expect(card.spent == "day 44, month 144")
    try card.void("h")
    #expect(card.spent == "day 40, month 40")
  }

  @Test func `a removed limit forgets a hold, even within one group`() throws {
    var card = try card(list("day", "month", restores: false))
    let change = "'type':'change_account','account':'a'"
    let legs = [
      "'type':'hold','sender':'a','receiver':'b','amount':100", "\(change),\(list("month"))",
      "\(change),\(list("day", "month"))",
      "'type':'payment','sender':'a','receiver':'b','amount':9",
      "'type':'void','hold':'g','member':0",
    ]
    try card.send("'type':'group','operations':[{\(legs.joined(separator: "},{"))}]", id: "g")
    #expect(card.spent == "day 9, month 9")
  }

  @Test func `a clock step keeps a hold's share, and a hold of level 8 has none`() throws {
    var card = try card("'spending_limit':{'amount':500,'per':'day'}", level: 8)
    try card.move(to: "2030-01-01")
    try card.hold(30, "old")
    try card.raise(to: 9)
    try card.limit(list("day"))
    try card.hold(100, "h")
    try card.move(to: "2027-03-04", era: 1)
    try card.void("old")
    #expect(card.spent == "day 130")
    try card.void("h")
    #expect(card.spent == "day 30")
  }

  @Test func `a list has one limit for each period`() throws {
    let change = "'type':'change_account','account':'a',"
    for fields in [
      list("day", "day"), list("hour"), list("day") + ",'spending_limit':null",
      "'spending_limits':{}",
      "'spending_limits':[{'amount':1,'per':'day','restore_released':'yes'}]",
      "'spending_limits':[{'amount':1,'per':'day','spent':0}]",
      "'spending_limits':[{'amount':-1,'per':'day'}]",
    ] {
      #expect(throws: OperationError.self, "\(fields)") { try operation(change + fields) }
    }
    for fields in [
      list(), "'spending_limit':{'amount':1,'per':'year'}",
      "'spending_limit':{'amount':1,'per':'day','restore_released':true}",
    ] {
      #expect(throws: Never.self) { try operation(change + fields) }
    }
    #expect(try operation(change + list("day", "year")) == operation(change + list("year", "day")))
  }
}
