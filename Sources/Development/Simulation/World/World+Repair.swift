import LedgerRecords
import Bytes
import NodeRuntime
import Replica
import SegmentLog

/// A node that repairs its log before it takes part in the cluster.
final class SimulatedRepair {
  var log: NodeRepair<SimulatedDisk>

  init(_ log: consuming NodeRepair<SimulatedDisk>) { self.log = log }
}

extension World {
  /// Starts the repair of a damaged log with batches from other nodes, as ``NodeServer`` does.
  func beginRepair(_ host: SimulatedHost) {
    do {
      let repair = try NodeRepair.begin(
        host.disk, directory: SimulatedHost.directory, configuration: replicaConfiguration(host))
      host.life += 1
      host.listed = repair.members.map(\.id)
      host.repair = SimulatedRepair(repair)
      statistics.repairCount += 1
      trace.note(now, "node \(host.id.rawValue) repairs its log: \(repairText(host))")
      schedule(.repairTick(host.position, life: host.life), in: Self.tickNanoseconds)
    } catch {
      repairFailed(host, error)
    }
  }

  /// Records that a repair has changed a log, also if a crash ended it.
  func noteRepaired(_ host: SimulatedHost) {
    guard let repair = host.repair else { return }
    if repair.log.state == .whole {
      host.disk.forgetDamage()
      host.unvouchedDamage = []
    }
    host.durability.repaired(from: host.vouched.next, checks.committed)
  }

  private func repairText(_ host: SimulatedHost) -> String {
    host.repair.map { "\($0.log.stretches.count) damaged ranges, \($0.log.state)" } ?? ""
  }

  func tickRepair(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let repair = host.repair else { return }
    switch repair.log.state {
    case .whole:
      trace.note(now, "node \(host.id.rawValue) has repaired its log")
      noteRepaired(host)
      leaveRepair(host)
      start(host)
    case .unrecoverable(let index):
      fail(
        "damage on a minority of the nodes is repaired",
        "node \(host.id.rawValue) finds no copy of batch \(index.rawValue)")
    case .underway:
      for sending in repair.log.tick() { send(sending.message, from: host, to: sending.to) }
      schedule(.repairTick(host.position, life: life), in: Self.tickNanoseconds)
    }
  }

  func receiveInRepair(_ message: PeerMessage, from peer: NodeID, at host: SimulatedHost) {
    guard let repair = host.repair else { return }
    do {
      for sending in try repair.log.receive(message, from: peer) {
        send(sending.message, from: host, to: sending.to)
      }
    } catch {
      leaveRepair(host)
      repairFailed(host, error)
    }
  }

  private func repairFailed(_ host: SimulatedHost, _ error: LogError) {
    trace.note(now, "node \(host.id.rawValue) cannot repair its log: \(error)")
    guard host.disk.takeHit() else { return refuseToFail(host, error) }
    statistics.failedStarts += 1
    planStart(host, in: faultRandom.span(100 * Span.millisecond...Span.second))
  }

  private func leaveRepair(_ host: SimulatedHost) {
    host.repair = nil
    host.life += 1
    for (event, delay) in network.forget(host.position, losesPower: false, now: now) {
      schedule(event, in: delay)
    }
  }
}
