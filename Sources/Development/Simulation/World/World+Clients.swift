import Ledger
import LedgerRecords
import Bytes
import HybridTime
import LedgerModel
import NodeRuntime
import Raft
import Replica
import SegmentLog

extension World {
  /// Maximum time after a start during which a node without a synchronized clock refuses clients,
  /// nanoseconds. Same rule as in ``NodeServer``.
  static let clockWaitNanoseconds = 1500 * Span.millisecond

  func beginOperation(_ client: Int) {
    guard !isSettling else { return }
    var operations = [workload.begin(client: client)]
    if workload.random.chance(200) { beginRead(of: workload.operations[operations[0]].draft) }
    if workload.random.chance(options.workload.togetherPermille) {
      for _ in 1...workload.random.number(1...12) {
        operations.append(workload.begin(client: client, isExtra: true))
      }
    }
    send(operations)
    if workload.random.chance(options.workload.twicePermille) { send(operations) }
    for operation in operations {
      schedule(
        .timedOut(operation: operation, attempt: 1), in: options.workload.patienceNanoseconds)
    }
  }

  /// Sends payments together to the node at a position, or to any.
  func send(_ operations: [Int], to position: Int? = nil) {
    let host: Int = position ?? placeForClients()
    let calls = operations.map { workload.call($0, host: host, now: now) }
    schedule(.calls(calls[0]...calls[calls.count - 1]), in: clientLatency())
  }

  /// Draws a machine for a client call. Clients know all machines in use, including those whose
  /// nodes have left.
  func placeForClients() -> Int {
    workload.random.pick(hosts.filter { !$0.isSpare }.map(\.position))
  }

  private func clientLatency() -> Int64 {
    workload.random.span(50 * Span.microsecond...2 * Span.millisecond)
  }

  /// Delivers calls to their node. Their payments are one submission.
  func deliver(_ calls: ClosedRange<Int>) {
    let requests = calls.map { workload.calls[$0].request }
    let host = hosts[workload.calls[calls.lowerBound].host]
    guard host.pausedUntil <= now else {
      return schedule(.calls(calls), in: host.pausedUntil - now)
    }
    guard let process = host.process, let reading = process.environment.readClock(),
      process.environment.hasSynchronized || now - process.started >= Self.clockWaitNanoseconds
    else {
      for call in calls { schedule(.answer(call: call), in: clientLatency()) }
      return
    }
    guard accepts(requests, at: host) else {
      for call in calls {
        workload.setAnswer(.refused, to: call)
        schedule(.answer(call: call), in: clientLatency())
      }
      return
    }
    var together: [SubmittedRecords] = []
    for request in requests { together.append(request) }
    let records = requests.count == 1 ? requests[0].unstamped : together[0]
    act(host, host.life) { node, _ in
      node.submit([
        Submission(token: UInt64(calls.lowerBound), records: records, reading: reading)
      ])
    }
  }

  /// Records a node's answers to calls that arrived together.
  func settled(_ settlement: SubmissionAnswer) {
    for (offset, result) in settlement.results.enumerated() {
      settled(Int(settlement.token) + offset, result)
    }
  }

  /// Records a node's answer to a call. The answer is checked when the node's current call returns.
  private func settled(_ number: Int, _ result: SubmissionResult) {
    guard workload.calls.indices.contains(number) else { return }
    let answer: SimulatedCall.Answer =
      switch result {
      case .applied(let sequence, _, _): .stands(sequence: sequence.rawValue, isDuplicate: false)
      case .duplicate(let sequence): .stands(sequence: sequence.rawValue, isDuplicate: true)
      case .rejected(.idReused, _, _), .refused(.idReused): .idReused
      case .rejected(_, let sequence, let isRepeated):
        .stands(sequence: sequence.rawValue, isDuplicate: isRepeated)
      case .refused(.inDoubt), .refused(.unconfirmed): .inDoubt
      case .refused: .refused
      }
    trace.note(
      now,
      "call \(number) of \(workload.calls[number].request.id.text) at node "
        + "\(hosts[workload.calls[number].host].id.rawValue) is answered: \(result)")
    if case .refused(.unavailable(.notUpgraded)) = result { statistics.notUpgradedCount += 1 }
    workload.setAnswer(answer, to: number)
    answersToCheck.append((number, result))
    schedule(.answer(call: number), in: clientLatency())
  }

  /// Compares an answer with the committed log.
  func checkAnswer(_ number: Int, _ result: SubmissionResult) throws(Violation) {
    let call = workload.calls[number]
    let property = "answers match the log"
    switch result {
    case .applied(let sequence, let index, let stamp):
      guard let batch = checks.committed[index], batch.header.firstSequence <= sequence,
        sequence <= batch.header.lastSequence, let event = checks.ledger[sequence],
        event.operation == call.request, event.code == .applied, stamp.node == hosts[call.host].id
      else {
        throw Violation(
          property, "call \(number) was answered as applied at sequence \(sequence.rawValue)")
      }
      checks.disks.acknowledged(index)
      // A call that finds the payment pending receives the outcome of the pending payment, which
      // may be older than the call. Only the first call is known to precede the payment.
      let first = workload.operations[call.operation].calls.first ?? number
      guard sequence.rawValue > workload.calls[first].floor else {
        throw Violation(
          "the log preserves the order that clients observe",
          "call \(number) is event \(sequence.rawValue), but a client had received event "
            + "\(workload.calls[first].floor) before the call was sent"
        )
      }
    case .duplicate(let sequence):
      guard let event = checks.ledger[sequence], event.operation == call.request,
        event.code == .applied
      else {
        throw Violation(
          property, "call \(number) was answered as a duplicate of \(sequence.rawValue)")
      }
    case .rejected(let code, let sequence, _):
      guard let event = checks.ledger[sequence], event.operation == call.request, event.code == code
      else {
        throw Violation(property, "call \(number) was answered as rejected with code \(code)")
      }
    case .refused(.idReused):
      let others = workload.operations.contains {
        $0.request.id == call.request.id && $0.request != call.request
      }
      guard others else {
        throw Violation(property, "call \(number) was refused for a reused id that is not reused")
      }
    case .refused: break
    }
  }

  /// The client receives the answer to a call, or learns that the connection was refused.
  func takeAnswer(_ number: Int) {
    workload.answered(number, now: now)
    let call = workload.calls[number]
    guard !workload.operations[call.operation].isDone else { return }
    switch call.answer {
    case .stands:
      statistics.acknowledgedCount += 1
      if call.request.simulatedLevel > FeatureLevel.base { statistics.newPaymentCount += 1 }
      finish(call.operation)
      if workload.random.chance(300) { beginRead(of: workload.operations[call.operation].draft) }
      if workload.random.chance(300) {
        let host = placeForClients()
        schedule(.lookup(host: host, operation: call.operation), in: clientLatency())
      }
    case .idReused: finish(call.operation)
    // The upgrade may never end.
    case .refused
    where call.request.simulatedLevel > FeatureLevel.base && workload.random.chance(500):
      finish(call.operation)
    case .none, .refused, .inDoubt:
      let attempt = workload.operations[call.operation].calls.count
      schedule(
        .timedOut(operation: call.operation, attempt: attempt),
        in: workload.random.span(20 * Span.millisecond...400 * Span.millisecond))
    }
  }

  private func finish(_ operation: Int) {
    workload.finish(operation)
    guard !workload.operations[operation].isExtra else { return }
    schedule(
      .begin(client: workload.operations[operation].client), in: workload.thinkTime())
  }

  /// The client's timeout has expired: it sends the same payment to another node.
  func expectTimeout(_ operation: Int, _ attempt: Int) {
    guard !workload.operations[operation].isDone,
      workload.operations[operation].calls.count <= max(attempt, 2)
    else { return }
    send([operation])
    schedule(
      .timedOut(
        operation: operation, attempt: workload.operations[operation].calls.count),
      in: options.workload.patienceNanoseconds)
  }

  /// Looks up a transaction id at a node. The node may be behind the log, but never ahead of it.
  func lookUp(_ operation: Int, at host: SimulatedHost) {
    guard let process = host.process else { return }
    let draft = workload.operations[operation].draft
    // A node with a damaged disk reports that it cannot answer.
    let answer = readLedger(of: process) { try? $0.lookup(draft.id) }
    guard let found = answer else { return }
    statistics.lookupCount += 1
    let (sequence, code): (EventSequence, OutcomeCode)
    switch found {
    case .unknown: return
    case .applied(let applied): (sequence, code) = (applied, .applied)
    case .rejected(let rejected, let reason): (sequence, code) = (rejected, reason)
    }
    let first = checks.ledger.first(draft.id)
    let named = first?.event.operation?.content is GroupOperation ? nil : first?.event.operation
    let entry = named?.content.accounts.first.flatMap { account in
      var history = readLedger(of: process) { $0.history(of: account, at: [.sequence(sequence)]) }
      return try? history?.lastEntry(by: .sequence(sequence))
    }
    check { () throws(Violation) in
      guard let first, first.sequence == sequence, first.event.code == code else {
        throw Violation(
          "look-ups match the log",
          "node \(host.id.rawValue) reports event \(sequence.rawValue) as \(code), for another id"
            + " or with another outcome")
      }
      if let entry, let line = first.event.lines.first, ModelLedger.Line(entry) != line {
        throw Violation(
          "entries match the model", "node \(host.id.rawValue), event \(sequence.rawValue)")
      }
    }
  }
}
