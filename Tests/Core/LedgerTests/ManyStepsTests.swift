import LedgerRecords
import Bytes
import HybridTime
import Ledger
import LedgerModel
import Testing

extension LedgerState {
  /// The outcomes of a dry run.
  func dryRun(_ operations: [ClientOperation]) throws -> [DryRunOutcome] {
    var plan = DryRunPlan(operations)
    let fits = try plan.take(originalSearch(for: plan.references))
    try #require(fits)
    var trial = try DryRunLedger(plan, plan.excerpt(of: self, at: stamp().correctedNanoseconds))
    return operations.map { _ in trial.next() }
  }
}

/// Operations with as many steps as the limits allow.
@Suite struct ManyStepsTests {
  private func pair(keeping count: Int) -> LedgerAndModel {
    var pair = LedgerAndModel(seed: 1)
    let log = LoggedRecords()
    pair.log = log
    _ = pair.ledger.keepResults(in: IDFilesInMemory())
    _ = pair.ledger.keep(newest: count, past: log, ids: IDFilesInMemory())
    return pair
  }

  private func group(_ id: String, _ member: (Int) -> String) throws -> ClientOperation {
    let members = (0..<64).map(member).joined(separator: "},{")
    return try operation("'type':'group','operations':[{\(members)}]", id: id)
  }

  private func payout(_ number: Int) throws -> ClientOperation {
    try group("g\(number)") { "'type':'payment','sender':'firm','receiver':'w\($0)','amount':1" }
  }

  private func bytes(_ operations: [ClientOperation]) -> [UInt8] {
    var writer = ByteWriter()
    for one in operations { one.encode(stamp: stamp(), into: &writer) }
    return writer.bytes
  }

  @Test func `a group of 4,096 steps agrees with the model, and is not for the loop`() throws {
    var pair = pair(keeping: 100_000)
    try pair.apply(bytes(try (0..<64).map(payout)))
    // Against the order of the log, so that facts change in the middle of full chunks.
    let undo = try group("undo") { "'type':'refund','payment':'g\(63 - $0)'" }
    let records = bytes([undo])
    let first = pair.ledger.lastSequence.next
    let batch = BatchContext(firstSequence: first, count: 1, hash: .zero, stamp: pair.now)
    #expect(throws: LedgerError.mustReadFiles) {
      try pair.ledger.prepare(batch, records: records.span.bytes, stepsLeft: 4095)
    }
    let tried = try pair.ledger.dryRun([undo])
    try pair.apply(records)
    let lines = try #require(pair.model.events.last).lines
    #expect(lines.count == 2 * 4096 && tried[0].entries.map { .init($0.entry) } == lines)
    try pair.compare()
  }

  @Test func `memory is bounded in steps, although all ids would fit`() throws {
    var pair = pair(keeping: 5000)
    var most = 0
    for segment in 0..<30 {
      try pair.apply(bytes(try (16 * segment..<16 * segment + 16).map(payout)), startsSegment: true)
      most = max(most, pair.ledger.recentStepCount)
    }
    #expect(most < 5000 + 5 * 1024)
    try pair.apply(bytes([try group("undo") { "'type':'refund','payment':'g\(479 - 7 * $0)'" }]))
    #expect(pair.model.events.last?.code == .applied)
    try pair.compare()
  }

  @Test(arguments: 1...3)
  func `dry runs of random batches say what the batches then do`(seed: UInt64) throws {
    var pair = pair(keeping: 50)
    var batches = RandomBatches(seed: seed)
    batches.refers = true
    batches.widens = seed % 2 == 1
    var stepCountMax = 0
    for number in 0..<400 where number < 60 || stepCountMax < 64 {
      let records = try batches.next()
      var cursor = RecordCursor(records.span.bytes)
      var operations = [ClientOperation]()
      while let record = try cursor.next(in: records.span.bytes) {
        guard let client = try ClientRecord(record, in: records.span.bytes) else { continue }
        operations.append(client.operation(in: records.span.bytes))
      }
      let tried = try pair.ledger.dryRun(operations)
      try pair.apply(bytes(operations), startsSegment: number.isMultiple(of: 3))
      for (outcome, event) in zip(tried, pair.model.events.suffix(operations.count)) {
        guard outcome.known == .new, !outcome.isRepetition else {
          #expect([.duplicate, .idReused].contains(event.code), "seed \(seed)")
          continue
        }
        #expect(outcome.rejection?.code ?? .applied == event.code, "seed \(seed)")
        #expect(outcome.entries.map { .init($0.entry) } == event.lines, "seed \(seed)")
        stepCountMax = max(stepCountMax, event.lines.count / 2)
      }
    }
    #expect(stepCountMax >= 64)
  }
}
