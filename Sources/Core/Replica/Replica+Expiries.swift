import Ledger
import LedgerRecords
import Bytes
import HybridTime
import Raft
import SegmentLog

/// The leader logs the expiries of holds. The ledger decides whether each takes effect.
extension Replica {
  /// The maximum number of expiries in a batch. One such batch is under way at a time, so payments
  /// pass between them.
  static var expiryCountMax: Int { 1024 }

  /// On the leader: proposes expiries for the holds whose time is certainly over.
  mutating func proposeExpiries(reading: ClockReading, into effects: inout [ReplicaEffect]) {
    let now = Stamp(reading, of: id)
    let isHasty = configuration.ledgerCanary.contains(.expiresEarly)
    let time = isHasty ? now.latestNanoseconds : now.earliestNanoseconds
    guard let deadline = state.nextDeadline, deadline <= time, mayPropose,
      sequencer.building == nil, state.cluster.trustsTime(of: now), state.last.term == raft.term,
      lastExpiries.map({ $0.term < raft.term || $0.index <= state.last.index }) ?? true
    else { return }
    // The ledger trusts the clock of a single node, which may be wrong after a restart.
    let isConfirmed: Bool = now.provesTime && now.reading.reference == .external
    if configuration.hasTimeServers, raft.membership.voters.count == 1, !isConfirmed { return }
    var due: [StepID] = []
    if !isLedgerAway {
      due = ledger.state.ledger.dueHolds(by: time, limit: Self.expiryCountMax)
    } else if let known = state.dueHolds, known.time <= time {
      due = known.holds
    }
    guard !due.isEmpty else { return }
    var batch = OpenBatch()
    for hold in due {
      let expiry = HoldExpiry(stamp: batchStamp(reading), hold: hold)
      var writer = ByteWriter(capacity: 64)
      expiry.encode(into: &writer)
      batch.append(writer.bytes[...], count: 1, times: EventTimes(expiry.stamp))
    }
    propose(batch, reading: reading, into: &effects)
    lastExpiries = raft.last
  }
}
