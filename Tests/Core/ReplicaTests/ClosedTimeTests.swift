import LedgerRecords
import Bytes
import HybridTime
import Raft
import SegmentLog
import Testing

@testable import Replica

@Suite struct ClosedTimeTests {
  @Test func `a payment from before the closed time is logged only with a new stamp`() throws {
    let cluster = SimulatedReplicas(count: 3, seed: 73)
    let leader = try #require(cluster.runUntilLed())
    let slow = try #require(cluster.ids.first { $0 != leader })
    cluster.run(ticks: 20)
    cluster.isolate(slow)
    cluster.submit(draft(1), at: slow)
    let pending = cluster.boxes[slow]!.replica.pendingRecords[draft(1).id]!
    for number in 2...25 as ClosedRange<UInt64> {
      cluster.submit(draft(number), at: leader)
      cluster.run(ticks: 100)
    }
    let closed = try #require(cluster.disks[leader]?.written.last?.header.closed)
    #expect(closed > pending.stamp.hybrid)
    let late = ForwardedEvents(
      term: cluster.boxes[leader]!.replica.raft.term, count: 1, records: pending.records,
      mayRepeat: false)
    cluster.feed(.receive(.forward(late), from: slow), to: leader)
    cluster.heal()
    cluster.run(ticks: 100)
    #expect(cluster.applied(leader) == 24)
    cluster.submit(draft(1), at: slow)
    cluster.run(ticks: 20)
    #expect(cluster.applied(leader) == 25)
  }
}
