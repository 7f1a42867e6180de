import LedgerRecords
import Books
import Bytes
import DerivedFiles
import FoundationEssentials
import HostFiles
import HybridTime
import Ledger
import Testing

@testable import SQLiteIndex

@Suite struct IndexWindowTests {
  @Test(arguments: [[], ["tier"], ["other"]])
  func `records read in place give the terms that a search checks`(keys: [String]) throws {
    let terms = IndexedTerms(metadataKeys: keys)
    let reading = ClockReading(
      rawNanoseconds: 1, correctionNanoseconds: 0, boundNanoseconds: 0, epoch: 0,
      status: .synchronized, reference: .cluster)
    var count = 0
    for kind in EventKind.allCases where kind.isFromClient {
      for sample in kind.type.samples(Stamp(reading, of: NodeID(1))) {
        var writer = ByteWriter()
        sample.encode(into: &writer)
        let bytes = writer.bytes
        let record = try ClientRecord(Record(firstOf: bytes.span.bytes), in: bytes.span.bytes)
        let operation = try #require(record).operation(in: bytes.span.bytes)
        var expected: Set<UInt64> = []
        DecidedOperation(operation, outcome: .applied).forEachTerm(Originals()) {
          if terms.has($0) { expected.insert($0.hash) }
        }
        var window = IndexWindow(after: .zero, limit: EventSequence(9), terms: terms)
        let takesMore = try window.add(bytes, from: EventSequence(1))
        #expect(Set(window.hashes) == expected, "\(sample.text)")
        #expect(takesMore == (kind != .closePeriod))
        count += 1
      }
    }
    #expect(count > 20)
  }

  @Test(arguments: 1...3 as ClosedRange<UInt64>)
  func `a window from the ledger equals one from the log and the results`(seed: UInt64) throws {
    let root = FileManager.default.temporaryDirectory.path + "/window-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: root) }
    let queue = DecodedBatchQueue(byteCountMax: 1 << 30) {}
    var ledger = LedgerState(seed: seed)
    let files = DerivedFileDirectory(PosixFileSystem(), .results, dataDirectory: root)
    let isKept = ledger.keepResults(in: files)
    #expect(isKept)
    ledger.queue = queue
    var random = SeededGenerator(seed: seed)
    let log = try (0..<30).map { _ in try Self.apply(to: &ledger, &random) }
    let terms = IndexedTerms(metadataKeys: [])
    var outcomes: Set<IndexWindow.Outcome> = []
    for _ in 0..<20 {
      let last = ledger.lastSequence.rawValue
      let after = EventSequence(.random(in: 0..<last, using: &random))
      let limit = EventSequence(.random(in: after.rawValue + 1...last, using: &random))
      var handed = IndexWindow(after: after, limit: limit, terms: terms)
      try handed.add(queue.batches(after: after, through: ledger.lastSequence))
      var read = IndexWindow(after: after, limit: limit, terms: terms)
      for (first, records) in log { guard try read.add(records, from: first) else { break } }
      let events = after.next...limit
      var history = ledger.rejections(at: (after.rawValue + 1...limit.rawValue).map { .init($0) })
      let results = try #require(try history?.stepsAndOutcomes(in: events))
      let tree = ledger.outcomeHistory
      read.decide(
        paid: try tree?.areAppliedPlain(read.plainPayments) ?? [], steps: results.steps,
        results.outcomes)
      #expect(handed.end == limit && read.end == limit && handed.hashes == read.hashes)
      #expect(handed.legs.map(\.key) == read.legs.map(\.key))
      #expect(handed.operations.map(\.outcome) == read.operations.map(\.outcome))
      #expect(
        handed.operations.map { handed.steps[$0.steps] }
          == read.operations.map { read.steps[$0.steps] })
      outcomes.formUnion(handed.operations.map(\.outcome))
    }
    #expect(outcomes.count == 3)
  }

  /// Applies a batch of payments, holds, captures and groups, whose ids often repeat.
  private static func apply(to ledger: inout LedgerState, _ random: inout SeededGenerator) throws
    -> (first: EventSequence, records: [UInt8])
  {
    let reading = ClockReading(
      rawNanoseconds: 1, correctionNanoseconds: 0, boundNanoseconds: 0, epoch: 0,
      status: .synchronized, reference: .cluster)
    let stamp = Stamp(reading, of: NodeID(1))
    var writer = ByteWriter()
    let count = UInt64.random(in: 1...40, using: &random)
    for _ in 0..<count {
      let id = Int.random(in: 0..<900, using: &random)
      let transfer = #""sender":"a/\#(id % 5)","receiver":"b/\#(id % 3)","amount":"\#(id + 1)""#
      let capture = #""type":"capture","hold":"\#(Int.random(in: 0..<300, using: &random))""#
      let fields = [
        #""type":"hold","reference":"r",\#(transfer)"#, #""type":"payment",\#(transfer)"#, capture,
        #""type":"payment","metadata":{"k":"v"},\#(transfer)"#,
        #""type":"group","operations":[{\#(capture)},{"type":"payment",\#(transfer)}]"#,
        #""type":"open_account","account":"c/\#(id % 40)""#,
      ][id < 300 ? 0 : id % 6]
      let json = Array(#"{"transaction_id":"\#(id)",\#(fields)}"#.utf8)
      try ClientOperation(json: json, rules: PaymentRules()) {
        TransactionID(high: 0, low: 0)
      }.encode(stamp: stamp, into: &writer)
    }
    let batch = BatchContext(
      firstSequence: ledger.lastSequence.next, count: count, hash: .zero, stamp: stamp)
    let records = writer.bytes
    var outcomes: [Outcome] = []
    try ledger.apply(batch, records: records.span.bytes, outcomes: &outcomes)
    ledger.handOver(batch, records: records, outcomes: outcomes)
    return (batch.firstSequence, records)
  }

  @Test func `a full queue skips batches, and never offers one behind a gap`() throws {
    let root = FileManager.default.temporaryDirectory.path + "/window-\(UUID())"
    let queue = DecodedBatchQueue(byteCountMax: 1) {}
    var ledger = LedgerState(seed: 1)
    _ = ledger.keepResults(
      in: DerivedFileDirectory(PosixFileSystem(), .results, dataDirectory: root))
    ledger.queue = queue
    var random = SeededGenerator(seed: 1)
    func offered(after first: EventSequence) -> [EventSequence] {
      queue.batches(after: .init(first.rawValue - 1), through: .init(.max)).map(\.events.lowerBound)
    }
    let firsts = try (0..<2).map { _ in try Self.apply(to: &ledger, &random).first }
    #expect(offered(after: firsts[0]) == [firsts[0]] && offered(after: firsts[1]) == [])
    #expect(queue.batches(after: .zero, through: .zero).isEmpty)
    queue.remove(through: firsts[1])
    let third = try Self.apply(to: &ledger, &random).first
    #expect(offered(after: firsts[1]) == [] && offered(after: third) == [third])
  }

  @Test func `the accounts of a step must be named again after the slots are removed`() throws {
    func step(_ sender: Int, _ receiver: Int) throws -> Posting {
      let entry = Entry(
        sums: AccountSums(), sequence: EventSequence(1), minorUnits: 1, side: .credit,
        step: EntryStep(.capture, member: nil, sender: sender, receiver: receiver, heldChange: 0))
      return try #require(Posting(entry))
    }
    var slots = AccountSlots()
    func add(_ numbers: Int...) {
      for number in numbers {
        slots.add(AccountKey(name: Array("a\(number)".utf8), currency: .usd), number: number)
      }
    }
    add(900, 3)
    #expect(try #require(slots.slots(of: step(3, 900))) == (1, 0))
    #expect(try slots.slots(of: step(3, 4)) == nil)
    #expect(try slots.slots(of: step(3, 901)) == nil)
    slots.removeAll()
    #expect(try slots.slots(of: step(3, 900)) == nil)
    add(3, 4)
    #expect(try #require(slots.slots(of: step(3, 4))) == (0, 1))
    #expect(slots.keys.map(\.name) == [Array("a3".utf8), Array("a4".utf8)])
  }
}
