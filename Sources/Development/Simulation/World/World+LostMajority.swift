import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// The end of some worlds: a majority of the first members returns with empty disks. No payment is
/// possible then, and no node may begin a second ledger.
extension World {
  private static let lostMajorityNanoseconds = 5 * Span.second

  /// With `cluster.may_found = false` any number of the others are down. With the default setting,
  /// one of the first members keeps the ledger, whether it runs or not.
  func loseMajority() {
    var lost = hosts.filter { !$0.isSpare && !$0.isJoining }
    let keeper = lost.first { host in
      !host.isGhost && membershipHistory.current.members.contains(host.id)
        && host.process?.node.snapshot().membersSequence ?? .zero > .zero
    }
    let reliesOnKeeper = keeper != nil && options.nodeCount > 2 && faultRandom.chance(500)
    if reliesOnKeeper { lost.removeAll { $0 === keeper } }
    trace.note(now, "the nodes \(lost.map(\.id.rawValue)) lose their disks")
    if reliesOnKeeper, let keeper, faultRandom.chance(500) {
      crash(keeper, losesPower: true, "is down while the others lose their disks")
    }
    for host in lost { crash(host, losesPower: false, "is about to lose its disk") }
    for host in lost {
      wipeDisk(host)
      host.isGhost = true
      host.lostReason = nil
      host.founding = reliesOnKeeper ? .withAll : .never
      schedule(.start(host.position), in: faultRandom.span(0...500 * Span.millisecond))
    }
    statistics.lostMajorityCount += 1
    run(for: Self.lostMajorityNanoseconds)
    check { () throws(Violation) in
      for host in lost
      where host.log.first.map({ $0.header.hash != checks.committed[LogIndex(1)]?.header.hash })
        == true
      {
        throw Violation("there is one ledger", "node \(host.id.rawValue) has begun another")
      }
    }
  }
}
