import Bytes

/// Rates of the planned faults: mean time between two faults of one kind in the whole cluster, in
/// nanoseconds. 0 disables the kind.
package struct FaultRates: Sendable {
  /// Kills one process; its machine keeps running.
  package var killMean: Int64 = 0
  /// One machine loses power.
  package var crashMean: Int64 = 0
  /// All machines lose power at the same time.
  package var blackoutMean: Int64 = 0
  /// One process is drained, stopped and restarted with other options.
  package var rollingRestartMean: Int64 = 0
  /// One process gets no processor time for a while.
  package var pauseMean: Int64 = 0
  /// Cuts links: in both directions, in one direction, so that one node still reaches both halves,
  /// or repeatedly (flapping).
  package var partitionMean: Int64 = 0
  /// One link delays all messages for a while.
  package var clogMean: Int64 = 0
  /// One connection breaks.
  package var disconnectMean: Int64 = 0
  /// One sync, write or read fails once.
  package var diskErrorMean: Int64 = 0
  /// One disk is full for a while.
  package var diskFullMean: Int64 = 0
  /// One disk is slow or hangs for a while.
  package var slowDiskMean: Int64 = 0
  /// Durable bytes of one node's log change.
  package var damageMean: Int64 = 0
  /// One copy of one node's hard state changes.
  package var hardStateDamageMean: Int64 = 0
  /// One ledger snapshot of one node changes.
  package var snapshotDamageMean: Int64 = 0
  /// One system clock is set, stopped or restarted.
  package var clockFaultMean: Int64 = 0
  /// An operator requests a leadership transfer.
  package var transferMean: Int64 = 0
  /// An operator adds, promotes, demotes, removes or replaces a member.
  package var membersMean: Int64 = 0
  /// One machine loses its disk and returns with an empty one.
  package var wipeMean: Int64 = 0
  /// An operator sets a policy value for all nodes.
  package var policyMean: Int64 = 0
  /// An operator upgrades one machine, takes it back, or finalizes the upgrade.
  package var upgradeMean: Int64 = 0
  /// Share of vote requests and granted votes after which the sender crashes, permille.
  package var crashAfterVotePermille = 0
  /// Share of elections after which the new leader crashes or is isolated, permille.
  package var strikeLeaderPermille = 0
  /// Longest time between the election and that fault, nanoseconds.
  package var strikeLeaderWithin: Int64 = 0
  /// Whether a power failure may keep a later write of a file and lose an earlier one.
  package var reordersWrites = false

  /// All faults disabled.
  package static var none: FaultRates { FaultRates() }

  private init() {}

  init(_ random: inout SeededGenerator) {
    func mean(_ permille: Int, _ seconds: ClosedRange<Int>) -> Int64 {
      random.chance(permille) ? Int64(random.number(seconds)) * Span.second : 0
    }
    killMean = mean(500, 2...20)
    crashMean = mean(600, 2...15)
    blackoutMean = mean(250, 5...20)
    rollingRestartMean = mean(300, 3...15)
    pauseMean = mean(400, 2...15)
    partitionMean = mean(600, 2...12)
    clogMean = mean(400, 1...10)
    disconnectMean = mean(400, 1...10)
    diskErrorMean = mean(300, 3...20)
    diskFullMean = mean(150, 5...20)
    slowDiskMean = mean(400, 2...10)
    damageMean = mean(350, 2...12)
    hardStateDamageMean = mean(300, 1...8)
    snapshotDamageMean = mean(300, 2...10)
    clockFaultMean = mean(400, 2...10)
    transferMean = mean(300, 2...10)
    membersMean = mean(400, 1...8)
    wipeMean = mean(500, 2...8)
    policyMean = mean(300, 2...10)
    crashAfterVotePermille = random.pick([0, 0, 20, 100])
    strikeLeaderPermille = random.pick([0, 0, 200, 600])
    strikeLeaderWithin = random.pick([20, 100, 500]) * Span.millisecond
    reordersWrites = random.chance(300)
  }
}
