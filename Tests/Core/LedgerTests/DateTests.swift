import LedgerRecords
import Bytes
import HybridTime
import Ledger
import LedgerModel
import Testing

/// Value dates and closings.
@Suite struct DateTests {
  private static let hour = Day.nanoseconds / 24

  private func pair() -> LedgerAndModel {
    var pair = LedgerAndModel(seed: 1)
    let log = LoggedRecords()
    pair.log = log
    pair.ledger.readOriginals(from: log)
    pair.now.reading.status = .synchronized
    pair.now.reading.reference = .cluster
    pair.now.reading.correctionNanoseconds = 0
    return pair
  }

  private func record(_ event: some EventContent) -> [UInt8] {
    var writer = ByteWriter()
    event.encode(into: &writer)
    return writer.bytes
  }

  @Test(arguments: [1, 2] as [UInt64])
  func `random dates and closings agree with the model, also after a snapshot`(seed: UInt64) throws
  {
    var pair = pair()
    var batches = RandomBatches(seed: seed)
    batches.refers = true
    // The first weeks of 2026's summer time.
    pair.now.reading.rawNanoseconds = Day(20_535).start
    for round in 1...3 {
      while pair.model.events.count < 3_000 * round {
        pair.now.reading.rawNanoseconds += 2 * Self.hour
        batches.today = Day(at: pair.now.reading.rawNanoseconds)
        var records = try batches.next() + pair.passTime(using: &batches.random)
        if Int.random(in: 0..<20, using: &batches.random) == 0 {
          let zone: BookZone = Bool.random(using: &batches.random) ? .utc : .sample
          records = record(ZoneChange(stamp: pair.now, zone: zone)) + records
        }
        try pair.apply(records)
      }
      pair.ledger = try LedgerState(pieces: pair.ledger.pieces())
      if let log = pair.log { pair.ledger.readOriginals(from: log) }
      try pair.compare()
    }
    let codes = Set(pair.model.events.map(\.code))
    #expect(codes.isSuperset(of: [.periodClosed, .periodNotOver, .zoneDiffers]))
    #expect(pair.model.closings.count > 5)
  }

  @Test func `a checked closing is rejected exactly if its days have changed`() throws {
    var pair = pair()
    var random = SeededGenerator(seed: 3)
    pair.now.reading.rawNanoseconds = Day(20_535).start
    try pair.apply(record(PolicyChange(stamp: pair.now, key: .featureLevel, value: 7)))
    for number in 1...UInt64(2000) {
      pair.now.reading.rawNanoseconds += 3 * Self.hour + 1
      let day = Day(at: pair.now.reading.rawNanoseconds) + .random(in: -3...1, using: &random)
      var payment = ClientOperation(try draft("p\(number)", "1", "a", "b", "USD"))
      let closed = Day(at: pair.now.reading.rawNanoseconds) + -1
      if number % 3 == 0, day <= closed { payment.valueDate = day }
      var closing = ClosePeriod(through: day, in: .utc)
      closing.unchangedSince = EventSequence(
        UInt64(max(1, pair.model.events.count + .random(in: -8...2, using: &random))))
      let operations = [payment, ClientOperation(id: TransactionID(high: 0, low: number), closing)]
      try pair.apply(
        operations.prefix(number % 4 == 0 ? 2 : 1).flatMap { $0.unstamped.stamped(pair.now) })
      if number % 101 == 0 { try pair.apply(record(ZoneChange(stamp: pair.now, zone: .utc))) }
      if number % 250 == 0 { pair.ledger = try LedgerState(pieces: pair.ledger.pieces()) }
    }
    #expect(pair.model.events.count { $0.code == .periodChanged } > 30)
    #expect(pair.model.closings.count > 30)
  }

  /// Summer time began on 2026-03-29, so that day ended at 22:00 UTC.
  @Test(arguments: [(9, OutcomeCode.periodNotOver), (10, .applied)] as [(Int64, OutcomeCode)])
  func `a day is over when the earliest time of the stamp is past its end`(
    millisecondsPast: Int64, code: OutcomeCode
  ) throws {
    var pair = pair()
    let day = try #require(Day(text: "2026-03-29".utf8))
    pair.now.reading.rawNanoseconds = day.start + 22 * Self.hour + millisecondsPast * 1_000_000
    pair.now.reading.boundNanoseconds = 9_500_000
    try pair.apply(record(ZoneChange(stamp: pair.now, zone: .sample)))
    let closing = ClientOperation(
      id: TransactionID(high: 0, low: 1), ClosePeriod(through: day, in: .sample))
    try pair.apply(closing.unstamped.stamped(pair.now))
    #expect(pair.model.events.last?.code == code)
  }
}
