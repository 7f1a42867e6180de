import LedgerRecords
import Bytes
import Glibc
import HostFiles
import DerivedFiles
import SegmentLog
import Testing

@testable import Audit
@testable import ClockAudit
@testable import Ledger

@Suite struct EvictedIDTests {
  @Test(arguments: [false, true])
  func `a ledger that keeps few payments in memory has the same results`(
    fromSurvey: Bool
  ) throws {
    var cluster = TestCluster(nodeCount: 2, clocks: TestCluster.plainClocks)
    // Every tenth payment repeats another one, and most of these are no longer in memory.
    try cluster.build(batchCount: 400, eventsPerBatch: 5, segmentBatchCount: 20)
    try cluster.writeAll()
    let files = PosixFileSystem()
    let directory = "\(cluster.data(1))/log"
    let past: SealedTransactions
    if fromSurvey {
      let logs = try cluster.all.map { try LogSurvey(LogSource($0, in: files), in: files) }
      past = SealedTransactions(logs[0], copies: [logs[1]])
    } else {
      let scanner = SegmentScanner(files, directory: directory)
      let ids = try scanner.segments()
      past = SealedTransactions(
        directory: directory, in: files, ids,
        before: try #require(ids.last.flatMap(scanner.firstSequence)))
    }
    var small = LedgerState(for: 2000, of: past, in: files, holding: 100)
    var whole = LedgerState(seed: 1)
    var outcomes: (small: [Outcome], whole: [Outcome]) = ([], [])
    for batch in cluster.batches {
      let (header, records) = (batch.header, batch.records)
      try small.apply(
        header.context, records: records.span.bytes, outcomes: &outcomes.small)
      try whole.apply(
        header.context, records: records.span.bytes, outcomes: &outcomes.whole)
      // Another thread writes the files of old ids. The ledger does not wait for it.
      if small.recentTransactionCount > 300 { usleep(1000) }
    }
    #expect(outcomes.small == outcomes.whole)
    #expect(small.digest == whole.digest)
    #expect(whole.counts.duplicates > 100)
    #expect(small.oldTransactionCount > 0)
  }

  /// The ids are random, so the first batch after one was forgotten needs all.
  @Test(arguments: [1, 40, 333, 880, 5000])
  func `a report that must begin again with all ids has the same results`(
    recentIDCount: Int
  ) throws {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 200, eventsPerBatch: 5, segmentBatchCount: 20)
    try cluster.writeAll()
    let log = try openLog(cluster.all)
    log.recentIDCount = recentIDCount
    var visited: [LogIndex] = []
    var duplicateCount = 0
    let ledger = try log.replay(through: log.lastIndex) { header, _, outcomes in
      visited.append(header.index)
      duplicateCount += outcomes.count { $0.code == .duplicate }
      return .proceed
    }
    let digest = ledger.state.digest
    #expect(visited == cluster.batches.map(\.index) && digest == cluster.digests.last)
    #expect(duplicateCount == 1000 - Set(cluster.payments.map(\.id)).count)
    let verified = LogVerification(
      directory: "\(cluster.data(1))/log", isLedger: true, in: PosixFileSystem(),
      meter: ProgressMeter(),
      recentIDCount: recentIDCount)
    #expect(verified.fault == nil && verified.ledgerDigest == digest)
  }

  /// With a known seed, ids can be chosen that fit into no file, so that all stay in memory.
  @Test(arguments: [1, 5000])
  func `no client can know the seed of a report's tables`(recentIDCount: Int) throws {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 200, eventsPerBatch: 5, segmentBatchCount: 20)
    try cluster.writeAll()
    let log = try openLog(cluster.all)
    log.recentIDCount = recentIDCount
    let first = try log.replay(through: log.lastIndex).state.transactions.seed
    let second = try log.replay(through: log.lastIndex).state.transactions.seed
    #expect(first != second)
  }

  @Test func `the user is told if temporary files cannot be created or written`() async {
    await #expect(processExitsWith: .exitCode(7)) {
      setenv("TMPDIR", "/nonexistent", 1)
      _ = TemporaryFiles(PosixFileSystem { exit($0.contains("/nonexistent") ? 7 : 1) }).next()
    }
    await #expect(processExitsWith: .exitCode(7)) {
      TemporaryIDFiles(PosixFileSystem { exit($0 == "full" ? 7 : 1) }).failed(.file("full"))
    }
  }

  @Test func `old payments are found in archived segments, by a ledger that waits for its files`()
    throws
  {
    var cluster = TestCluster(nodeCount: 1, clocks: TestCluster.plainClocks)
    try cluster.build(batchCount: 400, eventsPerBatch: 5, segmentBatchCount: 20)
    try cluster.writeAll()
    let (files, directory) = (PosixFileSystem(), "\(cluster.data(1))/log")
    let store = try SegmentStore.open(
      files, directory: directory, clusterID: ClusterID(name: "test"), visiting: { _ in })
    let moved = try SegmentMover(files, log: directory, archive: "\(cluster.data(1))/archive")
      .move(before: .max, expiry: nil)
    #expect(moved.count == 18, "all but the last two")
    let past = SealedTransactions(
      LogReader(files, directory: directory, positions: store.positions))
    var ledger = LedgerState(for: 2000, of: past, in: files, holding: 50)
    ledger.awaitFiles(of: 100)
    var outcomes: [Outcome] = []
    for batch in cluster.batches {
      let (header, records) = (batch.header, batch.records)
      try ledger.apply(
        header.context, records: records.span.bytes, outcomes: &outcomes)
      #expect(ledger.recentTransactionCount <= 50 + 2 * 100)
    }
    #expect(ledger.digest == cluster.digests.last)
  }
}
