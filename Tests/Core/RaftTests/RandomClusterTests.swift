import Bytes
import Foundation
import Raft
import Testing

/// Clusters with message loss, repetition, reordering, partitions, crashes that lose what was not
/// durable, and slow disks. Checks safety first (Raft figure 3), then liveness after all faults
/// end.
///
/// The environment variable SYNCPAY_RAFT_SEEDS sets the number of seeds of each kind.
@Suite struct RandomClusterTests {
  private static let seedsAsked = ProcessInfo.processInfo.environment["SYNCPAY_RAFT_SEEDS"]
    .flatMap { UInt64($0) }

  @Test(arguments: [(3, 0), (3, 3), (5, 1), (2, 2)])
  func `figure 3 holds under faults, and the cluster recovers after them`(
    count: Int, spare: Int
  ) {
    var total = FaultCounts()
    let seeds = Self.seedsAsked ?? (count == 2 ? 200 : 120)
    for seed in 0..<seeds {
      do throws(Violation) {
        try run(count: count, spare: spare, seed: seed, &total)
      } catch {
        Issue.record("\(count) + \(spare) nodes, seed \(seed): \(error)")
        return
      }
    }
    // The runs must contain enough events for the test to be meaningful.
    #expect(total.leaders > 2 * Int(seeds))
    #expect(total.truncations > (count == 2 ? 2 : 20))
    #expect(total.crashes > 3 * Int(seeds))
    #expect(total.commits > 20 * Int(seeds))
    #expect(total.transfers > 2)
    #expect(total.refusals > Int(seeds))
    #expect(total.changes > Int(seeds) / 4)
    #expect(total.removals > 10)
    #expect(total.reads > 20 * Int(seeds))
    // A cluster of two voters cannot lose one, so there are no such faults in it.
    #expect(count == 2 || total.losses > 10)
  }

  private func run(
    count: Int, spare: Int, seed: UInt64, _ total: inout FaultCounts
  ) throws(Violation) {
    var cluster = SimulatedCluster(count: count, spare: spare, seed: seed)
    defer { total.add(cluster.faultCounts) }
    try cluster.run(ticks: 300)
    let earlier = cluster.committed.count
    cluster.heal()
    try cluster.run(ticks: 60)
    cluster.hasClients = false
    // A backlog of hundreds of entries, sent one per message, takes long. Most clusters settle in
    // the first round.
    for _ in 0..<60 {
      try cluster.run(ticks: 20)
      if (try? cluster.checkSettled(after: earlier)) != nil { return }
    }
    try cluster.checkSettled(after: earlier)
  }
}

extension FaultCounts {
  /// Adds the counts of another run.
  mutating func add(_ other: FaultCounts) {
    leaders += other.leaders
    truncations += other.truncations
    crashes += other.crashes
    commits += other.commits
    transfers += other.transfers
    refusals += other.refusals
    changes += other.changes
    removals += other.removals
    reads += other.reads
    losses += other.losses
  }
}
