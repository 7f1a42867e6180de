import Backups
import Bytes
import HostFiles
import Ledger
import LedgerRecords
import PlainText
import Reports
import SegmentLog
import Testing

@testable import Audit
@testable import ClockAudit

/// A log of wrong clocks in segments of 40 batches, with their claims.
private struct SegmentedLog {
  var log: TrueLog
  var data: String { log.cluster.data(1) }

  init(seed: UInt64) throws {
    log = TrueLog(seed: seed)
    log.segmentBatchCount = 40
    try log.pay(count: 500)
    // Some clocks go wrong, before or among the last rows.
    let sizes: [Int64] = [0, 3, -3, 40, -40, 4000]
    let error = sizes[Int(seed) % sizes.count] * TrueLog.second
    try log.set(seed % 4 == 1 ? [0, 1, 2] : [1], to: error)
    try log.pay(count: .random(in: 1...60, using: &log.random))
    try log.set([0, 1, 2], to: 0)
    if seed % 4 == 1, error > 0 { try log.step() }
    try log.pay(count: [0, 5, 400][Int(seed / 6) % 3])
    var ledger = LedgerState(seed: 1)
    for batch in log.cluster.batches {
      var outcomes: [Outcome] = []
      let records = batch.records
      try ledger.apply(batch.header.context, records: records.span.bytes, outcomes: &outcomes)
      log.cluster.digests.append(ledger.digest)
    }
    try log.cluster.writeAll()
    var options = VerifyOptions()
    options.claimsPath = data + "/claims"
    _ = try VerifyReport([data], options, in: PosixFileSystem(), meter: ProgressMeter())
  }

  func open(skims: Bool) throws -> AgreedLog<PosixFileSystem> {
    let files = PosixFileSystem()
    return try AgreedLog([data], in: files, skimming: skims ? NodeSnapshots(files) : nil)
  }

  func timeline(_ options: TimelineOptions, skims: Bool) throws -> (String, Shortcuts?) {
    let opened = try open(skims: skims)
    let output = Transcript()
    var options = options
    options.format = .json
    _ = try opened.writeTimeline(options, to: output.writer)
    return (output.text, opened.shortcuts)
  }
}

@Suite struct SmallQuestionTests {
  @Test(arguments: 0..<36 as Range<UInt64>)
  func `a part of the log gives the first and the last rows of the whole timeline`(
    seed: UInt64
  ) throws {
    let made = try SegmentedLog(seed: seed)
    for (count, order) in [(1, TimelineOrder.corrected), (20, .corrected), (7, .log)] {
      for isLast in [false, true] {
        var options = TimelineOptions()
        options.order = order
        if isLast { options.last = count } else { options.limit = count }
        let (rows, shortcuts) = try made.timeline(options, skims: true)
        #expect(try rows == made.timeline(options, skims: false).0, "\(count), last: \(isLast)")
        #expect(shortcuts?.unread.isEmpty == false)
        #expect(shortcuts?.derivedPaths.isEmpty == !isLast)
      }
    }
  }

  @Test(arguments: 0..<18 as Range<UInt64>)
  func `a period is read without the batches around it`(seed: UInt64) throws {
    let made = try SegmentedLog(seed: seed)
    let early = try #require(made.log.times[300])
    let late = try #require(made.log.times[495])
    for (from, to) in [(early, early + 3 * TrueLog.second), (late, .max), (.min, early), (0, 1)] {
      for (limit, last) in [(5, nil), (.max, 20), (.max, nil)] as [(Int, Int?)] {
        var options = TimelineOptions()
        options.from = from
        options.to = to
        options.limit = limit
        options.last = last
        let (rows, shortcuts) = try made.timeline(options, skims: true)
        #expect(try rows == made.timeline(options, skims: false).0, "\(from), \(limit)")
        #expect(shortcuts?.unread.isEmpty == false)
      }
    }
  }

  @Test(arguments: [0, 5, 13, 17] as [UInt64])
  func `a part of the log explains an operation as the whole log does`(seed: UInt64) throws {
    let made = try SegmentedLog(seed: seed)
    for sequence in [3, 250, 502] {
      let id = try TransactionID(validating: "p\(sequence)")
      let reports = try [true, false].map { try made.open(skims: $0).explain(id) }
      #expect(reports[0].decided?.event.sequence == EventSequence(UInt64(sequence)))
      #expect(reports[0].provenance.shortcuts?.derivedPaths.count ?? 0 == (sequence > 40 ? 1 : 0))
      let texts = reports.map {
        String(decoding: $0.json.bytes, as: UTF8.self).split(separator: "\"provenance\"")[0]
      }
      #expect(texts[0] == texts[1])
    }
  }

  @Test func `claims that are damaged, or are those of another segment, are not used`() throws {
    let made = try SegmentedLog(seed: 0)
    let files = PosixFileSystem()
    let paths = try files.list(made.data + "/claims").sorted().map { "\(made.data)/claims/\($0)" }
    var options = TimelineOptions()
    options.last = 3
    let expected = try made.timeline(options, skims: false).0
    for bytes in [try fileBytes(paths[paths.count - 1]), [1, 2, 3]] {
      for path in paths.dropLast() { try files.replace(path, bytes) }
      let (rows, shortcuts) = try made.timeline(options, skims: true)
      #expect(rows == expected && shortcuts == nil)
    }
  }

  @Test func `a damaged header in a skimmed segment is found when it is needed`() throws {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 1300, eventsPerBatch: 1, segmentBatchCount: 1200)
    try cluster.writeAll()
    let offset = cluster.batches[..<600].reduce(SegmentHeader.byteCount) { $0 + $1.bytes.count }
    let hash = cluster.batches[600].header.hash.bytes
    let field = try #require(cluster.batches[600].bytes.firstRange(of: hash))
    try setByte(cluster.segment(1, first: 1), offset + field.lowerBound, ~hash[0])
    let files = PosixFileSystem()
    let log = try AgreedLog(cluster.all, in: files, skimming: NodeSnapshots(files))
    #expect(log.isIntact && log.lastIndex == LogIndex(1300))
    #expect(throws: AuditError.self) { _ = try log.replay(through: log.lastIndex) }
    #expect(!log.isIntact)
    // Without skimming, the headers are hashed ahead of the survey.
    let survey = try LogSurvey(log.surveys[0].source, in: files)
    #expect(survey.fault?.offset == UInt64(offset) && survey.lastIndex == LogIndex(600))
  }
}
