import Bytes
import Evidence
import Raft
import SegmentLog
import Testing

@testable import Replica

/// Large batches that the ledger stage prepares before they are committed.
@Suite struct PreparedBatchTests {
  @Test(arguments: [1, 2, 3] as [UInt64])
  func `a prepared batch that a new leader replaces leaves no trace`(seed: UInt64) throws {
    let cluster = SimulatedReplicas(count: 3, seed: seed) { $0.inlineByteCountMax = 0 }
    let old = try #require(cluster.runUntilLed())
    cluster.run(ticks: 50)
    cluster.isolate(old)
    cluster.submit(draft(1, from: "carol"), at: old)
    cluster.run(ticks: 20)
    let lost = try #require(cluster.disks[old]?.written.last)
    #expect(lost.header.count == 1)
    #expect(cluster.boxes[old]?.replica.preparedHash == lost.header.hash)
    #expect(cluster.applied(old) == 0)

    // The client's payment expires, so that it is not sent again.
    cluster.run(ticks: 2_000)
    let new = try #require(cluster.leader)
    cluster.submit(draft(2), at: new)
    cluster.heal()
    cluster.run(ticks: 300)
    #expect(cluster.disks[old]?.written.contains { $0.header.hash == lost.header.hash } == false)
    #expect(cluster.applied(old) == 1)
    #expect(cluster.digest(old) == cluster.digest(new))
    let checkpoint = try #require(cluster.checkpoints[old]?.last)
    var tree = EventTree()
    for batch in cluster.disks[old]?.written ?? [] where batch.index <= checkpoint.index {
      tree.append(batch.leaves)
    }
    #expect(checkpoint.root == tree.frontier.root)
    #expect(cluster.halts.isEmpty)
  }
}
