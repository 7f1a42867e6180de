import Bytes
import NodeRuntime
import Raft
import Replica
import SegmentLog

/// Checks the sealed segments of a process, as `ScrubService` of NodeServer does.
final class SimulatedScrub {
  var plan: ScrubPlan
  /// The current file operation of the scrub, if any.
  var order: ScrubPlan.Order?
  /// The last checked segment.
  var segment: SealedSegment?
  private var scrubber: SegmentScrubber<SimulatedDisk>

  init(_ disk: SimulatedDisk, plan: ScrubPlan) {
    self.plan = plan
    scrubber = SegmentScrubber(disk, logDirectory: SimulatedHost.directory + "/log")
  }

  func check(_ segment: SealedSegment) throws(LogError) -> ScrubFinding {
    try scrubber.check(segment)
  }

  func restore(_ batches: [Batch]) throws(LogError) -> ScrubFinding {
    try scrubber.restore(batches)
  }
}

extension World {
  private static let scrubTickNanoseconds = 100 * Span.millisecond

  func beginScrub(_ host: SimulatedHost) {
    schedule(
      .scrubTick(host.position, life: host.life),
      in: nodeRandom.span(0...Self.scrubTickNanoseconds))
  }

  func scrub(of host: SimulatedHost) -> SimulatedScrub {
    // The start position is drawn from the stream of the nodes, so other streams do not depend on
    // it.
    let last = max(0, host.log.count)
    // No pause between two segments: a long log must be checked completely before a world ends.
    return SimulatedScrub(
      host.disk,
      plan: ScrubPlan(
        bytesPerSecond: options.hasScrub ? .max : 0, pauseNanoseconds: 10 * Span.second,
        position: LogIndex(UInt64(nodeRandom.number(0...last))), at: now))
  }

  func tickScrub(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let scrub = host.process?.scrub else { return }
    schedule(.scrubTick(host.position, life: life), in: Self.scrubTickNanoseconds)
    carryOut(scrub.plan.tick(at: now), of: scrub, at: host)
  }

  /// Passes a peer's answer to the scrub that asked for it.
  func scrubAnswered(_ answer: BatchesAnswer, from peer: NodeID, at host: SimulatedHost) {
    guard let scrub = host.process?.scrub else { return }
    carryOut(scrub.plan.received(answer, from: peer, at: now), of: scrub, at: host)
  }

  /// A reader has met an error. If it is damage, the scrub checks that segment.
  func met(_ error: LogError, at host: SimulatedHost) {
    guard let segment = error.damagedSegment else { return }
    host.process?.scrub.plan.suspect(segment)
  }

  private func carryOut(
    _ order: ScrubPlan.Order?, of scrub: SimulatedScrub, at host: SimulatedHost
  ) {
    switch order {
    case nil: break
    case .ask(let request, let peer): send(.batchesRequest(request), from: host, to: peer)
    case .check, .restore:
      scrub.order = order
      schedule(
        .scrubDue(host.position, life: host.life),
        in: nodeRandom.span(50 * Span.microsecond...2 * Span.millisecond) * host.diskSlowness)
    }
    noteScrub(scrub, at: host)
  }

  /// The duration of a scrub step is over: its file operations are carried out now.
  func finishScrub(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process, let order = process.scrub.order
    else { return }
    process.scrub.order = nil
    let hitCount = host.disk.hitCount
    do throws(LogError) {
      switch order {
      case .check(let target):
        let segment = process.sealedSegment(target)
        process.scrub.segment = segment
        process.scrub.plan.checked(
          try segment.map { (segment) throws(LogError) in try process.scrub.check(segment) },
          at: now)
      case .restore(let batches):
        process.scrub.plan.repaired(try process.scrub.restore(batches), at: now)
      case .ask: break
      }
    } catch {
      if let segment = process.scrub.segment {
        process.scrub.plan.failed(error, in: segment, at: now)
      }
      // Count an injected fault only if it hit this operation. It must not excuse any other
      // failure.
      let isHit = host.disk.hitCount > hitCount && host.disk.takeHit()
      check { () throws(Violation) in
        guard isHit else {
          throw Violation(
            "scrubbing succeeds on a working disk", "node \(host.id.rawValue): \(error)")
        }
      }
    }
    carryOut(process.scrub.plan.tick(at: now), of: process.scrub, at: host)
    if host.isSuspect, !host.disk.isDamaged { host.isSuspect = false }
  }

  private func noteScrub(_ scrub: SimulatedScrub, at host: SimulatedHost) {
    for note in scrub.plan.takeNotes() {
      trace.note(now, "scrub of node \(host.id.rawValue): \(note)")
      if case .repaired = note { statistics.scrubbedSegments += 1 }
    }
  }

  /// The process ends: the current scrub step is interrupted at a random operation.
  func cutScrub(_ host: SimulatedHost) {
    guard let process = host.process, let order = process.scrub.order else { return }
    process.scrub.order = nil
    guard faultRandom.chance(700) else { return }
    host.disk.cutPower(afterOperations: Int(faultRandom.logarithmicSpan(1...20)) - 1)
    switch order {
    case .check(let target):
      if let segment = process.sealedSegment(target) { _ = try? process.scrub.check(segment) }
    case .restore(let batches): _ = try? process.scrub.restore(batches)
    case .ask: break
    }
    host.disk.powerOn()
  }

  /// Whether the running node's scrub will find all damage on its disk without a restart.
  func mendsItself(_ host: SimulatedHost) -> Bool {
    guard options.hasScrub, let process = host.process else { return false }
    return host.disk.damagedPaths.allSatisfy { path in
      let name = path.split(separator: "/").last.map(String.init) ?? ""
      return SegmentID(fileName: name).map { process.sealedSegment(.segment($0)) != nil } ?? false
    }
  }
}
