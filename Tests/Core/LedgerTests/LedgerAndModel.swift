import LedgerRecords
import Bytes
import HybridTime
import Ledger
import LedgerModel
import Synchronization
import Testing

/// A ledger and the reference model, which get the same batches and must agree.
struct LedgerAndModel: ~Copyable {
  var ledger: LedgerState
  var model = ModelLedger()
  /// Takes the records, for a ledger that evicts ids.
  var log: LoggedRecords?
  /// The records of all events.
  private(set) var records: [[UInt8]] = []
  let seed: UInt64
  /// The stamp of the next batch.
  var now = stamp()
  /// Whether the next batch's entries are listed and compared. A node does not list them.
  var listsEntries = true

  init(seed: UInt64, canary: LedgerCanary = []) {
    self.seed = seed
    ledger = LedgerState(seed: seed, canary: canary)
  }

  /// The first event of the batch on which they differ; nil if there is none.
  mutating func difference(_ bytes: [UInt8], startsSegment: Bool = false) throws -> String? {
    let first = model.events.count
    try model.apply(bytes, stamp: now)
    defer { log?.append(bytes) }
    var cursor = RecordCursor(bytes.span.bytes)
    while let record = try cursor.next(in: bytes.span.bytes) {
      records.append(Array(bytes[record.bytes]))
    }
    let events = model.events[first...]
    var outcomes: [Outcome] = []
    ledger.listing = listsEntries ? .all : .none
    let batch = BatchContext(
      firstSequence: ledger.lastSequence.next, count: UInt64(events.count),
      hash: Digest256Hasher.digest(bytes.span.bytes), stamp: now, startsSegment: startsSegment)
    try ledger.apply(batch, records: bytes.span.bytes, outcomes: &outcomes)
    for (place, outcome) in zip(events.indices, outcomes) {
      let event = events[place]
      let isSame =
        outcome.code == event.code && outcome.faulty == event.faulty
        && outcome.rejection?.member == event.member
        && (event.lines.first?.type.movesMoney != true
          || outcome.movedMinorUnits.map { Int128($0) == event.lines[1].change } ?? true)
      if !isSame { return "seed \(seed), event \(place + 1): \(outcome) is not \(event)" }
    }
    let isSame =
      !listsEntries || ledger.entries.map { ModelLedger.Line($0.entry) } == events.flatMap(\.lines)
    return isSame ? nil : "seed \(seed): the entries from event \(first + 1) on differ"
  }

  mutating func apply(_ bytes: [UInt8], startsSegment: Bool = false) throws {
    let difference = try difference(bytes, startsSegment: startsSegment)
    try #require(difference == nil)
  }

  /// Sets the stamp of the next batch: mostly later, sometimes without proof. Returns expiries of
  /// the holds that may be due, and of some that are not.
  mutating func passTime(using random: inout SeededGenerator) -> [UInt8] {
    now.reading.rawNanoseconds += .random(in: -100_000_000...500_000_000, using: &random)
    now.reading.boundNanoseconds = .random(in: 1...200_000_000, using: &random)
    now.reading.status = Int.random(in: 0..<5, using: &random) == 0 ? .disrupted : .synchronized
    now.reading.reference = .cluster
    let time = now.latestNanoseconds
    let due = model.openHolds.compactMap { id in model.steps[id]?.deadline.map { ($0, id) } }
      .filter { $0.0 <= time }.sorted { $0 < $1 }.prefix(5).map(\.1)
    #expect(ledger.dueHolds(by: time, limit: 5) == due)
    var writer = ByteWriter()
    for hold in due + [model.openHolds.max()].compactMap(\.self) {
      HoldExpiry(stamp: now, hold: hold).encode(into: &writer)
    }
    return writer.bytes
  }

  /// Compares all accounts, the counts, and what the ledger knows of ids.
  func compare() throws {
    let keys = ledger.balances().map { AccountKey(name: $0.name, currency: $0.currency) }
    try #require(keys == model.accounts.keys.sorted(), "seed \(seed)")
    for (key, account) in model.accounts {
      let state = ledger.state(of: key)
      try #require(state.map(account.agrees) == true, "seed \(seed), \(key)")
    }
    let counts = ledger.counts
    let totals = ledger.totals()
    #expect((counts.applied, counts.duplicates) == (model.appliedCount, model.duplicateCount))
    #expect(totals.allSatisfy { $0.sums.balance == 0 && $0.sums.heldIn == $0.sums.heldOut })
    let open = ledger.openHolds(after: nil, limit: .max, visitedCountMax: .max) { _, _ in true }
    #expect(open.holds.map(\.facts.id) == model.openHolds.sorted())
    #expect(
      open.holds.reduce(0) { $0 + Int128($1.facts.remainingUnits) }
        == totals.reduce(0) { $0 + $1.sums.heldOut })
    let archive = ledger.stepArchive
    for (id, step) in model.steps {
      let facts = try archive.facts(of: id.sequence).first { $0.id == id }
      try #require(Int128(facts?.usedUnits ?? 0) == step.used, "seed \(seed), \(id.sequence)")
      try #require(facts?.minorUnits ?? step.amount == step.amount, "seed \(seed), \(id.sequence)")
      try #require(facts?.state ?? .open == step.state, "seed \(seed), \(id.sequence)")
    }
    let movements = model.events.flatMap(\.lines).count { $0.type.movesMoney }
    #expect(ledger.movementCount == movements / 2)
    for event in model.events {
      guard let id = event.operation?.id, let (sequence, first) = model.first(id),
        let fingerprint = first.operation?.fingerprint
      else { continue }
      let known = try ledger.precheck(id, fingerprint: fingerprint)
      try #require(known == .known(sequence, first.code), "seed \(seed)")
    }
  }
}

/// All records of a log.
final class LoggedRecords: TransactionHistory {
  private let records = Mutex<[[UInt8]]>([])

  func append(_ batch: [UInt8]) {
    var cursor = RecordCursor(batch.span.bytes)
    while let record = try? cursor.next(in: batch.span.bytes) {
      records.withLock { $0.append(Array(batch[record.bytes])) }
    }
  }

  var searchableThrough: EventSequence { EventSequence(UInt64(records.withLock { $0.count })) }

  func find(_ id: TransactionID, at sequence: EventSequence) -> LoggedTransaction? {
    let bytes = records.withLock { $0[Int(sequence.rawValue) - 1] }
    return try? LoggedTransaction(id, Record(firstOf: bytes.span.bytes), in: bytes.span.bytes)
  }
}

/// Batches of random operations of all types, with repetitions, reused ids and changes of rules.
struct RandomBatches {
  var random: SeededGenerator
  var accountCount = 12
  /// Whether there are holds, groups and refunds. The ledger then needs a log.
  var refers = false
  /// Whether there are wide currencies and amounts, and with ``refers`` also conditions.
  var widens = false
  /// Whether ``refers`` also draws the operations of feature level 9.
  var hasWallets = true
  /// Whether the log has feature level 10, often the safe rules, and requests with credentials.
  var hasSafeRules = false
  /// The day around which operations are dated and days are closed; nil for neither.
  var today: Day?
  private var recent: [ClientOperation] = []
  private var latest: [ClientOperation] = []
  private var count: UInt64 = 0

  init(seed: UInt64) { random = SeededGenerator(seed: seed) }

  mutating func next(countMax: Int = 60) throws -> [UInt8] {
    var writer = ByteWriter()
    if hasSafeRules, count == 0 || Int.random(in: 0..<8, using: &random) == 0 {
      for (key, value) in [(PolicyKey.featureLevel, 10)] + AccountRules.safe.values {
        PolicyChange(stamp: stamp(), key: key, value: value).encode(into: &writer)
      }
      let rules = [AccessRule(.open), AccessRule(.accounts, prefix: Array("a\(count % 9)".utf8))]
        .sorted()
      AccessChange(stamp: stamp(), requester: "", action: .setRules(principal: "shop", rules))
        .encode(into: &writer)
    }
    if Int.random(in: 0..<20, using: &random) == 0 {
      let key: PolicyKey = Bool.random(using: &random) ? .overdraft : .accountsOpen
      PolicyChange(stamp: stamp(), key: key, value: .random(in: 0...1, using: &random))
        .encode(into: &writer)
    }
    for _ in 0..<Int.random(in: 1...countMax, using: &random) {
      try operation().encode(stamp: stamp(1_000_000 * Int64(count)), into: &writer)
    }
    return writer.bytes
  }

  private mutating func operation() throws -> ClientOperation {
    count += 1
    let roll = Int.random(in: 0..<100, using: &random)
    let earlier = recent.randomElement(using: &random)
    if roll < 3, let earlier { return earlier }
    // New accounts keep coming, and old ones fall quiet.
    let base = Int(count / (hasSafeRules ? 12 : 2_000))
    let sender = Int.random(in: 0..<accountCount, using: &random)
    let receiver = (sender + .random(in: 1..<accountCount, using: &random)) % accountCount
    let made = roll < 30 ? "order-\(count)" : TransactionID(high: random.next(), low: count).text
    var payment = try draft(
      (roll == 99 ? earlier?.id.text : nil) ?? made,
      "\(Int.random(in: 1...(roll % 9 == 0 ? 2 : 90), using: &random))",
      "a\(base + sender)", "a\(base + receiver)", roll % 9 == 0 ? "JPY" : "USD")
    if widens, count % 3 == 0 { payment = RandomOperations.widened(payment, using: &random) }
    var operation = ClientOperation(payment)
    if Int.random(in: 0..<5, using: &random) == 0 {
      operation = ClientOperation(
        id: payment.id, RandomOperations.other(than: payment, using: &random))
    }
    if refers, Int.random(in: 0..<3, using: &random) == 0 {
      let originals = roll % 10 == 1 ? recent : latest
      operation = ClientOperation(
        id: payment.id, RandomOperations.referring(to: originals, payment, using: &random))
      if roll % 10 == 2 {
        operation.scope = OperationScope(paying: [Array("a1".utf8)], capturing: [Array("a2".utf8)])
      }
    }
    if widens, refers, roll % 10 == 3 {
      operation = ClientOperation(
        id: payment.id, RandomOperations.conditional(payment, using: &random))
    }
    if refers {
      var own = SeededGenerator(seed: count)
      operation.content = RandomOperations.forCards(operation.content, payment, using: &own)
      if hasWallets, count % 7 == 0 {
        operation.content = RandomOperations.sharing(payment, after: latest, using: &own)
      }
      if hasWallets, count % 31 == 0 {
        operation.content = RandomOperations.limiting(payment, using: &own)
      }
      if count % 23 == 0, let target = roll < 50 ? earlier : latest.last {
        operation.content = RandomOperations.following(target, using: &own)
      }
    }
    if let today, roll % 3 == 1 {
      operation = RandomOperations.dated(
        operation, today: today, zones: [.utc, .sample], using: &random)
    }
    if hasSafeRules, count % 5 == 0 { operation.principal = "shop" }
    latest = latest.suffix(40) + [operation]
    if recent.count < 500 {
      recent.append(operation)
    } else if roll < 10 {
      recent[.random(in: recent.indices, using: &random)] = operation
    }
    return operation
  }
}
