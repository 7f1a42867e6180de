import Bytes
import HybridTime
import LedgerRecords
import Raft
import SegmentLog

/// The rules that a new ledger logs before its first operation.
///
/// A ledger is new while it has neither an operation nor the rule `accounts.open`. That follows
/// from the log, so the next leader continues if one fails between the level and the rules.
extension Replica {
  /// The configured rules, if the applied log lacks them.
  private var missingRules: AccountRules? {
    state.hasOperations || state.cluster.policy.isSet(.accountsOpen)
      ? nil : configuration.firstRules
  }

  /// On the leader: the rules that it must write before any operation. They raise no level.
  var owedRules: AccountRules? {
    guard let rules = missingRules, firstRulesTerm != raft.term, rules.featureLevel <= logLevel
    else { return nil }
    return rules
  }

  /// Whether a leader is about to log the first rules. Until then, a read would show other rules
  /// than the first operation gets.
  var awaitsFirstRules: Bool {
    guard missingRules != nil else { return false }
    let leaderLevel: Int64? = raft.leader.flatMap { featureLevel(of: $0) }
    let level: Int64 = appliedLevel < FeatureLevel.base ? leaderLevel ?? 0 : appliedLevel
    return level >= FeatureLevel.safeDefaults
  }

  /// On the leader: writes the level, the rules and the first key of a log that lacks them.
  mutating func writeFirstEvents(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    writeFirstLevel(reading: reading, into: &effects)
    guard raft.role == .leader, !raft.isTransferring, isRouteKnown, let rules = owedRules else {
      return
    }
    firstRulesTerm = raft.term
    // One batch, so that no log has only a part of them.
    var batch = OpenBatch()
    for (key, value) in rules.values where !state.cluster.policy.isSet(key) {
      let change = PolicyChange(stamp: batchStamp(reading), key: key, value: value)
      var writer = ByteWriter(capacity: 64)
      change.encode(into: &writer)
      batch.append(writer.bytes[...], count: 1, times: EventTimes(change.stamp))
    }
    for action in state.cluster.access.hasHadPrincipal ? [] : configuration.firstKey?.actions ?? []
    {
      let change = AccessChange(stamp: batchStamp(reading), requester: "", action: action)
      var writer = ByteWriter(capacity: 128)
      change.encode(into: &writer)
      batch.append(writer.bytes[...], count: 1, times: EventTimes(change.stamp))
    }
    propose(batch, reading: reading, into: &effects)
  }
}
