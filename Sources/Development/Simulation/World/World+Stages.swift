import Ledger
import NodeRuntime
import Replica

/// The batch stage and the ledger stage of each node. Their work takes a drawn time.
extension World {
  private func duration(events: Int, of host: SimulatedHost) -> Int64 {
    // Now and then a thread gets no processor for a while.
    let delay =
      nodeRandom.chance(20)
      ? nodeRandom.span(0...200 * Span.millisecond)
      : nodeRandom.span(5 * Span.microsecond...Span.millisecond)
    return delay + Int64(events) * Span.microsecond
  }

  func build(_ work: BatchWork, at host: SimulatedHost) {
    schedule(
      .built(host.position, life: host.life, work), in: duration(events: work.eventCount, of: host))
  }

  func finish(_ work: BatchWork, at host: SimulatedHost, _ life: Int) {
    var work = work
    work.run()
    act(host, life) { node, _ in node.built(work) }
  }

  func search(_ work: SubmissionSearch, at host: SimulatedHost) {
    schedule(.searched(host.position, life: host.life, work), in: duration(events: 1, of: host))
  }

  func finish(_ work: SubmissionSearch, at host: SimulatedHost, _ life: Int) {
    guard host.life == life else { return }
    var work = work
    work.run()
    statistics.searchCount += 1
    act(host, life) { node, _ in node.searched(work) }
  }

  func apply(_ work: LedgerWork, at host: SimulatedHost) {
    host.process?.ledgerWork = work
    schedule(
      .applied(host.position, life: host.life), in: duration(events: work.eventCount, of: host))
  }

  func finishLedgerWork(_ host: SimulatedHost, _ life: Int) {
    guard host.life == life, let process = host.process, var work = process.ledgerWork else {
      return
    }
    guard host.hungPart != .ledger else {
      return schedule(.applied(host.position, life: life), in: Self.hangCheckInterval)
    }
    process.ledgerWork = nil
    work.run()
    act(host, life) { node, _ in node.applied(work) }
  }

  /// Reads a node's ledger at once, also while the ledger stage has it.
  func readLedger<R>(of process: SimulatedProcess, _ body: (inout LedgerState) -> R) -> R {
    if let result = process.node.withLedger(body) { return result }
    guard let work = process.ledgerWork else {
      preconditionFailure("the ledger is in the replica or in the ledger stage")
    }
    return work.withLedger(body)
  }
}
