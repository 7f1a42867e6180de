import LedgerRecords
import Bytes
import HybridTime
import Ledger
import LedgerModel
import Testing

@Suite struct HoldTests {
  private static func move(_ type: String, _ names: String, _ amount: String, _ rest: String)
    -> String
  {
    "'type':'\(type)','sender':'\(names.prefix(1))','receiver':'\(names.suffix(1))',"
      + "'amount':'\(amount)'\(rest)"
  }

  private static func pay(_ names: String, _ amount: String, _ rest: String = "") -> String {
    move("payment", names, amount, rest)
  }

  private static func hold(_ names: String, _ amount: String, _ rest: String = "") -> String {
    move("hold", names, amount, rest)
  }

  private static func capture(_ id: Int, _ rest: String = "") -> String {
    "'type':'capture','hold':'\(id)'\(rest)"
  }

  private static func adjust(_ id: Int, _ amount: String) -> String {
    "'type':'adjust_hold','hold':'\(id)','amount':'\(amount)'"
  }

  private static func extend(_ id: Int, _ seconds: Int) -> String {
    "'type':'adjust_hold','hold':'\(id)','timeout_seconds':\(seconds)"
  }

  private static let force = ",'force':true"

  private static func clear(_ id: Int, _ amount: String, _ rest: String = "") -> String {
    capture(id, ",'amount':'\(amount)'\(force)\(rest)")
  }

  private static func void(_ id: Int, _ rest: String = "") -> String {
    "'type':'void','hold':'\(id)'\(rest)"
  }

  private static func refund(_ id: Int, _ rest: String = "") -> String {
    "'type':'refund','payment':'\(id)'\(rest)"
  }

  private static func set(_ name: String, _ rest: String) -> String {
    "'type':'change_account','account':'\(name)',\(rest)"
  }

  private static func group(_ members: String...) -> String {
    "'type':'group','operations':[{" + members.joined(separator: "},{") + "}]"
  }

  /// Requests with the ids 2, 3, …, each with its code and with the balance and the available
  /// amount of `a` after it. Before them `a` got 100 by the id 0, and a floor of 0.
  private static let stories: [String: [(String, OutcomeCode, Int, Int)]] = [
    "holds count against limits": [
      (hold("ab", "60"), .applied, 100, 40), (hold("ab", "41"), .insufficientFunds, 100, 40),
      (pay("ab", "41"), .insufficientFunds, 100, 40), (capture(3), .holdUnknown, 100, 40),
      (set("b", "'ceiling':70"), .applied, 100, 40), (pay("cb", "11"), .aboveCeiling, 100, 40),
      (hold("ab", "all", ",'balancing':'both'"), .applied, 100, 30),
      (set("b", "'ceiling':0"), .applied, 100, 30), (capture(2), .applied, 40, 30),
      (void(8), .applied, 40, 40), (capture(0), .holdUnknown, 40, 40),
    ],
    "a hold ends once": [
      (hold("ab", "60"), .applied, 100, 40), (capture(2, ",'amount':61"), .aboveHold, 100, 40),
      (capture(2, ",'amount':'1.005'"), .amountTooPrecise, 100, 40),
      (capture(2, ",'amount':9e18"), .aboveHold, 100, 40),
      (capture(2, ",'amount':10,'final':false"), .applied, 90, 40),
      (capture(2, ",'amount':'20.000'"), .applied, 70, 70), (void(2), .holdCaptured, 70, 70),
      (hold("ab", "5"), .applied, 70, 65), (void(9), .applied, 70, 70),
      (void(9), .holdVoided, 70, 70), (capture(9), .holdVoided, 70, 70),
      (hold("ab", "5"), .applied, 70, 65), (capture(13, ",'final':false"), .applied, 65, 65),
      (capture(13), .holdCaptured, 65, 65),
    ],
    "a tip above the hold, and a void after a part": [
      (hold("ab", "60"), .applied, 100, 40),
      (group(capture(2), pay("ab", "41")), .insufficientFunds, 100, 40),
      (group(capture(2), pay("ab", "9")), .applied, 31, 31), (hold("ab", "30"), .applied, 31, 1),
      (capture(5, ",'amount':10,'final':false"), .applied, 21, 1), (void(5), .applied, 21, 21),
      (group(pay("ab", "22"), pay("ba", "22")), .insufficientFunds, 21, 21),
      (group(pay("ba", "22"), pay("ab", "43"), pay("ba", "1")), .applied, 1, 1),
    ],
    "adjustments": [
      (hold("ab", "60"), .applied, 100, 40), (adjust(2, "101"), .insufficientFunds, 100, 40),
      (adjust(2, "100"), .applied, 100, 0), (adjust(4, "9"), .holdUnknown, 100, 0),
      (capture(2, ",'amount':10,'final':false"), .applied, 90, 0),
      (adjust(2, "10"), .belowCaptured, 90, 0), (adjust(2, "1.001"), .amountTooPrecise, 90, 0),
      (set("b", "'state':'frozen','ceiling':40"), .applied, 90, 0),
      (adjust(2, "30"), .applied, 90, 70), (extend(2, 9), .applied, 90, 70),
      (adjust(2, "31"), .accountFrozen, 90, 70), (set("b", "'state':'open'"), .applied, 90, 70),
      (adjust(2, "41"), .aboveCeiling, 90, 70),
      (group(adjust(2, "40"), capture(2)), .applied, 60, 60),
      (extend(2, 9), .holdCaptured, 60, 60), (hold("cd", "1"), .applied, 60, 60),
      (adjust(17, "92233720368547758.08"), .balanceOverflow, 60, 60),
      (adjust(17, "92233720368547758.07"), .applied, 60, 60), (capture(17), .applied, 60, 60),
      (clear(17, "0.01"), .balanceOverflow, 60, 60),
    ],
    "forced postings": [
      (hold("ab", "60"), .applied, 100, 40), (set("a", "'state':'frozen'"), .applied, 100, 40),
      (set("b", "'ceiling':0"), .applied, 100, 40),
      (clear(2, "10", ",'final':false"), .applied, 90, 40),
      (clear(2, "95", ",'final':false"), .applied, -5, -5),
      (capture(2, force), .holdCaptured, -5, -5),
      (clear(2, "5"), .applied, -10, -10), (pay("ab", "1", force), .applied, -11, -11),
      (refund(6), .accountFrozen, -11, -11), (refund(6, force), .applied, 84, 84),
      (refund(6, force), .aboveRefundable, 84, 84), (refund(9, force), .applied, 85, 85),
      (group(hold("ca", "1")), .accountFrozen, 85, 85), (hold("cd", "1"), .applied, 85, 85),
      (void(15), .applied, 85, 85), (set("d", "'state':'closed'"), .applied, 85, 85),
      (clear(15, "1"), .accountClosed, 85, 85), (pay("ad", "1", force), .accountClosed, 85, 85),
    ],
    "advices and expected totals": [
      (hold("ab", "60"), .applied, 100, 40),
      (adjust(2, "90") + ",'expected_amount':60", .applied, 100, 10),
      (adjust(2, "80") + ",'expected_amount':60", .amountChanged, 100, 10),
      (adjust(2, "8.001") + ",'expected_amount':0", .amountTooPrecise, 100, 10),
      (set("a", "'state':'frozen'"), .applied, 100, 10),
      (adjust(2, "120") + force, .applied, 100, -20), (hold("ab", "5", force), .applied, 100, -25),
      (void(2), .applied, 100, 95), (adjust(2, "130") + force, .holdVoided, 100, 95),
      (hold("cd", "all", ",'balancing':'sender'"), .applied, 100, 95),
      (adjust(11, "1") + ",'expected_amount':'0.00'", .applied, 100, 95),
    ],
    "spending limits": [
      (set("a", "'spending_limit':{'amount':50,'per':'day'}"), .applied, 100, 100),
      (pay("ab", "101"), .insufficientFunds, 100, 100), (pay("ab", "10"), .applied, 90, 90),
      (group(pay("ab", "30"), hold("ab", "11")), .aboveSpendingLimit, 90, 90),
      (hold("ab", "10"), .applied, 90, 80), (adjust(6, "41"), .aboveSpendingLimit, 90, 80),
      (adjust(6, "20"), .applied, 90, 70), (adjust(6, "5"), .applied, 90, 85),
      (clear(6, "7"), .applied, 83, 83), (clear(6, "3"), .applied, 80, 80),
      (refund(4), .applied, 90, 90), (refund(0, ",'amount':30"), .applied, 60, 60),
      (pay("ab", "all", ",'balancing':'sender'"), .applied, 45, 45),
      (pay("ab", "0.01"), .aboveSpendingLimit, 45, 45), (pay("ab", "5", force), .applied, 40, 40),
      (set("a", "'spending_limit':{'amount':56,'per':'day'}"), .applied, 40, 40),
      (pay("ab", "2"), .aboveSpendingLimit, 40, 40), (pay("ab", "1"), .applied, 39, 39),
      (set("a", "'spending_limit':{'amount':9,'per':'week'}"), .applied, 39, 39),
      (pay("ab", "9"), .applied, 30, 30), (set("a", "'spending_limit':null"), .applied, 30, 30),
      (pay("ab", "30"), .applied, 0, 0),
    ],
    "blocked spending": [
      (hold("ab", "60"), .applied, 100, 40),
      (set("a", "'state':'receive_only'"), .applied, 100, 40),
      (pay("ab", "1"), .accountFrozen, 100, 40), (hold("ab", "1"), .accountFrozen, 100, 40),
      (adjust(2, "61"), .accountFrozen, 100, 40),
      (refund(0, ",'amount':1"), .accountFrozen, 100, 40),
      (pay("za", "5"), .applied, 105, 45), (adjust(2, "50"), .applied, 105, 55),
      (capture(2, ",'amount':10,'final':false"), .applied, 95, 55), (void(2), .applied, 95, 95),
      (refund(10), .applied, 105, 105), (clear(2, "70"), .applied, 35, 35),
      (void(2), .holdVoided, 35, 35),
    ],
    "states": [
      (hold("ab", "60"), .applied, 100, 40), (set("b", "'state':'closed'"), .holdsOpen, 100, 40),
      (set("b", "'state':'frozen'"), .applied, 100, 40), (capture(2), .accountFrozen, 100, 40),
      (void(2), .applied, 100, 100), (set("b", "'state':'closed'"), .applied, 100, 100),
      (hold("cd", "9", ",'balancing':'sender'"), .applied, 100, 100),
      (set("d", "'state':'closed'"), .holdsOpen, 100, 100),
    ],
    "refunds": [
      (pay("ab", "30"), .applied, 70, 70), (refund(2, ",'amount':31"), .aboveRefundable, 70, 70),
      (refund(2, ",'amount':10"), .applied, 80, 80), (refund(4), .paymentUnknown, 80, 80),
      (refund(2), .applied, 100, 100), (refund(2), .aboveRefundable, 100, 100),
      (hold("ab", "50"), .applied, 100, 50), (refund(8), .paymentUnknown, 100, 50),
      (refund(0), .insufficientFunds, 100, 50), (capture(8, ",'amount':7"), .applied, 93, 93),
      (refund(11), .applied, 100, 100), (refund(1), .paymentUnknown, 100, 100),
      (refund(0, ",'member':0"), .paymentUnknown, 100, 100), (refund(0), .applied, 0, 0),
    ],
    "groups": [
      (group(pay("ax", "60"), pay("ay", "41")), .insufficientFunds, 100, 100),
      (set("x", "'floor':0"), .unknownAccount, 100, 100),
      (group(pay("ab", "60"), pay("bc", "5"), hold("ab", "9")), .applied, 40, 31),
      (void(4), .holdUnknown, 40, 31), (refund(4, ",'amount':1"), .paymentUnknown, 40, 31),
      (group(void(4, ",'member':2"), hold("ab", "40")), .applied, 40, 0),
      (refund(4, ",'member':0,'amount':10"), .applied, 50, 10),
      (set("b", "'floor':0"), .applied, 50, 10), (refund(4), .applied, 100, 60),
      (refund(4), .aboveRefundable, 100, 60),
      (
        group(hold("ad", "9"), capture(12, ",'member':0"), refund(12, ",'member':1,'amount':2")),
        .applied, 93, 53
      ),
      (group(refund(12), pay("ab", "99")), .insufficientFunds, 93, 53),
      (refund(12), .applied, 100, 60),
    ],
  ]

  private static let a = AccountKey(name: Array("a".utf8), currency: .usd)

  private func pair(canary: LedgerCanary = []) throws -> LedgerAndModel {
    var pair = LedgerAndModel(seed: 1, canary: canary)
    let log = LoggedRecords()
    pair.log = log
    _ = pair.ledger.keep(newest: 100, past: log, ids: IDFilesInMemory())
    pair.now.reading.status = .synchronized
    pair.now.reading.reference = .cluster
    try pair.apply(try bytes([Self.pay("za", "100"), Self.set("a", "'floor':0")], from: 0))
    return pair
  }

  private func operations(_ requests: [String], from first: Int) throws -> [ClientOperation] {
    try requests.enumerated().map { try operation($1, id: "\(first + $0)") }
  }

  private func bytes(_ requests: [String], from first: Int) throws -> [UInt8] {
    var writer = ByteWriter()
    for made in try operations(requests, from: first) { made.encode(stamp: stamp(), into: &writer) }
    return writer.bytes
  }

  @Test(arguments: stories.keys.sorted())
  func `the rules decide as the table says`(story: String) throws {
    var pair = try pair()
    for (place, (request, code, balance, available)) in try #require(Self.stories[story])
      .enumerated()
    {
      try pair.apply(try bytes([request], from: place + 2))
      let sums = pair.ledger.state(of: Self.a)?.sums
      #expect(pair.model.events.last?.code == code, "\(place + 2): \(request)")
      #expect([sums?.balance, sums?.available] == [balance, available].map { Int128($0 * 100) })
    }
    try pair.compare()
  }

  @Test(arguments: [Int64(6), 7])
  func `the rejected refund of a whole group names the leg at fault from level 7 on`(level: Int64)
    throws
  {
    var pair = try pair()
    let raise = PolicyChange(stamp: stamp(), key: .featureLevel, value: level)
    try pair.apply(records([.policy(raise)]))
    let sale = Self.group(Self.pay("ab", "1"), Self.pay("ac", "1"), Self.pay("ad", "1"))
    try pair.apply(try bytes([sale, Self.set("c", "'state':'frozen'")], from: 2))
    let refunds = try operations([Self.refund(2), Self.refund(2, ",'member':1")], from: 4)
    let rejections = try pair.ledger.dryRun(refunds).compactMap { $0.rejection }
    let legs: [Int?] = [level == 7 ? 1 : nil, nil]
    #expect(rejections.map(\.code) == [.accountFrozen, .accountFrozen])
    #expect(rejections.map(\.originalMember) == legs)
  }

  /// A ledger that keeps few ids, and has these results.
  private func forgetfulPair(_ results: IDFilesInMemory) throws -> LedgerAndModel {
    var pair = LedgerAndModel(seed: 1)
    let log = LoggedRecords()
    pair.log = log
    _ = pair.ledger.keepResults(in: results)
    _ = pair.ledger.keep(newest: 1, past: log, ids: IDFilesInMemory())
    try pair.apply(try bytes([Self.pay("za", "100"), Self.set("a", "'floor':0")], from: 0))
    return pair
  }

  /// Applies other payments until nothing that has ended is in memory.
  private func forget(_ pair: inout LedgerAndModel) throws {
    for _ in 0..<4 {
      let others = Array(repeating: Self.pay("uv", "1"), count: 20)
      try pair.apply(try bytes(others, from: 1000 + pair.model.events.count), startsSegment: true)
    }
    let count = pair.ledger.recentStepCount
    let openCount = pair.model.openHolds.count
    try #require(count == openCount)
  }

  @Test(arguments: stories.keys.sorted())
  func `the rules decide the same when ended steps have left memory`(story: String) throws {
    var pair = try forgetfulPair(IDFilesInMemory())
    for (place, (request, code, _, _)) in try #require(Self.stories[story]).enumerated() {
      try pair.apply(try bytes([request], from: place + 2))
      #expect(pair.model.events.last?.code == code, "\(place + 2): \(request)")
      try forget(&pair)
    }
    try pair.compare()
  }

  @Test func `a payment that was refunded in a hundred segments takes few reads`() throws {
    let results = IDFilesInMemory()
    var pair = try forgetfulPair(results)
    for number in 2..<103 {
      let before = results.readCount
      try pair.apply(try bytes([Self.refund(0, ",'amount':1")], from: number))
      #expect(pair.model.events.last?.code == (number < 102 ? .applied : .aboveRefundable))
      #expect(results.readCount - before < 50)
      try forget(&pair)
    }
  }

  @Test(arguments: [true, false])
  func `damaged or missing results stop the ledger, and decide nothing`(isMissing: Bool) throws {
    let results = IDFilesInMemory()
    var pair = try forgetfulPair(results)
    try pair.apply(try bytes([Self.hold("ab", "5"), Self.void(2)], from: 2))
    try forget(&pair)
    let first = try #require(results.ranges().min { $0.lowerBound < $1.lowerBound })
    if isMissing { results.remove(first) } else { results.change(first) { $0[4096 + 9] ^= 1 } }
    let again = try bytes([Self.void(2)], from: 4)
    let last = pair.ledger.lastSequence
    let batch = BatchContext(firstSequence: last.next, count: 1, hash: .zero, stamp: pair.now)
    var failure: LedgerError?
    for _ in 0..<20 where failure != .idFileUnreadable {
      do { try pair.ledger.prepare(batch, records: again.span.bytes) } catch { failure = error }
    }
    #expect(failure == .idFileUnreadable)
  }

  @Test(arguments: stories.keys.sorted())
  func `a dry run and one batch decide the same`(story: String) throws {
    var pair = try pair()
    let rows = try #require(Self.stories[story])
    let all = try operations(rows.map(\.0), from: 2)
    let tried = try pair.ledger.dryRun(all)
    try pair.apply(try bytes(rows.map(\.0), from: 2))
    #expect(pair.model.events.dropFirst(2).map(\.code) == rows.map(\.1))
    for (step, event) in zip(tried, pair.model.events.dropFirst(2)) {
      #expect(step.known == .new && step.entries.map { ModelLedger.Line($0.entry) } == event.lines)
      let decision = Rejection(event.code, of: event.faulty, member: event.member)
      #expect(step.rejection ?? Rejection(.applied) == decision)
    }
  }

  @Test(
    arguments: [(.appliesPartOfGroup, "groups"), (.refundsAgain, "refunds")]
      as [(LedgerCanary, String)])
  func `a canary differs from the model`(canary: LedgerCanary, story: String) throws {
    var pair = try pair(canary: canary)
    #expect(try pair.difference(try bytes(Self.stories[story]?.map(\.0) ?? [], from: 2)) != nil)
  }

  @Test func `a hold expires only when its time is certainly over`() throws {
    var pair = try pair()
    func expires(at seconds: Double, _ status: ClockStatus = .synchronized) throws -> Bool {
      pair.now.reading.rawNanoseconds = Int64(seconds * 1e9)
      pair.now.reading.correctionNanoseconds = 0
      pair.now.reading.status = status
      pair.now.reading.boundNanoseconds = 1_000_000_000
      var writer = ByteWriter()
      HoldExpiry(stamp: pair.now, hold: StepID(EventSequence(3), member: nil)).encode(into: &writer)
      try pair.apply(writer.bytes)
      return pair.model.events.last?.code == .applied
    }
    pair.now.reading.status = .unsynchronized
    try pair.apply(try bytes([Self.hold("ab", "5", ",'timeout_seconds':10")], from: 2))
    #expect(try !expires(at: 2_000, .disrupted) && !expires(at: 100))
    pair.ledger = try LedgerState(pieces: pair.ledger.image().pieces())
    let deadline = pair.ledger.nextDeadline
    #expect(deadline == 111_000_000_000)
    #expect(try !expires(at: 111.5) && !expires(at: 500, .unsynchronized))
    #expect(try expires(at: 112, .holdover) && !expires(at: 113))
    try pair.apply(try bytes([Self.capture(2)], from: 3))
    let counts = pair.ledger.holdCounts
    #expect(pair.model.events.last?.code == .holdExpired)
    #expect(counts.openCount == 0 && counts.endedCounts == [.expired: 1])
  }

  @Test(arguments: [false, true])
  func `a new timeout replaces the queued one`(reloads: Bool) throws {
    var pair = try pair()
    let id = StepID(EventSequence(3), member: nil)
    func deadline(after request: String) throws -> Int64? {
      try pair.apply(try bytes([request], from: pair.model.events.count))
      if reloads { pair.ledger = try LedgerState(pieces: pair.ledger.image().pieces()) }
      let due = pair.ledger.dueHolds(by: .max, limit: 9)
      let next = pair.ledger.nextDeadline
      #expect(due == (next == nil ? [] : [id]))
      let now = pair.now.latestNanoseconds
      return next.map { ($0 - now) / 1_000_000_000 }
    }
    #expect(try deadline(after: Self.hold("ab", "5", ",'timeout_seconds':10")) == 10)
    #expect(try [50, 5, 50].map { try deadline(after: Self.extend(2, $0)) } == [50, 5, 50])
    pair.now.reading.rawNanoseconds += 20_000_000_000
    var proposed = ByteWriter()
    HoldExpiry(stamp: pair.now, hold: id).encode(into: &proposed)
    try pair.apply(proposed.bytes)
    #expect(try deadline(after: Self.adjust(2, "6")) == 30)
    pair.now.reading.status = .unsynchronized
    #expect(try deadline(after: Self.extend(2, 7)) == nil)
    pair.now.reading.status = .synchronized
    #expect(try deadline(after: Self.adjust(2, "4")) == 7)
    #expect(try deadline(after: Self.clear(2, "9")) == nil)
  }

  @Test func `the rule of the cluster bounds the open holds`() throws {
    var pair = try pair()
    var writer = ByteWriter()
    PolicyChange(stamp: stamp(), key: .openHoldsMax, value: 1).encode(into: &writer)
    try pair.apply(writer.bytes)
    let hold = Self.hold("ab", "1")
    try pair.apply(
      try bytes([Self.group(hold, hold), hold, hold, Self.group(Self.void(3), hold)], from: 2))
    #expect(
      pair.model.events.suffix(4).map(\.code) == [.holdsFull, .applied, .holdsFull, .applied])
  }

  @Test func `the scope and the spelling of an amount are no part of the fingerprint`() throws {
    var first = try operation(Self.capture(1, ",'amount':'012.50'"))
    first.scope = OperationScope(paying: [[]], capturing: [])
    #expect(try first.fingerprint == operation(Self.capture(1, ",'amount':1.25e1")).fingerprint)
    #expect(try first.fingerprint != operation(Self.capture(1, ",'amount':125")).fingerprint)
  }

  @Test(arguments: [
    hold("ab", "1", ",'timeout_seconds':0"), hold("ab", "1", ",'timeout_seconds':31536001"),
    capture(1, ",'amount':0"), capture(1, ",'amount':1e-19"), capture(1, ",'final':'no'"),
    void(1, ",'member':64"), void(1, ",'amount':1"), refund(1, ",'currency':'USD'"),
    "'type':'group','operations':[]", "'type':'group','operations':[1]", group(group(void(1))),
    group(void(1, ",'transaction_id':'t'")), group("'type':'define_currency'"),
    group(Array(repeating: void(1), count: 65).joined(separator: "},{")),
    group(
      Array(
        repeating: pay("ab", "1", ",'metadata':{'k':'\(String(repeating: "x", count: 1000))'}"),
        count: 64
      ).joined(separator: "},{")),
  ])
  func `a wrong request is refused`(request: String) {
    #expect(throws: OperationError.self) { try operation(request) }
  }
}
