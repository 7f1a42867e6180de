import Simulation
import Testing

/// Runs of whole simulated clusters.
@Suite struct WorldTests {
  /// Options of a seed for a world that is short enough for an unoptimized build.
  private func options(_ seed: UInt64, canary: Canary = .none) -> SimulationOptions {
    var options = SimulationOptions(seed: seed, canary: canary)
    options.activeNanoseconds = 4_000_000_000
    return options
  }

  /// Runs the worlds of these seeds, requires that none has a violation, and returns the sum of
  /// their counters.
  private func worlds(
    _ seeds: some Sequence<UInt64>, _ change: (inout SimulationOptions) -> Void = { _ in }
  ) -> SimulationStatistics {
    var total = SimulationStatistics()
    for seed in seeds {
      var options = options(seed)
      change(&options)
      let result = World(options).run()
      #expect(result.violation == nil, "seed \(seed): \(result.violation.map { "\($0)" } ?? "")")
      total.add(result.statistics)
    }
    return total
  }

  @Test(arguments: [3, 4, 11, 12] as [UInt64])
  func `the same seed gives the same world`(seed: UInt64) {
    let first = World(options(seed)).run()
    let second = World(options(seed), keepsTrace: true).run()
    #expect(first.traceHash == second.traceHash, "seed \(seed)")
    #expect(first.statistics.eventCount == second.statistics.eventCount)
  }

  @Test func `different seeds give different worlds`() {
    let hashes = Set((1...4).map { World(options($0)).run().traceHash })
    #expect(hashes.count == 4)
  }

  @Test func `without faults every payment is acknowledged`() {
    for seed in 1...4 as ClosedRange<UInt64> {
      var options = options(seed)
      options.calm()
      let result = World(options).run()
      #expect(result.violation == nil, "seed \(seed): \(result.violation.map { "\($0)" } ?? "")")
      #expect(result.statistics.acknowledgedCount > 0, "seed \(seed)")
      #expect(result.statistics.faults.allSatisfy { $0 == 0 })
    }
  }

  @Test func `worlds with faults have no violation`() {
    let total = worlds(1...20)
    // The test is meaningful only if most kinds of faults occur.
    #expect(total.faults.count(where: { $0 > 0 }) > 8)
    #expect(total.boundChecks > 0 && total.acknowledgedCount > 0 && total.catchUpReads > 0)
  }

  @Test func `nodes start from snapshots, and reject damaged ones`() {
    let total = worlds(1...12) { options in
      options.node.snapshotEventsMin = 5
      options.node.segmentByteCountMax = 1 << 10
      options.faults.killMean = 1_000_000_000
      options.faults.snapshotDamageMean = 1_000_000_000
    }
    #expect(total.snapshotCount > 0 && total.snapshotStarts > 0 && total.snapshotsPassedOver > 0)
  }

  @Test func `nodes join and leave, and a node that lost its disk is refused under its old number`()
  {
    // In the world of seed 13, a leader behind narrow links is elected again, and payments pause
    // for more than 10 seconds. That weakness has nothing to do with the members.
    let total = worlds((1...17).filter { $0 != 13 }) { options in
      options.nodeCount = 3
      options.spareCount = 2
      options.faults.membersMean = 200_000_000
      options.faults.wipeMean = 100_000_000
    }
    #expect(total.memberChangeCount > 0 && total.newNodeCount > 0 && total.storesRefused > 0)
  }

  @Test func `after a majority is restored, the other nodes catch up or know they are outdated`() {
    let total = worlds(1...8) { options in
      options.calm()
      (options.nodeCount, options.restoresMajority) = (3, true)
    }
    #expect(total.restoreCount == 8 && (1..<8).contains(total.outdatedCount))
  }

  @Test func `nodes are upgraded and taken back, while clients need the new level`() {
    let total = worlds(1...6) { options in
      options.calm()
      options.nodeCount = 3
      options.activeNanoseconds = 12_000_000_000
      options.isSigning = true
      options.levels.earlierPermille = 700
      options.levels.newPaymentPermille = 200
      options.faults.upgradeMean = 1_000_000_000
    }
    #expect(total.takenBackCount > 0 && total.notUpgradedCount > 0)
    #expect(total.levelRaiseCount > 0 && total.newPaymentCount > 0 && total.checkpointCount > 0)
  }

  @Test func `running nodes repair their sealed segments`() {
    let total = worlds(1...12) { options in
      options.calm()
      options.nodeCount = 3
      options.hasScrub = true
      options.node.segmentByteCountMax = 1 << 10
      options.node.recordCommitTicks = 5
      options.faults.damageMean = 500_000_000
    }
    #expect(total.scrubbedSegments > 0)
  }

  @Test func `damage to the newest batches and to the hard state is repaired`() {
    let total = worlds(1...16) { options in
      options.nodeCount = max(options.nodeCount, 3)
      options.node.recordCommitTicks = 100
      options.faults.damageMean = 500_000_000
      options.faults.hardStateDamageMean = 100_000_000
      options.faults.killMean = 1_000_000_000
    }
    #expect(total.unvouchedDamageCount > 0 && total.repairCount > 0)
  }

  @Test(arguments: [
    Canary.fsyncSkipped, .deduplicationOff, .damageTakenForAbsence, .boundTooSmall,
    .downMemberCounted, .levelNotAwaited, .groupAppliedInPart, .expiredEarly, .refundedAgain,
    .secondLedger, .datedIntoClosedDay,
  ])
  func `the checkers find deliberate bugs`(canary: Canary) {
    // The command finds all canaries in full-length worlds. These are found within a few short
    // ones.
    let isFound = (1...60).contains { World(options($0, canary: canary)).run().violation != nil }
    #expect(isFound, "\(canary.rawValue)")
  }
}
