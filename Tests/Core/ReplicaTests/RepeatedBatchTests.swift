// swift-format-ignore-file: NeverForceUnwrap, NeverUseForceTry
import LedgerRecords
import Bytes
import HybridTime
import Raft
import SegmentLog
import Testing

@testable import Replica

/// Committed batches that a leader sends again after they have left the follower's memory.
@Suite struct RepeatedBatchTests {
  private let cluster = SimulatedReplicas(count: 3, spare: 1, seed: 5) { $0.cacheByteCountMax = 0 }
  private let leader: NodeID
  private let follower: NodeID

  /// Node 4 is added, promoted and removed, and then a payment follows.
  init() throws {
    let leader = try #require(cluster.runUntilLed())
    (self.leader, follower) = (leader, cluster.initial.first { $0 != leader }!)
    let member = ClusterMember(id: NodeID(4), peerAddress: "node4:1")
    for request in [OperatorRequest.addLearner(member), .promote(member.id), .remove(member.id)] {
      cluster.run(ticks: 100)
      _ = cluster.administer(request, at: leader)
    }
    cluster.run(ticks: 100)
    _ = cluster.submit(draft(1), at: leader)
    cluster.run(ticks: 200)
  }

  /// Restarts the follower, half of the time from a snapshot.
  private func restart() {
    cluster.crash(follower)
    cluster.start(follower)
  }

  private var log: [Batch] { cluster.disks[follower]!.written }

  /// Sends the log from position `first` on and one new batch. Returns whether that was stored.
  private func takes(from first: Int, _ change: (inout BatchFields) -> Void = { _ in }) throws
    -> Bool
  {
    let last = log.last!
    var fields = last.header.fields
    (fields.index, fields.previousHash) = (last.index.next, last.header.hash)
    (fields.startsSegment, fields.changesMembers) = (false, false)
    (fields.firstSequence, fields.count) = (last.header.sequenceAfter, 0)
    change(&fields)
    var builder = BatchBuilder()
    let batches = log[first...] + [try builder.build(fields, records: [])]
    let previous =
      first == 0 ? .zero : EntryID(index: log[first - 1].index, term: log[first - 1].term)
    let request = AppendRequest(
      term: last.term, previous: previous, commit: .zero, entryTerms: batches.map(\.term))
    cluster.feed(.receive(.append(request, batches: Array(batches)), from: leader), to: follower)
    return cluster.boxes[follower]!.replica.raft.last.index > last.index
  }

  @Test func `old changes of members are accepted again, wherever the request starts`() throws {
    #expect(log.count { $0.header.changesMembers } >= 5)
    for first in log.indices {
      for _ in 0..<6 {
        restart()
        #expect(try takes(from: first), "from \(first)")
      }
    }
  }

  @Test func `a restart does not bring back configurations that were replaced`() {
    let before = cluster.boxes[follower]!.replica.raft.memberships
    for _ in 0..<10 {
      restart()
      #expect(cluster.boxes[follower]!.replica.raft.memberships == before)
    }
  }

  @Test func `a batch after repeated ones is still checked`() throws {
    for first in log.indices {
      #expect(try !takes(from: first) { $0.firstSequence = $0.firstSequence.next })
      #expect(try !takes(from: first) { $0.stamp.hybrid.era += 2 })
    }
  }
}
