package import LedgerRecords
import Bytes
package import HybridTime

extension ClusterFacts {
  /// Returns whether a batch with this timestamp starts and ends timeouts. A lone node has no other
  /// clock than its host's, so it trusts that.
  package func trustsTime(of stamp: Stamp) -> Bool {
    stamp.provesTime || membership.map { $0.voters.count == 1 && $0.outgoing.isEmpty } ?? false
  }
}

/// What the timestamp of a batch says of the time, in nanoseconds since 1970.
struct BatchTime: Sendable {
  var corrected: Int64 = 0
  /// The interval of the time, or nil if the timestamp is not trusted.
  var proven: (earliest: Int64, latest: Int64)?

  /// The day of the corrected time in UTC.
  var day: Day { Day(at: corrected) }
}

/// A hold, or a step that may be refunded, with its accounts.
package struct NamedFacts: Sendable {
  /// The step's amounts and its state.
  package let facts: StepFacts
  /// The account that pays.
  package let sender: AccountKey
  /// The account that is paid.
  package let receiver: AccountKey
}

/// Numbers of a ledger's holds.
package struct HoldCounts: Sendable {
  /// Number of open holds.
  package let openCount: Int
  /// When the oldest open hold was made, in nanoseconds since 1970, or nil if there is none.
  package let oldestNanoseconds: Int64?
  /// Number of holds that have ended since the ledger was created or loaded.
  package let endedCounts: [HoldState: UInt64]
}

/// Reading holds and refunded totals.
extension LedgerState {
  /// Adds the accounts to the facts of a step.
  package func named(_ facts: StepFacts) -> NamedFacts {
    NamedFacts(
      facts: facts, sender: accounts.key(facts.sender), receiver: accounts.key(facts.receiver))
  }

  /// Up to `limit` open holds after `cursor` whose sender or receiver passes `filter`, the oldest
  /// first. `next` is the cursor for the rest, or nil at the end. A page may be short.
  package func openHolds(
    after cursor: StepID?, limit: Int, visitedCountMax: Int = 200_000,
    where filter: (UnsafeBufferPointer<UInt8>, Currency) -> Bool
  ) -> (holds: [NamedFacts], next: StepID?) {
    var page: [NamedFacts] = []
    let next = steps.visitOpenHolds(
      after: cursor ?? StepID(rawValue: 0), visitedCountMax: visitedCountMax
    ) { hold in
      let currency = accounts.currency(hold.sender)
      guard
        filter(accounts.name(hold.sender), currency)
          || filter(accounts.name(hold.receiver), currency)
      else { return true }
      guard page.count < limit else { return false }
      page.append(named(hold))
      return true
    }
    return (page, next)
  }

  /// Numbers of the holds.
  package var holdCounts: HoldCounts {
    var oldest: Int64?
    _ = steps.visitOpenHolds(after: StepID(rawValue: 0), visitedCountMax: .max) { hold in
      oldest = hold.madeNanoseconds
      return false
    }
    return HoldCounts(
      openCount: steps.openHoldCount, oldestNanoseconds: oldest,
      endedCounts: Dictionary(
        uniqueKeysWithValues: zip(HoldState.allCases, endedHoldCounts).filter { $1 > 0 }))
  }

  /// The number of steps that moved money: payments, captures, refunds, and such members of groups.
  package var movementCount: UInt64 { counts.applied + steps.movementCount }

  /// The earliest deadline of an open hold, in nanoseconds since 1970.
  package var nextDeadline: Int64? { steps.nextDeadline }

  /// Up to `limit` open holds whose deadlines are at or before `time`, the earliest first.
  package func dueHolds(by time: Int64, limit: Int) -> [StepID] {
    steps.due(by: time, limit: limit)
  }

  /// The earliest possible true time of the last batch, or nil if its timestamp is not trusted.
  package var provenNanoseconds: Int64? { batchTime.proven?.earliest }

  /// Takes the timestamp of the batch that is applied next.
  mutating func takeTime(of stamp: Stamp) {
    let isTrusted = cluster.trustsTime(of: stamp)
    batchTime = BatchTime(
      corrected: stamp.correctedNanoseconds,
      proven: isTrusted ? (stamp.earliestNanoseconds, stamp.latestNanoseconds) : nil)
    if stamp.hybrid.era > 0, stamp.hybrid.era > cluster.eras.current,
      cluster.policy[.featureLevel] >= FeatureLevel.spendingLimits
    {
      cluster.eras.begin(stamp.hybrid.era, on: batchTime.day)
      if cluster.hasSafeDefaults {
        noteOpenHolds()
        let now: Int64 = batchTime.proven?.latest ?? batchTime.corrected
        steps.restartTimeouts(after: now, isProven: isTrusted)
      }
    }
    if isTrusted { steps.startTimeouts(at: stamp.latestNanoseconds) }
  }
}
