import LedgerRecords
import Bytes
import HybridTime
import LedgerModel
import Testing

@testable import Audit
@testable import ClockAudit

/// Operations of three nodes, which the reference model applies as a leader would.
private struct Script {
  typealias Sent = (operation: ClientOperation, node: Int, time: Int64)

  static let midnight = (Day(at: TestCluster.start) + 1).start
  var cluster = TestCluster(clocks: (0..<3).map { _ in TestClock(offset: 0, correction: 0) })
  var batches: [[Sent]] = []

  /// Adds a batch with one operation, so many milliseconds after midnight.
  mutating func send(
    _ id: String, at milliseconds: Int64, node: Int = 1, _ content: any OperationContent,
    date: Day? = nil
  ) throws {
    var operation = ClientOperation(id: try draft(id).id, content)
    operation.valueDate = date
    batches.append([(operation, node, Self.midnight + milliseconds * 1_000_000)])
  }

  /// The model after the operations in the given order, and the batches with its expiries.
  func run(_ order: [Sent], expires: Bool = true) throws -> (ModelLedger, [[LogEvent]]) {
    var model = ModelLedger()
    var logged = [[LogEvent]]()
    var rest = order[...]
    // An operation of node 2 stays in its batch, unless it passes one of another node.
    let own = Dictionary(
      batches.enumerated().flatMap { number, batch in batch.map { ($0.node == 2, [number]) } },
      uniquingKeysWith: +)
    var right = own[false, default: []][...]
    var wrong = own[true, default: []][...]
    var last = 0
    let numbers = order.map {
      last =
        $0.node == 2
        ? min(max(wrong.removeFirst(), last), right.first ?? .max) : right.removeFirst()
      return last
    }
    for (number, batch) in batches.enumerated() {
      let now = cluster.stamp(batch[0].node, at: batch[0].time)
      var expiries = ByteWriter()
      var operations = ByteWriter()
      for hold in model.openHolds.sorted()
      where expires && model.steps[hold]?.deadline ?? .max <= now.earliestNanoseconds {
        HoldExpiry(stamp: now, hold: hold).encode(into: &expiries)
      }
      for one in numbers.filter({ $0 == number }).map({ _ in rest.removeFirst() }) {
        one.operation.encode(stamp: cluster.stamp(one.node, at: one.time), into: &operations)
      }
      for bytes in [expiries.bytes, operations.bytes] where !bytes.isEmpty {
        try model.apply(bytes, stamp: now)
        var cursor = RecordCursor(bytes.span.bytes)
        var events = [LogEvent]()
        while let record = try cursor.next(in: bytes.span.bytes) {
          events.append(try LogEvent(record, in: bytes.span.bytes))
        }
        logged.append(events)
      }
    }
    return (model, logged)
  }

  mutating func report(_ whatIf: String, expires: Bool = true, during: Range<Int64>? = nil) throws
    -> SkewReport
  {
    if cluster.batches.isEmpty {
      for events in try run(batches.flatMap(\.self), expires: expires).1 {
        try cluster.append(events)
      }
      try cluster.write(1, cluster.batches)
    }
    var options = SkewOptions()
    options.period = during.map {
      Self.midnight + $0.lowerBound * 1_000_000..<Self.midnight + $0.upperBound * 1_000_000
    }
    options.effectsOf = .raw
    options.affectedLimit = .max
    options.whatIf = [try #require(InjectedSkew(whatIf))]
    return try openLog([cluster.data(1)]).skew(options)
  }
}

private func draft(
  _ id: String, _ sender: String = "a", _ receiver: String = "b", _ amount: Int = 1
) throws -> PaymentDraft {
  try PaymentDraft(
    validating: PaymentRequest(
      amount: Array("\(amount)".utf8), sender: Array(sender.utf8), receiver: Array(receiver.utf8),
      transactionID: Array(id.utf8)), rules: PaymentRules(), makeID: { fatalError("has an id") })
}

private func pay(_ sender: String, _ receiver: String, _ amount: Int) throws -> PaymentOperation {
  PaymentOperation(try draft("x", sender, receiver, amount))
}

@Suite struct EffectsTests {
  @Test func `the effects in a period are those of the whole report on its operations`()
    throws
  {
    var script = Script()
    var wallet = OpenAccount(try pay("ann", "shop", 1).sender)
    wallet.floor = .amount(0)
    try script.send("wallet", at: 1000, wallet)
    for round in 1...3 as ClosedRange<Int64> {
      let time = 10_000 * round
      let last = round - 1
      try script.send("saved\(round)", at: time - 3000, pay("bank", "ann", 30))
      try script.send(
        "h\(round)", at: time - 2500, HoldOperation(pay("b", "c", 7), timeoutSeconds: 4))
      try script.send("up\(round)", at: time, node: 2, pay("bank", "ann", 100))
      try script.send("buy\(round)", at: time + 100, pay("ann", "shop", 1000))
      try script.send("small\(round)", at: time + 110, pay("ann", "shop", 20))
      try script.send("late\(round)", at: time + 600, node: 2, pay("x", "y", 5))
      try script.send(
        "r\(round)", at: time + 700, RefundOperation(StepName(draft("late\(round)").id)))
      try script.send(
        "old\(round)", at: time + 1000, RefundOperation(StepName(draft("small\(last)").id)))
      try script.send("saved1", at: time + 2000, pay("bank", "ann", 30))
    }
    let whole = try #require(try script.report("node2=+250ms").effects)
    let report = try script.report("node2=+250ms", during: 19_000..<23_000)
    let part = try #require(report.effects)
    #expect(report.paymentCount == 7 && part.comparedCount == 7)
    let own = whole.operations.affected.filter { $0.id.text.hasSuffix("2") }
    #expect(!own.isEmpty && "\(part.operations.affected)" == "\(own)")
    // The lost refund of the first round also changes the balance of x in the period.
    let payments = whole.affected.filter { $0.id.hasSuffix("2") }
    #expect(payments.count == 4 && "\(part.affected)" == "\(payments)")
    #expect(part.operations.expiryCounts == (2, 2) && part.doses[0].effects.changedCount == 0)
    // The payment that its refund overtakes lies before this period.
    let narrow = try #require(try script.report("node2=+250ms", during: 20_650..<20_750).effects)
    #expect(narrow.operations.affected.map(\.id.text) == ["r2"])
    #expect(part.doses[0].effects.finalBalanceCount == 0)
    #expect(try script.report("node1=+1s", during: 0..<40_000).paymentCount == 28)
  }

  @Test func `a currency is defined before its first use in any order`() throws {
    var script = Script()
    let payment = try pay("a", "b", 1)
    try script.send("d", at: -9000, node: 2, DefineCurrency(payment.sender.currency))
    try script.send("p", at: -8900, payment)
    #expect(try script.report("node2=+250ms").effects?.operations.changedCount == 0)
  }

  @Test func `each kind of change is named with its cause and its amount`() throws {
    var script = Script()
    var wallet = OpenAccount(try pay("ann", "shop", 1).sender)
    wallet.floor = .amount(0)
    let day = Day(at: TestCluster.start)
    try script.send("wallet", at: -9000, wallet)
    try script.send("top-up", at: -8000, node: 2, pay("bank", "ann", 100))
    try script.send("h1", at: -7900, HoldOperation(pay("ann", "shop", 80), timeoutSeconds: nil))
    try script.send("c1", at: -7000, CaptureOperation(StepName(draft("h1").id)))
    try script.send("h2", at: -6000, node: 2, HoldOperation(pay("b", "shop", 7), timeoutSeconds: 1))
    try script.send("c2", at: -5900, CaptureOperation(StepName(draft("h2").id)))
    try script.send("p", at: -4000, node: 2, pay("b", "shop", 5))
    try script.send("r", at: -3900, RefundOperation(StepName(draft("p").id)))
    try script.send("retried", at: -3000, node: 2, pay("b", "shop", 1000))
    try script.send("retried", at: -2900, pay("b", "shop", 1000))
    try script.send("late", at: -100, node: 2, pay("b", "shop", 3))
    try script.send("dated", at: 1000, node: 2, pay("b", "shop", 2), date: day)
    try script.send("closing", at: 1100, ClosePeriod(through: day, in: .utc))
    let report = try script.report("node2=+250ms")
    let effects = try #require(report.effects)
    #expect(
      effects.operations.affected.map { "\($0.id.text): \($0.reason)" } == [
        "h1: it comes before the payment top-up", "c1: its hold h1 is rejected",
        "c2: it comes before its hold h2", "r: it comes before its payment p",
        "dated: \(day) is already closed", "late: it is booked on \(day + 1) instead of \(day)",
      ])
    #expect(
      effects.sentence(report.whatIf).hasSuffix(
        "6 of 13 operations would have had another result: 94.00 USD not moved, "
          + "80.00 USD not reserved, 3.00 USD on another day."))
    #expect(effects.operations.expiryCounts == (0, 1))
    #expect(effects.doses.map(\.effects.changedCount) == [0, 0, 0, 0, 6, 6, 6, 6, 6])
    #expect(effects.plots.count == 2)
  }

  @Test(arguments: [false, true])
  func `a wrong clock can change which source pays a shared total`(hasCash: Bool) throws {
    var script = Script()
    var credit = try pay("promo", "shop", 1).asking(.whole)
    credit.balancing = .sender
    var wallet = OpenAccount(credit.sender)
    wallet.floor = .amount(0)
    let total = DecimalAmount(minorUnits: 3000, decimals: 2)
    let cash = try pay("cash", "shop", 1).asking(.whole)
    try script.send("wallet", at: -9000, wallet)
    try script.send("gift", at: -8000, node: 2, pay("bank", "promo", 30))
    try script.send(
      "order", at: -7900, GroupOperation([credit] + (hasCash ? [cash] : []), total: total))
    let affected = try #require(script.report("node2=+250ms").effects).operations.affected
    #expect(affected.map(\.id.text) == ["order"])
    #expect(affected.first?.reason.contains("do not cover its total") == !hasCash, "\(affected)")
  }

  @Test func `a capture that came before a late expiry stays applied`() throws {
    var script = Script()
    try script.send("h", at: 0, HoldOperation(pay("a", "b", 7), timeoutSeconds: 1))
    try script.send("p", at: 2000, node: 2, pay("a", "b", 1))
    try script.send("c", at: 3000, CaptureOperation(StepName(draft("h").id)))
    let effects = try #require(script.report("node2=1ms", expires: false).effects).operations
    #expect(effects.changedCount == 0 && effects.expiryCounts == (0, 0))
  }

  @Test func `a wrong clock does not move other operations past a deadline or midnight`() throws {
    var script = Script()
    try script.send("p", at: -100, node: 2, pay("c", "d", 1), date: Day(at: Script.midnight))
    try script.send("closing", at: 100, ClosePeriod(through: Day(at: TestCluster.start), in: .utc))
    try script.send("q", at: 5000, node: 2, pay("c", "d", 1))
    try script.send("h", at: 6900, HoldOperation(pay("a", "b", 7), timeoutSeconds: 1))
    try script.send("c", at: 6910, CaptureOperation(StepName(draft("h").id)))
    let effects = try #require(script.report("node2=2s").effects).operations
    #expect(effects.movedCount == 5 && effects.changedCount == 0)
  }

  private func randomScript(seed: UInt64) throws -> Script {
    var script = Script()
    var random = SeededGenerator(seed: seed)
    var time = Script.midnight - 8_000_000_000
    var earlier = [ClientOperation]()
    for number in 0..<500 {
      let names = ["a", "b", "c", "d", "e"].shuffled(using: &random).map { "\($0)\(number / 100)" }
      var payment = try draft("o\(number)", names[0], names[1], .random(in: 1...90, using: &random))
      if number % 7 == 0 { payment = RandomOperations.widened(payment, using: &random) }
      let content: any OperationContent =
        switch Int.random(in: 0..<10, using: &random) {
        case 0...1: PaymentOperation(payment)
        case 2...4: RandomOperations.other(than: payment, using: &random)
        case 5: RandomOperations.conditional(payment, using: &random)
        default: RandomOperations.referring(to: earlier.suffix(20), payment, using: &random)
        }
      var operation = ClientOperation(
        id: payment.id, RandomOperations.forCards(content, payment, using: &random))
      if number % 5 == 0 {
        operation = RandomOperations.dated(
          operation, today: Day(at: time), zones: [.utc], using: &random)
      }
      if number % 11 == 10 {
        let later = RandomOperations.following(earlier[number - 3], using: &random)
        operation = ClientOperation(id: payment.id, later)
      }
      if number % 23 == 22 { operation = earlier[number - 2] }
      earlier.append(operation)
      time += .random(in: 1...60_000_000, using: &random)
      if number == 0 || Bool.random(using: &random) { script.batches.append([]) }
      script.batches[script.batches.count - 1].append(
        (operation, .random(in: 1...3, using: &random), time))
    }
    return script
  }

  /// What payments, captures and refunds have moved, by currency.
  private func turnover(_ model: ModelLedger) -> [Currency: Int128] {
    Dictionary(model.accounts.map { ($0.currency, $1.last.received) }, uniquingKeysWith: +)
  }

  /// `id change`, for each request with another result in the second model.
  private func changes(_ log: ModelLedger, _ other: ModelLedger) throws -> Set<String> {
    func amounts(_ model: ModelLedger, _ sequence: EventSequence) -> [AccountKey: [[Int128]]] {
      model.accounts.mapValues { account in
        account.lines.indices.filter { account.lines[$0].sequence == sequence.rawValue }.map {
          let heldBefore = $0 == 0 ? 0 : account.lines[$0 - 1].heldOut
          let line = account.lines[$0]
          return [line.change, line.type.movesMoney ? 0 : line.heldOut - heldBefore]
        }
      }.filter { !$1.isEmpty }
    }
    return Set(
      try log.events.compactMap(\.operation?.id).compactMap { id in
        let one = try #require(log.first(id))
        let two = try #require(other.first(id))
        if (one.event.code == .applied) != (two.event.code == .applied) {
          return "\(id.text) \(one.event.code == .applied ? "rejected" : "accepted")"
        }
        guard !one.event.lines.isEmpty else { return nil }
        if amounts(log, one.sequence) != amounts(other, two.sequence) { return "\(id.text) amount" }
        let isSame = log.date(of: one.sequence.rawValue) == other.date(of: two.sequence.rawValue)
        return isSame ? nil : "\(id.text) date"
      })
  }

  @Test func `the effects on random logs are those of the model in that order`() throws {
    var kinds = Set<ChangedOperation.Change>()
    var types = Set<String>()
    var expiryCount = 0
    for seed: UInt64 in 1...8 {
      var script = try randomScript(seed: seed)
      let offset: Int64 = seed % 2 == 0 ? 400_000_000 : -900_000_000
      let effects = try #require(script.report("node2=\(offset)ns").effects)
      let sent = script.batches.flatMap(\.self)
      let log = try script.run(sent).0
      for (permille, dose) in effects.doses where permille % 1000 == 0 {
        let error = offset * Int64(permille) / 1000
        let skewed = sent.map { ($0.operation, $0.node, $0.time + ($0.node == 2 ? error : 0)) }
        let other = try script.run(skewed.sorted { $0.2 < $1.2 }).0
        let expected = try changes(log, other)
        #expect(dose.changedCount == expected.count, "seed \(seed)")
        if permille == 1000 {
          #expect(Set(dose.affected.map { "\($0.id.text) \($0.change)" }) == expected)
        }
        let net = turnover(other).merging(turnover(log).mapValues(-), uniquingKeysWith: +)
        let found = dose.money.mapValues { $0.movedMore - $0.movedLess }
        #expect(found.filter { $1 != 0 } == net.filter { $1 != 0 }, "seed \(seed)")
        let differing = Set(log.accounts.keys).union(other.accounts.keys).count {
          log.accounts[$0]?.balance ?? 0 != other.accounts[$0]?.balance ?? 0
        }
        #expect(dose.finalBalanceCount == differing, "seed \(seed)")
        #expect(dose.expiryCounts.other == other.events.count - sent.count, "seed \(seed)")
        kinds.formUnion(dose.counts.keys)
        expiryCount += dose.expiryCounts.other
      }
      types.formUnion(sent.map(\.operation.typeName))
    }
    #expect(kinds.count == 4 && expiryCount > 0)
    #expect(types == Set(EventKind.operationTypes.map { $0.name }))
  }
}
