import LedgerRecords
import Bytes

/// The one loop that applies every operation.
///
/// HAZARD: the order in which a rule checks decides the code of a rejection, and the order in which
/// it asks for accounts and sets facts is part of the digest (``OutcomeAccumulator``).
extension Overlay {
  /// Applies the steps of an event with an id. After a rejection it must not be committed.
  mutating func apply(
    _ event: DecodedEvent, in records: borrowing RawSpan, over ledger: borrowing LedgerState
  ) throws(Rejection) {
    precondition(slots.isEmpty && entries.isEmpty && steps.isEmpty, "the overlay was reset")
    hasPrincipal = event.hasPrincipal
    guard event.isEnveloped else {
      var payment = DecodedStep(OperationStep(.pay))
      payment.stated.minorUnits = Int128(event.amount)
      payment.parties = event.parties
      return try apply(payment, of: event.key, by: RecordRange(), in: records, over: ledger)
    }
    let operation = ledger.operations[Int(event.amount)]
    // The date belongs to the whole operation, so its rejection names no leg.
    if let date = operation.valueDate, let closed = ledger.cluster.closedThrough, date <= closed,
      !ledger.canary.contains(.datesIntoClosedDays)
    {
      throw Rejection(.periodClosed)
    }
    if !operation.scope.isEmpty {
      scope = OperationScope(operation.scope, in: records)
      scope?.matchesAnyText = !ledger.cluster.hasSafeDefaults
    }
    for place in operation.steps {
      let step = ledger.decodedSteps[place]
      member = step.stated.member.map { Int($0) }
      if lastForcedRest == nil, step.stated.isForcedCaptureOfRest {
        for later in operation.steps where ledger.decodedSteps[later].stated.isForcedCaptureOfRest {
          lastForcedRest = ledger.decodedSteps[later].stated.member.map { Int($0) }
        }
      }
      do throws(Rejection) {
        try apply(step, of: event.key, by: operation.principal, in: records, over: ledger)
      } catch {
        if member ?? 0 > 0, ledger.canary.contains(.appliesPartOfGroup) { continue }
        throw Rejection(
          error.code, of: error.faulty, member: member, originalMember: error.originalMember,
          hints: error.hints)
      }
    }
    try checkTotal()
  }

  /// Applies one step. `key` is the id of the operation that contains it.
  private mutating func apply(
    _ decoded: DecodedStep, of key: TransactionKey, by principal: RecordRange,
    in records: borrowing RawSpan,
    over ledger: borrowing LedgerState
  ) throws(Rejection) {
    let step = decoded.stated
    isForced = isForced || step.isForced
    if step.rest != nil, total == nil { total = SharedTotal(amount: step.total(in: records)) }
    var original: Original?
    if !step.original.isEmpty {
      // A leg may name an earlier leg of its own group, which the ledger does not have yet.
      original =
        decoded.original == key
        ? Original(sequence: sequence) : ledger.original(of: decoded, in: records)
    }
    switch step.action {
    case .pay: try pay(step, between: slots(of: decoded, in: records, over: ledger), over: ledger)
    case .hold: try hold(step, between: slots(of: decoded, in: records, over: ledger), over: ledger)
    case .capture: try capture(step, of: original, over: ledger)
    case .adjustHold:
      try adjust(step, of: original, expecting: ExpectedTotal(step, in: records), over: ledger)
    case .void: release(try usableHold(step, of: original, over: ledger), as: .voided, over: ledger)
    case .refund: try refund(step, of: original, over: ledger)
    case .openAccount:
      let client: [UInt8]? = principal.isEmpty ? nil : principal.array(in: records)
      try openAccount(step.decoded(in: records), by: client, over: ledger)
    case .changeAccount: try change(step.decoded(in: records), over: ledger)
    case .defineCurrency: try define(step.decoded(in: records), over: ledger)
    case .check: try check(step.decoded(in: records), over: ledger)
    case .closePeriod: try close(step.decoded(in: records), over: ledger)
    case .annotate:
      // The receiving node has checked the permissions for one operation, and the id must still
      // belong to that one.
      let annotation: Annotation = step.decoded(in: records)
      guard let approved = annotation.approvedFingerprint,
        approved == ledger.fingerprint(ofOriginal: decoded)
      else { throw Rejection(.operationUnknown) }
    }
  }

  /// Returns the slots of the two accounts that a step names.
  private mutating func slots(
    of step: DecodedStep, in records: borrowing RawSpan, over ledger: borrowing LedgerState
  ) -> Pair {
    if let (sender, receiver) = step.parties.numbers {
      return (slot(number: sender, over: ledger), slot(number: receiver, over: ledger))
    }
    let keys = ledger.names[step.parties.namesIndex].keys(in: records, step.stated.currency)
    return (slot(keys.sender, over: ledger), slot(keys.receiver, over: ledger))
  }
}
