import LedgerRecords
import Bytes

/// The one loop that applies every operation.
///
/// HAZARD: the order in which a rule checks decides the code of a rejection, and the order in which
/// it asks for accounts and sets facts is part of the digest (``OutcomeAccumulator``).
extension PendingOperation {
  /// Applies the steps of an event with an id. After a rejection, ``undo(in:)`` must follow.
  mutating func apply(
    _ event: DecodedEvent, from records: borrowing RawSpan, in ledger: inout LedgerState
  ) throws(Rejection) {
    precondition(slots.count == 0 && posted.count == 0 && steps.count == 0, "it was reset")
    hasPrincipal = event.hasPrincipal
    guard event.isEnveloped else {
      var payment = DecodedStep(OperationStep(.pay))
      payment.stated.minorUnits = Int128(event.amount)
      payment.parties = event.parties
      return try apply(payment, of: event.key, by: RecordRange(), from: records, in: &ledger)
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
        try apply(step, of: event.key, by: operation.principal, from: records, in: &ledger)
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
    from records: borrowing RawSpan,
    in ledger: inout LedgerState
  ) throws(Rejection) {
    let step = decoded.stated
    isForced = isForced || step.isForced
    if step.rest != nil, total == nil { total = SharedTotal(amount: step.total(in: records)) }
    var original: OriginalID?
    if !step.original.isEmpty {
      // A leg may name an earlier leg of its own group, which the ledger does not have yet.
      original =
        decoded.original == key
        ? OriginalID(key: key, sequence: sequence) : ledger.original(of: decoded)
    }
    switch step.action {
    case .pay: try pay(step, between: slots(of: decoded, from: records, in: &ledger), in: &ledger)
    case .hold: try hold(step, between: slots(of: decoded, from: records, in: &ledger), in: &ledger)
    case .capture: try capture(step, of: original, in: &ledger)
    case .adjustHold:
      try adjust(step, of: original, expecting: ExpectedTotal(step, in: records), in: &ledger)
    case .void: release(try usableHold(step, of: original, in: &ledger), as: .voided, in: &ledger)
    case .refund:
      var stated: PaymentOperation?
      if let original { stated = ledger.payment(of: original, in: records) }
      try refund(step, of: original, stated: stated, in: &ledger)
    case .openAccount:
      let client: [UInt8]? = principal.isEmpty ? nil : principal.array(in: records)
      try openAccount(step.decoded(in: records), by: client, in: &ledger)
    case .changeAccount: try change(step.decoded(in: records), in: &ledger)
    case .defineCurrency: try define(step.decoded(in: records), in: ledger)
    case .check: try check(step.decoded(in: records), in: &ledger)
    case .closePeriod: try close(step.decoded(in: records), in: ledger)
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
    of step: DecodedStep, from records: borrowing RawSpan, in ledger: inout LedgerState
  ) -> Pair {
    if let (sender, receiver) = step.parties.numbers {
      return (slot(number: sender, in: &ledger), slot(number: receiver, in: &ledger))
    }
    let keys = ledger.names[step.parties.namesIndex].keys(in: records, step.stated.currency)
    return (slot(keys.sender, in: &ledger), slot(keys.receiver, in: &ledger))
  }
}
