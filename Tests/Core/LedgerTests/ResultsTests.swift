import LedgerRecords
import Bytes
import Evidence
import Glibc
import HybridTime
import Ledger
import LedgerModel
import Synchronization
import Testing

@Suite struct ResultsTests {
  /// Applies batches until there are `count` events. One in `segmentOdds` begins a segment.
  private func fill(
    _ pair: inout LedgerAndModel, _ batches: inout RandomBatches, to count: Int,
    segmentOdds: Int, batchCountMax: Int = 60
  ) throws {
    while pair.model.events.count < count {
      let starts = Int.random(in: 0..<segmentOdds, using: &batches.random) == 0
      // The fast loop writes its rows in another way while it lists no entries.
      pair.listsEntries = pair.model.events.count % 3 > 0
      let expiries = batches.refers ? pair.passTime(using: &batches.random) : []
      try pair.apply(try batches.next(countMax: batchCountMax) + expiries, startsSegment: starts)
    }
  }

  private func pair(seed: UInt64, _ files: IDFilesInMemory) -> LedgerAndModel {
    var pair = LedgerAndModel(seed: seed)
    let isKept = pair.ledger.keepResults(in: files)
    #expect(isKept)
    return pair
  }

  /// Reads pages, sums in the past and rejections, and compares them with the model.
  private func compareHistories(
    _ pair: borrowing LedgerAndModel, _ random: inout SeededGenerator
  ) throws {
    let model = pair.model
    let seed = pair.seed
    for key in model.accounts.keys.sorted().shuffled(using: &random).prefix(30) {
      let lines = try #require(model.accounts[key]).lines
      let first = Int.random(in: 0...lines.count, using: &random)
      let numbers = Array(lines.indices.dropFirst(first).prefix(40))
      let made = pair.ledger.history(of: key, at: numbers.map { .number(UInt64($0 + 1)) })
      var history = try #require(made)
      for number in numbers.reversed() {
        let entry = try history.lastEntry(by: .number(UInt64(number + 1)))
        try #require(entry.map(ModelLedger.Line.init) == lines[number], "seed \(seed)")
      }
      for _ in 0..<5 {
        let sequence = UInt64.random(in: 0...UInt64(model.events.count), using: &random)
        var past = pair.ledger.history(of: key, at: [.sequence(EventSequence(sequence))])
        let entry = try past?.lastEntry(by: .sequence(EventSequence(sequence)))
        let expected = lines.last { $0.sequence <= sequence }
        try #require(entry.map(ModelLedger.Line.init) == expected, "seed \(seed)")
        let event = EventSequence(expected?.sequence ?? 0)
        past = pair.ledger.history(of: key, at: [.sequence(event)])
        let all = try past?.entries(of: event).map(ModelLedger.Line.init)
        try #require(all == lines.filter { $0.sequence == event.rawValue }, "seed \(seed)")
      }
    }
    let sequences = model.events.indices.shuffled(using: &random).prefix(200).sorted()
      .map { EventSequence(UInt64($0 + 1)) }
    var rejections = pair.ledger.rejections(at: sequences)
    for sequence in sequences {
      let event = try #require(model[sequence])
      let isRejected = event.code.isRejection && event.code != .idReused
      let found = try rejections?.rejection(at: sequence)
      try #require(
        found == (isRejected ? Rejection(event.code, of: event.faulty, member: event.member) : nil))
      let steps = try rejections?.steps(at: sequence) ?? []
      let isPlain = event.operation?.event(stamp: stamp()) is Payment
      let made = isPlain ? [] : event.lines
      try #require(steps.flatMap { [$0.type, $0.type] } == made.map(\.type))
    }
    try compareOutcomes(pair, at: sequences)
    try compareLookups(pair, at: sequences)
    let all = model.events.indices.suffix(3_000).map { EventSequence(UInt64($0 + 1)) }
    rejections = pair.ledger.rejections(at: all)
    for asked in [sequences, all].map({ $0.filter { model[$0]?.operation != nil } }) {
      var history = pair.ledger.rejections(at: asked)
      let applied = try pair.ledger.outcomeHistory.flatMap { try history?.areApplied(asked, $0) }
      try #require(applied == asked.map { model[$0]?.code == .applied }, "seed \(seed)")
    }
    let decisions = try rejections?.decisions(in: all[0]...all[all.count - 1]) ?? []
    let expected = all.compactMap { sequence -> [Int]? in
      guard let event = model[sequence], ![.noted, .duplicate, .idReused].contains(event.code),
        event.code != .applied || !(event.operation?.event(stamp: stamp()) is Payment)
      else { return nil }
      return [Int(sequence.rawValue), Int(event.code.rawValue), event.lines.count / 2]
    }
    let found = decisions.map {
      [Int($0.sequence.rawValue), Int(($0.rejection?.code ?? .applied).rawValue), $0.steps.count]
    }
    try #require(found == expected, "seed \(seed)")
  }

  /// Compares the rows that a look-up gets without files with the model, and returns their number.
  @discardableResult
  private func compareLookups(_ pair: borrowing LedgerAndModel, at sequences: [EventSequence])
    throws -> Int
  {
    var count = 0
    for sequence in sequences {
      guard let event = pair.model[sequence], event.code == .applied, event.operation != nil,
        var rows = pair.ledger.rows(of: .applied(sequence))
      else { continue }
      let lines = try rows.entries(of: sequence).map { ModelLedger.Line($0.entry) }
      try #require(lines == event.lines)
      count += 1
    }
    return count
  }

  /// Proves the outcomes of events, and compares them with the model.
  private func compareOutcomes(_ pair: borrowing LedgerAndModel, at sequences: [EventSequence])
    throws
  {
    let head = pair.ledger.outcomeHead
    let made = pair.ledger.outcomeHistory
    let tree = try #require(made)
    func hasLeaf(_ event: ModelLedger.Event) -> Bool {
      guard let operation = event.operation else { return false }
      return event.code != .applied || !(operation.event(stamp: stamp()) is Payment)
    }
    try #require(head.size == UInt64(pair.model.events.count(where: hasLeaf)))
    var rejections = pair.ledger.rejections(at: sequences)
    for sequence in sequences.prefix(20) + sequences.suffix(20) {
      let model = pair.model
      let event = try #require(model[sequence])
      let record = pair.records[Int(sequence.rawValue) - 1]
      let steps = (try rejections?.steps(at: sequence) ?? []).compactMap { pair.ledger.named($0) }
      let branches = try tree.branches(for: sequence, size: head.size)
      func isProven(_ statement: [UInt8]) -> Bool {
        let proof = OutcomeProof(branches: branches, statement: statement)
        return
          (try? proof.verify(sequence: sequence.rawValue, record: record.span.bytes, under: head))
          != nil
      }
      let statement = OutcomeStatement(
        Rejection(event.code, of: event.faulty, member: event.member),
        steps: steps.map { .init($0) })
      try #require(try OutcomeStatement(decoding: statement.bytes) == statement)
      try #require(isProven(statement.bytes) == hasLeaf(event), "\(sequence): \(event)")
      try #require(isProven([]) != hasLeaf(event), "\(sequence): \(event)")
      try #require(!isProven(OutcomeStatement(Rejection(.holdsFull)).bytes))
    }
  }

  /// `SYNCPAY_OPERATIONS` sets the number of operations.
  @Test(arguments: [(1, 3, 4), (2, 40, 60)] as [(UInt64, Int, Int)])
  func `results agree with the model, with ids evicted and snapshots in between`(
    seed: UInt64, segmentOdds: Int, batchCountMax: Int
  ) throws {
    let count = getenv("SYNCPAY_OPERATIONS").flatMap { Int(String(cString: $0)) } ?? 12_000
    let files = IDFilesInMemory()
    let ids = IDFilesInMemory()
    let log = LoggedRecords()
    var pair = pair(seed: seed, files)
    var batches = RandomBatches(seed: seed)
    pair.log = log
    batches.refers = true
    batches.widens = seed % 2 == 1
    var isKept = pair.ledger.keep(newest: 100, past: log, ids: ids)
    for step in 1...4 {
      try fill(
        &pair, &batches, to: count * step / 4, segmentOdds: segmentOdds,
        batchCountMax: batchCountMax)
      try compareHistories(pair, &batches.random)
      pair.ledger = try LedgerState(pieces: pair.ledger.image().pieces())
      isKept = isKept && pair.ledger.keepResults(in: files)
      isKept = isKept && pair.ledger.keep(newest: 100, past: log, ids: ids)
    }
    try compareHistories(pair, &batches.random)
    try pair.compare()
    let codes = Set(pair.model.events.map(\.code))
    #expect(codes.isSuperset(of: [.holdCaptured, .holdVoided, .holdExpired, .aboveRefundable]))
    let oldCount = pair.ledger.oldTransactionCount
    let stepCount = pair.ledger.recentStepCount - pair.model.openHolds.count
    #expect(segmentOdds > 3 || stepCount < 200)
    #expect(isKept && oldCount > count / 2 && !files.ranges().isEmpty)
  }

  @Test func `amounts of every length are kept, and the end of a segment frees their memory`()
    throws
  {
    var pair = pair(seed: 3, IDFilesInMemory())
    var random = SeededGenerator(seed: 3)
    let amounts = (1..<30).flatMap { [(1 << $0) - 1, 1 << $0] }
    for round in 0..<40 {
      let drafts = try amounts.shuffled(using: &random).map {
        try draft("p-\(round)-\($0)", "\($0)e-3", "a", "b", "KWD")
      }
      try pair.apply(records(drafts))
    }
    for _ in 0..<20 { try compareHistories(pair, &random) }
    let open = pair.ledger.openResultsByteCount
    pair.ledger.endSegment()
    let ended = pair.ledger.openResultsByteCount
    #expect(open > 10_000 && ended < 100)
    for _ in 0..<20 { try compareHistories(pair, &random) }
  }

  @Test func `a look-up needs no file for the accounts of a recent operation`() throws {
    var pair = pair(seed: 5, IDFilesInMemory())
    var batches = RandomBatches(seed: 5)
    let log = LoggedRecords()
    pair.log = log
    batches.refers = true
    pair.ledger.readOriginals(from: log)
    try fill(&pair, &batches, to: 2_000, segmentOdds: .max)
    let events = pair.model.events
    let found = try compareLookups(pair, at: events.indices.map { EventSequence(UInt64($0 + 1)) })
    let applied = events.filter { $0.code == .applied && $0.operation != nil }
    #expect(found == applied.count { $0.lines.count <= 2 * GroupOperation.memberCountMax })
  }

  @Test func `a payment does not get the accounts of the one that took its slot`() throws {
    var pair = pair(seed: 6, IDFilesInMemory())
    try pair.apply(records([draft("first", "1", "a", "b", "USD")]))
    for round in 0..<64 {
      try pair.apply(
        records((0..<1024).map { try draft("p-\(round)-\($0)", "1", "c", "d", "USD") }))
    }
    let found = try [1, 2, 65_537].map { try compareLookups(pair, at: [EventSequence($0)]) }
    #expect(found == [0, 1, 1])
  }

  private func contents(_ files: IDFilesInMemory) -> [[UInt8]] {
    files.ranges().map { range in
      var copy: [UInt8] = []
      files.change(range) { copy = $0 }
      return copy
    }
  }

  @Test func `the files are equal under any table seed and memory, and after a snapshot`() throws {
    let all = try [(1, false), (2, true)].map { (seed: UInt64, restarts: Bool) in
      let files = IDFilesInMemory()
      var pair = pair(seed: seed, files)
      var batches = RandomBatches(seed: 7)
      let log = LoggedRecords()
      let ids = IDFilesInMemory()
      pair.log = log
      batches.refers = true
      _ = pair.ledger.keep(newest: restarts ? 50 : 10_000, past: log, ids: ids)
      try fill(&pair, &batches, to: 3_000, segmentOdds: 40)
      if restarts {
        pair.ledger = try LedgerState(pieces: pair.ledger.pieces())
        _ = pair.ledger.keepResults(in: files)
        _ = pair.ledger.keep(newest: 50, past: log, ids: ids)
      }
      try fill(&pair, &batches, to: 6_000, segmentOdds: 40)
      return contents(files)
    }
    #expect(all[0] == all[1] && all[0].count > 2)
  }

  @Test func `a page reads each segment once, and never from a replaced file`() throws {
    let files = IDFilesInMemory()
    var pair = pair(seed: 1, files)
    for number in 0..<14 {
      try pair.apply(records([try draft("p\(number)", "1", "a", "b")]), startsSegment: true)
    }
    func page(_ ledger: borrowing LedgerState) throws -> [UInt64?] {
      var history = ledger.history(of: AccountKey(name: [0x62], currency: .usd), at: [.number(13)])
      return try (1...13).reversed().map {
        try history?.lastEntry(by: .number($0))?.sequence.rawValue
      }
    }
    let expected: [UInt64?] = (1...13).reversed()
    #expect(try page(pair.ledger) == expected)
    let before = (opens: files.openCount, reads: files.readCount)
    #expect(try page(pair.ledger) == expected)
    // Of each file, one page and the trailer are read.
    #expect(files.openCount == before.opens && files.readCount == before.reads + 2 * 13)

    let ranges = files.ranges()
    let replaced = try #require(files.replace(ranges[3]))
    replaced.hasName.store(false, ordering: .relaxed)
    let readCount = replaced.readCount.load(ordering: .relaxed)
    // This one has another hard link, and was replaced because it is damaged.
    try #require(files.replace(ranges[5])).bytes.withLock { $0[0] ^= 1 }
    #expect(try page(pair.ledger) == expected)
    #expect(replaced.readCount.load(ordering: .relaxed) == readCount)
    #expect(files.ranges() == ranges && files.openCount == before.opens + 2)

    files.remove(ranges[7])
    #expect(throws: DerivedFileProblem.self) { try page(pair.ledger) }
  }

  @Test(arguments: ["cut", "extended", "overwritten"])
  func `an open file whose end was changed counts as damaged`(change: String) throws {
    let files = IDFilesInMemory()
    var pair = pair(seed: 1, files)
    for number in 0..<3 {
      try pair.apply(records([try draft("p\(number)", "1", "a", "b")]), startsSegment: true)
    }
    func first(_ ledger: borrowing LedgerState) throws -> UInt64? {
      var history = ledger.history(of: AccountKey(name: [0x62], currency: .usd), at: [.number(1)])
      return try history?.lastEntry(by: .number(1))?.sequence.rawValue
    }
    #expect(try first(pair.ledger) == 1)
    let range = files.ranges()[0]
    files.change(range) { bytes in
      switch change {
      case "cut": bytes.removeLast()
      case "extended": bytes.append(0)
      default: bytes[bytes.count - 1] ^= 1
      }
    }
    #expect(throws: DerivedFileProblem.damaged) { try first(pair.ledger) }
    #expect(!files.ranges().contains(range))
  }

  @Test func `an entry among a thousand segments takes few reads`() throws {
    let files = IDFilesInMemory()
    var pair = pair(seed: 1, files)
    for number in 0..<1_000 {
      try pair.apply(records([try draft("p\(number)", "1", "a", "b")]), startsSegment: true)
    }
    for number in stride(from: 1, to: 1_000, by: 37) as StrideTo<UInt64> {
      let before = files.readCount
      var history = pair.ledger.history(
        of: AccountKey(name: [0x61], currency: .usd), at: [.number(number)])
      #expect(try history?.lastEntry(by: .number(number))?.sequence == EventSequence(number))
      #expect(files.readCount - before < 100)
    }
  }

  @Test(arguments: [1, 2, 3] as [UInt64])
  func `a ledger from a snapshot recalls what each earlier batch made`(seed: UInt64) throws {
    let files = IDFilesInMemory()
    let ids = IDFilesInMemory()
    let log = LoggedRecords()
    var ledger = LedgerState(seed: seed)
    var batches = RandomBatches(seed: seed)
    batches.refers = true
    batches.widens = seed == 2
    var isKept = ledger.keepResults(in: files) && ledger.keep(newest: 300, past: log, ids: ids)
    ledger.listing = seed == 3 ? .stepped : .all
    var made: [(batch: BatchContext, bytes: [UInt8], outcomes: [Outcome], entries: [String])] = []
    var now = stamp()
    while ledger.lastSequence < EventSequence(4_000) {
      now.reading.rawNanoseconds += 700_000_000
      var writer = ByteWriter()
      for hold in ledger.dueHolds(by: now.latestNanoseconds, limit: 5) {
        HoldExpiry(stamp: now, hold: hold).encode(into: &writer)
      }
      let bytes = try batches.next() + writer.bytes
      var cursor = RecordCursor(bytes.span.bytes)
      var count = UInt64(0)
      var outcomes = [Outcome]()
      while try cursor.next(in: bytes.span.bytes) != nil { count += 1 }
      let batch = BatchContext(
        firstSequence: ledger.lastSequence.next, count: count, hash: .zero, stamp: now,
        startsSegment: made.count % 20 == 0)
      try ledger.apply(batch, records: bytes.span.bytes, outcomes: &outcomes)
      log.append(bytes)
      made.append((batch, bytes, outcomes, ledger.entries.map { "\($0)" }))
    }
    let codes = Set(made.flatMap(\.outcomes).map(\.code))
    #expect(codes.isSuperset(of: [.applied, .duplicate, .idReused]) && codes.count > 8)

    var loaded = try LedgerState(pieces: ledger.pieces())
    isKept =
      isKept && loaded.keepResults(in: files) && loaded.keep(newest: 300, past: log, ids: ids)
    #expect(isKept)
    loaded.listing = ledger.listing
    for (batch, bytes, outcomes, entries) in made.shuffled(using: &batches.random) {
      var recalled: [Outcome] = []
      try loaded.recall(batch, records: bytes.span.bytes, outcomes: &recalled)
      let found = loaded.entries.map { "\($0)" }
      try #require(recalled == outcomes && found == entries, "from \(batch.firstSequence)")
      var events = AppliedEvents(bytes.span.bytes, recalled)
      let first = events.next(in: bytes.span.bytes, of: loaded)?.sequence
      #expect(first == batch.firstSequence)
    }
  }

  @Test func `a damaged file gives no wrong entry, and makes a replay necessary`() throws {
    let files = IDFilesInMemory()
    var pair = pair(seed: 1, files)
    for id in ["p", "q"] {
      try pair.apply(records([try draft(id, "1", "a", "b")]), startsSegment: true)
    }
    files.change(try #require(files.ranges().first)) { $0[9] ^= 1 }
    var history = pair.ledger.history(of: AccountKey(name: [0x61], currency: .usd), at: [])
    #expect(throws: DerivedFileProblem.damaged) { try history?.lastEntry(by: .number(1)) }
    var loaded = try LedgerState(pieces: pair.ledger.pieces())
    let isKept = loaded.keepResults(in: files)
    #expect(!isKept)
  }

  @Test func `results that cannot be written are read from memory, and written later`() throws {
    let files = IDFilesInMemory()
    var pair = pair(seed: 1, files)
    var batches = RandomBatches(seed: 1)
    files.fail(1_000)
    try fill(&pair, &batches, to: 2_000, segmentOdds: 10)
    #expect(files.ranges().isEmpty && files.failureCount > 0)
    try compareHistories(pair, &batches.random)
    files.fail(0)
    var loaded = try LedgerState(pieces: pair.ledger.pieces())
    let isKept = loaded.keepResults(in: files)
    #expect(isKept)
  }
}
