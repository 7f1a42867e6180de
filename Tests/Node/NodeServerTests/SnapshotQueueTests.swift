import Bytes
import Evidence
import Foundation
import HostFiles
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import Raft
import Replica
import SegmentLog
import Synchronization
import Testing

@testable import NodeAPI
@testable import NodeServer

@Suite struct SnapshotQueueTests {
  /// A node once did not end after SIGTERM: a last snapshot was due while another was written.
  @Test(.timeLimit(.minutes(10)))
  func `a node stops while a snapshot is written and another one is due`() async throws {
    let directory = NSTemporaryDirectory() + "syncpay-snapshots-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let settings = try SettingsLoader(
      file: nil, environment: [:],
      flags: [
        "node.id=1", "cluster.members=1=127.0.0.1:1", "node.data_directory=\(directory)",
      ]
    ).load()
    let pool = NIOThreadPool(numberOfThreads: 1)
    pool.start()
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let queue = SnapshotQueue(
      loop: loop, pool: pool,
      directory: SnapshotDirectory(
        PosixFileSystem(), dataDirectory: directory, clusterID: settings.replica.cluster),
      schedule: SnapshotSchedule(eventsMin: 1, lastSequence: .zero), logger: quiet)
    let askedCount = Mutex(0)
    queue.image = {
      askedCount.withLock { $0 += 1 }
      return loop.makeSucceededFuture(nil)
    }
    try await loop.flatSubmit {
      queue.sealed([
        SegmentSeal(
          segment: LogIndex(1), last: EntryID(index: LogIndex(4), term: Term(1)),
          lastSequence: EventSequence(40),
          evidence: SegmentEvidence(
            ledgerBefore: .zero, ledgerAfter: .zero, tree: EventTree().segment))
      ])
      return queue.stop(after: EventSequence(80))
    }.get()
    #expect(askedCount.withLock { $0 } >= 2)
    try await pool.shutdownGracefully()
  }
}
