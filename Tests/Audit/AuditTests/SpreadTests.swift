import LedgerRecords
import Bytes
import Evidence
import HostFiles
import SegmentLog
import Testing

@testable import Audit
@testable import Backups
@testable import ClockAudit
@testable import Ledger

/// A log of 12 segments with their claims. The last one has no footer, so only the joins can show
/// that its claims are false. Every tenth payment repeats an earlier one.
private struct ClaimedLog {
  var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
  let files = PosixFileSystem()
  let last = SegmentID(LogIndex(89))
  var claims: String { cluster.data(1) + "/claims" }

  init() throws {
    try cluster.build(batchCount: 96, eventsPerBatch: 5)
    try cluster.writeAll()
    var options = VerifyOptions()
    options.claimsPath = claims
    _ = try VerifyReport(cluster.all, options, in: files, meter: ProgressMeter())
  }

  func verify(threads: Int) throws -> LogVerification {
    var options = VerifyOptions()
    options.threadCount = threads
    let report = try VerifyReport(cluster.all, options, in: files, meter: ProgressMeter())
    return try #require(report.nodes.first?.log)
  }

  func path(_ id: SegmentID) throws -> String {
    try claims + "/" + #require(SegmentClaims.bySegment(files.list(claims))[id]?.last)
  }

  /// The last segment's claims, and their items.
  func lastClaims() throws -> (whole: SegmentClaims, items: [[UInt8]]) {
    let whole = try SegmentClaims(at: path(last), in: files)
    var rest = whole.ledger[...]
    var items = [[UInt8]]()
    while !rest.isEmpty {
      let count = 5 + rest.dropFirst().prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
      items.append(Array(rest.prefix(count)))
      rest = rest.dropFirst(count)
    }
    return (whole, items)
  }

  func replace(_ old: SegmentClaims, by items: [[UInt8]]) throws {
    try SegmentClaims(lastIndex: old.lastIndex, tree: old.tree, ledger: items.flatMap(\.self))
      .write(for: last, to: claims, in: files)
  }
}

extension LogVerification {
  fileprivate var facts: String {
    "\([segmentCount, sealedCount]) \([batchCount, eventCount, byteCount, recordsByteCount]) "
      + "\(lastIndex) \(commit) \(hash(lastIndex) as Any) \(ledgerDigest as Any) \(edge as Any) "
      + "\(fault as Any) \(failure as Any) \(invalidEnd as Any)"
  }

  fileprivate var refusesClaims: Bool {
    spreadThreadCount == nil && notes.contains { $0.contains("claims could not be proven") }
  }
}

@Suite struct SpreadTests {
  @Test(arguments: [2, 5, 40])
  func `segments that are replayed on several threads give the findings of one`(
    threads: Int
  ) throws {
    let log = try ClaimedLog()
    let one = try log.verify(threads: 1)
    let several = try log.verify(threads: threads)
    #expect(one.spreadThreadCount == nil && several.spreadThreadCount == min(threads, 12))
    #expect(several.facts == one.facts && several.notes.isEmpty)
    #expect(several.ledgerDigest == log.cluster.digests.last)
  }

  @Test func `unless told otherwise, four cores or more are used, as far as memory allows`() throws
  {
    let log = try ClaimedLog()
    var options = VerifyOptions()
    for (cores, threads) in [(3, nil), (4, 4), (64, 12)] {
      options.coreCount = cores
      let report = try VerifyReport(log.cluster.all, options, in: log.files, meter: ProgressMeter())
      #expect(report.nodes[0].log?.spreadThreadCount == threads)
    }
    let plan = SpreadPlan(claims: "", wantedCount: nil, coreCount: 64)
    #expect([64 << 20, 1 << 30].map(plan.threadCount) == [8, 1])
  }

  @Test func `claims that lack an item, or have a changed one, are not proven`() throws {
    let log = try ClaimedLog()
    let expected = try log.verify(threads: 1).facts
    let (claims, items) = try log.lastClaims()
    #expect(Set(items.map { $0[0] }) == [1, 2, 4])
    for (place, item) in items.enumerated() {
      // In the head's parts, an account's number and balance, an id's key, fingerprint and event.
      let offsets = [5, 9, 21, 30].filter { $0 < (item[0] == 2 ? 20 : item.count) }
      let changed = offsets.map { offset in
        [item.enumerated().map { $0 == offset ? $1 ^ 2 : $1 }]
      }
      for others in [[]] + changed {
        try log.replace(claims, by: items[..<place] + others + items[(place + 1)...])
        let found = try log.verify(threads: 3)
        #expect(found.refusesClaims && found.facts == expected, "item \(place): \(others)")
      }
    }
  }

  @Test func `a footer that agrees with an id applied twice is a fault of the log`() throws {
    var log = try ClaimedLog()
    let (claims, items) = try log.lastClaims()
    let forged = items.filter { $0[0] != 4 }
    try log.replace(claims, by: forged)
    let bytes = forged.flatMap(\.self)
    var ledger = try LedgerState(claims: bytes.span.bytes, seed: 1)
    var outcomes: [Outcome] = []
    for batch in log.cluster.batches.suffix(8) {
      let records = batch.records
      try ledger.apply(batch.header.context, records: records.span.bytes, outcomes: &outcomes)
    }
    // With a successor, the segment gets its footer.
    try log.cluster.build(batchCount: 1, eventsPerBatch: 1)
    log.cluster.digests[95] = ledger.digest
    log.files.removeTree(log.cluster.data(1) + "/log")
    try log.cluster.writeAll()
    try log.files.remove(log.cluster.segment(1, first: 97))
    let fault = try log.verify(threads: 3).fault
    #expect(fault?.path == log.cluster.segment(1, first: 89))
    #expect(fault?.reason.contains("ledger digest after the segment") == true)
  }

  @Test func `damage is reported as without claims`() throws {
    let log = try ClaimedLog()
    var random = SeededGenerator(seed: 59)
    for _ in 0..<100 {
      let path = log.cluster.segment(1, first: 1 + 8 * UInt64.random(in: 0..<12, using: &random))
      let bytes = try fileBytes(path)
      let place = Int.random(in: bytes.indices, using: &random)
      try setByte(path, place, ~bytes[place])
      let one = try log.verify(threads: 1)
      let several = try log.verify(threads: 4)
      #expect(one.fault != nil || one.invalidEnd != nil || one.failure != nil)
      #expect(several.facts == one.facts && several.notes == one.notes, "\(path) at \(place)")
      try setByte(path, place, bytes[place])
    }
    try log.files.remove(log.cluster.segment(1, first: 41))
    #expect(try log.verify(threads: 4).facts == log.verify(threads: 1).facts)
  }

  @Test func `damaged or missing claims change no verdict`() throws {
    let log = try ClaimedLog()
    let expected = try log.verify(threads: 1).facts
    let path = try log.path(SegmentID(LogIndex(41)))
    for size in [UInt64(100), 0, 3 << 30] {
      try log.files.open(path, .update).truncate(to: size)
      let found = try log.verify(threads: 2)
      #expect(found.refusesClaims && found.facts == expected)
    }
    try log.files.remove(path)
    let found = try log.verify(threads: 2)
    #expect(found.spreadThreadCount == nil && found.notes.isEmpty && found.facts == expected)
  }

  @Test(arguments: [3, 1 << 20])
  func `an id is recorded once, and is absent only before that`(heldCount: Int) throws {
    func claim(_ id: UInt64, at event: UInt64, recorded: Bool, isText: Bool = false) -> IDNovelty {
      IDNovelty(
        TransactionKey(high: 7, low: id, isText: isText), at: EventSequence(event),
        isRecorded: recorded)
    }
    func holds(_ more: [IDNovelty]) throws -> Bool {
      let buckets = NoveltyBuckets(TemporaryFiles(PosixFileSystem()), seed: 5, holding: heldCount)
      try buckets.add { add in
        for one in more + (1...3000).map({ claim($0, at: $0, recorded: true) }) { add(one) }
      }
      return try (0..<NoveltyBuckets.countMax).allSatisfy(buckets.isConsistent)
    }
    #expect(try holds((1..<900).map { claim(900, at: $0, recorded: false) }))
    #expect(try holds([claim(900, at: 3001, recorded: true, isText: true)]))
    #expect(try holds([claim(4000, at: 3001, recorded: false)]))
    #expect(try !holds([claim(900, at: 901, recorded: false)]))
    for id in [UInt64(1), 1234, 3000] { #expect(try !holds([claim(id, at: 3001, recorded: true)])) }
  }
}
