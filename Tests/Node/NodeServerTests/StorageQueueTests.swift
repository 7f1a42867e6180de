import Bytes
import Foundation
import HostFiles
import HybridTime
import Ledger
import NIOCore
import NIOPosix
import NodeRuntime
import Replica
import SegmentLog
import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct StorageQueueTests {
  private let directory = NSTemporaryDirectory() + "syncpay-storage-\(UUID().uuidString)"

  /// Three batches without events. The second one begins a segment.
  private func batches() throws -> [Batch] {
    let reading = ClockReading(
      rawNanoseconds: 1, correctionNanoseconds: 0, boundNanoseconds: 1, epoch: 1,
      status: .synchronized, reference: .external)
    var builder = BatchBuilder()
    var batches: [Batch] = []
    for index in 1...3 as ClosedRange<UInt64> {
      let fields = BatchFields(
        startsSegment: index < 3, index: LogIndex(index), term: Term(1),
        firstSequence: EventSequence(1), count: 0, commit: .zero,
        stamp: Stamp(reading, of: NodeID(1)), correctedMin: 1, correctedMax: 1, hybridMax: .zero,
        previousHash: batches.last?.header.hash ?? .zero)
      batches.append(try builder.build(fields, records: []))
    }
    return batches
  }

  private func seal(_ batches: [Batch]) throws -> SegmentSeal? {
    var state = AppliedState(ledger: LedgerState(seed: 1), collectsKeys: true)
    _ = try state.apply(batches[0])
    return try state.apply(batches[1])
  }

  private func worker() throws -> StorageWorker<PosixFileSystem> {
    let (files, cluster) = (PosixFileSystem(), ClusterID(name: "test"))
    let hardState = try HardStateFile(
      files, directory: directory, clusterID: cluster, logIsEmpty: true)
    let store = try SegmentStore.open(
      files, directory: directory + "/log", clusterID: cluster, visiting: { _ in })
    return StorageWorker(store: store, hardState: hardState)
  }

  @Test(arguments: [false, true])
  func `the commit index is stored before a segment is sealed`(inParts: Bool) throws {
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let batches = try batches()
    let seal = try #require(try seal(batches))
    do {
      var worker = try worker()
      _ = try worker.perform(
        [.command(.append(batches))] + (inParts ? [] : [.command(.seal(seal))]))
      if inParts { try worker.footer(of: seal)?.write() }
    }
    let stored = try HardStateFile(
      PosixFileSystem(), directory: directory, clusterID: ClusterID(name: "test"),
      logIsEmpty: false
    ).state
    #expect(stored.knownDurable == LogIndex(2))
  }

  @Test func `later batches become durable while a segment waits for its index`() async throws {
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let batches = try batches()
    let seal = try #require(try seal(batches))
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let pools = [NIOThreadPool(numberOfThreads: 1), NIOThreadPool(numberOfThreads: 1)]
    for pool in pools { pool.start() }
    // If batches wait for the index, the test fails after this time instead of hanging.
    let gate = DispatchSemaphore(value: 0)
    let deadline = loop.scheduleTask(in: .minutes(20)) { gate.signal() }
    pools[1].submit { _ in gate.wait() }
    let queue = StorageQueue(
      loop: loop, pool: pools[0], indexer: pools[1], worker: try worker(), counters: NodeCounters())
    let (stream, sink) = AsyncStream<Result<StorageReport, LogError>>.makeStream()
    loop.execute {
      queue.report = { sink.yield($0) }
      queue.append([
        .command(.append(Array(batches[..<2]))), .command(.seal(seal)),
        .command(.append([batches[2]])),
      ])
    }
    var reports = stream.makeAsyncIterator()
    let first = try await reports.next()?.get()
    deadline.cancel()
    gate.signal()
    try #require(first?.persisted?.index == LogIndex(3) && first?.sealed == [])
    #expect(try await reports.next()?.get().sealed.map(\.segment) == [LogIndex(1)])
    for pool in pools { try await pool.shutdownGracefully() }
  }
}
